/**
 * Long messages in parts, so that nobody has to write them at once. A message is long if it has many items or many bytes, however deep
 * inside. In binary form, a message with some fields and one with the others, one after the other, are the message with all of them.
 * The same is true of a list and its items.
 */

import type { Draft, Field, MessageType } from "./schema.js";

/** Weights are in bytes. Writing a message or an item takes about as long as writing this many bytes. */
const ITEM_WEIGHT = 512;
/** A message that weighs more is long. */
const SHORT_WEIGHT = 200 * ITEM_WEIGHT;
/** A part ends with the item that brings it to this weight: a fraction of a millisecond. */
const PART_WEIGHT = 32 << 10;

/** A message may say how many bytes its fields have, if it takes time to read them. */
type Fields = Readonly<Record<string, unknown>> & { readonly dataBytes?: number };

export type Part =
  /** Short fields. */
  | { readonly kind: "fields"; readonly fields: Fields }
  /** The next items of a long list, as the only field. */
  | { readonly kind: "items"; readonly field: Field; readonly fields: Fields }
  /** A long field of bytes. */
  | { readonly kind: "bytes"; readonly field: Field; readonly bytes: Uint8Array }
  /** A long nested message: a field, or the next item of a list. */
  | { readonly kind: "inner"; readonly field: Field; readonly type: MessageType<unknown>; readonly message: unknown };

/** Whether it takes long to write the message. */
export function isLong<Message>(type: MessageType<Message>, message: Draft<Message>): boolean {
  return messageWeight(type, message as Fields, SHORT_WEIGHT) > SHORT_WEIGHT;
}

/** The parts of a message, in the order of its fields. */
export function* partsOf<Message>(type: MessageType<Message>, message: Draft<Message>): Generator<Part> {
  let fields: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = (message as Fields)[field.name];
    if (value === undefined) continue;
    const isDivisible = field.repeated === true || field.kind !== "string";
    if (!isDivisible || fieldWeight(field, value, SHORT_WEIGHT) <= SHORT_WEIGHT) {
      fields[field.name] = value;
      continue;
    }
    yield { kind: "fields", fields };
    fields = {};
    if (field.repeated === true) yield* partsOfList(field, value as Iterable<unknown>);
    else if (field.type !== undefined) yield { kind: "inner", field, type: field.type(), message: value };
    else yield { kind: "bytes", field, bytes: value as Uint8Array };
  }
  yield { kind: "fields", fields };
}

function* partsOfList(field: Field, list: Iterable<unknown>): Generator<Part> {
  let items: unknown[] = [];
  let weight = 0;
  const part = (): Part => {
    const fields = { [field.name]: items };
    items = [];
    weight = 0;
    return { kind: "items", field, fields };
  };
  for (const item of list) {
    const more = itemWeight(field, item, SHORT_WEIGHT);
    if (more > SHORT_WEIGHT && field.type !== undefined) {
      if (items.length > 0) yield part();
      yield { kind: "inner", field, type: field.type(), message: item };
    } else {
      items.push(item);
      weight += more;
      if (weight >= PART_WEIGHT) yield part();
    }
  }
  if (items.length > 0) yield part();
}

/** Stops counting once the weight is above `most`, as the functions below do. */
function messageWeight({ fields }: MessageType<unknown>, message: Fields, most: number): number {
  if (message.dataBytes !== undefined) return ITEM_WEIGHT + message.dataBytes;
  let weight = ITEM_WEIGHT;
  for (let i = 0; i < fields.length && weight <= most; i++) {
    const field = fields[i] as Field;
    if (hasWeight(field)) weight += fieldWeight(field, message[field.name], most - weight);
  }
  return weight;
}

/** Numbers have no weight, because no answer has many of them. */
function hasWeight({ kind }: Field): boolean {
  return kind === "message" || kind === "bytes" || kind === "string";
}

function fieldWeight(field: Field, value: unknown, most: number): number {
  if (value === undefined || !hasWeight(field)) return 0;
  if (field.repeated !== true) return itemWeight(field, value, most);
  const list = value as readonly unknown[];
  if (list.length * ITEM_WEIGHT > most) return list.length * ITEM_WEIGHT;
  let weight = 0;
  for (let i = 0; i < list.length && weight <= most; i++) weight += itemWeight(field, list[i], most - weight);
  return weight;
}

function itemWeight({ type }: Field, item: unknown, most: number): number {
  if (type !== undefined) return messageWeight(type(), item as Fields, most);
  return ITEM_WEIGHT + (item as Uint8Array | string).length;
}
