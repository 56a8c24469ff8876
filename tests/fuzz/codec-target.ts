/** The fuzz target for the CBOR of inputs, which callers send. */

import { deepEqual } from "node:assert/strict";
import * as cbor from "cborg";
import { decodeDirectly, UNSUPPORTED } from "../../host/machine/cbor/decoder.js";
import {
  copyData,
  decodeUntrusted,
  encodeData,
  encodeOptions,
  TAG_DECODERS,
  TYPE_ENCODERS,
} from "../../host/machine/codec.js";
import { encodeJson } from "../../host/machine/json.js";
import type { Target } from "./fuzzer.js";

const reference = (value: unknown) => Buffer.from(cbor.encode(value, encodeOptions(TYPE_ENCODERS)));
const SAMPLES = [
  { id: 7, name: "é".repeat(40), tags: ["a", "", null, undefined, true], bytes: Uint8Array.of(1, 2) },
  [0.5, 2 ** -24, 100_000.5, 0.1, -0, Number.NaN, -(2 ** 40), 2n ** 70n, -1n, new Date(1500)],
  new Map<unknown, unknown>([[new Set([1, "b"]), Object.assign(Object.create(null), { key: [{}] })]]),
  JSON.parse('{"__proto__":"\\ud800"}'),
];

/** The direct decoder reads only what cborg reads, and alike. An accepted value has cborg's bytes, also as a copy, and has a form in JSON. */
export const codec: Target = {
  samples: () => SAMPLES.map(encodeData),
  parse(input) {
    const direct = decodeDirectly(input);
    if (direct !== UNSUPPORTED) deepEqual(reference(direct), reference(cbor.decode(input, { tags: TAG_DECODERS })));
    let value: unknown;
    try {
      value = decodeUntrusted(input);
    } catch {
      return false;
    }
    deepEqual(Buffer.from(encodeData(value)), reference(value));
    deepEqual(reference(copyData(value, "a fuzzed value", "input")), reference(value));
    JSON.parse(encodeJson(value));
    return true;
  },
};
