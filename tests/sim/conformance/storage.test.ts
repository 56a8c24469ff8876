/** `storageConformance` passes a user's storage, and finds each bug that is planted in it. */

import { expect, it, onTestFinished, vi } from "vitest";
import { MemoryStorage } from "../../../host/storage/memory.js";
import type { HardState, StorageEvents } from "../../../host/traits/storage.js";
import { storageConformance } from "../../../sim/conformance/storage.js";
import { firstFailure } from "./failures.js";

/** Each bug, and a part of the failure that it causes. */
const BUGS = {
  "saves a vote only with a new term": "term 1 vote 0",
  "keeps the first truncated entry": "only one of its run",
  "forgets where an empty log begins": "compacted: 0",
  "recovers only runs that begin after the snapshot": "wrong entries from index 3",
  "keeps the caller's bytes": "finds again what was written",
  "appends from the start of the buffer": "finds again what was written",
  "reads to the start of the buffer": "outside the caller's view",
  "skips an entry that does not fit": "stops reading",
  "never reports a sync": "is never called",
  "ignores a sync during a sync": "is never called",
  "reports from inside a write": "inside a write",
  "reports writes that came during the sync": "5 of 5 writes were durable",
  "saves only when it is closed": "during a sync",
};
type Bug = keyof typeof BUGS;
type Redo = (log: MemoryStorage) => void;

/** A log in memory with a journal, which reaches the disk 5 ms after `sync`. */
class JournalStorage extends MemoryStorage {
  readonly #journal: Redo[] = [];
  #events: StorageEvents | undefined;
  #durable = 0;
  #saved = 0;
  #term = 0;
  #syncs = 0;

  constructor(
    readonly disk: Redo[],
    readonly bug?: Bug,
  ) {
    super();
  }

  override get durable() {
    return this.#durable;
  }

  override async open(events: StorageEvents) {
    await super.open(events);
    for (const redo of this.disk) redo(this);
    this.#events = events;
    const found = await super.open(events);
    if (this.bug === "forgets where an empty log begins" && found.lastIndex === 0) return { ...found, compacted: 0 };
    const runs = [...found.entries];
    if (this.bug !== "recovers only runs that begin after the snapshot") return { ...found, entries: runs.values() };
    return { ...found, entriesFrom: (index: number) => runs.filter(({ first }) => first >= index) };
  }

  override writeHardState(state: HardState) {
    super.writeHardState(state);
    const isSkipped = this.bug === "saves a vote only with a new term" && state.term === this.#term;
    this.#term = state.term;
    this.#record((log) => isSkipped || log.writeHardState(state));
  }

  override truncate(from: number) {
    super.truncate(from);
    this.#record((log) => log.truncate(this.bug === "keeps the first truncated entry" ? from + 1 : from));
  }

  override append(first: number, entries: Uint8Array) {
    super.append(first, entries);
    const view = this.bug === "appends from the start of the buffer" ? withoutOffset(entries) : entries;
    const bytes = this.bug === "keeps the caller's bytes" ? view : view.slice();
    this.#record((log) => {
      log.truncate(first);
      log.append(first, bytes);
    });
  }

  override compact(index: number) {
    super.compact(index);
    this.#record((log) => log.compact(index));
  }

  override read(index: number, count: number, into: Uint8Array) {
    if (this.bug === "skips an entry that does not fit" && count === 3 && into.length < 500) {
      const length = super.read(index, 1, into);
      return length + super.read(index + 2, 1, into.subarray(length));
    }
    return super.read(index, count, this.bug === "reads to the start of the buffer" ? withoutOffset(into) : into);
  }

  override sync() {
    super.sync();
    if (this.bug === "ignores a sync during a sync" && this.#syncs > 0) return;
    const [written, end] = [this.written, this.#journal.length];
    this.#syncs++;
    setTimeout(() => {
      this.#syncs--;
      if (this.bug !== "saves only when it is closed") this.#save(end);
      this.#durable = this.bug === "reports writes that came during the sync" ? this.written : written;
      if (this.bug !== "never reports a sync") this.#events?.durable(this.#durable);
    }, 5);
  }

  override close() {
    this.#save(this.#journal.length);
    return this.crash();
  }

  crash() {
    this.#events = undefined;
    this.#journal.length = 0;
    return super.close();
  }

  #record(redo: Redo) {
    if (this.#events !== undefined) this.#journal.push(redo);
    if (this.bug === "reports from inside a write") this.#events?.durable(this.#durable);
  }

  #save(end: number) {
    this.disk.push(...this.#journal.slice(this.#saved, end));
    this.#saved = end;
  }
}

const withoutOffset = (view: Uint8Array) => new Uint8Array(view.buffer, 0, view.length);

const suiteWith = (bug?: Bug) =>
  storageConformance(() => {
    const disk: Redo[] = [];
    return { next: () => new JournalStorage(disk, bug), crash: (storage: JournalStorage) => storage.crash() };
  });

it("passes a correct storage", async () => {
  expect(await firstFailure(suiteWith())).toBeUndefined();
});

it.each(Object.keys(BUGS) as Bug[])("fails a storage that %s", async (bug) => {
  expect(await firstFailure(suiteWith(bug))).toContain(BUGS[bug]);
});

it.each([
  ["an argument", 2, 0],
  ["this", 2, 0],
  ["nothing", 0, 2],
])("skips the tests of crashes without `crash`, in a runner that passes %s", async (passed, skips, warnings) => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const context = { skip: vi.fn() };
  const withoutCrash = storageConformance(() => {
    const storage = new MemoryStorage();
    return { next: () => storage };
  });
  const cases = [...withoutCrash, ...suiteWith()].map(({ name, run }) => ({
    name,
    run: () => Reflect.apply(run, passed === "this" ? context : undefined, passed === "an argument" ? [context] : []),
  }));
  expect(await firstFailure(cases)).toBeUndefined();
  expect(context.skip).toHaveBeenCalledTimes(skips);
  expect(warn).toHaveBeenCalledTimes(warnings);
  // Jest and Mocha would wait for a callback.
  expect(withoutCrash.filter(({ run }) => run.length > 0)).toEqual([]);
});
