/** Keys and their history against a model that keeps a copy of everything at each change. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { KeyHistory, type Position } from "../../../../host/kv/mvcc/key-history.js";
import { DEPTH } from "../../../../host/kv/mvcc/record.js";
import { offsetOf } from "../../../../host/kv/mvcc/record-log.js";

interface Kept {
  readonly value: string;
  readonly revision: number;
  readonly created: number;
  readonly version: number;
}

type State = ReadonlyMap<string, Kept>;

const bytes = (text: string) => Buffer.from(text, "latin1");
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");

/** Few keys, so that each gets a long history; some are prefixes of others, and one has a byte above 127. */
const key = fc.oneof(
  fc.constantFrom("a", "ab", "b", "\xff", "\x00"),
  fc.nat(300).map((number) => `key ${number}`),
);
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ kind: fc.constant("put" as const), key, length: fc.nat(40) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("big" as const), key, length: fc.nat(6000) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("delete" as const), key }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("again" as const), key, length: fc.nat(9) }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("release" as const), share: fc.double({ min: 0, max: 1, noNaN: true }) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("clean" as const), steps: fc.nat(200) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("read" as const),
      share: fc.double({ min: 0, max: 1, noNaN: true }),
      key,
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("hold" as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("let go" as const) }) },
);

class Model {
  readonly history = new KeyHistory();
  readonly states: State[] = [new Map()];
  /** What changed, by revision. */
  readonly changes: { readonly key: string; readonly revision: number; readonly version: number }[] = [];
  limit = 0;
  held: { readonly revision: number; end(): void } | undefined;
  follower: Position | undefined;

  get latest(): State {
    return this.states.at(-1) ?? new Map();
  }

  put(name: string, length: number, revision: number): void {
    const state = new Map(this.latest);
    const before = state.get(name);
    const value = String.fromCharCode(65 + (revision % 26)).repeat(length);
    const version = (before?.version ?? 0) + 1;
    state.set(name, { value, revision, created: before?.created ?? revision, version });
    this.states[revision] = state;
    this.changes.push({ key: name, revision, version });
    this.history.put({ key: bytes(name), value: bytes(value), revision, index: revision + 7, lease: BigInt(length) });
  }

  delete(name: string): void {
    const revision = this.states.length;
    const gone = this.history.delete({ key: bytes(name), revision, index: revision }) !== 0;
    expect(gone).toBe(this.latest.has(name));
    if (!gone) return;
    const state = new Map(this.latest);
    state.delete(name);
    this.states.push(state);
    this.changes.push({ key: name, revision, version: 0 });
  }

  check(revision: number, from: string): void {
    const state = this.states[revision] ?? new Map();
    const expected = [...state].filter(([name]) => name >= from).sort(([a], [b]) => (a < b ? -1 : 1));
    const found: [string, Kept][] = [];
    const { log } = this.history;
    this.history.scan(bytes(from), revision, (address) => {
      if (address !== 0) found.push([text(log.key(address)), this.kept(address)]);
      return true;
    });
    expect(found).toEqual(expected);
    const one = this.history.findAt(bytes(from), revision);
    expect(one === 0 ? undefined : this.kept(one)).toEqual(state.get(from));
    if (revision === this.states.length - 1) {
      expect(this.history.count(bytes(from), undefined)).toBe(expected.length);
      expect(this.history.size).toBe(state.size);
    }
  }

  checkChanges(from: number): void {
    const position = this.history.position(from);
    const found: unknown[] = [];
    const { log } = this.history;
    if (position !== undefined) {
      this.history.follow(position, (address) => {
        found.push({ key: text(log.key(address)), revision: log.revision(address), version: log.version(address) });
        return true;
      });
    }
    expect(found).toEqual(this.changes.filter((change) => change.revision >= from));
  }

  private kept(address: number): Kept {
    const { log } = this.history;
    const value = text(log.value(address));
    expect(log.lease(address)).toBe(BigInt(value.length));
    return { value, revision: log.revision(address), created: log.created(address), version: log.version(address) };
  }
}

test("every state that is not given up can be read, and every change followed", () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 600 }), (steps) => {
      const model = new Model();
      for (const step of steps) {
        const now = model.states.length - 1;
        const oldest = Math.min(model.limit, model.held?.revision ?? now);
        if (step.kind === "put" || step.kind === "big") model.put(step.key, step.length, now + 1);
        else if (step.kind === "again" && now > 0) model.put(step.key, step.length, now);
        else if (step.kind === "delete") model.delete(step.key);
        else if (step.kind === "clean") model.history.clean(step.steps);
        else if (step.kind === "release") {
          model.limit = Math.max(model.limit, Math.floor(step.share * now));
          model.history.release(model.limit);
        } else if (step.kind === "hold" && model.held === undefined) {
          model.held = model.history.pin(model.limit);
        } else if (step.kind === "let go") {
          model.held?.end();
          model.held = undefined;
        } else if (step.kind === "read") {
          model.check(oldest + Math.round(step.share * (now - oldest)), step.key);
          model.check(now, step.key);
          model.checkChanges(oldest + 1);
        }
      }
    }),
    { seed: 14, numRuns: 60 },
  );
});

test("what is given up is given back", () => {
  const history = new KeyHistory();
  const value = new Uint8Array(100);
  for (let revision = 1; revision <= 200_000; revision++) {
    history.put({ key: bytes(`key ${revision % 1000}`), value, revision, index: revision, lease: 0n });
    history.release(revision);
    history.clean(4);
  }
  expect(history.log.live).toBeLessThan(1000 * 200);
  expect(history.log.bytes).toBeLessThan(1 << 20);
});

test("a key that has been set billions of times can be set again", () => {
  const history = new KeyHistory();
  const change = (revision: number) => {
    return { key: Buffer.from("counter"), value: Buffer.from(`${revision}`), revision, index: revision, lease: 0n };
  };
  history.restore({ ...change(1), created: 1, version: 2 ** 32 - 3 });
  const { key } = change(1);
  const first = history.find(key);
  history.log.segmentOf(first).view.setUint32(offsetOf(first) + DEPTH, 2 ** 30 - 5, true);
  for (let revision = 2; revision <= 20; revision++) history.put(change(revision));
  expect([history.size, history.version(history.find(key))]).toEqual([1, 2 ** 32 - 1]);
  // At 2 ** 31, the choice of a jump would never end.
  expect(history.log.depth(history.find(key))).toBe(14);
  for (let revision = 1; revision <= 20; revision++) {
    expect(history.log.revision(history.findAt(key, revision))).toBe(revision);
  }
});
