/** Node members in the boards' protocol, with a typed machine. */

import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type BoardMember, startBoardMember } from "../../../host/boards/board-member.js";
import { ignorePauses } from "../../support/clocks.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { buildTallies, COMPILE_TIMEOUT, type Tally } from "../wasm-machine/sources.js";

it("refuse an empty directory if they are alone beyond loopback, and keep few entries after a snapshot", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const [machine] = await buildTallies();
  const [data, [port]] = [temporaryDirectory(), await freePorts(1)];
  const start = (host: string) =>
    startBoardMember(machine, {
      id: 1,
      members: { 1: `${host}:${port}` },
      listen: `${host}:${port}`,
      data,
      insecure: true,
      onNotice() {},
    });
  await expect(start("0.0.0.0")).rejects.toThrow(/is empty, so this member would create a cluster.*127\.0\.0\.1/);
  await (await start("127.0.0.1")).stop();
  const member = await start("0.0.0.0");
  onTestFinished(() => member.stop());
  // The smallest log of a board could not take so many entries after a restart of this member.
  for (let count = 0; count < 150; count++) await member.commands.add({ amount: 1 }, { timeout: 60_000 });
  await eventually("a late snapshot", () => member.node.status.snapshotIndex > 100 || undefined);
});

it("count each command once when the leader stops, run a timer, and switch unless the migration traps", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const [first, second] = await buildTallies();
  ignorePauses();
  const directory = temporaryDirectory();
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const running = new Map<number, BoardMember<Tally>>();
  const notices: string[] = [];
  const restart = async (id: number, machine: Tally) => {
    await running.get(id)?.stop();
    const options = { id, members, listen: members[id] ?? "", data: join(directory, `${id}`), electionTimeout: 300 };
    const member = await startBoardMember(machine, { ...options, onNotice: ({ message }) => notices.push(message) });
    onTestFinished(() => member.stop());
    running.set(id, member);
    return member;
  };
  const find = (isLeader: boolean) =>
    eventually("a member", () => [...running.values()].find(({ node }) => node.isLeader === isLeader));
  const patient = { timeout: 60_000 };

  const alone = await restart(1, first);
  await expect(alone.commands.add({ amount: 1 }, { timeout: 50 })).rejects.toMatchObject({ definite: true });
  await expect(alone.commands.add({ amount: 1 }, { key: "a" } as never)).rejects.toThrow("no idempotency keys");
  for (const id of [2, 3]) await restart(id, first);
  const [leader, follower] = [await find(true), await find(false)];
  await follower.commands.arm({ delay: 500 }, patient);
  const totals = Array.from({ length: 13 }, () => follower.commands.add({ amount: 1 }, patient));
  await totals[5];
  await leader.node.stop();
  expect(await Promise.all(totals)).toEqual(totals.map((_, at) => at + 1));
  await expect(follower.commands.add({ amount: -14 })).rejects.toThrow("the total would be negative");
  await eventually("the timer", async () => (await follower.queries.rung()) === 1 || undefined);

  for (const id of [1, 2, 3]) await restart(id, second);
  await eventually("the notice", () => notices.find((text) => /the old machine stays.*13 is unlucky/.test(text)));
  const member = await find(false);
  await expect(member.queries.migrated()).rejects.toThrow("has no such call");
  expect(await member.commands.add({ amount: 1 }, patient)).toBe(14);
  await (await find(true)).node.transfer();
  await eventually("the switch", () => [...running.values()].every(({ version }) => version === 2) || undefined);
  expect([await member.queries.total(), await member.queries.migrated()]).toEqual([14, 1]);
  expect(new Set([...running.values()].map(({ digest }) => digest)).size).toBe(1);
  await expect(restart(1, first)).rejects.toThrow("another machine");
});
