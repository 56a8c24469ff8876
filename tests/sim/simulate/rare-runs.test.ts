/** Rare situations of cluster runs, in which the machine is not to blame. Each is staged, because any change gives a seed another run. */

import { expect, it, onTestFinished } from "vitest";
import type { Machine } from "../../../host/index.js";
import type { MemberProcess } from "../../../sim/host-world/replicas/context.js";
import type { ReplicaHost } from "../../../sim/host-world/replicas/host.js";
import { ReplicaWorld } from "../../../sim/host-world/replicas/replica-world.js";
import { drawPlan } from "../../../sim/simulate/cluster/plan.js";
import { runPlan } from "../../../sim/simulate/cluster/run.js";
import { checkSimulation } from "../../../sim/simulate/options.js";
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
