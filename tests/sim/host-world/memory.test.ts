/** A campaign runs for hours in one process: each run's memory is freed. */

import { expect, test } from "vitest";
import { startServer } from "../../../host/server/index.js";
import { Mount } from "../../../sim/host-world/disk/mount.js";
import { Volume } from "../../../sim/host-world/disk/volume.js";
import { EventQueue } from "../../../sim/host-world/kernel/event-queue.js";
import { Faults } from "../../../sim/host-world/kernel/faults.js";
import { Rng } from "../../../sim/host-world/kernel/rng.js";
import { collectGarbage, untilCollected } from "../../support/garbage.js";

test("nothing holds what waits for the disk of a process that is gone", async () => {
  const queue = new EventQueue();
  const faults = new Faults(new Map(), new Rng(1), queue);
  const volume = new Volume({ node: 1, queue, random: new Rng(2), faults, mayDamage: () => false });
  const gone = { alive: false, later: () => undefined, onCall: () => undefined };
  const disk = new Mount(volume, gone);
  const waiter = async (held: object) => {
    await disk.syncFolder("/node");
    return held;
  };
  const held = new WeakRef({});
  void waiter(held.deref() ?? {});
  // References are kept until the tick that looked at them is over.
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  expect(held.deref()).toBeUndefined();
});

test("nothing holds a server that has stopped", async () => {
  const freed: string[] = [];
  const registry = new FinalizationRegistry<string>((name) => freed.push(name));
  const startAndStop = async () => {
    const onError = () => undefined;
    registry.register(onError, "its options");
    await (await startServer({ onError })).stop();
  };
  await startAndStop();
  await untilCollected(() => freed.length > 0);
  expect(freed).toEqual(["its options"]);
});
