/** Encoding and decoding of etcd's messages, held against another implementation of protobuf. */

import { readdirSync, readFileSync } from "node:fs";
import fc from "fast-check";
import protobuf from "protobufjs";
import { describe, expect, test } from "vitest";
import { TimeSlicer } from "../../../../../host/base/time-slicer.js";
import * as messages from "../../../../../host/server/api/etcd/messages.js";
import { frameOf, piecesOfFrame } from "../../../../../host/server/net/grpc/frames.js";
import { DecodeError } from "../../../../../host/server/net/protobuf/errors.js";
import { fromJson, parseJson, toJson } from "../../../../../host/server/net/protobuf/json.js";
import { KEPT_BYTES } from "../../../../../host/server/net/protobuf/long-binary.js";
import { longJson } from "../../../../../host/server/net/protobuf/long-json.js";
import { decode } from "../../../../../host/server/net/protobuf/reader.js";
import type { Draft, Field, MessageType } from "../../../../../host/server/net/protobuf/schema.js";
import { encode } from "../../../../../host/server/net/protobuf/writer.js";

const PROTO = new URL("../../../../../host/server/api/etcd/proto/", import.meta.url);

function reference(): protobuf.Root {
  const root = new protobuf.Root();
  for (const file of readdirSync(PROTO)) protobuf.parse(readFileSync(new URL(file, PROTO), "utf8"), root);
  root.resolveAll();
  return root;
}

const TYPES = Object.values(messages as Record<string, object>).filter(
  (one): one is MessageType<unknown> => "byNumber" in one,
);

/** For comparing: bytes as text, whichever class holds them. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, plain(inner)]));
}

/** Any value of a field, as a decoder gives it. */
function anyValue(field: Field, depth: number): fc.Arbitrary<unknown> {
  switch (field.kind) {
    case "message":
      return field.type === undefined ? fc.constant(undefined) : anyMessage(field.type(), depth - 1);
    case "bytes":
      return fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes));
    case "string":
      return fc.string({ unit: "grapheme", maxLength: 20 });
    case "bool":
      return fc.boolean();
    case "enum":
      return fc.constantFrom(...Object.values(field.values ?? {}));
    case "uint32":
      return fc.nat({ max: 0xffffffff });
    case "id":
      return fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
    case "uid":
      return fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
    case "int64":
      return fc.maxSafeInteger();
    case "uint64":
      return fc.maxSafeNat();
  }
}

function anyMessage(type: MessageType<unknown>, depth: number): fc.Arbitrary<unknown> {
  const set = fc.infiniteStream(fc.boolean()).map((stream) => stream);
  const values = type.fields.map((field) => {
    if (field.kind === "message" && depth === 0) return fc.constant(undefined);
    return field.repeated === true ? fc.array(anyValue(field, depth), { maxLength: 3 }) : anyValue(field, depth);
  });
  return fc.tuple(set, ...values).map(([chosen, ...drawn]) => {
    const message = { ...(type.empty as Record<string, unknown>) };
    const groups = new Set<string>();
    for (const [at, field] of type.fields.entries()) {
      const value = drawn[at];
      if (value === undefined || chosen.next().value === true || groups.has(field.oneof ?? "")) continue;
      if (field.oneof !== undefined) groups.add(field.oneof);
      message[field.name] = value;
    }
    return message;
  });
}

const isLongList = ({ kind, repeated }: Field) => ["message", "bytes", "string"].includes(kind) && repeated === true;

/** The message with the items of each list `times` as often, that many levels down. */
function stretched(type: MessageType<unknown>, message: unknown, times: number, depth: number): object {
  const result = { ...(message as Record<string, unknown>) };
  for (const field of type.fields) {
    const value = result[field.name];
    const inside = (one: unknown) => (field.type === undefined ? one : stretched(field.type(), one, times, depth - 1));
    if (value === undefined) continue;
    if (depth > 0) result[field.name] = field.repeated === true ? (value as unknown[]).map(inside) : inside(value);
    else if (isLongList(field)) result[field.name] = Array.from({ length: times }, () => value).flat();
  }
  return result;
}

