/** Rare situations of cluster runs, in which the machine is not to blame. Each is staged, because any change gives a seed another run. */

import { expect, it, onTestFinished, vi } from "vitest";
import { defineDurableMachine, type Machine, sqliteStore } from "../../../host/index.js";
import type { MemberProcess } from "../../../sim/host-world/replicas/context.js";
import type { ReplicaHost } from "../../../sim/host-world/replicas/host.js";
import { ReplicaWorld } from "../../../sim/host-world/replicas/replica-world.js";
import { drawPlan } from "../../../sim/simulate/cluster/plan.js";
import { runPlan } from "../../../sim/simulate/cluster/run.js";
import { checkSimulation } from "../../../sim/simulate/options.js";
import { openDatabase, WITHOUT_SQLITE } from "../../support/sqlite.js";
import { keeper, none } from "./support.js";

const machine = keeper(none) as Machine;
const options = { generate: { keep: none }, faults: "none", members: 3 };
const plan = drawPlan(checkSimulation(machine, options), 1);

async function stage(onStart: (process: MemberProcess) => unknown = none) {
  const programOf = (process: MemberProcess) => {
    onStart(process);
    return { machine, observer: { replaced: none } };
  };
  const world = new ReplicaWorld(plan.settings, programOf, undefined);
  onTestFinished(() => world.close());
  const until = async (isReached: () => boolean) => {
    await world.stepUntil(() => (isReached() ? undefined : String(isReached)), 10e6, String);
    expect(world.violation?.detail).toBeUndefined();
  };
  world.begin();
  return { world, until, host: world.hosts[2] as ReplicaHost };
}

function rotRecord({ volume }: ReplicaHost): void {
  for (const [name, inode] of volume.names)
    if (name.endsWith("replica.json")) inode.rot({ at: 0, bytes: Buffer.from("?"), before: Buffer.from("{") });
}

it.each(["before", "while"])("no second member is damaged if a record rots %s its member starts", async (when) => {
  const { host, until, world } = await stage(({ isRestart }) => isRestart && when === "while" && rotRecord(host));
  await until(() => host.up !== undefined);
  expect(world.mayDamage({ id: 1 }), "before the cluster is founded").toBe(false);
  await until(() => (host.up?.version ?? 0) > 0);
  expect(world.mayDamage({ id: 1 })).toBe(true);
  host.end("kill");
  if (when === "before") rotRecord(host);
  await until(() => world.probes.has("notice: record-damaged") && !host.volume.isDamaged);
  expect(world.mayDamage({ id: 1 })).toBe(false);
});

it("a member is replaced that has lost its record before its first entry, and restarts before it hears of that", async () => {
  const { host, until, world } = await stage();
  await until(() => world.milliseconds > 100);
  host.end("kill");
  rotRecord(host);
  await until(() => world.probes.has("notice: record-damaged") && !host.volume.isDamaged);
  expect(host.isLost).toBe(false);
  host.end("kill");
  await until(() => world.probes.has("members replaced"));
});

it("a member is replaced that has stopped and is still listed", async () => {
  const { host, until, world } = await stage();
  await until(() => host.up !== undefined);
  world.spawn(Promise.resolve(host.up?.stop()));
  world.operator.replace(host);
  await until(() => world.probes.has("members replaced"));
});

it("an upgrade waits until the cluster is founded", async () => {
  const simulation = checkSimulation({ ...machine, version: 2 }, { ...options, upgradeFrom: machine });
  const upgrade = { kind: "upgrade", at: 0 } as const;
  const result = await runPlan(simulation, { ...plan, duration: 1000, steps: [upgrade, upgrade] });
  expect(result).toMatchObject({ finding: undefined, plan: { steps: [] }, lastUpgradeAt: expect.any(Number) });
});

it("a member that comes late with the old program, and meets the new version, is upgraded", async () => {
  const next = { ...machine, version: 2 };
  const programOf = ({ isUpgraded }: MemberProcess) => ({ machine: isUpgraded ? next : machine, observer: {} });
  const world = new ReplicaWorld(plan.settings, programOf, undefined);
  onTestFinished(() => world.close());
  const until = (isReached: () => boolean) =>
    world.stepUntil(() => (isReached() ? undefined : String(isReached)), 30e6, String);
  const latecomer = world.hosts[2] as ReplicaHost;
  for (const host of world.hosts) host.isUpgraded = host !== latecomer;
  world.begin();
  latecomer.pause(2e6);
  await until(() => latecomer.up?.version === 2);
  expect(world.violation?.detail).toBeUndefined();
});

it("a durable store that has only the entries before the founding lets no upgrade begin", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const old = defineDurableMachine({ name: "kept", ...sqliteStore(openDatabase), commands: { keep: none } }) as Machine;
  const simulation = checkSimulation({ ...old, version: 2 }, { ...options, upgradeFrom: old, view: () => 0 });
  const { step } = ReplicaWorld.prototype;
  let restarts = 0;
  // Kills each member that is about to found the cluster, for as long as the plan's steps last.
  const spy = vi.spyOn(ReplicaWorld.prototype, "step").mockImplementation(function (this: ReplicaWorld) {
    for (const host of this.milliseconds < 3000 ? this.hosts : []) {
      if (
        host.up?.node.isLeader !== true ||
        Reflect.get(host.up.operations, "context").interpreter.completedIndex === 0
      )
        continue;
      host.end("kill");
      restarts++;
    }
    return step.call(this);
  });
  onTestFinished(() => spy.mockRestore());
  const result = await runPlan(simulation, { ...plan, duration: 3000, steps: [{ kind: "upgrade", at: 2900 }] });
  expect(restarts).toBeGreaterThan(0);
  expect(result).toMatchObject({ finding: undefined, plan: { steps: [] } });
});
