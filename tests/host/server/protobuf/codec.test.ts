/** This project's additions to the protobuf library: drafts, long messages in pieces, and stricter decoding. */

import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type DescField, type DescMessage, equals, ScalarType } from "#included/protobuf";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import {
  PutRequestSchema,
  RangeRequestSchema,
  RequestOpSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from "../../../../host/server/api/etcd/generated/kv_pb.js";
import { WatchCreateRequestSchema } from "../../../../host/server/api/etcd/generated/watch_pb.js";
import * as messages from "../../../../host/server/api/etcd/messages.js";
import { frameOf, piecesOfFrame } from "../../../../host/server/grpc/frames.js";
import {
  DecodeError,
  decode,
  encode,
  type Fields,
  isDelimited,
  messageOf,
} from "../../../../host/server/protobuf/codec.js";
import { decodeJson, encodeJson } from "../../../../host/server/protobuf/json.js";
import { KEPT_BYTES } from "../../../../host/server/protobuf/long-binary.js";
import { longJson } from "../../../../host/server/protobuf/long-json.js";

const TYPES = Object.values(messages)
  .flatMap((one) => ("methods" in one ? one.methods : []))
  .flatMap(({ input, output }) => [input, output]);

function anyValue(field: DescField, depth: number): fc.Arbitrary<unknown> {
  if (field.message !== undefined) return anyDraft(field.message, depth - 1);
  if (field.enum !== undefined) return fc.constantFrom(...field.enum.values.map(({ number }) => number));
  switch (field.scalar) {
    case ScalarType.BYTES:
      return fc.uint8Array({ maxLength: 300 });
    case ScalarType.STRING:
      return fc.string({ unit: "grapheme", maxLength: 20 });
    case ScalarType.BOOL:
      return fc.boolean();
    case ScalarType.INT64:
      return fc.oneof(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), fc.maxSafeInteger());
    case ScalarType.UINT64:
      return fc.oneof(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), fc.maxSafeNat());
    default:
      return fc.nat({ max: 0xffffffff });
  }
}

/** Some of the fields, and at most one of each oneof. */
function anyDraft(type: DescMessage, depth: number): fc.Arbitrary<Fields> {
  const entries = type.members.map((member) =>
    fc.constantFrom(...(member.kind === "oneof" ? member.fields : [member])).chain((field) => {
      if (field.message !== undefined && depth === 0) return fc.constant(null);
      const value =
        field.fieldKind === "list" ? fc.array(anyValue(field, depth), { maxLength: 3 }) : anyValue(field, depth);
      return fc.option(fc.tuple(fc.constant(field.localName), value), { freq: 2 });
    }),
  );
  return fc.tuple(...entries).map((all) => Object.fromEntries(all.filter((entry) => entry !== null)));
}

/** The draft with the items of each list `times` as often, that many levels down. */
function stretched(type: DescMessage, draft: unknown, times: number, depth: number): Fields {
  const result = { ...(draft as Fields) };
  for (const field of type.fields) {
    const value = result[field.localName];
    const isList = field.fieldKind === "list";
    const inside = (one: unknown) =>
      field.message === undefined ? one : stretched(field.message, one, times, depth - 1);
    if (value === undefined) continue;
    if (depth > 0) result[field.localName] = isList ? (value as unknown[]).map(inside) : inside(value);
    else if (isList && isDelimited(field)) result[field.localName] = Array.from({ length: times }, () => value).flat();
  }
  return result;
}

const anyTyped = fc.constantFrom(...TYPES).chain((type) => fc.tuple(fc.constant(type), anyDraft(type, 3)));

