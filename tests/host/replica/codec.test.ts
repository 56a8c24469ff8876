/** The codecs of inputs, results and states. */

import { deepStrictEqual } from "node:assert";
import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { ByteReader, concat } from "../../../host/machine/byte-stream.js";
import { copyData, decodeData, encodeData } from "../../../host/machine/codec.js";
import { checkState, decodeState, encodeState } from "../../../host/machine/state-codec.js";
import { contextOf, decodeEntry, encodeEntry, stamp } from "../../../host/replica/state/entry.js";
import { VirtualCluster } from "./virtual-cluster.js";

const text = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.constantFrom("__proto__", "constructor", "\ud800", "a\udc00", "\ufeff", "1", "0"),
);
const { data } = fc.letrec<{ data: unknown }>((tie) => ({
  data: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(text, fc.double(), fc.integer(), fc.bigInt(), fc.boolean(), fc.constantFrom(null, undefined, -0, 1n)),
    fc.oneof(fc.date({ noInvalidDate: true }), fc.uint8Array()),
    fc.array(tie("data"), { maxLength: 5 }),
    fc.dictionary(text, tie("data"), { maxKeys: 5, noNullPrototype: false }),
    fc.array(fc.tuple(text, tie("data")), { maxLength: 4 }).map((entries) => new Map(entries)),
    fc.array(text, { maxLength: 4 }).map((items) => new Set(items)),
  ),
}));

function check(state: unknown): Set<object> {
  const steps = checkState(state, "test");
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

/** Through pieces that end anywhere. */
async function copyState<State>(state: State, pieceBytes = 7): Promise<State> {
  const bytes = concat([...encodeState(state, check(state))]);
  async function* pieces() {
    for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes);
  }
  return (await decodeState(new ByteReader(pieces()), () => undefined)) as State;
}

