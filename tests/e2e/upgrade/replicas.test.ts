/** Replicas of the previous release beside those of this one, over TCP. */

import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import * as present from "../../../host/index.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
const ALARMS = ["corrupt", "digest-failed", "damage-found"];

function startList({ defineMachine, startReplica }: typeof present, options: present.ReplicaOptions) {
  const list = defineMachine({
    name: "list",
    initial: () => ({ items: new Map<number, number>() }),
    commands: { add: ({ items }, item: number, { random }) => items.set(item, random()).size },
    queries: { items: ({ items }) => [...items] },
  });
  return startReplica(list, { ...options, timeout: 60_000, snapshot: { entries: 8 }, capacity: { keepEntries: 0 } });
}

test.each(RELEASES)("replicas of $name upgrade, go back, and keep every command", async ({ load }) => {
  const previous: typeof present = await load("");
  const directory = temporaryDirectory();
  const members: Record<number, string> = {};
  for (const id of ALL) members[id] = `127.0.0.1:${await freePort()}`;
  const running = new Map<number, Awaited<ReturnType<typeof startList>>>();
  const alarms: string[] = [];
  onTestFinished(async () => void (await Promise.all([...running.values()].map((replica) => replica.stop()))));
  const start = async (id: number, release: typeof present) => {
    const onNotice = ({ kind, message }: present.ReplicaNotice) => void (ALARMS.includes(kind) && alarms.push(message));
    running.set(id, await startList(release, { id, members, data: join(directory, `${id}`), onNotice }));
  };
  let count = 0;
  const write = async () => {
    for (const replica of running.values()) {
      for (let n = 0; n < 10; n++) expect(await replica.commands.add(count)).toBe(++count);
    }
  };
  const replace = async (id: number, release: typeof present) => {
    await running.get(id)?.stop();
    running.delete(id);
    await write();
    await start(id, release);
    await eventually(`member ${id} to lead`, async () => {
      const leader = [...running.values()].find(({ isLeader }) => isLeader);
      if (leader?.id !== id) await leader?.node.transfer(id).catch(() => undefined);
      return running.get(id)?.isLeader || undefined;
    });
    await write();
    const [first, ...others] = await Promise.all([...running.values()].map(({ queries }) => queries.items()));
    expect(first).toHaveLength(count);
    expect(others).toEqual([first, first]);
  };
  await Promise.all(ALL.map((id) => start(id, previous)));
  await write();
  await replace(1, present);
  await replace(2, present);
  const once = count++;
  const addOnce = async (id: number) => running.get(id)?.commands.add(once, { key: "once" });
  for (const id of ALL) expect(await addOnce(id)).toBe(once + 1);
  await replace(1, previous);
  await replace(3, present);
  await replace(1, present);
  await replace(2, present);
  expect(await addOnce(1)).toBe(once + 1);
  expect(alarms).toEqual([]);
});
