// Takes over from tally-2.ts, with a larger state and without its timer.
const history = new StaticArray<i32>(256);
let migrations: i32 = 0;
let sum: i64 = 0;

export function add(amount: i32): i32 {
  history[amount & 255]++;
  return <i32>(sum += amount);
}

/** @query */
export function total(): i32 {
  return <i32>sum;
}

/** @query */
export function migrated(): i32 {
  return migrations;
}

export function migrate(): void {
  migrations += 10;
}
