/**
 * The host world: whole nodes on simulated disks come through every fault, the same settings give the same run, and every
 * checker notices when a part is replaced by a worse one.
 */

import { describe, expect, it } from "vitest";
import { Node } from "../../../host/core/abi.js";
import type { CoreInstance } from "../../../host/core/instance.js";
import type { KvMachine } from "../../../host/kv/machine.js";
import { decodeEnvelope, encodePlain, isEnvelope } from "../../../host/session/envelope.js";
import { FaultListError } from "../../../sim/base/fault-list.js";
import { drawNodeSwarm, type HostRunResult, runHostWorld } from "../../../sim/host-world/index.js";
import { DISK_FAULTS, formatHostFaults, HOST_FAULTS, parseHostFaults } from "../../../sim/host-world/kernel/faults.js";
import type { HostMachine, KvAppliedLog } from "../../../sim/host-world/kv/checked-kv-machine.js";
import { NodeWorld } from "../../../sim/host-world/nodes/node-world.js";
import { createWorld } from "../../../sim/host-world/run.js";
import type { HostSettings, Sabotage } from "../../../sim/host-world/settings.js";
import { hostSettings } from "../../../sim/host-world/settings.js";
import { SWARMS } from "../../../sim/host-world/swarm.js";
import { byExtent, longTest } from "../../support/extent.js";
import { withFiles, withMachine } from "./sabotage.js";

const STEPS = 3000;
/** Seeds that are tried for what not every run comes upon. */
const MAX_SEEDS = 20;

/** Runs that show what was broken, if something was. */
async function run(settings: Partial<HostSettings>): Promise<HostRunResult> {
  return runHostWorld({ steps: STEPS, ...settings });
}

/** The first of some runs that comes upon something, or the last one. */
async function search(
  settings: Partial<HostSettings>,
  isFound: (result: HostRunResult) => boolean,
): Promise<HostRunResult> {
  const from = settings.seed ?? 1;
  let result = await run(settings);
  for (let seed = from + 1; seed < from + MAX_SEEDS && !isFound(result); seed++)
    result = await run({ ...settings, seed });
  return result;
}

describe("a run", () => {
  it("is the same for the same settings", async () => {
    const { wallMs: _, ...one } = await run({ seed: 3 });
    expect(await run({ seed: 3 })).toMatchObject(one);
    expect((await run({ seed: 4 })).digest).not.toBe(one.digest);
  });

  it("without faults answers every client", async () => {
    const result = await run({ seed: 1, nodes: 5, faults: new Map() });
    expect(result).toMatchObject({ rule: null, detail: null, elections: 1, answered: result.operations });
    expect(result.commits).toBeGreaterThan(30);
    expect(Object.values(result.faults).every((count) => count === 0)).toBe(true);
  });

  it.each(byExtent({ quick: [3], all: [3, 4] }))(
    "with all faults keeps every rule, and recovers: seed %i",
    async (seed) => {
      const result = await run({ seed, nodes: 1 + (seed % 5), steps: 10_000 });
      expect([result.rule, result.detail]).toEqual([null, null]);
      expect(result.recovery).not.toBeNull();
    },
  );

  longTest("accepts a log that was repaired just before a disaster", async () => {
    const { detail, faults } = await runHostWorld(SWARMS.all(7200062));
    expect(detail).toBeNull();
    expect(faults.disaster).toBeGreaterThan(0);
  });

  longTest("lets another node lead in a term that a sole voter has lost before it was durable", async () => {
    expect((await runHostWorld(SWARMS.all(146100246))).detail).toBeNull();
  });

  longTest("gives a node time to remove more than a thousand segments", async () => {
    const settings = drawNodeSwarm(8300269);
    expect(settings).toMatchObject({ segmentBytes: 256, snapshotEntries: 0 });
    expect((await runHostWorld(settings)).detail).toBeNull();
  });
});

/** What each fault of a disk needs, to be met in a short run. */
const MIXES: Readonly<Record<(typeof DISK_FAULTS)[number], string>> = {
  lost: "lost,power",
  "torn-sector": "torn-sector,lost,power",
  "torn-page": "torn-page:2,lost,power",
  reorder: "reorder,lost,power",
  names: "names,lost,power:3",
  "fsync-lie": "fsync-lie:3,lost,power",
  "fsync-fail": "fsync-fail:10",
  "bit-rot": "bit-rot:4,power,kill",
  "scattered-rot": "scattered-rot:4,power,blackout:4",
  misdirect: "misdirect:5,power",
  eio: "eio:10",
  enospc: "enospc",
  short: "short",
  slow: "slow:10",
};

/** No write of a short segment reaches into a second page. */
const SEGMENTS: Partial<Record<(typeof DISK_FAULTS)[number], number>> = { "torn-page": 65536 };

