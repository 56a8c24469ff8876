/**
 * The codec of a whole state. Unlike an input, a state may be large, deep or circular, and an object that it holds twice must remain one
 * object. So it is written as a sequence of small frames, which also lets other work run in between:
 *
 *   frame       u32 length, then CBOR: [id of a container, item, item, ...]
 *   reference   a tag on [id, kind], or on [id, kind, value] for a Date or Uint8Array
 *   irregular   another tag on [id, bytes] for a Buffer, or on [id] for an array with holes or extra properties. The
 *               items of that array are its keys and values, and last "length" and its length. Only members with
 *               cluster version 8 can read this tag
 *
 * Small containers are inline. A container that is large or shared is a reference, and later frames add its items. Container 0 is an array
 * with the state as its only item.
 */

import * as cbor from "#included/cborg";
import { FieldWriter } from "../base/bytes.js";
import type { ByteReader } from "./byte-stream.js";
import { BasicEncoder } from "./cbor/encoder.js";
import { encodeOptions, TAG_DECODERS, TYPE_ENCODERS, type TypeEncoder, tagged } from "./codec.js";
import { type DataKind, dataKindOf, isIrregular, itemsOf, walk } from "./plain-data.js";
import { rawOf } from "./undo/guard.js";

/** The private CBOR tag of a reference to a container. */
const TAG_REFERENCE = 0x4d52_0002;
const TAG_IRREGULAR = 0x4d52_0003;
/** The most items that one frame adds to a container. It is even, so that a key and its value stay together. */
const ITEMS_PER_FRAME = 64;
/** The most items of inline containers in one frame. This also bounds the depth of the recursion. */
const INLINE_ITEMS = 512;
/** The most objects in one Set of seen objects: a Set has a limit, and growing a large one blocks the process. */
const OBJECTS_PER_SET = 1 << 20;
const KINDS = ["Array", "Object", "Map", "Set", "Date", "Uint8Array"] as const;
/** The kind number of an object without a prototype, in a reference. */
const DICTIONARY = KINDS.length;
const SMALL_FRAME_BYTES = 32 << 10;
const PLAIN = encodeOptions(TYPE_ENCODERS);

interface CheckOptions {
  /** A sentence to append to an error. */
  readonly hint?: string;
  /** Called once for each object. */
  readonly onObject?: (object: object) => void;
}

/**
 * Checks in steps that a state is plain data.
 * @returns the objects that cannot be inline: those that occur more than once, and the irregular ones
 * @throws {DataError}
 */
export function* checkState(
  state: unknown,
  subject: string,
  { hint = "", onObject }: CheckOptions = {},
): Generator<undefined, Set<object>> {
  const shared = new Set<object>();
  let hasIrregular = false;
  const onIrregular = (object: object) => {
    hasIrregular = true;
    shared.add(object);
  };
  let newest = new Set<object>();
  const full: Set<object>[] = [];
  const enter = (object: object) => {
    // The undo log leaves a view in an array's extra property. Its copy would be another object than that of the state.
    if (hasIrregular && rawOf(object) !== object) return "an object of the state that an array's extra property shares";
    const { size } = newest;
    if ((full.length > 0 && full.some((objects) => objects.has(object))) || newest.add(object).size === size) {
      shared.add(object);
      return false;
    }
    onObject?.(object);
    if (newest.size === OBJECTS_PER_SET) {
      full.push(newest);
      newest = new Set();
    }
    return true;
  };
  yield* walk(state, { subject, root: "state", hint, enter, onIrregular });
  return shared;
}

/**
 * Yields the frames of a state, which must not change meanwhile.
 * @param shared from {@link checkState}
 */
