/** Migrations that take longer than an election timeout, and not the same time on all members. */

import { expect, it } from "vitest";
import { sleep } from "../../../../host/base/runtime.js";
import { defineMachine, type Machine } from "../../../../host/index.js";
import { durableJournal, ledgers } from "../machines.js";
import { Deployment } from "./deployment.js";

type List = { lines: string[] };
const inMemory = defineMachine({
  name: "list",
  initial: (): List => ({ lines: [] }),
  commands: { add: ({ lines }, line: string) => lines.push(line), drop: ({ lines }) => lines.pop() },
  queries: { lines: ({ lines }) => lines },
}) as Machine;

/** Restarts all members with a version 2. Each is cut off while its `migrate` runs, as a blocked process is. */
async function deploy(previous: Machine, durations: readonly number[], migrate: (state: never) => void) {
  const cluster = new Deployment(3);
  const runs = [0, 0, 0];
  await cluster.startAll(previous);
  await cluster.stop(...cluster.ids);
  const upgradeOf = (id: number): Machine => ({
    ...previous,
    version: 2,
    previous,
    migrate(state) {
      runs[id - 1] = (runs[id - 1] ?? 0) + 1;
      cluster.isolated.add(id);
      void sleep(cluster.runtime, durations[id - 1] ?? 0).then(() => cluster.isolated.delete(id));
      migrate(state as never);
      return state;
    },
  });
  await cluster.settle(Promise.all(cluster.ids.map((id) => cluster.open(upgradeOf(id), id))));
  await cluster.until(() => !runs.includes(0));
  return { cluster, runs };
}

it("each member rehearses once, and the quick ones serve while they wait for the slow one", async () => {
  const { cluster, runs } = await deploy(inMemory, [600, 600, 4000], () => undefined);
  let served = 0;
  while (cluster.member(1).version === 1 && served < 100) {
    await cluster.command(1, "add", "a");
    await cluster.sleep(100);
    served++;
  }
  await cluster.until(() => !cluster.versions.includes(1));
  expect(served).toBeGreaterThan(10);
  expect([runs, cluster.failures]).toEqual([[2, 2, 2], []]);
});

it("a failure on data that came after the rehearsal is undone in memory, and retried after a repair", async () => {
  const { cluster } = await deploy(inMemory, [600, 600, 2000], ({ lines }: List) => {
    lines.unshift("migrated");
    if (lines.includes("bad")) throw new Error("a bad line");
  });
  await cluster.command(1, "add", "good");
  await cluster.command(1, "add", "bad");
  await cluster.until(() => cluster.told.match(/It had passed its rehearsal/g)?.length === 3);
  expect([cluster.versions, await cluster.queryAll("lines")]).toEqual([[1, 1, 1], Array(3).fill(["good", "bad"])]);
  await cluster.command(1, "drop");
  await cluster.until(() => !cluster.versions.includes(1));
  expect([await cluster.queryAll("lines"), cluster.failures]).toEqual([Array(3).fill(["migrated", "good"]), []]);
});

it("a durable store keeps the commands since the rehearsal when its migration fails at the activation", async () => {
  const { cluster } = await deploy(
    durableJournal(ledgers()) as Machine,
    [600, 600, 2000],
    ({ file }: { file: List }) => {
      file.lines.unshift("migrated");
      if (file.lines.includes("bad")) throw new Error("a bad line");
    },
  );
  await cluster.command(1, "add", "bad");
  await cluster.until(() => cluster.told.match(/It had passed its rehearsal/g)?.length === 3);
  expect([await cluster.queryAll("lines"), cluster.failures]).toEqual([Array(3).fill(["bad"]), []]);
});