describe("a fault of a disk", () => {
  it.each(DISK_FAULTS)("%s is injected, and breaks no rule", async (fault) => {
    const settings = {
      seed: 11,
      faults: parseHostFaults(MIXES[fault]),
      chaos: 100,
      segmentBytes: SEGMENTS[fault] ?? 1024,
    };
    const result = await search(settings, ({ faults, rule }) => (faults[fault] ?? 0) > 0 || rule !== null);
    expect([result.rule, result.detail]).toEqual([null, null]);
    expect(result.faults[fault]).toBeGreaterThan(0);
  });
});

it.each([
  ["nodes", {}],
  ["hosts of groups", { groups: 3 }],
])("%s outlive shortages of file descriptors", async (_, world) => {
  const faults = parseHostFaults("emfile,partition");
  const result = await search(
    { ...world, faults, chaos: 50, segmentBytes: 4096, snapshotEntries: 15 },
    (ended) => (ended.faults["emfile"] ?? 0) > 0 || ended.rule !== null,
  );
  expect([result.rule, result.detail]).toEqual([null, null]);
  expect(result.faults["emfile"]).toBeGreaterThan(0);
});

/** Forgets who has asked for what: applies every command in an envelope as if nobody had. */
const forgetful = withMachine((machine) => ({
  apply: (command, position) => {
    const result = machine.apply(command, position);
    if (!isEnvelope(command) || result.kind !== "session" || result.response.kind !== "applied") return result;
    const envelope = decodeEnvelope(command);
    if (result.response.replayed && "command" in envelope) machine.apply(encodePlain(envelope.command), position);
    return result;
  },
}));

/** Tells what a key held before. */
function stale() {
  return withMachine((machine) => {
    const before = new Map<string, ReturnType<KvMachine["get"]>>();
    const now = new Map<string, ReturnType<KvMachine["get"]>>();
    return {
      get: (key) => {
        const entry = machine.get(key);
        if (entry !== now.get(key)) before.set(key, now.get(key));
        now.set(key, entry);
        return before.get(key);
      },
    };
  });
}

/** Makes each machine do something of its own now and then. */
function diverging() {
  let machines = 0;
  return (inner: HostMachine): HostMachine => {
    const own = ++machines;
    return withMachine((machine) => ({ digest: () => `${machine.digest()} of ${own}` }))(inner);
  };
}

/** Has the core believe that more is committed than can be. */
function spoiled(instance: CoreInstance): void {
  const { receive } = instance.exports;
  let calls = 0;
  instance.exports.receive = (handle, ...rest) => {
    calls++;
    if (calls === 50) instance.view.setUint32(handle + Node.commit, 1_000_000, true);
    return receive(handle, ...rest);
  };
}

/** Disks that lie, and lose power before they have done what they said. */
const LIES = parseHostFaults("fsync-lie:16,lost,power:4,kill");

describe("the checkers notice", () => {
  const cases: readonly (readonly [string, Sabotage, Partial<HostSettings>, readonly string[]])[] = [
    [
      "a log that does not sync",
      { fileSystem: withFiles(() => ({ sync: async () => undefined })) },
      {},
      ["durability", "start", "torn tails"],
    ],
    [
      "a log that does not sync its directory",
      {
        fileSystem: withFiles(
          () => ({}),
          () => ({ syncFolder: async () => undefined }),
        ),
      },
      { faults: parseHostFaults("lost,names,power"), segmentBytes: 256 },
      ["durability", "start", "torn tails"],
    ],
    [
      "a log that goes on when a sync has failed",
      { fileSystem: withFiles((file) => ({ sync: () => file.sync().catch(() => undefined) })) },
      { faults: parseHostFaults("fsync-fail:100,lost,power,blackout") },
      ["durability", "start", "torn tails"],
    ],
    [
      "files that are never removed",
      {
        fileSystem: withFiles(
          () => ({}),
          () => ({ remove: async () => undefined }),
        ),
      },
      { faults: new Map(), snapshotEntries: 10, segmentBytes: 256 },
      ["room"],
    ],
    ["files that stay open", { fileSystem: withFiles(() => ({ close: () => undefined })) }, {}, ["leaks"]],
    [
      "a session table that forgets",
      { machine: forgetful },
      { faults: parseHostFaults("drop:10,kill,partition:3") },
      ["exactly once"],
    ],
    [
      "disks that lied and are trusted",
      { trustsLiars: true },
      { seed: 21, faults: LIES, steps: 6000 },
      ["state machine safety", "election safety", "votes", "linearizability"],
    ],
    ["reads of what was", { machine: stale() }, { faults: new Map() }, ["linearizability", "local reads"]],
    ["states that differ", { machine: diverging() }, { faults: new Map() }, ["convergence"]],
    ["a core that breaks its invariants", { instance: spoiled }, {}, ["core invariant"]],
    [
      "a disk that never answers",
      { fileSystem: withFiles(() => ({ sync: () => new Promise(() => undefined) })) },
      {},
      ["liveness"],
    ],
  ];
  it.each(cases)("%s", async (_, sabotage, settings, rules) => {
    const faults = parseHostFaults("lost,power,kill,drop,partition");
    const result = await search({ seed: 5, faults, chaos: 100, sabotage, ...settings }, ({ rule }) => rule !== null);
    expect(rules).toContain(result.rule);
  });
});

