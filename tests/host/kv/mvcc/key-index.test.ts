/** The index of keys against a sorted list, with keys that begin alike over any number of bytes. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { KeyIndex } from "../../../../host/kv/mvcc/key-index.js";
import { RecordLog, type Segment } from "../../../../host/kv/mvcc/record-log.js";

const bytes = (text: string) => Buffer.from(text, "latin1");

class Model {
  readonly log = new RecordLog();
  readonly index = new KeyIndex(this.log);
  /** Addresses by key; those of deleted keys are negative. */
  readonly kept = new Map<string, number>();
  private segment: Segment | undefined;
  private sets = 0;

  set(name: string, lives: boolean): void {
    const key = bytes(name);
    const fields = { key, value: key, revision: 1, created: 1, version: Number(lives), index: 1, lease: 0n };
    const address = this.log.append(this.segment, fields, 0);
    this.segment = this.log.segmentOf(address);
    const before = this.kept.get(name) ?? 0;
    // In order or not, both ways lead to the key.
    const found = this.sets++ % 4 === 0 ? this.index.find(key) : this.index.findNext(key);
    expect(found).toBe(Math.abs(before));
    // The key that was looked for last, or another copy of it.
    this.index.set(this.kept.size % 3 === 0 ? bytes(name) : key, address, before > 0);
    this.kept.set(name, lives ? address : -address);
  }

  remove(name: string): void {
    if (!this.kept.has(name)) return;
    this.set(name, false);
    this.index.remove(bytes(name));
    this.kept.delete(name);
  }

  check(from: string, end: string): void {
    const names = [...this.kept.keys()].sort();
    const found: number[] = [];
    this.index.scan(bytes(from), (address) => found.push(address) > 0);
    expect(found).toEqual(names.filter((name) => name >= from).map((name) => Math.abs(this.kept.get(name) ?? 0)));
    const living = names.filter((name) => (this.kept.get(name) ?? 0) > 0);
    expect(this.index.count(bytes(from), bytes(end))).toBe(living.filter((name) => name >= from && name < end).length);
    expect([this.index.size, this.index.live]).toEqual([names.length, living.length]);
    expect(this.index.find(bytes(from))).toBe(Math.abs(this.kept.get(from) ?? 0));
  }
}

/** Some are the beginning of others, and some differ only in zeros at the end. */
const name = fc
  .tuple(
    fc.constantFrom("", "a", "a/long/common/beginning/", "a/long/common/beginning/of/many", "\xff"),
    fc.oneof(
      fc.nat(9999).map(String),
      fc.constantFrom("\0", "\0\0", "\0\0\0\0\0", "x"),
      fc.string({ maxLength: 3 }).map((text) => Buffer.from(text).toString("latin1")),
    ),
  )
  .map(([beginning, rest]) => beginning + rest);

test("every key is found at its position, however many begin alike", () => {
  const run = fc.record({ name, count: fc.nat(400), step: fc.constantFrom(1, 7, -1), removes: fc.boolean() });
  fc.assert(
    fc.property(fc.array(run, { minLength: 20, maxLength: 40 }), fc.array(name, { minLength: 9 }), (runs, names) => {
      const model = new Model();
      for (const { count, name, removes, step } of runs) {
        for (let number = 0; number < count; number++) {
          const one = `${name}${String(5000 + number * step).padStart(6, "0")}`;
          if (removes) model.remove(one);
          else model.set(one, number % 5 !== 0);
        }
        model.set(name, true);
        for (const [at, from] of [name, ...names.slice(0, 3)].entries()) model.check(from, names[at + 1] ?? "");
      }
      for (const one of [...model.kept.keys()].filter((_, at) => at % 9 !== 0)) model.remove(one);
      model.check("", "b");
      for (const one of [...model.kept.keys()]) model.remove(one);
      model.check("", "b");
    }),
    { seed: 3, numRuns: 5 },
  );
});

test("keys are appended in their order, and others refused", () => {
  const log = new RecordLog();
  const index = new KeyIndex(log);
  let segment: Segment | undefined;
  const append = (name: string) => {
    const key = bytes(name);
    const address = log.append(
      segment,
      { key, value: key, revision: 1, created: 1, version: 1, index: 1, lease: 0n },
      0,
    );
    segment = log.segmentOf(address);
    return index.append(key, address) ? address : 0;
  };
  const names = Array.from(
    { length: 9999 },
    (_, at) => `${at % 2 === 0 ? "" : "b/"}${String(at).padStart(5, "0")}`,
  ).sort();
  const addresses = names.map(append);
  expect([append("b/09997"), append("a"), append("")]).toEqual([0, 0, 0]);
  expect([index.size, index.live]).toEqual([names.length, names.length]);
  expect(names.map((name) => index.find(bytes(name)))).toEqual(addresses);
  expect(index.count(bytes("b"), undefined)).toBe(4999);
});
