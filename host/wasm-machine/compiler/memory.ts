/**
 * Lays out a machine's memory:
 *
 *   | input, output | wrapper | static data | objects | texts | globals | slots | heap |
 *                   |<------------------------ state ------------------------->|
 */

import { FLOATS, Op, type ParsedModule, ValueType } from "../binary.js";
import { At } from "../layout.js";
import type { Variable } from "../schema.js";
import type { Memory } from "./instrument.js";
import { alignUp, runtimeGlobal } from "./top-level.js";
import { expectStateFits, HEAD_BYTES, type InitialState, type Place } from "./variables.js";

export const GLOBAL_BYTES = 8;
/** The size of the class Slot of runtime.ts. */
const SLOT_BYTES = 10;
/** The heap for a call's own objects and texts. Its arguments and `settle` get more. */
const HEAP_BYTES = 2048;

/** The longest arguments of a call, and the longest result that is an array. */
export interface CallBytes {
  readonly arguments: number;
  readonly array: number;
}

export interface Layout extends Memory {
  readonly stateBytes: number;
  /** The address of the first global. */
  readonly dataEnd: number;
  /** The address of each global that is no constant, by the compiler's name. */
  readonly addresses: ReadonlyMap<string, number>;
  readonly variables: readonly Variable[];
}

function bitsOf(type: number, value: number | bigint): bigint {
  const float = FLOATS.find((each) => each.type === type);
  if (float === undefined) return BigInt(value);
  if (Number.isNaN(value)) return float.nan;
  const [bits = 0] =
    type === ValueType.F32
      ? new Int32Array(Float32Array.of(Number(value)).buffer)
      : new BigInt64Array(Float64Array.of(Number(value)).buffer);
  return BigInt(bits);
}

function heapBytesOf(
  module: ParsedModule,
  names: readonly string[],
  { slots }: InitialState,
  callBytes: CallBytes,
): number {
  const heap = names.indexOf(runtimeGlobal("heapStart"));
  const allocates = module.functions.some(({ code }) =>
    code.some(({ op, operand }) => op === Op.GLOBAL_GET && operand === heap),
  );
  const settling = slots.reduce((sum, { maxBytes }) => sum + 4 + HEAD_BYTES + Math.ceil(maxBytes / 8) * 8, 0);
  // A text is decoded to UTF-16, and then copied once. A query does not settle, but it makes its array, its items and their encoding.
  return allocates ? alignUp(HEAP_BYTES + 4 * callBytes.arguments + Math.max(settling, 3 * callBytes.array)) : 0;
}

/**
 * Gives each part of a machine's memory its address.
 * @param names of the module's globals
 * @throws {MachineFileError} if the state is too large
 */
export function layOut(
  module: ParsedModule,
  names: readonly string[],
  state: InitialState,
  callBytes: CallBytes,
): Layout {
  const dataEnd = alignUp(state.end);
  const runtimeNames = (["heapStart", "heapBytes", "slots", "slotCount"] as const).map(runtimeGlobal);
  const mutable = names.filter(
    (name, at) => module.globals[at]?.isMutable && !state.constants.has(name) && !runtimeNames.includes(name),
  );
  const addresses = new Map(mutable.map((name, at) => [name, dataEnd + at * GLOBAL_BYTES]));
  const slotsStart = dataEnd + mutable.length * GLOBAL_BYTES;
  const stateEnd = alignUp(Math.max(slotsStart + state.slots.length * SLOT_BYTES, At.STATE + 1));
  expectStateFits(stateEnd);
  const heapBytes = heapBytesOf(module, names, state, callBytes);
  const values = new Map(state.globals)
    .set(runtimeGlobal("heapStart"), stateEnd)
    .set(runtimeGlobal("heapBytes"), heapBytes)
    .set(runtimeGlobal("slots"), slotsStart)
    .set(runtimeGlobal("slotCount"), state.slots.length);

  const image = Buffer.alloc(stateEnd + heapBytes);
  state.memory.copy(image, At.STATE, At.STATE, dataEnd);
  const globals = module.globals.map((global, at) => {
    const name = names[at] ?? "";
    const found = values.get(name);
    const value = found === undefined ? global.value : bitsOf(global.type, found);
    const address = addresses.get(name);
    if (address === undefined) return { value };
    image.writeBigInt64LE(value, address);
    return { address };
  });
  const addressOf = (place: Place) => (typeof place === "string" ? (addresses.get(place) ?? 0) : place);
  const words = state.slots.flatMap(({ home, maxBytes, minBytes, parent, place }) => [
    parent,
    addressOf(place),
    home,
    minBytes,
    maxBytes,
  ]);
  for (const [at, word] of words.entries()) image.writeUInt16LE(word, slotsStart + 2 * at);
  // Format 1 lets the optimizer remove a variable that is never read, or never written.
  const variables = state.variables
    .map(({ name, places, shape }) => ({ name, shape, at: places.map(addressOf) }))
    .filter(({ at }) => !at.includes(0));
  return { image, globals, stateBytes: stateEnd - At.STATE, dataEnd, addresses, variables };
}
