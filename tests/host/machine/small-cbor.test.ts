/** The shortcut through the codec agrees with cborg wherever it gives a result. */

import { deepStrictEqual } from "node:assert";
import * as cbor from "cborg";
import fc from "fast-check";
import { expect, it } from "vitest";
import { decodeData, encodeData, encodeOptions, TYPE_ENCODERS } from "../../../host/machine/codec.js";
import { decodeSmall, encodeSmall, UNSUPPORTED } from "../../../host/machine/small-cbor.js";

const reference = (value: unknown) => Uint8Array.from(cbor.encode(value, encodeOptions(TYPE_ENCODERS)));
const EDGES = [24, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 53].flatMap((edge) => [
  edge - 1,
  edge,
  1 - edge,
  -edge,
  -1 - edge,
]);
const text = fc.oneof(fc.string(), fc.string({ minLength: 60 }), fc.constantFrom("toString", "1", "abc", "axc"));
const { data } = fc.letrec<{ data: unknown }>((tie) => ({
  data: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      text,
      fc.double(),
      fc.maxSafeInteger(),
      fc.uint8Array(),
      fc.constantFrom(true, false, null, undefined, ...EDGES),
    ),
    fc.array(tie("data"), { maxLength: 4 }),
    fc.dictionary(text, tie("data"), { maxKeys: 4, noNullPrototype: true }),
  ),
}));

it("gives the bytes of cborg, and reads them back", () => {
  let taken = 0;
  for (const value of [...EDGES, ...fc.sample(data, { seed: 1, numRuns: 1000 })]) {
    const bytes = reference(value);
    deepStrictEqual(Uint8Array.from(encodeData(value)), bytes);
    deepStrictEqual(decodeData(bytes), value);
    taken += Number(encodeSmall(value) !== undefined && decodeSmall(bytes) !== UNSUPPORTED);
  }
  expect(taken).toBeGreaterThan(700);
});

it("reads changed or shortened bytes as cborg does, or not at all", () => {
  const property = fc.property(data, fc.nat(), fc.nat(255), (value, position, byte) => {
    const bytes = reference(value);
    const at = position % bytes.length;
    expect(decodeSmall(bytes.subarray(0, at))).toBe(UNSUPPORTED);
    const read = decodeSmall(bytes.fill(byte, at, at + 1));
    if (read !== UNSUPPORTED) deepStrictEqual(read, cbor.decode(bytes));
  });
  fc.assert(property, { seed: 1, numRuns: 1000 });
});

it.each([
  -0,
  Number.NaN,
  0.5,
  "\ud800",
  "é",
  "\ud800".padStart(99),
  "é".padStart(99),
  JSON.parse('{"__proto__":{"a":1}}'),
])("keeps %j exact", (value) => deepStrictEqual(decodeData(encodeData({ value })), { value }));

it("cuts no value off at the end of its buffer", () => {
  for (let length = 4080; length < 4100; length++) {
    for (const last of [0.1, 2 ** 40, "text", true, [], {}, new Uint8Array(3)]) {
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
