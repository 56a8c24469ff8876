// Takes over from tally-1.ts, unless the total is 13. It has the same calls, and another layout.
import { NEVER, now, previous } from "metalraft/machine";

let migrations: i32 = 0;
let sum: i64 = 0;
let alarm: i64 = NEVER;
let rings: i32 = 0;

export function add(amount: i32): i32 {
  sum += amount;
  assert(sum >= 0, "the total would be negative");
  return <i32>sum;
}

/** Named like a word of the console. */
export function transfer(): void {}

export function arm(delay: u32): void {
  alarm = now() + delay;
}

export function ring(): void {
  alarm = NEVER;
  rings++;
}

/** @due ring */
export function ringsAt(): i64 {
  return alarm;
}

/** @query */
export function total(): i32 {
  return <i32>sum;
}

/** @query */
export function rung(): i32 {
  return rings;
}

/** @query */
export function migrated(): i32 {
  return migrations;
}

export function migrate(): void {
  migrations++;
  sum = previous.sum;
  assert(sum != 13, "13 is unlucky");
}