describe("plain data", () => {
  it("is the same after both codecs, in the same order", async () => {
    const property = fc.asyncProperty(data, async (value) => {
      for (const copy of [decodeData(encodeData(value)), await copyState(value)]) {
        deepStrictEqual(copy, value);
        deepStrictEqual(encodeData(copy), encodeData(value));
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 400 });
  });

  it("may come from another realm, and a Buffer arrives as a Uint8Array", () => {
    const foreign = runInNewContext("({ list: [new Map([[1, new Set([new Date(5)])]]), new Uint8Array(2)] })");
    deepStrictEqual(copyData(foreign, "", ""), { list: [new Map([[1, new Set([new Date(5)])]]), new Uint8Array(2)] });
    deepStrictEqual(copyData([Buffer.from("a")], "", ""), [Uint8Array.of(97)]);
  });

  it.each([
    ["fake timers", () => vi.useFakeTimers({ toFake: ["Date"] })],
    ["a fake time of day", () => vi.setSystemTime(0)],
    ["any replacement of the class", () => vi.stubGlobal("Date", class Frozen extends Date {})],
  ])("may be a Date under %s", (name, fake) => {
    fake();
    const date = new Date(5);
    const copy = () => (decodeData(encodeData(copyData(date, "", ""))) as Date).getTime();
    try {
      expect(copy()).toBe(5);
    } finally {
      vi.useRealTimers();
      vi.unstubAllGlobals();
    }
    if (name.includes("fake")) expect(copy()).toBe(5);
  });

  it("may have an empty prototype in an input, but not in a result or a state", () => {
    const query = Object.assign(Object.create(Object.create(null)), { id: "7" });
    deepStrictEqual(copyData({ query }, "", "input"), { query: { id: "7" } });
    deepStrictEqual(encodeData({ query }), encodeData({ query: { id: "7" } }));
    expect(() => copyData(query, "", "result")).toThrow("result is an instance of a class");
    expect(() => check({ query })).toThrow("state.query is an instance of a class");
  });

  it("is suggested in place of a class instance, but not in a message that members store", () => {
    const order = new (class Order {
      id = 7;
    })();
    expect(() => copyData({ order }, "", "input")).toThrow(/such as structuredClone\(value\)$/);
    deepStrictEqual(copyData(structuredClone(order), "", "input"), { id: 7 });
    expect(() => copyData(order, "", "result")).toThrow(/null and undefined$/);
    expect(() => copyData(new URL("https://example.org"), "", "input")).toThrow(/null and undefined$/);
  });

  it.each([
    [{ "a b": [Symbol()] }, 'input["a b"][0] is a symbol'],
    [new Set([1, /x/]), "input.values()[1] is an instance of RegExp"],
    [new Map([[() => 1, 1]]), "input.keys()[0] is a function"],
    [{ list: new Array(2) }, "input.list[0] is a hole"],
    [runInNewContext("new (class Map {})()"), "input is an instance of Map"],
    [new (class Jobs extends Map {})(), "input is an instance of Jobs"],
    [new (class Day extends Date {})(), "input is an instance of Day"],
    [Object.create(Object.assign(Object.create(null), { id: 1 })), "input is an instance of a class"],
    [new Float32Array(1), "Float32Array"],
    [Promise.resolve(), "Promise"],
    [{ job: { [Symbol()]: 1 } }, "input.job is an object with a symbol as a key"],
    [{ found: /b/.exec("abc") }, "input.found is an Array with the extra property index"],
    [Object.assign(new Set(), { next: 1 }), "input is a Set with the extra property next"],
  ])("%o is refused with its path", (value, message) => {
    expect(() => copyData(value, "test", "input")).toThrow(message);
  });

  it("in an input may not contain itself", () => {
    const loop: unknown[] = [];
    loop.push(loop);
    expect(() => copyData(loop, "test", "input")).toThrow("contains itself");
  });
});

describe("a state", () => {
  it("keeps shared objects and circles", async () => {
    const job = { bytes: Uint8Array.of(1), at: new Date(0), owner: {} };
    const state = { byId: new Map([[1, job]]), queue: [job, job.bytes, job.at], keyed: new Set([job]) };
    job.owner = state;
    const copy = await copyState(state);
    const [first, bytes, at] = copy.queue;
    const found = copy.byId.get(1) as typeof job;
    expect([
      first === found,
      bytes === found.bytes,
      at === found.at,
      found.owner === copy,
      copy.keyed.has(found),
    ]).not.toContain(false);
  });

  it("keeps any holes, extra properties and Buffers, which the equality of states overlooks", async () => {
    const keys = fc.oneof(fc.nat(200), fc.nat(2 ** 32 - 2), fc.constantFrom("total", "__proto__", "-1"));
    const value = fc.oneof(data, fc.uint8Array().map(Buffer.from));
    const fields = fc.array(fc.tuple(keys, value), { maxLength: 80 });
    const property = fc.asyncProperty(fc.nat(2000), fields, async (length, entries) => {
      const list: unknown[] = new Array(length);
      Object.defineProperties(list, Object.getOwnPropertyDescriptors(Object.fromEntries(entries)));
      const copy = await copyState({ list, inner: [[list]] }, 4096);
      deepStrictEqual([copy.list.length, Object.entries(copy.list)], [list.length, Object.entries(list)]);
      expect(copy.inner[0]?.[0]).toBe(copy.list);
    });
    await fc.assert(property, { seed: 1, numRuns: 60 });
  });

  it("may be wide and deep", async () => {
    const entries = Array.from({ length: 3000 }, (_, at) => [`k${at}`, { at }] as const);
    const wide = {
      map: new Map(entries),
      object: Object.fromEntries([...entries, ["__proto__", { at: 0 }]]),
      list: entries,
    };
    deepStrictEqual(await copyState(wide, 4096), wide);
    interface Link {
      next?: Link;
    }
    let chain: Link = {};
    for (let count = 1; count < 30_000; count++) chain = { next: chain };
    let length = 0;
    for (let link: Link | undefined = await copyState(chain, 4096); link !== undefined; link = link.next) length++;
    expect(length).toBe(30_000);
  });

  it.each([
    [{ data: new (class Buffer extends Uint8Array {})(1) }, "state.data is a Buffer of a package"],
    [Object.defineProperty([], "total", { get: () => 1, enumerable: true }), "getter or setter for total"],
    [Object.defineProperty({}, "total", { get: () => 1, enumerable: true }), "getter or setter for total"],
    [{ [Symbol()]: 1 }, "symbol as a key"],
    [{ seats: Object.assign([], { 2: Symbol() }) }, 'state.seats["2"] is a symbol'],
    [{ jobs: Object.assign(new Map(), { next: 1 }) }, "state.jobs is a Map with the extra property next"],
  ])("%o is refused, because its copy would behave differently", (state, message) => {
    expect(() => check(state)).toThrow(message);
  });

  const hoard = defineMachine({
    name: "hoard",
    // The undo log would refuse a function before any snapshot.
    atomic: false,
    initial: () => ({ items: [] as unknown[] }),
    commands: {
      grow: (state, count: number) => state.items.push(...Array.from({ length: count }, (_, at) => ({ at }))),
      spoil: (state) => state.items.push(() => 1),
    },
    queries: { length: (state) => state.items.length },
  });

  it("is snapshotted over many election timeouts without a change of leader, and as of one index", async () => {
    const cluster = new VirtualCluster(3);
    const [leader] = await cluster.startAll(hoard);
    await cluster.settle(leader.commands.grow(40_000));
    const [term, began] = [leader.node.term, Date.now()];
    await cluster.settle(Promise.all([leader.node.snapshot(), leader.commands.grow(1)]));
    expect(Date.now() - began).toBeGreaterThan(500);
    expect([leader.isLeader, leader.node.term]).toEqual([true, term]);
    await cluster.settle(leader.stop());
    expect(await cluster.settle((await cluster.start(hoard, leader.id)).queries.length())).toBe(40_001);
  });

  it("that is not plain data is reported with its path, and the replica continues", async () => {
    const cluster = new VirtualCluster(1);
    const [replica] = await cluster.startAll(hoard);
    await cluster.settle(replica.commands.spoil());
    await expect(cluster.settle(replica.node.snapshot())).rejects.toThrow(
      /machine "hoard": state.items\[0\] is a function.* A command must take that value out/,
    );
    expect(await cluster.settle(replica.commands.grow(1))).toBe(2);
  });
});

it("an entry of format 1 has these bytes and draws these numbers", () => {
  const entry = encodeEntry(1, encodeData({ a: 1 }), Uint8Array.of(120));
  stamp(entry, 1000, () => 0.25);
  expect(Buffer.from(entry).toString("hex")).toBe(
    `a701010100000040000000400000000000408f40${"00".repeat(24)}78a1616101`,
  );
  const { random } = contextOf(decodeEntry(entry), 1, 1000);
  expect([random(), random()]).toMatchInlineSnapshot(`
    [
      0.24950636768306533,
      0.41655335398872073,
    ]
  `);
});
