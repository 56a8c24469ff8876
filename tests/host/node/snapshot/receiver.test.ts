/**
 * Snapshots that get their name and cannot be kept, while another one of the same index comes by the other way; and
 * the progress of slow ones.
 */

import { describe, expect, it } from "vitest";
import { TIME_SLICER } from "../../../../host/base/time-slicer.js";
import { MemberRole, Role, SnapshotResult, StatusCode } from "../../../../host/core/abi.js";
import { encodeConfiguration } from "../../../../host/core/configuration.js";
import type { NodeContext } from "../../../../host/node/context.js";
import { StoppedError } from "../../../../host/node/errors.js";
import { PromiseMonitor } from "../../../../host/node/monitors/promise-monitor.js";
import { Snapshots } from "../../../../host/node/snapshot/snapshots.js";
import { MemorySnapshotStore } from "../../../../host/storage/snapshot/memory.js";
import { Recorder, until } from "../../../support/memory-cluster.js";

const TERM = 1;
const CONFIGURATION = encodeConfiguration([{ id: 1 }]);

/** Ends the last step of a commit, after which the image has its name; with an error or well. */
type End = (error?: Error) => void;

/** Images in memory, whose commits end when the test says so. */
class SlowStore extends MemorySnapshotStore {
  readonly ends: End[] = [];

  override begin(position: { readonly index: number; readonly term: number }) {
    const writer = super.begin(position);
    const commit = writer.commit.bind(writer);
    writer.commit = async () => {
      const info = await commit();
      await new Promise<void>((resolve, reject) => {
        this.ends.push((error) => (error === undefined ? resolve() : reject(error)));
      });
      return info;
    };
    return writer;
  }
}

/** The snapshots of a node that has applied 5 entries. */
function made() {
  const store = new SlowStore();
  const notices: unknown[] = [];
  const core = {
    applied: 5,
    snapshotIndex: 0,
    configurationIndex: 0,
    configuration: CONFIGURATION,
    members: 1,
    rolesOf: () => MemberRole.VOTER,
    role: Role.FOLLOWER,
    plan: { keepEntries: 0 },
    keepEntries: () => undefined,
    snapshot: (index: number) => {
      if (index <= core.snapshotIndex) return StatusCode.STALE;
      core.snapshotIndex = index;
      return StatusCode.OK;
    },
    snapshotFailed: () => StatusCode.OK,
  };
  const context = {
    id: 1,
    core,
    running: true,
    now: () => 0,
    input: (take: () => number) => take(),
    notice: (what: unknown) => notices.push(what),
  };
  const snapshots = new Snapshots(context as unknown as NodeContext, {
    store,
    machine: new Recorder(),
    thresholds: { entries: 0, bytes: 0 },
    termAt: () => TERM,
    applier: { isAt: () => true, replaced: () => undefined, resume: () => undefined, suspend: () => undefined },
    onCovered: () => undefined,
    onDamage: () => false,
    withholdsState: () => false,
    promises: new PromiseMonitor(() => undefined),
    slicer: TIME_SLICER,
  });
  /** Begins a snapshot of all that is applied, up to the last step of its commit. */
  const begin = {
    own: async (): Promise<End> => {
      const others = store.ends.length;
      // Whether it fails is told in a notice.
      snapshots.demand().catch(() => undefined);
      snapshots.settle();
      return until(() => store.ends[others]);
    },
    arrival: async (): Promise<End> => {
      const others = store.ends.length;
      expect(snapshots.writeChunk(core.applied, TERM, 0, CONFIGURATION, true)).toBe(0);
      return until(() => store.ends[others]);
    },
  };
  return { begin, context, core, notices, snapshots, store };
}

describe.each([
  ["own", "arrival"],
  ["arrival", "own"],
] as const)("of a snapshot that fails at the last step (%s)", (failing, other) => {
  const fail = async (end: End, notices: unknown[]) => {
    end(new Error("the directory cannot be synced"));
    await until(() => notices.length > 0);
    await new Promise((resolve) => setImmediate(resolve));
  };

  it("nothing is left", async () => {
    const { begin, notices, store } = made();
    const end = await begin[failing]();
    expect(await store.open()).toEqual([5]);
    await fail(end, notices);
    expect(await store.open()).toEqual([]);
    expect(notices).toHaveLength(1);
  });

  // The node takes no snapshot of an index whose arrival it is finishing.
  it.runIf(failing === "own")(
    `the ${other} of the same index stays: the log relies on it, as the newest and as the one before`,
    async () => {
      for (const newer of [undefined, 9]) {
        const { begin, core, notices, store } = made();
        const end = await begin[failing]();
        (await begin[other]())();
        await until(() => core.snapshotIndex === 5);
        if (newer !== undefined) {
          core.applied = newer;
          (await begin[other]())();
          await until(() => core.snapshotIndex === newer);
        }
        await fail(end, notices);
        expect(await store.open()).toEqual(newer === undefined ? [5] : [newer, 5]);
      }
    },
  );
});

