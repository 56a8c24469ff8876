/**
 * Tests for implementations of the storage trait (host/traits/storage.ts), for any test runner:
 *
 *   for (const { name, run } of storageConformance(makeMine)) test(name, run);
 */

import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { READ_COMPACTED, type Storage } from "../../host/traits/storage.js";
import type { ConformanceCase } from "./case.js";
import {
  after,
  concat,
  describeModel,
  describeRecovered,
  EMPTY,
  entry,
  type LogModel,
  lastOf,
  perform,
  Reports,
  split,
  type Write,
} from "./log-model.js";

/** The fixture of a storage test: it keeps the data between two runs. */
export interface StorageFixture {
  /** Creates the storage for the next run, not open yet. The previous one has been closed. */
  next(): Storage;
  /** Called at the end of the test. */
  cleanUp?(): void | Promise<void>;
}

/** @deprecated Use {@link StorageFixture}. */
export type StoragePlace = StorageFixture;

/** Entries of a first term, each with other bytes and another length. */
const FIVE = [1, 2, 3, 4, 5].map((i) => entry(1, 10 * i, i));
const VOTE = { kind: "hardState", term: 1, vote: 1 } as const;
const APPEND_FIVE = { kind: "append", entries: FIVE } as const;

/** A storage, and everything that a test does with it. */
class Subject {
  storage: Storage;
  reports = new Reports();

  constructor(readonly fixture: StorageFixture) {
    this.storage = fixture.next();
  }

  /** Opens the storage, and returns what it found. */
  async open(): Promise<string> {
    return describeRecovered(await this.storage.open(this.reports));
  }

  /** Ends this run and begins the next. */
  async reopen(): Promise<string> {
    await this.storage.close();
    this.storage = this.fixture.next();
    this.reports = new Reports();
    return this.open();
  }

  write(model: LogModel, ...writes: readonly Write[]): LogModel {
    let result = model;
    for (const each of writes) {
      perform(this.storage, result, each);
      result = after(result, each);
    }
    return result;
  }

  /** Waits until all that was written is durable. */
  async sync(): Promise<void> {
    this.storage.sync();
    await this.reports.settled(this.storage);
  }

  read(index: number, count: number, bytes = 4096): Uint8Array[] {
    const into = new Uint8Array(bytes);
    return split(into.subarray(0, this.storage.read(index, count, into)));
  }
}

