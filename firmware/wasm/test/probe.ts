// The machine of the tests that compare engines. Each command first changes the state, and then does what it names.
import { index, input, output } from "metalraft/machine";

let count: i32 = 0;
let mixed: u64 = 1;
const cells: StaticArray<i32> = [0, 0, 0, 0];

function number(): i32 {
  input.take(" ");
  return input.decimal(0, 0);
}

function run(): void {
  count++;
  mixed = rotl(mixed * 0x9e3779b97f4a7c15, 13) ^ index();
  if (input.take("loop")) for (let left = number(); left != 0; left--) mixed += mixed >> 3;
  else if (input.take("trap")) unreachable();
  else if (input.take("divide")) count += number() / number();
  else if (input.take("cell")) cells[number()] += count;
  else if (input.take("load")) mixed ^= load<u64>(<usize>number(), 4);
  else if (input.take("store")) store<u16>(<usize>number(), <u16>count);
  else if (input.take("copy")) memory.copy(<usize>number(), <usize>number(), <usize>number());
  else if (input.take("fill")) memory.fill(<usize>number(), <u8>count, <usize>number());
  else if (input.take("talk")) for (let left = number(); left > 0; left--) output.text(".");
  else assert(!input.take("assert"), "as asked");
  output.decimal(count);
}

export function apply(): void {
  run();
}

export function query(): void {
  run();
}
