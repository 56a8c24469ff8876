import { describe, expect, it } from "vitest";
import {
  drawReplicaSwarm,
  formatHostTrace,
  parseHostFaults,
  parseHostTrace,
  recordHostRun,
  runHostWorld,
} from "../../../sim/host-world/index.js";
import { emptyLedger } from "../../../sim/host-world/ledger/machine.js";
import { Oracle } from "../../../sim/host-world/ledger/oracle.js";
import type { ReplicaScenario } from "../../../sim/host-world/ledger/settings.js";
import { SWARMS } from "../../../sim/host-world/swarm.js";
import { longTest } from "../../support/extent.js";
import { WITHOUT_SQLITE } from "../../support/sqlite.js";

const MAX_SEEDS = 60;

/** Runs three members with these faults until the rare paths are reached. No run may break a rule. */
async function reach(faults: string, scenario: Partial<ReplicaScenario>, probes: readonly string[], isLong = false) {
  const missed = new Set(probes);
  for (let seed = 1; missed.size > 0 && seed <= MAX_SEEDS; seed++) {
    const replicas = { isDurable: seed % 3 > 0, isApplication: seed % 2 === 0, ...scenario };
    const steps = isLong || scenario.isAimed || scenario.bundles === "adopted" ? 12_000 : 2500;
    // A member deletes a bundle only once its snapshots cover the commands of that bundle.
    const snapshotEntries = scenario.bundles === "adopted" ? 10 : 0;
    const settings = { seed, nodes: 3, clients: 1, thinking: 200, snapshotEntries, steps, replicas };
    const result = await runHostWorld({ ...settings, faults: parseHostFaults(faults) });
    expect(result.detail, `seed ${seed}`).toBeNull();
    expect(result.commits).toBeGreaterThan(0);
    for (const probe of Object.keys(result.probes)) missed.delete(probe);
  }
  expect([...missed]).toEqual([]);
}

/** Runs a seed that a campaign has found with plain clients. Varied clients would lead it to another situation. */
function runNamedSeed(seed: number) {
  const { replicas, ...settings } = SWARMS.replicas(seed);
  return runHostWorld({
    ...settings,
    replicas: replicas && { ...replicas, hasVariedClients: false, startsEarlier: false },
  });
}

it("the oracle lets a resync drop only the commands from the first disputed one on", () => {
  const oracle = new Oracle({ probe() {}, violate: (rule) => expect.fail(rule) });
  const view = { ...emptyLedger(1), index: 0 };
  const apply = (index: number, outcome: object) => {
    const command = { index, name: "append", input: index, outcome, version: 1, context: () => ({ now: 0 }) };
    oracle.applied({ id: 1, state: "member", view, up: undefined }, command as never, view, 1);
    oracle.promised.set(index, 1);
  };
  oracle.allow("exposed");
  for (const index of [1, 2, 3]) apply(index, { result: index });
  apply(2, { error: { name: "CommandSkippedError" } });
  oracle.settle(view, true);
  expect([...oracle.promised.keys()]).toEqual([1]);
});