const CASES: Readonly<Record<string, (subject: Subject) => Promise<void>>> = {
  "is empty at first": async (subject) => {
    equal(await subject.open(), describeModel(EMPTY));
    deepEqual([subject.storage.written, subject.storage.durable], [0, 0]);
  },

  "finds again what was written before it was closed": async (subject) => {
    await subject.open();
    const model = subject.write(EMPTY, { kind: "hardState", term: 3, vote: 2 }, APPEND_FIVE, {
      kind: "append",
      entries: [entry(2, 0, 0)],
    });
    equal(await subject.reopen(), describeModel(model));
    equal(await subject.reopen(), describeModel(model));
  },

  "goes on in a second life where the first one ended": async (subject) => {
    await subject.open();
    let model = subject.write(EMPTY, VOTE, APPEND_FIVE);
    await subject.reopen();
    model = subject.write(
      model,
      { kind: "truncate", from: 4 },
      { kind: "hardState", term: 2, vote: 0 },
      { kind: "append", entries: [entry(2, 5, 9)] },
    );
    equal(await subject.reopen(), describeModel(model));
  },

  "keeps a hard state with the largest term and vote": async (subject) => {
    await subject.open();
    const model = subject.write(EMPTY, { kind: "hardState", term: Number.MAX_SAFE_INTEGER, vote: 4294967295 });
    equal(await subject.reopen(), describeModel(model));
  },

  "counts writes, and all of them become durable": async (subject) => {
    await subject.open();
    subject.write(EMPTY, VOTE, APPEND_FIVE, { kind: "truncate", from: 3 }, { kind: "compact", index: 1 });
    equal(subject.storage.written, 4);
    await subject.sync();
    equal(subject.storage.durable, 4);
  },

  "reads entries back, as many as fit and are there": async (subject) => {
    await subject.open();
    const [first, rest] = [FIVE.slice(0, 2), FIVE.slice(2)];
    subject.write(EMPTY, VOTE, { kind: "append", entries: first }, { kind: "append", entries: rest });
    for (const isSynced of [false, true]) {
      if (isSynced) await subject.sync();
      deepEqual(subject.read(1, 5), FIVE);
      deepEqual(subject.read(2, 3), FIVE.slice(1, 4));
      deepEqual(subject.read(4, 100), FIVE.slice(3));
      const room = concat(FIVE.slice(1, 4)).length + 8;
      deepEqual(subject.read(2, 4, room), FIVE.slice(1, 4));
    }
  },

  "reads what replaced a truncated suffix": async (subject) => {
    await subject.open();
    let model = subject.write(EMPTY, VOTE, APPEND_FIVE);
    await subject.sync();
    const replacement = [entry(2, 33, 7), entry(2, 1, 8)];
    model = subject.write(model, { kind: "truncate", from: 3 }, { kind: "append", entries: replacement });
    deepEqual(subject.read(1, 9), [...FIVE.slice(0, 2), ...replacement]);
    await subject.sync();
    deepEqual(subject.read(2, 2), [FIVE[1], replacement[0]]);
    equal(await subject.reopen(), describeModel(model));
  },

  "does not keep a reference to the caller's bytes": async (subject) => {
    await subject.open();
    subject.storage.writeHardState({ term: 1, vote: 0 });
    const bytes = entry(1, 8, 1);
    subject.storage.append(1, bytes);
    bytes.fill(255);
    deepEqual(subject.read(1, 1), [entry(1, 8, 1)]);
  },

  "loses compacted entries and keeps the others": async (subject) => {
    await subject.open();
    const model = subject.write(EMPTY, VOTE, APPEND_FIVE, { kind: "compact", index: 3 });
    equal(subject.storage.read(3, 1, new Uint8Array(100)), READ_COMPACTED);
    deepEqual(subject.read(4, 9), FIVE.slice(3));
    subject.storage.compact(2);
    equal(subject.storage.written, 3);
    equal(await subject.reopen(), describeModel(model));
    equal(subject.storage.read(3, 1, new Uint8Array(100)), READ_COMPACTED);
    deepEqual(subject.read(4, 9), FIVE.slice(3));
  },

  "empties the log and moves its end when it is compacted above the last index": async (subject) => {
    await subject.open();
    const index = 2 ** 40;
    let model = subject.write(EMPTY, { kind: "hardState", term: 4, vote: 1 }, APPEND_FIVE, { kind: "compact", index });
    throws(() => subject.storage.append(6, entry(1, 1, 1)));
    // The term may be lower than that of an entry that the snapshot replaced.
    model = subject.write(model, { kind: "append", entries: [entry(3, 4, 5)] });
    deepEqual(subject.read(index + 1, 1), [entry(3, 4, 5)]);
    equal(await subject.reopen(), describeModel(model));
    deepEqual(subject.read(index + 1, 1), [entry(3, 4, 5)]);
  },

  "never truncates below the compaction point": async (subject) => {
    await subject.open();
    const model = subject.write(
      EMPTY,
      VOTE,
      APPEND_FIVE,
      { kind: "compact", index: 2 },
      { kind: "truncate", from: 1 },
      { kind: "append", entries: FIVE.slice(2, 3) },
    );
    equal(await subject.reopen(), describeModel(model));
    deepEqual(subject.read(3, 1), FIVE.slice(2, 3));
  },

  "holds many entries, larger and smaller than any buffer": async (subject) => {
    await subject.open();
    let model = subject.write(EMPTY, VOTE);
    for (let i = 1; i <= 60; i++) {
      const entries = Array.from({ length: i % 7 === 0 ? 800 : 1 }, (_, k) => entry(1, (i * k) % 50, i + k));
      if (i % 20 === 0) entries.push(entry(1, 300_000, i));
      model = subject.write(model, { kind: "append", entries });
      if (i % 3 === 0) subject.storage.sync();
      if (i % 9 === 0) await subject.reports.settled(subject.storage);
      if (i === 30) model = subject.write(model, { kind: "compact", index: 810 });
    }
    equal(await subject.reopen(), describeModel(model));
    for (const index of [811, 2999, lastOf(model)]) {
      const [found = new Uint8Array(1)] = subject.read(index, 1, 500_000);
      const expected = model.entries[index - model.compacted - 1] ?? new Uint8Array();
      ok(Buffer.compare(found, expected) === 0, `entry ${index} is another one`);
    }
  },

  "refuses what only a mistake of its caller can bring about, and changes nothing": async (subject) => {
    const { storage } = subject;
    throws(() => storage.append(1, entry(1, 1, 1)), "it is not open yet");
    await subject.open();
    throws(() => storage.append(1, entry(1, 1, 1)), "there is no hard state yet");
    storage.writeHardState({ term: 1, vote: 0 });
    throws(() => storage.append(2, entry(1, 1, 1)), "that leaves a gap");
    storage.append(1, entry(1, 1, 1));
    throws(() => storage.append(1, entry(1, 1, 1)), "that entry is there");
    for (const length of [0, 8, 23, 25]) {
      throws(() => storage.append(2, new Uint8Array(32).subarray(0, length)), `${length} bytes are no whole entry`);
    }
    throws(() => storage.append(2, entry(1, 100, 1).subarray(0, 64)), "the entry is cut off");
    throws(() => storage.read(2, 1, new Uint8Array(100)), "there is no entry 2");
    throws(() => storage.read(1, 1, new Uint8Array(16)), "one entry has to fit");
    equal(await subject.reopen(), describeModel({ ...EMPTY, term: 1, entries: [entry(1, 1, 1)] }));
    deepEqual(subject.reports.failures, []);
  },

  "accepts nothing after it was closed": async (subject) => {
    await subject.open();
    await subject.storage.close();
    throws(() => subject.storage.writeHardState({ term: 1, vote: 0 }));
    throws(() => subject.storage.sync());
  },
};

/**
 * The tests of a storage.
 * @param makeFixture makes a new fixture for each test
 * @example
 * const makeFixture = () => {
 *   const storage = new MemoryStorage();
 *   return { next: () => storage };
 * };
 * for (const { name, run } of storageConformance(makeFixture)) test(name, run);
 */
export function storageConformance(makeFixture: () => StorageFixture): readonly ConformanceCase[] {
  return Object.entries(CASES).map(([name, test]) => ({
    name,
    run: async () => {
      const fixture = makeFixture();
      const subject = new Subject(fixture);
      try {
        await test(subject);
      } finally {
        await subject.storage.close();
        await fixture.cleanUp?.();
      }
    },
  }));
}
