/**
 * The host world's checks beside the log: votes, snapshots and local reads, and the parts of disks and clients that
 * they need.
 */

import { describe, expect, it } from "vitest";
import { Node } from "../../../host/core/abi.js";
import { encodeConfiguration } from "../../../host/core/configuration.js";
import type { CoreInstance } from "../../../host/core/instance.js";
import { decodeEnvelope, encodePlain, isEnvelope } from "../../../host/session/envelope.js";
import { snapshotIndex } from "../../../host/storage/fs/snapshot-names.js";
import { MemorySnapshotStore } from "../../../host/storage/snapshot/memory.js";
import { encodeEntries, encodeVoteRequest } from "../../../sim/base/messages.js";
import { CheckedSnapshots, SnapshotRecord } from "../../../sim/host-world/disk/checked-snapshots.js";
import { Inode, type Write } from "../../../sim/host-world/disk/inode.js";
import { LogRecord } from "../../../sim/host-world/disk/log-record.js";
import { Volume } from "../../../sim/host-world/disk/volume.js";
import { Votes } from "../../../sim/host-world/disk/votes.js";
import { runHostWorld } from "../../../sim/host-world/index.js";
import { EventQueue } from "../../../sim/host-world/kernel/event-queue.js";
import { Faults, parseHostFaults } from "../../../sim/host-world/kernel/faults.js";
import { Rng } from "../../../sim/host-world/kernel/rng.js";
import { KvAppliedLog } from "../../../sim/host-world/kv/checked-kv-machine.js";
import { HOST_CAPACITY, type HostSettings, type Sabotage } from "../../../sim/host-world/settings.js";
import { brokenBy, withFiles, withMachine } from "./sabotage.js";

/** Few files, of which the newest snapshot is one. */
const ROOMY = {
  segmentBytes: 65536,
  snapshotEntries: 25,
  thinking: 10,
  capacity: { ...HOST_CAPACITY, keepEntries: 0 },
} as const;

describe("votes", () => {
  const request = (from: number, term: number, pre = false) =>
    encodeVoteRequest({ from, to: 1, term, cluster: 1n }, { lastIndex: 0, lastTerm: 0, pre });

  it("are given to who has asked, once a term, and not while a node begins", () => {
    const votes = new Votes(1);
    votes.heard(request(2, 5));
    votes.heard(request(3, 5, true));
    expect(votes.found({ term: 4, vote: 3 })).toBeUndefined();
    expect(votes.written(1, { term: 5, vote: 2 }, false)).toBeUndefined();
    expect(votes.durable(1)).toBeUndefined();
    expect(votes.written(2, { term: 5, vote: 3 }, false)).toMatch(/who has not asked it/);
    expect(votes.durable(2)).toBe("has voted for 2 in term 5, and now for 3");
    expect(votes.written(3, { term: 6, vote: 1 }, false)).toBeUndefined();
    expect(votes.written(4, { term: 7, vote: 3 }, true)).toMatch(/before it has begun, and had voted for 1 in term 6/);
  });

  it("that were durable are still there in the next incarnation, and those that were not may differ", () => {
    const votes = new Votes(1);
    for (const from of [2, 3]) votes.heard(request(from, 5));
    votes.written(1, { term: 5, vote: 2 }, false);
    expect(votes.found({ term: 5, vote: 0 })).toBeUndefined();
    expect(votes.written(1, { term: 5, vote: 3 }, false)).toBeUndefined();
    expect(votes.durable(1)).toBeUndefined();
    expect(votes.found({ term: 5, vote: 0 })).toBe("has voted for 3 in term 5, and now for 0");
  });
});

describe("a snapshot's configuration", () => {
  const members = (...ids: number[]) => encodeConfiguration(ids.map((id) => ({ id })));
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("base64");

  it("is that of the log as of its index, or of the snapshot before it", async () => {
    const log = new LogRecord();
    const record = new SnapshotRecord(log, text(members(1)));
    log.append(1, encodeEntries([{ term: 1 }, { term: 1, kind: 2, payload: members(1, 2) }, { term: 1 }]));
    expect(record.configurationAt(1)).toBe(text(members(1)));
    expect(record.configurationAt(3)).toBe(text(members(1, 2)));
    const broken: string[] = [];
    const store = new CheckedSnapshots(new MemorySnapshotStore(), {
      record,
      takes: () => true,
      isAlive: () => true,
      committed: () => undefined,
      broken: (detail) => broken.push(detail),
    });
    const take = async (index: number, configuration: Uint8Array) => {
      const writer = store.begin({ index, term: 1 });
      await writer.write(configuration);
      await writer.commit();
    };
    await take(1, members(1));
    await take(3, members(1, 2));
    expect(broken).toEqual([]);
    log.compact(3);
    expect(record.configurationAt(7)).toBe(text(members(1, 2)));
    await take(7, members(1));
    expect(broken).toEqual(["takes a snapshot of index 7 with a configuration that is not in force there"]);
  });

  it("is the same on all nodes", () => {
    const broken: string[] = [];
    const all = new KvAppliedLog((rule) => broken.push(rule));
    all.configured(1, 5, "a");
    all.configured(2, 5, "a");
    expect(broken).toEqual([]);
    all.configured(3, 5, "b");
    expect(broken).toEqual(["snapshots"]);
  });
});