describe("a world of replicas", () => {
  it.each<[string, Partial<ReplicaScenario>, string[]]>([
    ["log-loss", {}, ["emptied replicas refused", "successors of lost members"]],
    ["log-loss:10,blackout:10", {}, ["limit: a member loses its data, and reaches no peer at its next start"]],
    ["membership,split,stall", {}, ["members replaced", "tasks that overlap"]],
    ["deploy:10", {}, ["edited replays stopped", "canaries rolled back", "notice: commands-withdrawn"]],
    ["deploy:10", {}, ["wrong previous versions healed"]],
    ["deploy:30,kill,snapshot", { bundles: "founded" }, ["roll-outs abandoned", "roll-outs overtaken"]],
    ["deploy:30,kill,snapshot", { bundles: "adopted" }, ["bundles activated", "bundles deleted"]],
    ["migration:10,kill", {}, ["activations cancelled", "migrations corrected", "migrations rolled back"]],
    ["migration:10,kill", { bundles: "founded" }, ["migrations that pass on some members, or at a later attempt"]],
    ["disaster", {}, ["replicas recovered with a loss", "backups restored twice", "former replicas refused"]],
    ["kill,drop,partition", { startsEarlier: true }, ["upgrades of metalraft rolled back", "cluster versions raised"]],
    ["kill", { startsEarlier: true }, ["upgrades of members that differ"]],
    ["move", {}, ["replicas moved", "clusters of replicas moved"]],
    ["mix-up", {}, ["mix-ups refused"]],
    ["split:10,kill,power,snapshot,drop", {}, ["split members stopped", "notice: resynced", "resyncs overruled"]],
    ["split:10", {}, ["sources of resyncs replaced"]],
    ["split:10", {}, ["corrupt leaders with a lagging member", "members that have missed a tie-break"]],
    ["split:10", { bundles: "founded" }, ["lasting causes removed: a setting", "lasting causes removed: a bundle"]],
    ["deploy:10,snapshot", { bundles: "founded" }, ["notice: snapshot-damaged"]],
    ["skip,kill,power,partition", {}, ["wrong indexes refused", "retries of skipped commands refused"]],
    ["skip", {}, ["commands skipped on some members", "notice: skip-differs"]],
    ["clock:10", {}, ["notice: clock-ahead"]],
    ["stall:10", {}, ["standing: behind", "requests for a state refused", "stalls that follow the lead"]],
    ["bad-release:30", { bundles: "founded" }, ["handlers turned off: items", "remedies for a handler that is slow"]],
    ["bad-release:30", { bundles: "founded" }, ["disputed commands kept", "remedies on one member"]],
    ["kill,drop,partition", { keyBytes: 1000 }, ["batches without a response", "keys refused at their limit"]],
    ["kill,snapshot", { hasCarelessCaller: true }, ["errors of careless callers"]],
    ["kill,partition", { hasVariedClients: true }, ["backups taken by clients", "backups refused", "silences"]],
    ["split:10", { isAimed: true }, ["disturbed step: a piece of a copy", "disturbance: kill of all"]],
  ])("survives the faults %s with %j", reach);

  it("runs migrations and resyncs in SQLite", async ({ skip }) => {
    skip(...WITHOUT_SQLITE);
    const probes = ["runs of SQLite", "activations cancelled", "migrations on a copy", "notice: store-replaced"];
    await reach("migration:3,split:3,kill", { isDurable: true, isSqlite: true }, probes);
  });

  it("imports a database, and replaces a damaged index", async ({ skip }) => {
    skip(...WITHOUT_SQLITE);
    const scenario = { isDurable: true, isSqlite: true, isImported: true };
    await reach("move:10,kill,delay", scenario, ["imports served", "damaged indexes replaced"]);
  });

  it("undoes a failed command in SQLite only from the switch on", async ({ skip }) => {
    skip(...WITHOUT_SQLITE);
    const scenario = { isDurable: true, isSqlite: true, hasCarelessCaller: true, startsEarlier: true };
    await reach("kill,snapshot", scenario, ["failed commands kept", "failed commands undone"], true);
  });

  it("undoes a failed command in memory only from the switch on, and then the writes of queries too", async () => {
    const scenario = { isDurable: false, hasCarelessCaller: true, startsEarlier: true };
    const probes = ["failed commands kept in memory", "failed commands undone in memory", "notice: stray-write"];
    await reach("kill,snapshot,partition", scenario, probes, true);
  });

  it.each([1, 2, 3])("aborts no item of the outbox when leaders hand over (seed %i)", async (seed) => {
    const [replicas, faults] = [{ isDurable: seed === 2, isApplication: true }, parseHostFaults("transfer")];
    const { detail, probes } = await runHostWorld({ seed, nodes: 3, thinking: 100, steps: 8000, faults, replicas });
    expect(detail).toBeNull();
    expect(probes["items of the outbox sent"]).toBeGreaterThan(10);
    expect(probes).not.toHaveProperty(["items aborted by the end of a term"]);
  });

  longTest.each([
    ["a member records a failed migration while it stops", 242300092],
    ["only a member outside the bare majority knows of a skip", 242300411],
    ["a recovered member remembers a resync of its former cluster", 242300901],
    ["a member with previous skips a command that a peer has finished", 242301057],
    ["the source of a resync restarts before its snapshot", 242301414],
    ["the operator drops a command in a resync, and then returns to the first source", 242301974],
  ])("reports no broken rule if %s", async (_, seed) => {
    expect((await runNamedSeed(seed)).detail).toBeNull();
  });

  longTest.each([
    ["a snapshot covers the call of a withdrawn command", 731201309],
    ["a second resync is ordered while a member copies for the first", 731201396],
    ["a single member is killed during its restore", 731201404],
    ["the first requests of two transfers arrive again, much later", 731201988],
    ["a new member catches up by a snapshot alone, and its peers restart before its first command", 1259000306],
    ["a command ends the process of a leaving member, which has the only state", 1259000857],
    ["the first member that has turned a query off is lost before the correction", 1259001594],
    ["a request to rehearse the active version arrives late", 146400193],
    ["a power failure makes the source of a resync forget a disputed command", 146400149],
    ["the only member with METALRAFT_SKIP is cut off", 339200117],
    ["the comparisons of two leaders overlap", 984400096],
    ["a member waits for the state of its only peer, whose replay fails after an upgrade", 984400397],
    ["a new member gives one of the differing states a majority during an upgrade", 984400862],
    ["the only member that has finished a skipped command is removed, after others have copied it", 984401074],
    ["a new member gets the first bundle before it has recorded its join", 256],
    ["a roll-out begins during a tie-break", 337],
    ["the member that has imported a database is cut off before another has copied it", 1794800665],
    ["a delayed poll gives the resync of a member that is cut off a majority's rank", 160],
  ])("reports no broken rule if %s", async (_, seed) => {
    expect((await runHostWorld(SWARMS.replicas(seed))).detail).toBeNull();
  });

  longTest("ignores the error of a live query whose process has ended", async ({ skip }) => {
    skip(...WITHOUT_SQLITE);
    expect((await runNamedSeed(242301501)).detail).toBeNull();
  });

  it.each([1, 2])("gives the same run for the settings of its trace (seed %i)", async (seed) => {
    const { trace } = await recordHostRun({ ...drawReplicaSwarm(seed), steps: 6000 });
    const { settings } = parseHostTrace(formatHostTrace(trace), "trace");
    expect((await recordHostRun(settings)).trace.digest).toBe(trace.digest);
  });
});