function nodeWorld(settings: Partial<HostSettings>): NodeWorld {
  const world = createWorld(hostSettings(settings));
  if (!(world instanceof NodeWorld)) throw new TypeError("these settings make a world of servers");
  return world;
}

describe("a world checks", () => {
  const text = (command: string) => new TextEncoder().encode(command);
  const broken = (act: (world: NodeWorld) => void) => {
    const world = nodeWorld({});
    act(world);
    return world.violation?.rule;
  };
  /** Node 1 applies "a" at index 1 and "b" at index 3. */
  const applied = (then: (world: NodeWorld) => void) => (world: NodeWorld) => {
    world.applications.apply(1, { index: 1, term: 1 }, new Set([0]), text("a"));
    world.applications.apply(1, { index: 3, term: 1 }, new Set([1]), text("b"));
    then(world);
  };

  it("two leaders of a term", () => {
    expect(
      broken((world) => {
        world.leads(1, 7);
        world.leads(1, 7);
        world.leads(2, 8);
      }),
    ).toBeUndefined();
    expect(
      broken((world) => {
        world.leads(1, 7);
        world.leads(2, 7);
      }),
    ).toBe("election safety");
  });

  it("commands that differ, are left out, or come from another term", () => {
    const second = (index: number, term: number, behind: number, command: string) =>
      broken(applied((world) => world.applications.apply(2, { index, term }, new Set([behind]), text(command))));
    expect(second(3, 1, 1, "b")).toBeUndefined();
    expect(second(3, 1, 1, "c")).toBe("state machine safety");
    expect(second(3, 2, 1, "b")).toBe("state machine safety");
    expect(second(3, 1, 0, "b")).toBe("state machine safety");
  });

  it("answers to what was never applied, values set twice, and snapshots that nobody made", () => {
    const checked = (act: (applications: NodeWorld["applications"]) => void) =>
      broken(applied((world) => act(world.applications)));
    expect(checked((all) => all.acknowledged(3, text("b")))).toBeUndefined();
    expect(checked((all) => all.acknowledged(3, text("a")))).toBe("answers");
    expect(checked((all) => all.acknowledged(4, text("a")))).toBe("answers");
    const set = (...indexes: number[]) =>
      checked((all) => indexes.forEach((index) => void (all as KvAppliedLog).set(1, "k", "v", index)));
    expect(set(3, 3)).toBeUndefined();
    expect(set(3, 4)).toBe("exactly once");
    const restored = (digest: string) =>
      checked((all) => {
        all.saved("d", 3);
        expect([...all.restored(2, digest)]).toEqual(digest === "d" ? [3] : [0]);
      });
    expect(restored("d")).toBeUndefined();
    expect(restored("e")).toBe("snapshots");
  });
});

describe("settings", () => {
  it("of faults are read as they are written", () => {
    expect(parseHostFaults("all").size).toBe(HOST_FAULTS.length);
    expect(parseHostFaults("none").size).toBe(0);
    for (const list of ["all", "none", "eio", "eio:10,power"])
      expect(formatHostFaults(parseHostFaults(list))).toBe(list);
    expect(() => parseHostFaults("eio,gremlins")).toThrow('there is no fault "gremlins" of hosts: choose among lost, ');
    for (const list of ["eio:0", "eio:x", "eio:-1", "eio:1001"]) {
      expect(() => parseHostFaults(list)).toThrow(FaultListError);
    }
  });

  it("of a campaign differ by seed, and are the same for the same seed", () => {
    const drawn = Array.from({ length: 40 }, (_, seed) => drawNodeSwarm(seed));
    expect(new Set(drawn.map(({ faults }) => formatHostFaults(faults ?? new Map()))).size).toBeGreaterThan(35);
    expect(new Set(drawn.map(({ nodes }) => nodes)).size).toBeGreaterThan(4);
    expect(drawNodeSwarm(7)).toEqual(drawNodeSwarm(7));
  });
});

describe("damage", () => {
  it("is brought to a minority of the voters only, and never while members change", () => {
    const world = nodeWorld({ nodes: 5 });
    const [first, second, third] = world.hosts;
    if (first === undefined || second === undefined || third === undefined) throw new Error("there are five");
    expect(world.mayDamage(first)).toBe(true);
    first.volume.brokeWord = true;
    expect(world.mayDamage(second)).toBe(true);
    second.volume.brokeWord = true;
    expect(world.mayDamage(third)).toBe(false);
    expect(world.mayDamage(first)).toBe(true);
    world.faults.on = false;
    expect(world.mayDamage(first)).toBe(false);
  });
});