const anyTyped = fc.constantFrom(...TYPES).chain((type) => fc.tuple(fc.constant(type), anyMessage(type, 3)));

describe("etcd's messages", () => {
  test("what is written is read again, and in JSON too", () => {
    fc.assert(
      fc.property(anyTyped, ([type, message]) => {
        const draft = message as Draft<unknown>;
        expect(plain(decode(type, encode(type, draft)))).toEqual(plain(message));
        expect(plain(fromJson(type, parseJson(JSON.stringify(toJson(type, draft)))))).toEqual(plain(message));
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  test("another implementation reads the same, and writes the same bytes", () => {
    const root = reference();
    fc.assert(
      fc.property(anyTyped, ([type, message]) => {
        const other = root.lookupType(type.name);
        const bytes = encode(type, message as Draft<unknown>);
        const written = other.encode(other.decode(bytes)).finish();
        expect(plain(written)).toBe(plain(bytes));
        expect(plain(decode(type, written))).toEqual(plain(message));
      }),
      { seed: 2, numRuns: 500 },
    );
  });

  test("long messages come to the same in pieces, wherever inside they are long", async () => {
    const long = fc.tuple(anyTyped, fc.integer({ min: 70, max: 300 }), fc.nat(2));
    let pieces = 0;
    await fc.assert(
      fc.asyncProperty(long, async ([[type, message], times, depth]) => {
        const draft = stretched(type, message, times, depth);
        const made = [...(await piecesOfFrame(type, draft, new TimeSlicer()))];
        pieces = Math.max(pieces, made.length);
        expect(Buffer.compare(Buffer.concat(made), frameOf(type, draft))).toBe(0);
        expect([...longJson(type, draft)].join("")).toBe(JSON.stringify(toJson(type, draft)));
      }),
      { numRuns: 400, seed: 4 },
    );
    expect(pieces).toBeGreaterThan(10);
  });

  test("a very long message is not kept while it is sent, and comes to the same", async () => {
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
    const pieces = await piecesOfFrame(messages.TxnResponse, draft, new TimeSlicer());
    const measuring = reads;
    const frame = Buffer.concat([...pieces]);
    expect(reads).toBe(2 * measuring);
    expect(frame.equals(frameOf(messages.TxnResponse, draft))).toBe(true);
  });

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

  test("a transaction inside of a thousand others is refused", () => {
    let bytes = new Uint8Array(0);
    for (let i = 0; i < 1000; i++) {
      const inner = encode(messages.LeaseStatus, {});
      bytes = Buffer.concat([Uint8Array.of(0x12), varint(bytes.length + inner.length), bytes, inner]);
      bytes = Buffer.concat([Uint8Array.of(0x22), varint(bytes.length), bytes]);
    }
    expect(() => decode(messages.RequestOp, bytes)).toThrow("inside of each other");
  });

  test("JSON may have names in camel case, numbers as numbers, whole to the last digit, and unknown names", () => {
    const json = parseJson(
      '{"prevKv": true, "lease": 7587869874187187187, "key": "MTIzNDU2Nzg5MDEyMzQ1Njc4OTA=", "new": 1}',
    );
    const read = fromJson(messages.PutRequest, json);
    expect(read).toMatchObject({ prevKv: true, lease: 7587869874187187187n });
    expect(Buffer.from(read.key).toString()).toBe("12345678901234567890");
  });

  test.each([
    ['{"key": "Zm9"}', "key is written in base64"],
    ['{"key": 5}', "key is written in base64"],
    ['{"limit": 1.5}', "limit is written as a whole number"],
    ['{"sort_order": "UP"}', 'unknown value "UP" for sort_order: one of NONE, ASCEND, DESCEND'],
    ["[]", "RangeRequest is written as an object"],
    ['{"key": ', "JSON"],
  ])("%s is refused, with the reason", (text, reason) => {
    expect(() => fromJson(messages.RangeRequest, parseJson(text))).toThrow(reason);
  });
});

function varint(value: number): Uint8Array {
  return value < 128 ? Uint8Array.of(value) : Uint8Array.of((value & 127) | 128, ...varint(value >>> 7));
}
