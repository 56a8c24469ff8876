// Takes over from tally-1.ts, as tally-2.ts does. Its state is too large for a board with little RAM to spare.
const history = new StaticArray<i32>(3000);
let sum: i32 = 0;

export function add(amount: i32): i32 {
  history[amount & 2047]++;
  return (sum += amount);
}

/** @query */
export function total(): i32 {
  return sum;
}
