/** Checks and encodes the arguments of a typed call, and decodes its result. Fields are little-endian and packed; a text follows its u8 length, and an array is its items. */

import { kindOf } from "../base/checks.js";
import { validateInput } from "../machine/inputs.js";
import type { InputSchema, SchemaIssue } from "../machine/schema.js";
import {
  type Call,
  encodedBytes,
  type Field,
  isRecord,
  isScalar,
  maxBytesOf,
  objectOf,
  rangeOf,
  SCALAR_BYTES,
  type Scalar,
  selectorOf,
} from "./schema.js";

const SELECTOR_BYTES = 4;
/** A 64-bit integer as JSON carries it: in a string. */
const DECIMAL = /^-?\d{1,20}$/;

/** The number that a text stands for in a field. Any other value stays as it is. */
function numberOf({ enum: named, type }: Field, value: unknown): unknown {
  if (typeof value !== "string") return value;
  if (type === "i64" || type === "u64") return DECIMAL.test(value) ? BigInt(value) : value;
  return named && Object.hasOwn(named.members, value) ? named.members[value] : value;
}

/** The value of a field in a valid input. */
export function argumentOf({ name }: Field, input: unknown): unknown {
  return name.split(".").reduce((object, key) => Reflect.get(object as object, key), input);
}

/** Checks a value against a field. Returns a description of the valid values, or undefined if this is one. */
export function checkValue(field: Field, given: unknown): string | undefined {
  const { type } = field;
  const value = numberOf(field, given);
  if (!isScalar(type)) {
    const fits =
      typeof value === "string" && Buffer.byteLength(value) <= maxBytesOf(type) && !/[\0\p{Cs}]/u.test(value);
    return fits ? undefined : `a text of at most ${maxBytesOf(type)} bytes, without NUL`;
  }
  if (type === "bool") return typeof value === "boolean" ? undefined : "true or false";
  if (type === "f32" || type === "f64") {
    if (typeof value !== "number") return "a number";
    return type === "f32" && Number.isFinite(value) && !Number.isFinite(Math.fround(value))
      ? "a number in the range of f32"
      : undefined;
  }
  const [min, max] = rangeOf(type);
  const isWhole = typeof value === "bigint" || (typeof value === "number" && Number.isSafeInteger(value));
  if (isWhole && value >= min && value <= max) return undefined;
  if (field.enum) return `one of ${Object.keys(field.enum.members).join(", ")}`;
  return `a whole number from ${min} to ${max}${SCALAR_BYTES[type] === 8 ? ", as a bigint or a text beyond 2^53" : ""}`;
}

/**
 * The ways in which a value differs from what is expected.
 * @param expected the check of a field, or an object with what each field has to be
 */
function issuesOf(expected: unknown, value: unknown, path: readonly string[]): SchemaIssue[] {
  const issue = (wanted: string) => [{ path, message: `expected ${wanted}, got ${kindOf(value)}` }];
  if (typeof expected === "function") {
    const wanted: string | undefined = expected(value);
    return wanted === undefined ? [] : issue(wanted);
  }
  const names = Object.keys(expected as object);
  const wanted = names.length === 0 ? "no input" : `{ ${names.join(", ")} }`;
  if (typeof value !== "object" || value === null || Array.isArray(value)) return issue(wanted);
  const unknown = Object.keys(value).filter((name) => !names.includes(name));
  return [
    ...names.flatMap((name) =>
      issuesOf(Reflect.get(expected as object, name), Reflect.get(value, name), [...path, name]),
    ),
    ...unknown.map((name) => ({ path: [...path, name], message: `no such field: expected ${wanted}` })),
  ];
}

/**
 * Encodes one value at an offset.
 * @returns the offset after the value
 */
function write(bytes: Buffer, at: number, type: Field["type"], value: unknown): number {
  if (!isScalar(type)) {
    const length = bytes.write(value as string, at + 1);
    return bytes.writeUInt8(length, at) + length;
  }
  if (type === "f32") return bytes.writeFloatLE(value as number, at);
  if (type === "f64") return bytes.writeDoubleLE(value as number, at);
  const width = SCALAR_BYTES[type];
  if (width === 8) return bytes.writeBigUInt64LE(BigInt.asUintN(64, BigInt(value as number)), at);
  return type.startsWith("i")
    ? bytes.writeIntLE(Number(value), at, width)
    : bytes.writeUIntLE(Number(value), at, width);
}

function read(bytes: Buffer, at: number, type: Scalar): unknown {
  if (type === "bool") return bytes[at] !== 0;
  if (type === "f32") return bytes.readFloatLE(at);
  if (type === "f64") return bytes.readDoubleLE(at);
  if (type === "i64") return bytes.readBigInt64LE(at);
  if (type === "u64") return bytes.readBigUInt64LE(at);
  return type.startsWith("i") ? bytes.readIntLE(at, SCALAR_BYTES[type]) : bytes.readUIntLE(at, SCALAR_BYTES[type]);
}

/**
 * Encodes the arguments of one typed call, and decodes its result. It is also the call's schema, with which a replica
 * checks an input before it enters the log.
 */
export class CallCodec implements InputSchema {
  readonly "~standard": InputSchema["~standard"];
  readonly #selector: number;

  constructor(readonly call: Call) {
    const expected = objectOf(call.parameters, (field) => (value: unknown) => checkValue(field, value));
    const validate = (value: unknown) => {
      const issues = issuesOf(expected, value ?? {}, []);
      return issues.length > 0 ? { issues } : { value };
    };
    this["~standard"] = { version: 1, vendor: "metalraft", validate };
    this.#selector = selectorOf(call);
  }

  /**
   * Checks and encodes the call's input.
   * @throws {InputError}
   */
  encode(input: unknown): Uint8Array {
    const { name, parameters } = this.call;
    void validateInput({ inputs: { [name]: this } }, name, input);
    const bytes = Buffer.allocUnsafe(SELECTOR_BYTES + encodedBytes(parameters));
    let at = bytes.writeUInt32LE(this.#selector);
    for (const field of parameters) at = write(bytes, at, field.type, numberOf(field, argumentOf(field, input)));
    return bytes.subarray(0, at);
  }

  decode(result: Uint8Array): unknown {
    const bytes = Buffer.from(result);
    let end = 0;
    const next = () => {
      const values = objectOf(this.call.results, ({ type }) => {
        const at = end;
        end += isScalar(type) ? SCALAR_BYTES[type] : 1 + bytes.readUInt8(at);
        return isScalar(type) ? read(bytes, at, type) : bytes.toString("utf8", at + 1, end);
      });
      return isRecord(this.call.results) ? values : values[""];
    };
    if (!this.call.isArray) return next();
    const items: unknown[] = [];
    while (end < bytes.length) items.push(next());
    return items;
  }
}