describe("encoding", () => {
  test("a draft survives both forms, with all 64 bits of its integers", () => {
    fc.assert(
      fc.property(anyTyped, ([type, draft]) => {
        const message = messageOf(type, draft);
        expect(equals(type, decode(type, encode(type, draft)), message)).toBe(true);
        expect(equals(type, decodeJson(type, JSON.stringify(encodeJson(type, draft))), message)).toBe(true);
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  test("long messages are the same in pieces, wherever inside they are long", async () => {
    const long = fc.tuple(anyTyped, fc.integer({ min: 70, max: 300 }), fc.nat(2));
    let pieces = 0;
    await fc.assert(
      fc.asyncProperty(long, async ([[type, short], times, depth]) => {
        const draft = stretched(type, short, times, depth);
        const made = [...(await piecesOfFrame(type, draft, { slicer: new TimeSlicer() }))];
        pieces = Math.max(pieces, made.length);
        expect(Buffer.compare(Buffer.concat(made), frameOf(type, draft))).toBe(0);
        expect([...longJson(type, draft)].join("")).toBe(JSON.stringify(encodeJson(type, draft)));
      }),
      { numRuns: 400, seed: 4 },
    );
    expect(pieces).toBeGreaterThan(10);
  });

  test("a very long message is not kept while it is sent", async () => {
    const value = new Uint8Array(KEPT_BYTES / 20).fill(7);
    let reads = 0;
    const kv = {
      dataBytes: value.length,
      get value() {
        reads++;
        return value;
      },
    };
    const range = (length: number) => ({ responseRange: { kvs: Array.from({ length }, () => kv), count: length } });
    const draft = { succeeded: true, responses: [range(3), { responseTxn: { responses: [range(20), range(0)] } }] };
    const pieces = await piecesOfFrame(TxnResponseSchema, draft, { slicer: new TimeSlicer() });
    const measuring = reads;
    const frame = Buffer.concat([...pieces]);
    expect(reads).toBe(2 * measuring);
    expect(frame.equals(frameOf(TxnResponseSchema, draft))).toBe(true);
  });
});

describe("decoding the binary form", () => {
  test("any bytes are a message or a DecodeError", () => {
    fc.assert(
      fc.property(fc.constantFrom(...TYPES), fc.uint8Array({ maxLength: 60 }), (type, bytes) => {
        try {
          decode(type, bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError);
        }
      }),
      { seed: 3, numRuns: 2000 },
    );
  });

  test.each([
    ["a key sent as a number", PutRequestSchema, "08016b", "key has the wrong wire type 0"],
    ["a lease sent as bytes", PutRequestSchema, "1a00", "lease has the wrong wire type 2"],
    ["a length of 2^32 + 1", PutRequestSchema, "0a81808080106b", "cut off"],
    ["a key that leaves its operation", RequestOpSchema, "12020a016b", "cut off"],
    ["a number that leaves its operation", RequestOpSchema, "12011807", "beyond its message"],
    ["a packed number that leaves its list", WatchCreateRequestSchema, "2a018000", "cut off"],
  ] as const)("%s is refused", (_, type, hex, reason) => {
    expect(() => decode<DescMessage>(type, Buffer.from(hex, "hex"))).toThrow(reason);
  });

  test("a transaction inside of two hundred others is refused", () => {
    let draft = {};
    for (let i = 0; i < 200; i++) draft = { success: [{ requestTxn: draft }] };
    expect(() => decode(TxnRequestSchema, encode(TxnRequestSchema, draft))).toThrow("inside of each other");
  });
});

describe("decoding JSON", () => {
  test("it may have names in camel case, exact long number literals, and unknown names", () => {
    const text =
      '{"prevKv": true, "lease": 7587869874187187187, "key": "1234567890123456", "\\"new": 0.12345678901234567}';
    const read = decodeJson(PutRequestSchema, text);
    expect(read).toMatchObject({ prevKv: true, lease: 7587869874187187187n });
    expect(Buffer.from(read.key).toString("base64")).toBe("1234567890123456");
  });

  test.each([
    ["-_-_", "fbffbf"],
    ["YQ", "61"],
    ["YWFh\r\nYQ==\n", "61616161"],
  ])("%j is base64", (key, hex) => {
    expect(Buffer.from(decodeJson(PutRequestSchema, JSON.stringify({ key })).key).toString("hex")).toBe(hex);
  });

  test.each([
    ['{"key": "YQ==YQ=="}', "key is written in base64"],
    ['{"key": "a key"}', "key is written in base64"],
    ['{"key": "Y"}', "base64"],
    ['{"key": 5}', "key is written in base64"],
    ['{"limit": 1.5}', "limit is written as a whole number"],
    ['{"limit": 9.007199254740993e15}', "limit is written as a whole number"],
    ['{"limit": "0x10"}', "limit is written as a whole number"],
    ['{"limit": 9223372036854775808}', "out of range"],
    ['{"limit": "-9223372036854775809"}', "out of range"],
    ['{"sort_order": "UP"}', 'unknown value "UP" for sort_order: one of NONE, ASCEND, DESCEND'],
    ["[]", "RangeRequest is written as an object"],
    ['{"key": ', "JSON"],
  ])("%s is refused, with the reason", (text, reason) => {
    expect(() => decodeJson(RangeRequestSchema, text)).toThrow(reason);
  });
});
