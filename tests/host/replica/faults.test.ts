/** Exactly once, in order, and linearizable, while messages are lost, repeated and late, members are cut off and restart, and snapshots pass. */

import { expect, it } from "vitest";
import { RaftError } from "../../../host/index.js";
import { durableJournal, journal, ledgers } from "./machines.js";
import { VirtualCluster } from "./virtual-cluster.js";

const SEEDS = Number(process.env["REPLICA_SEEDS"] ?? 2);
const runs = ["plain", "durable"].flatMap((kind) => Array.from({ length: SEEDS }, (_, at) => [kind, at + 1] as const));

it.each(runs)("a %s machine under faults, seed %i", async (kind, seed) => {
  const cluster = new VirtualCluster(3, seed);
  const { random } = cluster;
  const machine = (kind === "plain" ? journal : durableJournal(ledgers())) as typeof journal;
  const parts = { snapshot: { entries: 15 }, timeout: 100_000, capacity: { windowEntries: 64 } };
  const replicas = await cluster.startAll(machine, () => parts);
  const positions = new Map<string, number>();
  const refused: string[] = [];
  const calls: Promise<unknown>[] = [];
  /** Unknown outcomes that neither a stop nor a durable member's snapshot explains. */
  const unexplained: unknown[] = [];
  let completed = 0;
  cluster.faults = 5;
  for (let step = 0; step < 300; step++) {
    const at = random.below(3);
    const replica = replicas[at] as (typeof replicas)[0];
    const line = `${replica.id} ${step}`;
    const added = replica.commands.add(line).then(
      (position) => {
        positions.set(line, position);
        completed = Math.max(completed, position);
      },
      (error: RaftError) => {
        if (error.definite) refused.push(line);
        else if (!/has stopped/.test(error.message) && kind === "plain") unexplained.push(error);
        if (!(error instanceof RaftError)) throw error;
      },
    );
    const least = completed;
    const read = replica.queries.lines().then(
      (lines) => void (lines.length < least && unexplained.push(`a stale read at step ${step}`)),
      () => undefined,
    );
    calls.push(added, read);
    if (random.below(25) === 0) cluster.isolated.add(replica.id);
    if (random.below(25) === 0) cluster.isolated.clear();
    if (random.below(40) === 0) {
      await cluster.settle(replica.stop());
      replicas[at] = await cluster.start(machine, replica.id, parts);
    }
    await cluster.sleep(random.below(80));
  }
  cluster.isolated.clear();
  await cluster.settle(Promise.all(calls));
  cluster.faults = 0;
  await cluster.sleep(2000);
  const [lines = [], ...others] = await cluster.settle(Promise.all(replicas.map((replica) => replica.queries.lines())));
  expect([...cluster.failures, ...unexplained]).toEqual([]);
  expect(others).toEqual([lines, lines]);
  expect(new Set(lines).size).toBe(lines.length);
  expect(positions.size).toBeGreaterThan(100);
  for (const [line, position] of positions) expect(lines[position - 1]).toBe(line);
  expect(refused.filter((line) => lines.includes(line))).toEqual([]);
  for (const { id } of replicas) {
    const steps = lines
      .filter((line) => positions.has(line) && line.startsWith(`${id} `))
      .map((line) => Number(line.slice(2)));
    expect(steps).toEqual(steps.toSorted((one, other) => one - other));
  }
});
