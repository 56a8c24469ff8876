/** The direct encoder, decoder, copy and JSON agree with their references: cborg, and `JSON.stringify` with a replacer. */

import { deepStrictEqual } from "node:assert";
import { createHash } from "node:crypto";
import * as cbor from "cborg";
import fc from "fast-check";
import { expect, it } from "vitest";
import { decodeDirectly, UNSUPPORTED } from "../../../host/machine/cbor/decoder.js";
import { encodeDirectly } from "../../../host/machine/cbor/encoder.js";
import {
  copyData,
  decodeData,
  decodeUntrusted,
  encodeData,
  encodeOptions,
  TAG_DECODERS,
  TYPE_ENCODERS,
} from "../../../host/machine/codec.js";
import { encodeJson } from "../../../host/machine/json.js";
import { encodeState } from "../../../host/machine/state-codec.js";

const reference = (value: unknown) => Uint8Array.from(cbor.encode(value, encodeOptions(TYPE_ENCODERS)));
const EDGES = [24, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 53].flatMap((edge) => [
  edge - 1,
  edge,
  1 - edge,
  -edge,
  -1 - edge,
]);
/** Around the limits of 16-bit floats. */
const shortFloat = fc
  .tuple(fc.oneof(fc.integer({ min: -4100, max: 4100 }), fc.constantFrom(1, -1)), fc.integer({ min: -36, max: 20 }))
  .map(([digits, exponent]) => digits * 2 ** exponent);
/** Beyond some 70,000 years, seconds as a float can be off by a millisecond. */
const date = fc.integer({ min: -(2 ** 51), max: 2 ** 51 }).map((ms) => new Date(ms));
const text = fc.oneof(
  fc.string(),
  fc.string({ unit: "binary" }),
  fc.string({ minLength: 60 }),
  fc.string({ unit: "grapheme", minLength: 60 }),
  fc.constantFrom("toString", "toJSON", "constructor", "1", "abc", "axc", "é", "\ufeff"),
);
const { data } = fc.letrec<{ data: unknown }>((tie) => ({
  data: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      text,
      fc.oneof(fc.double(), fc.float(), shortFloat, fc.maxSafeInteger(), fc.bigInt()),
      fc.oneof(fc.uint8Array(), date),
      fc.constantFrom(true, false, null, undefined, -0, 0n, ...EDGES),
    ),
    fc.array(tie("data"), { maxLength: 4 }),
    fc.dictionary(text, tie("data"), { maxKeys: 4, noNullPrototype: false }),
    fc.array(fc.tuple(fc.oneof(text, fc.nat(), tie("data")), tie("data")), { maxLength: 3 }).map((all) => new Map(all)),
    fc.array(tie("data"), { maxLength: 3 }).map((items) => new Set(items)),
  ),
}));
const SAMPLES = fc.sample(data, { seed: 1, numRuns: 600 });
const RARE = [
  Number.NaN,
  Number.NEGATIVE_INFINITY,
  2n ** 300n,
  "\ud800",
  "\ud800".padStart(99),
  JSON.parse('{"__proto__":{"a":1}}'),
  JSON.parse(`${"[".repeat(200)}${"]".repeat(200)}`),
];

function objectsIn(value: unknown): object[] {
  if (typeof value !== "object" || value === null) return [];
  if (value instanceof Uint8Array) return [value.buffer];
  const items = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  return [value, ...items.flatMap(objectsIn)];
}

function replacer(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  if (value instanceof Set) return [...value];
  if (!(value instanceof Map)) return value;
  const isRecord = ["string", "number"].some((type) => [...value.keys()].every((key) => typeof key === type));
  return isRecord ? Object.fromEntries(value) : [...value];
}

it("gives the bytes of cborg, and reads them back", () => {
  let left = 0;
  for (const value of [...EDGES, ...SAMPLES, SAMPLES, ...fc.sample(shortFloat, { seed: 1, numRuns: 3000 })]) {
    const bytes = reference(value);
    expect(Buffer.compare(encodeDirectly(value) ?? Buffer.of(), bytes)).toBe(0);
    deepStrictEqual(decodeData(bytes), value);
    left += Number(decodeDirectly(bytes) === UNSUPPORTED);
  }
  expect(left).toBeLessThan(50);
});

it("keeps values exact in the codec and in a copy, which shares no object", () => {
  for (const value of [...SAMPLES, ...RARE.map((rare) => ({ rare }))]) {
    const originals = new Set(objectsIn(value));
    for (const copy of [
      decodeData(encodeData(value)),
      decodeUntrusted(Buffer.from(reference(value))),
      copyData(value, "", ""),
    ]) {
      deepStrictEqual(copy, value);
      deepStrictEqual(Uint8Array.from(encodeData(copy)), reference(value));
      expect(objectsIn(copy).filter((object) => originals.has(object))).toEqual([]);
    }
  }
});

it("writes JSON without changing the value", () => {
  for (const value of [...SAMPLES, ...RARE, [Buffer.from("ab")], { ["__proto__"]: 1n }]) {
    const bytes = reference(value);
    expect(encodeJson(value)).toBe(JSON.stringify(decodeData(bytes) ?? null, replacer));
    deepStrictEqual(reference(value), bytes);
  }
});

it("reads changed or shortened bytes as cborg does, or not at all", () => {
  const property = fc.property(data, fc.nat(), fc.nat(255), (value, position, byte) => {
    const bytes = reference(value);
    const at = position % bytes.length;
    expect(decodeDirectly(bytes.subarray(0, at))).toBe(UNSUPPORTED);
    const read = decodeDirectly(bytes.fill(byte, at, at + 1));
    if (read !== UNSUPPORTED) deepStrictEqual(reference(read), reference(cbor.decode(bytes, { tags: TAG_DECODERS })));
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

it("refuses a huge bigint from a caller", () => {
  expect(() => decodeUntrusted(encodeData([-(2n ** 2049n)]))).toThrow("a bigint has at most 256 bytes");
});

it("cuts no value off where its buffer grows", () => {
  for (let length = 4080; length < 4100; length++) {
    for (const last of [0.1, 0.5, 2 ** 40, "text", "é", true, [], {}, new Uint8Array(3)]) {
      // The buffer of such a value is not kept, so the next one is new.
      encodeDirectly(new Uint8Array(1 << 20));
      const value = [new Uint8Array(length), last];
      deepStrictEqual(Uint8Array.from(encodeData(value)), reference(value));
    }
  }
});

it("lets a getter encode another value", () => {
  const value = {
    first: "one",
    get second() {
      return encodeData("another").length;
    },
  };
  expect(decodeData(encodeData(value))).toEqual({ first: "one", second: 8 });
});

it("cuts a state into the frames of 0.3.0", () => {
  const hash = createHash("sha256");
  const deep = (levels: number) => JSON.parse(`${"[".repeat(levels)}${"]".repeat(levels)}`);
  const sizes = Array.from({ length: 20 }, (_, at) => "x".repeat(32_150 + at));
  for (const item of [
    1,
    0.1,
    0.5,
    -0,
    "é",
    1n,
    new Date(0),
    new Set(),
    Object.create(null),
    deep(14),
    deep(15),
    ...sizes,
  ])
    for (const frame of encodeState([new Array(600).fill(0), item], new Set())) hash.update(frame);
  expect(hash.digest("hex")).toBe("1344ed8d156eb95423e990cc5b0bcaa9f29ce903cfd40eb2d940162d297af3b9");
});