export function* encodeState(state: unknown, shared: ReadonlySet<object>): Generator<Uint8Array> {
  const sharedIds = new Map<object, number>();
  /** The containers that have frames of their own, by id. */
  const containers: object[] = [[state]];
  const shortcut = new BasicEncoder(new Uint8Array(SMALL_FRAME_BYTES), shared.size > 0 ? shared : undefined);
  let room = 0;
  const encoders = { ...TYPE_ENCODERS };
  let frame: unknown[] = [];
  const encodeObject: TypeEncoder = (object: object, type, ...rest) => {
    if (object === frame) return null;
    const kind = type as DataKind;
    const isShared = shared.has(object);
    const size = isShared ? Number.POSITIVE_INFINITY : sizeOf(object, kind);
    const isDictionary = Object.getPrototypeOf(object) === null;
    if (size <= room && !isDictionary) {
      room -= size;
      return TYPE_ENCODERS[type]?.(object, type, ...rest) ?? null;
    }
    const known = sharedIds.get(object);
    if (known !== undefined) return tagged(TAG_REFERENCE, [known]);
    const id = containers.push(object) - 1;
    if (isShared) sharedIds.set(object, id);
    if (isShared && isIrregular(object)) return tagged(TAG_IRREGULAR, kind === "Array" ? [id] : [id, object], PLAIN);
    const code = isDictionary ? DICTIONARY : KINDS.indexOf(kind);
    return tagged(TAG_REFERENCE, kind === "Date" || kind === "Uint8Array" ? [id, code, object] : [id, code], PLAIN);
  };
  for (const kind of KINDS) encoders[kind] = encodeObject;
  const options = encodeOptions(encoders);
  for (const [id, container] of containers.entries()) {
    const isKeyed = Array.isArray(container) && shared.has(container) && isIrregular(container);
    // The length comes last, because the engine may take memory for each hole of an array that is still empty.
    const items = isKeyed
      ? [...itemsOf(container, "Object"), "length", container.length]
      : itemsOf(container, dataKindOf(container) as DataKind);
    for (let at = 0; at < items.length; at += ITEMS_PER_FRAME) {
      room = INLINE_ITEMS;
      frame = [id, ...items.slice(at, at + ITEMS_PER_FRAME)];
      const bytes = shortcut.encode(frame) || cbor.encode(frame, options);
      const framed = new FieldWriter(4 + bytes.length);
      framed.value(bytes);
      yield framed.take();
    }
  }
}

/**
 * Decodes a state from its frames, until the stream ends.
 * @param pause called after each frame
 */
export async function decodeState(reader: ByteReader, pause: () => Promise<void> | undefined): Promise<unknown> {
  const root: unknown[] = [];
  const containers: unknown[] = [root];
  const resolve = (decode: () => unknown) => {
    const [id, code, value] = decode() as [number, number, unknown];
    containers[id] ??= value ?? emptyOf(code);
    return containers[id];
  };
  const irregular = new Set<number>();
  const resolveIrregular = (decode: () => unknown) => {
    const [id, bytes] = decode() as [number, Uint8Array?];
    irregular.add(id);
    containers[id] = bytes === undefined ? [] : Buffer.from(bytes);
    return containers[id];
  };
  const options = { tags: { ...TAG_DECODERS, [TAG_REFERENCE]: resolve, [TAG_IRREGULAR]: resolveIrregular } };
  while (!(await reader.isAtEnd())) {
    const [id, ...items]: [number, ...unknown[]] = cbor.decode(await reader.value(), options);
    fill(containers[id] as object, items, irregular.has(id));
    await pause();
  }
  return root[0];
}

function sizeOf(object: object, kind: DataKind): number {
  if (kind === "Array") return (object as unknown[]).length;
  if (kind === "Map" || kind === "Set") return (object as Set<unknown>).size;
  return kind === "Object" ? Object.keys(object).length : 0;
}

function emptyOf(code: number): object {
  if (code === DICTIONARY) return Object.create(null);
  const kind = KINDS[code];
  if (kind === "Map") return new Map();
  if (kind === "Set") return new Set();
  return kind === "Array" ? [] : {};
}

function fill(container: object, items: readonly unknown[], isKeyed: boolean): void {
  if (Array.isArray(container) && !isKeyed) container.push(...items);
  // biome-ignore lint/plugin: this module has created the container.
  else if (container instanceof Set) for (const item of items) container.add(item);
  else {
    for (let at = 0; at < items.length; at += 2) {
      const [key, value] = [items[at], items[at + 1]];
      // biome-ignore lint/plugin: this module has created the container.
      if (container instanceof Map) container.set(key, value);
      else if (isKeyed && key === "length") Reflect.set(container, key, value);
      // An assignment to __proto__ would change the prototype.
      else
        Object.defineProperty(container, key as string, {
          value,
          configurable: true,
          enumerable: true,
          writable: true,
        });
    }
  }
}
