/** Replicas that have no list of members, over TCP. */

import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { startReplica } from "../../../host/index.js";
import { ignorePauses } from "../../support/clocks.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { journal } from "../replica/machines.js";
import { addressAt } from "./kinds.js";

/** @returns a function that starts members, each on a directory of its own */
function starter() {
  ignorePauses();
  const root = temporaryDirectory();
  return async (id: number, port?: number, more = {}) => {
    const capacity = { electionTimeout: 300, electionJitter: 300, heartbeat: 50 };
    const replica = await startReplica(journal, {
      id,
      data: join(root, `${id}`),
      address: addressAt(port),
      capacity,
      onNotice: () => undefined,
      ...more,
    });
    onTestFinished(() => replica.stop());
    return replica;
  };
}

test("a cluster that has grown from one moves as a whole, and replaces a member at its address", async () => {
  const start = starter();
  const startAll = ([one, two, three]: number[], more = {}) =>
    Promise.all([
      start(1, one, more),
      start(2, two, { join: addressAt(one) }),
      start(3, three, { join: addressAt(one) }),
    ]);
  const before = await startAll(await freePorts(3));
  for (const replica of before) await replica.commands.add("before");
  for (const replica of before) await replica.stop();

  const ports = await freePorts(3);
  const after = await startAll(ports, { join: addressAt(ports[1]) });
  await eventually(
    "the new addresses",
    () => after.every(({ address }, at) => address === addressAt(ports[at])) || undefined,
  );
  await after[2].stop();
  const fourth = await start(4, ports[2], { join: addressAt(ports[1]), replaces: 3 });
  expect([await fourth.commands.add("after"), fourth.members.map(({ id }) => id).sort()]).toEqual([4, [1, 2, 4]]);
});

test("after a move of all, members that have a leader without their founder still look for it", async () => {
  const start = starter();
  const [one, two, three, ...moved] = await freePorts(6);
  const before = [
    await start(1, one),
    await start(2, two, { join: addressAt(one) }),
    await start(3, three, { join: addressAt(two) }),
  ];
  for (const replica of before) await replica.commands.add("before");
  for (const replica of before) await replica.stop();

  const second = await start(2, moved[1], { join: addressAt(moved[0]), timeout: 1 });
  const third = await start(3, moved[2], { join: addressAt(moved[1]) });
  await third.commands.add("without the founder");
  await eventually("a leader", () => second.leader || undefined);
  // Its last attempt without a leader ends meanwhile.
  await setTimeout(500);
  expect(await (await start(1, moved[0], { join: addressAt(moved[1]) })).commands.add("after")).toBe(5);
});

test("after a move of all, members find each other through a contact that cannot be elected", async () => {
  const start = starter();
  const startAll = async (hasPeers = false) => {
    const [first, ...rest] = await freePorts(4);
    const founder = await start(1, first, hasPeers ? { join: addressAt(rest[0]) } : {});
    const joined = [];
    for (const [at, port] of rest.entries()) joined.push(await start(at + 2, port, { join: addressAt(first) }));
    return { founder, joined };
  };
  const { founder, joined } = await startAll();
  await founder.stop();
  for (const replica of joined) await replica.commands.add("without the founder");
  for (const replica of joined) await replica.stop();
  expect(await (await startAll(true)).founder.commands.add("after")).toBe(4);
});