describe("values", () => {
  it("belong to one key, and are there from their index on", () => {
    const broken: string[] = [];
    const all = new KvAppliedLog((rule) => broken.push(rule));
    all.becomes("k", "a", 3);
    all.becomes("k", null, 5);
    all.becomes("k", "b", 9);
    expect([2, 3, 4, 5, 8, 9, 20].map((index) => all.valueAt("k", index))).toEqual([
      ...[null, "a", "a", null, null, "b", "b"],
    ]);
    all.set(1, "k", "a", 3);
    expect(broken).toEqual([]);
    all.set(1, "l", "a", 3);
    expect(broken).toEqual(["exactly once"]);
  });
});

describe("disks", () => {
  const queue = new EventQueue();

  it("rot once there is something on them", () => {
    const faults = new Faults(new Map(), new Rng(1), queue);
    const volume = new Volume({ node: 1, queue, random: new Rng(2), faults, mayDamage: () => true });
    const inode = new Inode();
    volume.changeName({ name: "/node/wal-1.log", inode });
    inode.finish(inode.start({ at: 0, bytes: new Uint8Array(100), stray: undefined }), 100);
    volume.settle();
    expect(volume.rot()).toBe(false);
    inode.finish(inode.start({ at: 0, bytes: new Uint8Array(4000), stray: undefined }), 4000);
    volume.settle();
    expect(volume.rot()).toBe(true);
    expect(volume.damaged()).toEqual(["/node/wal-1.log"]);
  });

  it("remember damage that came after a write, although the write is synced later", () => {
    const write = (inode: Inode, stray?: Write["stray"]) =>
      inode.finish(inode.start({ at: 0, bytes: new Uint8Array(512).fill(7), stray }), 512);
    const [inode, other] = [new Inode(), new Inode()];
    write(inode);
    inode.sync(inode.serial);
    write(inode);
    inode.rot({ at: 3, before: Uint8Array.of(7), bytes: Uint8Array.of(6) });
    inode.sync(inode.serial);
    expect([inode.cached.bytes[3], inode.damaged]).toEqual([6, true]);
    write(other, { inode, at: 100 });
    write(inode);
    inode.sync(inode.serial);
    expect(inode.damaged).toBe(false);
    other.powerLoss({ faults: new Faults(new Map(), new Rng(1), queue), random: new Rng(1), site: { node: 1 } });
    expect([inode.durable.length, inode.damaged]).toEqual([612, true]);
  });

  it("remember a flipped bit under a sector of zeros", () => {
    const inode = new Inode();
    inode.durable.write(0, Uint8Array.of(0, 7));
    inode.scatter({ at: 0, before: Uint8Array.of(0), bytes: Uint8Array.of(1) });
    inode.scatter({ at: 0, before: Uint8Array.of(1, 7), bytes: Uint8Array.of(0, 0) });
    inode.finish(inode.start({ at: 2, bytes: Uint8Array.of(7), stray: undefined }), 1);
    inode.sync(inode.serial);
    expect(inode.rots).toHaveLength(2);
  });

  it("tear what is longer than a sector, and lose or keep the rest", () => {
    const countsOf = (length: number) => {
      const faults = new Faults(parseHostFaults("lost,torn-sector:10"), new Rng(3), queue);
      for (let seed = 0; seed < 40; seed++) {
        const inode = new Inode();
        inode.start({ at: 0, bytes: new Uint8Array(length).fill(7), stray: undefined });
        expect(inode.isTearable).toBe(length > 512);
        inode.powerLoss({ faults, random: new Rng(seed), site: { node: 1, outage: 1 } });
      }
      return faults.counts;
    };
    expect(countsOf(4000)["torn-sector"]).toBeGreaterThan(10);
    const { lost, "torn-sector": garbage } = countsOf(512);
    expect(lost).toBeGreaterThan(garbage);
  });

  it("lose power while long writes are in flight, more often than chance has it", async () => {
    const { faults, probes } = await runHostWorld({
      seed: 3,
      steps: 8000,
      chaos: 300,
      faults: parseHostFaults("lost,power:5"),
    });
    expect(6 * (probes["power failed over long writes"] ?? 0)).toBeGreaterThan(faults.power ?? 0);
  });
});

