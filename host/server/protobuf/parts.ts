/**
 * Long messages in parts, so that encoding one does not block the event loop. A message is long if it has many items or many bytes, however deep
 * inside. In binary form, a message with some fields and one with the others, one after the other, are the message with all of them.
 * The same is true of a list and its items.
 */

import { type DescField, type DescMessage, ScalarType } from "#included/protobuf";
import { type Fields, isDelimited } from "./codec.js";

/** Weights are in bytes. Writing a message or an item takes about as long as writing this many bytes. */
const ITEM_WEIGHT = 512;
/** A message whose weight, an estimate of its encoding cost in bytes, exceeds this counts as long. */
const SHORT_WEIGHT = 200 * ITEM_WEIGHT;
/** The memory of an item in a result of the store. Its key and value stay in the store. */
const ITEM_BYTES = 64;
/** A list longer than this is not searched for its longest value, but assumed to have the longest possible one. */
const MAX_SEARCHED_ITEMS = 1024;
const MAX_VALUE_BYTES = 2 << 20;
/** A part ends with the item that brings it to this weight: a fraction of a millisecond. */
const PART_WEIGHT = 32 << 10;

export type Part =
  /** A group of short fields, which are encoded together. */
  | { readonly kind: "fields"; readonly fields: Fields }
  /** The next items of a long list, as the only field. */
  | { readonly kind: "items"; readonly field: DescField; readonly fields: Fields }
  /** A long field of bytes. */
  | { readonly kind: "bytes"; readonly field: DescField; readonly bytes: Uint8Array }
  /** A long nested message: a field, or the next item of a list. */
  | { readonly kind: "inner"; readonly field: DescField; readonly type: DescMessage; readonly message: Fields };

/** Whether it takes long to write the message. */
export function isLong(type: DescMessage, message: Fields): boolean {
  return messageWeight(type, message, SHORT_WEIGHT) > SHORT_WEIGHT;
}

/** About how much memory a message holds while it is sent. A long one holds its lists, and the part that is being written. */
export function retainedBytes(type: DescMessage, message: Fields): number {
  const weight = messageWeight(type, message, SHORT_WEIGHT);
  if (weight <= SHORT_WEIGHT) return weight;
  return SHORT_WEIGHT + ITEM_BYTES * countItems(type, message) + longestValue(type, message);
}

function longestValue({ fields }: DescMessage, message: Fields): number {
  const { dataBytes } = message;
  if (typeof dataBytes === "number") return dataBytes;
  let longest = 0;
  for (const field of fields) {
    const value = isDelimited(field) ? message[field.localName] : undefined;
    const items = value === undefined ? [] : field.fieldKind === "list" ? (value as unknown[]) : [value];
    if (items.length > MAX_SEARCHED_ITEMS) return MAX_VALUE_BYTES;
    for (const item of items) {
      const bytes = field.message ? longestValue(field.message, item as Fields) : (item as Uint8Array | string).length;
      if (bytes > longest) longest = bytes;
    }
  }
  return longest;
}

/** Estimates the number of items in a message. Those of long lists count as one each, so that counting is fast. */
function countItems({ fields }: DescMessage, message: Fields): number {
  let count = 1;
  for (const field of fields) {
    const value = field.message === undefined && field.fieldKind !== "list" ? undefined : message[field.localName];
    const items = value === undefined ? [] : field.fieldKind === "list" ? (value as Fields[]) : [value as Fields];
    if (field.message === undefined || items.length * ITEM_WEIGHT > SHORT_WEIGHT) count += items.length;
    else for (const item of items) count += countItems(field.message, item);
  }
  return count;
}

/** The parts of a message, in the order of its fields. */
export function* partsOf(type: DescMessage, message: Fields): Generator<Part> {
  let fields: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = message[field.localName];
    if (value === undefined) continue;
    const isDivisible = field.fieldKind === "list" || field.scalar !== ScalarType.STRING;
    if (!isDivisible || fieldWeight(field, value, SHORT_WEIGHT) <= SHORT_WEIGHT) {
      fields[field.localName] = value;
      continue;
    }
    yield { kind: "fields", fields };
    fields = {};
    if (field.fieldKind === "list") yield* partsOfList(field, value as Iterable<unknown>);
    else if (field.message !== undefined) yield { kind: "inner", field, type: field.message, message: value as Fields };
    else yield { kind: "bytes", field, bytes: value as Uint8Array };
  }
  yield { kind: "fields", fields };
}

function* partsOfList(field: DescField, list: Iterable<unknown>): Generator<Part> {
  let items: unknown[] = [];
  let weight = 0;
  const part = (): Part => {
    const fields = { [field.localName]: items };
    items = [];
    weight = 0;
    return { kind: "items", field, fields };
  };
  for (const item of list) {
    const more = itemWeight(field, item, SHORT_WEIGHT);
    if (more > SHORT_WEIGHT && field.message !== undefined) {
      if (items.length > 0) yield part();
      yield { kind: "inner", field, type: field.message, message: item as Fields };
    } else {
      items.push(item);
      weight += more;
      if (weight >= PART_WEIGHT) yield part();
    }
  }
  if (items.length > 0) yield part();
}

/** Estimates a message's encoding cost, in bytes. It stops counting once the weight is above `max`. */
function messageWeight({ fields }: DescMessage, message: Fields, max: number): number {
  // The store's entries state their size, because reading their key and value copies them.
  const { dataBytes } = message;
  if (typeof dataBytes === "number") return ITEM_WEIGHT + dataBytes;
  let weight = ITEM_WEIGHT;
  for (let i = 0; i < fields.length && weight <= max; i++) {
    const field = fields[i] as DescField;
    if (isDelimited(field)) weight += fieldWeight(field, message[field.localName], max - weight);
  }
  return weight;
}

function fieldWeight(field: DescField, value: unknown, max: number): number {
  // Numbers have no weight, because no response has many of them.
  if (value === undefined || !isDelimited(field)) return 0;
  if (field.fieldKind !== "list") return itemWeight(field, value, max);
  const list = value as readonly unknown[];
  if (list.length * ITEM_WEIGHT > max) return list.length * ITEM_WEIGHT;
  let weight = 0;
  for (let i = 0; i < list.length && weight <= max; i++) weight += itemWeight(field, list[i], max - weight);
  return weight;
}

function itemWeight({ message: type }: DescField, item: unknown, max: number): number {
  if (type !== undefined) return messageWeight(type, item as Fields, max);
  return ITEM_WEIGHT + (item as Uint8Array | string).length;
}
