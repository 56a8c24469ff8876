/**
 * The checks that a machine's file carries in its own code. Engines differ in the size of memory, and none can interrupt a loop at the
 * same instruction as another. So the file compares each address with its own size and counts its own steps, and traps by
 * `unreachable`. compiler/instrument.ts inserts these sequences, and verify.ts requires them.
 */

import { ACCESSES, constant, FLOATS, type Instruction, instruction, Op, ValueType } from "./binary.js";
import { MAX_STEPS } from "./layout.js";

const { I32, I64 } = ValueType;

/** The only mutable global: the steps that are left. As an i64, because WAMR takes the first mutable i32 for a stack pointer. */
export const STEPS_GLOBAL = 0;

/** The last locals of every function, in which the guards keep operands. */
export const SCRATCH_TYPES = [I32, I32, I32, I64];

const TRAP_IF = [instruction(Op.IF), instruction(Op.UNREACHABLE), instruction(Op.END)];

const get = (local: number) => instruction(Op.LOCAL_GET, local);
const set = (local: number) => instruction(Op.LOCAL_SET, local);

/** Begins each function and each loop. */
export function meter(steps: number): Instruction[] {
  const left = instruction(Op.GLOBAL_GET, STEPS_GLOBAL);
  const subtract = [left, constant(I64, steps), instruction(Op.I64_SUB), instruction(Op.GLOBAL_SET, STEPS_GLOBAL)];
  return [...subtract, left, constant(I64, 0), instruction(Op.I64_LT_S), ...TRAP_IF];
}

/** The whole code of an export: it sets the steps, and calls the machine's function. */
export function entry(target: number): Instruction[] {
  return [
    constant(I64, MAX_STEPS),
    instruction(Op.GLOBAL_SET, STEPS_GLOBAL),
    instruction(Op.CALL, target),
    instruction(Op.END),
  ];
}

/**
 * The scratch local for a value of a type.
 * @param scratch the index of the first one
 */
export function valueLocal(scratch: number, type: number): number {
  return scratch + (type === I64 ? 3 : 1);
}

/**
 * The instructions that have to stand right before the one at a position; none if it needs no guard.
 * @param scratch the index of the first scratch local
 */
export function guardOf(code: readonly Instruction[], at: number, scratch: number, memoryBytes: number): Instruction[] {
  const { op = Op.END, operand = 0 } = code[at] ?? {};
  if (op === Op.MEMORY_COPY || op === Op.MEMORY_FILL) return rangeGuard(op, scratch, memoryBytes);
  const access = ACCESSES.get(op);
  if (access === undefined) return [];
  const highest = memoryBytes - operand - access.bytes;
  if (highest < 0) return [instruction(Op.UNREACHABLE)];
  if (constantAddress(code, at, access.stores !== undefined) <= highest) return [];
  const check = [
    instruction(Op.LOCAL_TEE, scratch),
    constant(I32, highest),
    instruction(Op.I32_GT_U),
    ...TRAP_IF,
    get(scratch),
  ];
  if (access.stores === undefined) return check;
  const value = valueLocal(scratch, access.stores);
  return [set(value), ...check, get(value)];
}

/**
 * The instructions that have to stand right after one; none for most. Processors differ only in the bits of a NaN, so a NaN becomes
 * the canonical one wherever a float's bits are taken. Floats reach memory only that way.
 */
export function nanGuardOf(op: number, scratch: number): Instruction[] {
  const float = FLOATS.find((each) => each.op.toBits === op);
  if (float === undefined) return [];
  const { bits, bitsOp, infinity, magnitude, nan } = float;
  const value = valueLocal(scratch, bits);
  const isNumber = [
    get(value),
    constant(bits, magnitude),
    instruction(bitsOp.and),
    constant(bits, infinity),
    instruction(bitsOp.atMost),
  ];
  return [instruction(Op.LOCAL_TEE, value), constant(bits, nan), ...isNumber, instruction(Op.SELECT)];
}

/** The address of an access if it is a constant right before it; otherwise infinity. */
function constantAddress(code: readonly Instruction[], at: number, isStore: boolean): number {
  const value = code[at - 1]?.op;
  const hasPlainValue = !isStore || value === Op.LOCAL_GET || value === Op.I32_CONST || value === Op.I64_CONST;
  const address = code[at - (isStore ? 2 : 1)];
  return hasPlainValue && address?.op === Op.I32_CONST ? address.operand : Number.POSITIVE_INFINITY;
}

function rangeGuard(op: number, scratch: number, memoryBytes: number): Instruction[] {
  const [to, from, length] = [scratch, scratch + 1, scratch + 2];
  const trapIfAbove = [instruction(Op.I32_GT_U), ...TRAP_IF];
  const checkStart = (start: number) => [
    get(start),
    constant(I32, memoryBytes),
    get(length),
    instruction(Op.I32_SUB),
    ...trapIfAbove,
  ];
  return [
    ...[length, from, to].map(set),
    get(length),
    constant(I32, memoryBytes),
    ...trapIfAbove,
    ...checkStart(to),
    ...(op === Op.MEMORY_COPY ? checkStart(from) : []),
    ...[to, from, length].map(get),
  ];
}
