import { describe, expect, it } from "vitest";
import {
  drawReplicaSwarm,
  formatHostTrace,
  parseHostFaults,
  parseHostTrace,
  recordHostRun,
  runHostWorld,
} from "../../../sim/host-world/index.js";
import { SWARMS } from "../../../sim/host-world/swarm.js";
import { findInWorlds, replicaWorlds } from "../../../sim/mutants/worlds.js";
import { byExtent, longTest } from "../../support/extent.js";

describe("a world of replicas", () => {
  it("stops edited code after a forced skip during a shortage of file descriptors", async () => {
    expect((await runHostWorld(SWARMS.replicas(950))).detail).toBeNull();
  });

  it("lets a replica whose disk has failed abandon its stalled command", async () => {
    expect((await runHostWorld(SWARMS.replicas(911))).detail).toBeNull();
  });

  it.each([
    ["log-loss", ["emptied replicas refused", "members replaced"]],
    [
      "deploy:10",
      [
        "edited replays stopped",
        "migrations corrected",
        "canaries rolled back",
        "wrong previous versions healed",
        "notice: commands-withdrawn",
      ],
    ],
    [
      "disaster",
      [
        "replicas recovered",
        "replicas recovered with a loss",
        "replicas restored",
        "backups restored twice",
        "former replicas refused",
      ],
    ],
    ["move", ["replicas moved", "clusters of replicas moved"]],
    ["mix-up", ["mix-ups refused"]],
    ["split:10,kill,power,snapshot,drop", ["splits mended", "split members stopped", "notice: resynced"]],
    [
      "skip,kill,power,partition",
      [
        "notice: command-interrupted",
        "wrong indexes refused",
        "commands skipped",
        "commands skipped on some members",
        "retries of skipped commands refused",
      ],
    ],
    ["clock:10", ["notice: clock-ahead"]],
  ])("survives the fault %s", async (fault, probes) => {
    const missed = new Set(probes);
    for (let seed = 1; missed.size > 0 && seed <= 80; seed++) {
      const swarm = drawReplicaSwarm(seed);
      const result = await runHostWorld({
        ...swarm,
        replicas: { ...swarm.replicas, bundles: undefined },
        nodes: 3,
        steps: 3000,
        faults: parseHostFaults(fault),
      });
      expect(result.detail, `seed ${seed}`).toBeNull();
      for (const probe of Object.keys(result.probes)) missed.delete(probe);
    }
    expect([...missed]).toEqual([]);
  });

  it.each(["founded", "adopted"] as const)("deploys bundles (%s)", async (bundles) => {
    const missed = new Set(["bundles activated", "bundles deleted", "roll-outs abandoned", "roll-outs overtaken"]);
    for (let seed = 1; (missed.size > 0 || seed <= 4) && seed <= 40; seed++) {
      const [replicas, faults] = [{ isDurable: seed % 2 === 0, bundles }, parseHostFaults("deploy:30,kill,snapshot")];
      const result = await runHostWorld({ ...drawReplicaSwarm(seed), nodes: 3, steps: 8000, faults, replicas });
      expect(result.detail, `seed ${seed}`).toBeNull();
      for (const probe of Object.keys(result.probes)) missed.delete(probe);
    }
    expect([...missed]).toEqual([]);
  });

  it.each([
    [
      "stall:10",
      ["standing: stalled", "standing: behind", "requests for a state refused", "stalls that follow the lead"],
    ],
    [
      "bad-release:30,kill,snapshot",
      [
        "handlers turned off: append",
        "handlers turned off: items",
        "remedies for a handler that loops",
        "remedies for a handler that is slow",
        "remedies with a member down",
        "remedies on one member",
      ],
    ],
  ])("gets past the handlers of the fault %s", async (fault, probes) => {
    const missed = new Set(probes);
    for (let seed = 1; missed.size > 0 && seed <= 40; seed++) {
      const replicas = { isDurable: seed % 3 > 0, isApplication: seed % 2 === 0, bundles: "founded" } as const;
      const faults = parseHostFaults(fault);
      const result = await runHostWorld({ seed, nodes: 3, clients: 1, thinking: 300, steps: 1500, faults, replicas });
      expect(result.detail, `seed ${seed}`).toBeNull();
      for (const probe of Object.keys(result.probes)) missed.delete(probe);
    }
    expect([...missed]).toEqual([]);
  });

  it("has a client that loses responses, and fills the memory for keys", async () => {
    const missed = new Set(["batches without a response", "keys refused at their limit", "results of live queries"]);
    for (let seed = 1; missed.size > 0 && seed <= 40; seed++) {
      const replicas = { isDurable: seed % 2 === 1, isApplication: true, keyBytes: 1000 };
      const faults = parseHostFaults("kill,drop,partition");
      const result = await runHostWorld({ ...drawReplicaSwarm(seed), nodes: 3, steps: 3000, faults, replicas });
      expect(result.detail, `seed ${seed}`).toBeNull();
      for (const probe of Object.keys(result.probes)) missed.delete(probe);
    }
    expect([...missed]).toEqual([]);
  });

  it.each([false, true])("survives a careless caller (durable: %s)", async (isDurable) => {
    const [replicas, faults] = [{ isDurable, hasCarelessCaller: true }, parseHostFaults("kill,snapshot")];
    const result = await runHostWorld({
      ...drawReplicaSwarm(1),
      nodes: 3,
      thinking: 10,
      steps: 3000,
      faults,
      replicas,
    });
    expect(result.detail).toBeNull();
    expect(result.probes["errors of careless callers"]).toBeGreaterThan(20);
  });

  longTest("keeps its rules in the first seeds of a campaign, which mix all faults", { timeout: 600_000 }, async () => {
    expect(await findInWorlds(replicaWorlds(byExtent({ quick: 8, all: 50 })))).toBeUndefined();
  });

  it("gives the same run for the settings of its trace", async () => {
    const { trace } = await recordHostRun({ ...drawReplicaSwarm(2), steps: 2000 });
    const { settings } = parseHostTrace(formatHostTrace(trace), "trace");
    expect((await recordHostRun(settings)).trace.digest).toBe(trace.digest);
  });
});
