/** Three replicas in memory lose their leader and gain a member. It runs in any runtime, and returns what a test compares. */

// @ts-nocheck: it imports the built package
import { defineMachine, MemoryNetwork, startReplica } from "metalraft";

export const shelf = defineMachine({
  name: "shelf",
  initial: () => ({ items: new Map() }),
  commands: { put: (state, [key, value]) => state.items.set(key, value).size },
  queries: { get: (state, key) => state.items.get(key) },
});

export const capacity = { electionTimeout: 400, electionJitter: 200, heartbeat: 50, keepEntries: 0, windowEntries: 64 };

/** @param optionsOf the options of a member, by id; member 4 joins */
export async function exercise(optionsOf) {
  const start = (id) => startReplica(shelf, { id, capacity, snapshot: { entries: 20 }, ...optionsOf(id) });
  const replicas = await Promise.all([1, 2, 3].map(start));
  await replicas[0].commands.put([
    "first",
    { at: new Date(5), big: 2n ** 70n, bytes: Uint8Array.of(7), text: "größer 😀" },
  ]);
  for (let count = 0; count < 100; count++) await replicas[count % 3].commands.put([count, count]);
  replicas.push(await start(4));
  const leader = replicas.find(({ isLeader }) => isLeader) ?? replicas[0];
  await leader.node.stop();
  const last = replicas.findLast((replica) => replica !== leader);
  const size = await last.commands.put(["last", 0]);
  const { at, big, bytes, text } = await last.queries.get("first");
  await Promise.all(replicas.map((replica) => replica.stop()));
  return `${size} ${at.getTime()} ${big} ${bytes[0]} ${text}`;
}

export function inMemory(more = {}) {
  const network = new MemoryNetwork();
  const members = { 1: "one", 2: "two", 3: "three" };
  return exercise((id) => ({ network, ...more, ...(id === 4 ? { join: { id: 1, address: "one" } } : { members }) }));
}