it.each(["loaded", "overtaken by the log"])("a slow snapshot reports its progress until it is %s", async (end) => {
  const { context, core, notices, snapshots, store } = made();
  const flushAt = (seconds: number) => {
    context.now = () => 1000 * seconds;
    snapshots.settle();
    return notices.splice(0);
  };
  snapshots.writeChunk(9, TERM, 0, CONFIGURATION, false);
  expect([100, 109].flatMap(flushAt)).toEqual([]);
  const message = "after 10 s, member 1 is receiving the leader's snapshot: 0.0 MiB received";
  expect([110, 119].flatMap(flushAt)).toEqual([{ kind: "snapshot-progress", message }]);
  if (end === "loaded") {
    snapshots.writeChunk(9, TERM, CONFIGURATION.length, Buffer.from("[]".padEnd(3 << 19)), true);
    expect(flushAt(120)).toMatchObject([{ message: expect.stringMatching(/20 s.* loading .* 1.5 MiB/) }]);
    (await until(() => store.ends[0]))();
    await until(() => core.snapshotIndex === 9);
  } else core.applied = 9;
  expect([flushAt(200), snapshots.activity]).toEqual([[], undefined]);
});

it("what could not be removed goes with the next that is not needed, once", async () => {
  const { begin, core, notices, store } = made();
  const remove = store.remove.bind(store);
  store.remove = () => Promise.reject(new Error("the disk is busy"));
  const end = await begin.arrival();
  end(new Error("the directory cannot be synced"));
  await until(() => notices.length === 2);
  expect(notices[1]).toMatchObject({ message: "a snapshot could not be removed: the disk is busy" });
  const removed: number[] = [];
  store.remove = (index) => {
    removed.push(index);
    return remove(index);
  };
  for (const index of [7, 9]) {
    core.applied = index;
    (await begin.own())();
    await until(() => core.snapshotIndex === index);
    await new Promise((resolve) => setImmediate(resolve));
    expect(removed).toEqual([5]);
  }
  expect(await store.open()).toEqual([9, 7]);
});

it("no snapshot replaces the leader's of the same index before that is loaded", async () => {
  const { core, snapshots, store } = made();
  snapshots.writeChunk(5, TERM, 0, CONFIGURATION, true);
  expect(snapshots.writeChunk(5, TERM, 0, CONFIGURATION, true)).not.toBe(0);
  const demanded = snapshots.demand();
  snapshots.settle();
  (await until(() => store.ends[0]))();
  await until(() => core.snapshotIndex === 5);
  snapshots.settle();
  expect([(await demanded).bytes, store.ends.length]).toEqual([CONFIGURATION.length, 1]);
});

it("nobody reads a snapshot while it is replaced, and a commit that fails counts as a replacement", async () => {
  const { begin, core, notices, snapshots, store } = made();
  (await begin.arrival())();
  await until(() => core.snapshotIndex === 5 && snapshots.isIdle);
  const { edition } = snapshots;
  snapshots.renew().catch(() => undefined);
  const end = await begin.own();
  expect(snapshots.readChunk(5, 0, new Uint8Array(8), false)).toBe(SnapshotResult.LATER);
  end(new Error("the directory cannot be synced"));
  await until(() => notices.length > 0);
  expect([snapshots.isUnchanged(5, edition), snapshots.newest?.bytes]).toEqual([false, (await store.info(5)).bytes]);
});

it("a leader's snapshot that fails leaves an own one of its index that is not installed yet", async () => {
  const { begin, core, notices, store } = made();
  const succeed = await begin.own();
  (await begin.arrival())(new Error("the disk is full"));
  await until(() => notices.length > 0);
  await new Promise(setImmediate);
  succeed();
  expect(await store.open()).toEqual([5]);
  await until(() => core.snapshotIndex === 5);
});

it("removals run one after the other, each once, and closing waits for them", async () => {
  const { begin, core, snapshots, store } = made();
  const calls: string[] = [];
  let isSlow = true;
  store.remove = async (index) => {
    calls.push(`remove ${index}`);
    await until(() => !isSlow);
    calls.push("removed");
  };
  store.close = async () => void calls.push("close");
  snapshots.recovered(undefined, [1, 2], 0);
  for (const index of [5, 6]) {
    core.applied = index;
    (await begin.arrival())();
    await until(() => core.snapshotIndex === index);
  }
  isSlow = false;
  await snapshots.close(new StoppedError());
  expect(calls).toEqual(["remove 1", "removed", "remove 2", "removed", "close"]);
});
