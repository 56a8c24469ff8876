// The machine of the tests by seeds. tally-2.ts takes over from it.
import { NEVER, now } from "metalraft/machine";

let sum: i32 = 0;
let alarm: i64 = NEVER;
let rings: i32 = 0;

export function add(amount: i32): i32 {
  sum += amount;
  assert(sum >= 0, "the total would be negative");
  return sum;
}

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
  return sum;
}

/** @query */
export function rung(): i32 {
  return rings;
}
