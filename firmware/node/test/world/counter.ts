// The world's typed machine. host/tools/firmware/board-world.mjs builds its versions, by changing VERSION and adding
// `migrate`.
import { hasDate, NEVER, now } from "metalraft/machine";

const VERSION = 1;
const cells = new StaticArray<u32>(100 * VERSION);
let count: u32 = 0;
let alarm: i64 = NEVER;
let closesAt: i64 = NEVER;
let migrations: u32 = 0;

export function add(tag: u32, /** @maxBytes 255 */ padding: string): u32 {
  cells[tag % cells.length] += VERSION;
  count++;
  assert(tag % 16 != 0, "this tag is refused");
  if (alarm == NEVER) alarm = now() + 2000;
  return count;
}

export function ring(): void {
  alarm = NEVER;
}

/** @due ring */
export function ringsAt(): i64 {
  return alarm;
}

export function open(tag: u32, /** @maxBytes 255 */ padding: string, ms: u32): u32 {
  closesAt = now() + ms;
  return add(tag, padding);
}

export function close(): void {
  closesAt = NEVER;
}

/** @due close */
export function closingTime(): i64 {
  return closesAt;
}

/** @query */
export function isOpen(): u32 {
  return <u32>(closesAt != NEVER);
}

/**
 * Version 1 does not use hasDate(), so the first switch also changes the file's format.
 * @query
 */
export function isDated(): u32 {
  if (VERSION == 1) return 0;
  else return <u32>hasDate();
}

/** @query */
export function total(): u32 {
  return count;
}

/** @query */
export function migrated(): u32 {
  return migrations;
}
