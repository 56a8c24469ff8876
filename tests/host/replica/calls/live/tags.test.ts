/** With correct tags, every watcher ends with the current result, whatever has happened to its member. */

import { describe, expect, it } from "vitest";
import { defineDurableMachine, defineMachine, type Machine } from "../../../../../host/index.js";
import { byExtent } from "../../../../support/extent.js";
import { VirtualCluster } from "../../virtual-cluster.js";

const CELLS = 5;
/** A leader sends a snapshot only for entries that have left its window. */
const PARTS = { capacity: { windowEntries: 64 } };
const ROUNDS = 12;
const SEEDS = Array.from({ length: byExtent({ quick: 3, all: 30 }) }, (_, at) => at + 1);
const COMMANDS = ["add", "add", "add", "addAnywhere", "addAnywhere", "addAndThrow", "untagged", "badlyTagged"];

interface Sheet {
  index: number;
  cells: number[];
}

function add({ cells }: Sheet, at: number): number {
  cells[at] = (cells[at] ?? 0) + 1;
  return at;
}

/** The versions have no tag in common, and the migration changes every cell. */
function sheetMachine(isDurable: boolean, version: number): Machine {
  const empty = (): Sheet => ({ index: 0, cells: new Array(CELLS).fill(0) });
  const tagsOf = (at: number) => [`${version}/${at}`];
  const definition = {
    name: "sheet",
    version,
    ...(version > 1 && { previous: sheetMachine(isDurable, version - 1) }),
    migrate(sheet: unknown) {
      for (let at = 0; at < CELLS; at++) add(sheet as Sheet, at);
      return sheet as Sheet;
    },
    commands: {
      add,
      untagged: add,
      badlyTagged: add,
      addAnywhere: (sheet: Sheet, _: unknown, { index }: { index: number }) => add(sheet, index % CELLS),
      addAndThrow(sheet: Sheet, at: number) {
        throw new Error(`after cell ${add(sheet, at)}`);
      },
    },
    queries: {
      cell: ({ cells }: Sheet, at: number) => cells[at],
      pair: ({ cells }: Sheet, at: number) => cells.slice(at, at + 2),
      all: ({ cells }: Sheet) => cells,
    },
    tags: {
      add: tagsOf,
      addAnywhere: (_: unknown, { result }: { result: number }) => tagsOf(result),
      addAndThrow: () => [],
      badlyTagged: () => JSON.parse(""),
      cell: tagsOf,
      pair: (at: number) => [at, at + 1].flatMap(tagsOf),
    },
  };
  if (!isDurable) return defineMachine({ ...definition, initial: empty }) as Machine;
  return defineDurableMachine({
    ...definition,
    open: empty,
    appliedIndex: ({ index }: Sheet) => index,
    async transaction(sheet: Sheet, index, apply) {
      await apply();
      await new Promise((resolve) => setTimeout(resolve, 1));
      sheet.index = index;
    },
    snapshot: (sheet) => [Buffer.from(JSON.stringify(sheet))],
    async restore(sheet: Sheet, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      Object.assign(sheet, JSON.parse(Buffer.concat(pieces).toString()));
    },
  }) as Machine;
}

describe.each([false, true])("watchers end with the current result (durable: %s)", (isDurable) => {
  it.each(SEEDS)("seed %d", async (seed) => {
    const cluster = new VirtualCluster(3, seed);
    const { random } = cluster;
    const upgrade = async (id: number) => {
      await cluster.stop(id);
      return cluster.start(sheetMachine(isDurable, 2), id, PARTS);
    };
    await cluster.startAll(sheetMachine(isDurable, 1), () => PARTS);
    const watched = await upgrade(1);
    const writer = await upgrade(2);
    let replacements = 0;

    const newWatcher = () => {
      const name = random.pick(["cell", "cell", "pair", "all"]);
      const watcher = { name, at: random.below(CELLS), latest: undefined as unknown, reading: new AbortController() };
      const pause = random.pick([0, 0, 30]);
      void (async () => {
        for await (const result of watched.watch[name]?.(watcher.at, { signal: watcher.reading.signal }) ?? []) {
          watcher.latest = result;
          if (pause > 0) await new Promise((resolve) => setTimeout(resolve, pause));
        }
      })();
      return watcher;
    };
    const watchers = Array.from({ length: 12 }, newWatcher);
    const write = async (count = 1 + random.below(3)) => {
      const send = () => writer.commands[random.pick(COMMANDS)]?.(random.below(CELLS));
      const sent = Promise.allSettled(Array.from({ length: count }, send));
      await cluster.sleep(random.below(6));
      watchers.splice(random.below(watchers.length), 1, newWatcher())[0]?.reading.abort();
      await cluster.settle(sent);
    };
    const catchUpBySnapshot = async () => {
      cluster.isolated.add(watched.id);
      await write(PARTS.capacity.windowEntries + 1);
      // A leader keeps its log for a follower that it has heard from within 30 election timeouts.
      await cluster.sleep(6500);
      await cluster.settle(Promise.all([2, 3].map((id) => cluster.member(id).node.snapshot())));
      cluster.isolated.clear();
    };
    const migrate = async () => {
      await upgrade(3);
      await cluster.until(() => watched.version === 2);
    };

    const steps = new Array<() => Promise<void>>(ROUNDS).fill(write);
    for (const step of [catchUpBySnapshot, migrate]) steps.splice(1 + random.below(ROUNDS / 2), 0, step);
    await cluster.until(() => watchers.every(({ latest }) => latest !== undefined));
    watched.on("change", ({ command }) => command === undefined && replacements++);
    for (const step of steps) {
      await step();
      const current = await cluster.settle(Promise.all(watchers.map(({ at, name }) => watched.queries[name]?.(at))));
      await cluster.sleep(200);
      const shown = watchers.map(({ latest }) => latest);
      expect(shown, step.name).toEqual(current);
    }
    expect(replacements).toBeGreaterThanOrEqual(2);
  });
});