/** Says that a leader was heard of whenever something happens. */
function fresh(instance: CoreInstance): void {
  const { timer } = instance.exports;
  instance.exports.timer = (handle, now, ...rest) => {
    const status = timer(handle, now, ...rest);
    instance.view.setBigUint64(handle + Node.lastHeard, BigInt(now), true);
    return status;
  };
}

/** Shows of a key what another one has. */
const mistaken = withMachine((machine) => ({ get: (key) => machine.get(key === "k1" ? "k2" : key) }));

/** Applies commands that their client has acknowledged. */
const forgetful = withMachine((machine) => ({
  apply: (command, position) => {
    const result = machine.apply(command, position);
    if (!isEnvelope(command) || result.kind !== "session" || result.response.kind !== "refused") return result;
    const envelope = decodeEnvelope(command);
    const isOld = result.response.code === "already acknowledged";
    if (isOld && "command" in envelope) machine.apply(encodePlain(envelope.command), position);
    return result;
  },
}));

/** Refuses what was acknowledged for a reason that is none of it. */
const evasive = withMachine((machine) => ({
  apply: (command, position) => {
    const result = machine.apply(command, position);
    if (result.kind !== "session" || result.response.kind !== "refused") return result;
    if (result.response.code !== "already acknowledged") return result;
    return { ...result, response: { ...result.response, code: "answer not kept" } };
  },
}));

/** Keeps of a deletion where it stands, and not what came of it. */
const imprecise = withMachine((machine) => ({
  apply: (command, position) => {
    const result = machine.apply(command, position);
    if (result.kind !== "session" || result.response.kind !== "applied" || !result.response.replayed) return result;
    const kept = result.response.result;
    if (kept.kind !== "delete") return result;
    return { ...result, response: { ...result.response, result: { ...kept, existed: !kept.existed } } };
  },
}));

/** Disks on which all snapshots but the newest are unreadable. */
const withoutFallback = withFiles((file, name, fs) => {
  const indexes = fs.list("/node").map((one) => snapshotIndex(one) ?? 0);
  const index = snapshotIndex(name.replace("/node/", "")) ?? Number.POSITIVE_INFINITY;
  if (index >= Math.max(...indexes)) return {};
  return {
    read: (into, at) => {
      const length = file.read(into, at);
      into.fill(0);
      return length;
    },
  };
});

describe("the checkers notice", () => {
  it.each([
    [
      "an age that is understated",
      { instance: fresh },
      { faults: parseHostFaults("partition:10,kill,drop:10") },
      "staleness",
    ],
    ["reads of another key", { machine: mistaken }, { faults: new Map() }, "exactly once"],
    [
      "acknowledged commands applied again",
      { machine: forgetful },
      { faults: parseHostFaults("drop"), thinking: 5 },
      "exactly once",
    ],
    [
      "a repeat that is refused as it cannot be",
      { machine: evasive },
      { faults: new Map(), thinking: 5 },
      "exactly once",
    ],
    ["a repeat that is answered otherwise", { machine: imprecise }, { faults: new Map(), thinking: 5 }, "exactly once"],
    [
      "a node that does not fall back to the snapshot before",
      { fileSystem: withoutFallback },
      { seed: 20, nodes: 5, steps: 12_000, faults: parseHostFaults("bit-rot:20,kill:3"), ...ROOMY },
      "fallback",
    ],
  ] satisfies [string, Sabotage, Partial<HostSettings>, string][])("%s", async (_, sabotage, settings, rule) => {
    expect(await brokenBy({ steps: 3000, chaos: 60, ...settings, sabotage })).toBe(rule);
  });
});

it("the record of a log remembers a repair if the disk fails while it reads the repaired log", () => {
  const record = Object.assign(new LogRecord(), { isRepaired: true });
  const entries = { [Symbol.iterator]: () => expect.fail("EIO") };
  const recovered = { hardState: { term: 1, vote: 0 }, compacted: 1, lastIndex: 2, entries };
  expect(() => record.adopt(recovered as never)).toThrow("EIO");
  expect(record.isRepaired).toBe(true);
});
