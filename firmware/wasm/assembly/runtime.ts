/**
 * The runtime of a .wasm machine, in place of AssemblyScript's own.
 *
 * Objects of the top level are allocated at build time, and are part of the state. Objects of a call lie in a heap after the state,
 * which the host clears before each call. So each reference in the state has a fixed home, into which `settle` copies its object.
 *
 *   | u32 class id | u32 bytes | object, at a multiple of 8 |
 */

const CODE: usize = 4;
const HEAP_USED: usize = 28;
const HEAD_BYTES: usize = 8;

// The build turns these into constants (host/wasm-machine/compiler/memory.ts).
let heapStart: usize = 0;
let heapBytes: usize = 0;
let slots: usize = 0;
let slotCount: usize = 0;

/** The build turns each `assert` and `throw` into a call of this. The code names their text. */
@global @inline
export function __refuse(code: i32): void {
  store<i32>(CODE, code);
  unreachable();
}

/** The same for an `assert` whose value is used: this wraps its condition. */
@global @inline
export function __explain<T>(condition: T, code: i32): T {
  if (!condition) store<i32>(CODE, code);
  return condition;
}

@global
export function __new(bytes: usize, id: u32): usize {
  const used = load<usize>(HEAP_USED) + HEAD_BYTES;
  assert(bytes <= heapBytes && used + bytes <= heapBytes, "the machine makes more objects and texts than its heap holds");
  store<usize>(HEAP_USED, (used + bytes + 7) & ~7);
  store<u64>(heapStart + used - HEAD_BYTES, (<u64>bytes << 32) | id);
  return heapStart + used;
}

@global
export function __alloc(bytes: usize): usize {
  return __new(bytes, 0);
}

@global
export function __renew(object: usize, bytes: usize): usize {
  const copy = __new(bytes, load<u32>(object - HEAD_BYTES));
  memory.copy(copy, object, min(bytes, bytesOf(object)));
  return copy;
}

@global
export function __free(object: usize): void {}

@global
export function __link(parent: usize, child: usize, expectMultiple: bool): void {}

function bytesOf(object: usize): usize {
  return load<usize>(object - 4);
}

/** With its length. A loop, because `memory.copy` counts its steps even where it is skipped. */
function copyObject(to: usize, from: usize): usize {
  for (let at: isize = -4, end = <isize>bytesOf(from); at < end; at += 4) store<u32>(to + at, load<u32>(from + at));
  return to;
}

/** A reference in the state. A slot comes after its parent. */
@unmanaged
class Slot {
  /** The number of the slot whose object has this reference, from 1 on; 0 if that object cannot be replaced. */
  parent: u16;
  address: u16;
  home: u16;
  minBytes: u16;
  /** 0 if the word at the address must not change. */
  maxBytes: u16;
}

function slotAt(number: usize): Slot {
  return changetype<Slot>(slots + (number - 1) * offsetof<Slot>());
}

/** Runs after each command. Objects may have changed places, so all leave the state before any home is overwritten. */
export function settle(): void {
  // For each slot, the distance from its home to its object.
  const shifts = __alloc((slotCount + 1) * 4);
  for (let number: usize = 1; number <= slotCount; number++) {
    const slot = slotAt(number);
    let object = load<usize>(load<usize>(shifts + <usize>slot.parent * 4) + slot.address);
    if (object == slot.home) continue;
    assert(slot.maxBytes != 0 && bytesOf(object) >= slot.minBytes, "an array of the state is fixed: change only its elements");
    assert(bytesOf(object) <= slot.maxBytes, "a text or an array is longer than its variable");
    if (object < heapStart) object = copyObject(__alloc(bytesOf(object)), object);
    store<usize>(shifts + number * 4, object - slot.home);
  }
  for (let number: usize = 1; number <= slotCount; number++) {
    const slot = slotAt(number);
    const shift = load<usize>(shifts + number * 4);
    if (shift != 0) copyObject(slot.home, shift + slot.home);
    store<usize>(slot.address, slot.home);
  }
}
