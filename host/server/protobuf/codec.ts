/** Protobuf's binary form, by `@bufbuild/protobuf`. Decoded messages have the library's types, with bigint for 64 bits. */

import {
  BinaryReader,
  create,
  type DescField,
  type DescMessage,
  fromBinary,
  type Message,
  type MessageShape,
  ScalarType,
  toBinary,
  WireType,
} from "#included/protobuf";
import { reasonOf } from "../../base/fs-errors.js";

/** The deepest nesting of messages: a transaction may contain others. */
export const MAX_DEPTH = 100;

/** The input is not a message of the expected type. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

/**
 * A message to be encoded. Omitted fields have their defaults, a 64-bit field also takes a number, and the members of a
 * oneof are plain fields. So the store's results are drafts as they are, and a long one is converted part by part.
 */
export type Draft<M> = M extends bigint
  ? bigint | number
  : M extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : M extends Message
      ? { readonly [Field in FieldsOf<M> as Field["case"]]?: Draft<Field["value"]> | undefined }
      : M;

/** Each field of a message, and each member of its oneofs, as a name and a value. */
type FieldsOf<M> = {
  [Name in Exclude<keyof M & string, keyof Message>]: M[Name] extends { case: string | undefined }
    ? Extract<M[Name], { case: string; value: unknown }>
    : { case: Name; value: M[Name] };
}[Exclude<keyof M & string, keyof Message>];

export type DraftOf<Type extends DescMessage> = Draft<MessageShape<Type>>;

/** A draft of any type. */
export type Fields = Readonly<Record<string, unknown>>;

export function encode<Type extends DescMessage>(type: Type, draft: DraftOf<Type>): Uint8Array {
  return toBinary(type, messageOf(type, draft));
}

/** @throws {DecodeError} if the bytes are not such a message. Unknown fields are dropped. */
export function decode<Type extends DescMessage>(type: Type, bytes: Uint8Array): MessageShape<Type> {
  try {
    checkLayout(type, new BinaryReader(bytes), bytes.length, MAX_DEPTH);
    return fromBinary(type, bytes, { readUnknownFields: false });
  } catch (error) {
    throw new DecodeError(reasonOf(error));
  }
}

/** The library's message for a draft. */
export function messageOf<Type extends DescMessage>(type: Type, draft: DraftOf<Type>): MessageShape<Type> {
  const message: Record<string, unknown> = create<DescMessage>(type);
  for (const field of type.fields) {
    const given = (draft as Fields)[field.localName];
    if (given === undefined) continue;
    const value =
      field.fieldKind === "list"
        ? (given as unknown[]).map((item) => valueOfField(field, item))
        : valueOfField(field, given);
    if (field.oneof === undefined) message[field.localName] = value;
    else message[field.oneof.localName] = { case: field.localName, value };
  }
  return message as MessageShape<Type>;
}

function valueOfField(field: DescField, value: unknown): unknown {
  if (field.message !== undefined) return messageOf(field.message, value as Fields);
  return typeof value === "number" && is64Bit(field) ? BigInt(value) : value;
}

export function is64Bit({ scalar }: DescField): boolean {
  return scalar === ScalarType.INT64 || scalar === ScalarType.UINT64;
}

/** Whether each value of the field is preceded by its length. All other fields of the API are varints. */
export function isDelimited({ message, scalar }: DescField): boolean {
  return message !== undefined || scalar === ScalarType.BYTES || scalar === ScalarType.STRING;
}

/**
 * Checks wire types and lengths. The library reads a known field whatever its wire type, and lets a field run past the
 * end of its message, so it would turn some malformed requests into other, valid ones.
 */
function checkLayout(type: DescMessage, reader: BinaryReader, end: number, depth: number): void {
  if (depth === 0) throw new Error(`more than ${MAX_DEPTH} messages inside of each other`);
  while (reader.pos < end) {
    const [number, wire] = reader.tag();
    const field = type.fields.find((one) => one.number === number);
    const hasLength = wire === WireType.LengthDelimited;
    const isPacked = hasLength && field?.fieldKind === "list" && !isDelimited(field);
    if (field !== undefined && !isPacked && (isDelimited(field) ? !hasLength : wire !== WireType.Varint)) {
      throw new Error(`${field.name} has the wrong wire type ${wire}`);
    }
    if (!hasLength) {
      reader.skip(wire, number);
      continue;
    }
    const next = Number(reader.uint64()) + reader.pos;
    if (next > end) throw new Error("a field is cut off");
    if (field?.message !== undefined) checkLayout(field.message, reader, next, depth - 1);
    while (isPacked && reader.pos < next) reader.skip(WireType.Varint);
    if (reader.pos > next) throw new Error("a number is cut off");
    reader.pos = next;
  }
  if (reader.pos > end) throw new Error("a field reaches beyond its message");
}
