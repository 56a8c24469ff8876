/** Estimates the stack that a machine takes in WAMR's interpreters. A board that runs out of it has to stop. */

import {
  ACCESSES,
  ExportKind,
  type Instruction,
  Op,
  opensBlock,
  type ParsedModule,
  parseModule,
  ValueType,
} from "./binary.js";
import type { MachineContent } from "./file.js";
import { MAX_STACK_BYTES, MachineFileError } from "./layout.js";

/** The parts of a frame, in bytes: its head, with and without some operands; a value; and an open block. */
const FRAME = { head: 48, headWithOperands: 96, value: 8, block: 20 };
/** Ranges of the instructions that make one number from two. */
const BINARY_OPS = [
  [0x46, 0x4f],
  [0x51, 0x66],
  [0x6a, 0x78],
  [0x7c, 0x8a],
  [0x92, 0x98],
  [0xa0, 0xa6],
] as const;
const CONSUMING_OPS: readonly number[] = [Op.IF, Op.BR_IF, Op.BR_TABLE, Op.DROP, Op.LOCAL_SET, Op.GLOBAL_SET];

const isConstant = (op: number) => op >= Op.I32_CONST && op <= Op.F64_CONST;
const widthOf = (type: number | undefined) => (type === ValueType.I32 || type === ValueType.F32 ? 4 : 8);

function arityOf({ functions, types }: ParsedModule, { op, operand }: Instruction): [takes: number, gives: number] {
  const callee = op === Op.CALL ? types[functions[operand]?.type ?? 0] : undefined;
  if (callee !== undefined) return [callee.parameters.length, callee.results.length];
  if (CONSUMING_OPS.includes(op)) return [1, 0];
  if (op === Op.LOCAL_GET || op === Op.GLOBAL_GET || isConstant(op)) return [0, 1];
  if (op === Op.SELECT) return [3, 1];
  if (op === Op.MEMORY_COPY || op === Op.MEMORY_FILL) return [3, 0];
  if (ACCESSES.get(op)?.stores !== undefined) return [2, 0];
  if (BINARY_OPS.some(([first, last]) => op >= first && op <= last)) return [2, 1];
  return op < Op.I32_LOAD ? [0, 0] : [1, 1];
}

/** The sizes of a function's frame, in bytes: by its locals and blocks alone, and with all that it holds. */
function frameOf(module: ParsedModule, index: number): { nesting: number; whole: number } {
  const { code = [], locals: declared = [], type = 0 } = module.functions[index] ?? {};
  const locals = [...(module.types[type]?.parameters ?? []), ...declared];
  const blocks: { height: number; results: number }[] = [];
  const constants = new Map<string, number>();
  /** The operand stack. An operand that was read from a local has that local's index. */
  let operands: (number | undefined)[] = [];
  let maxOperands = 0;
  let maxBlocks = 0;
  let copiedBytes = 0;
  for (const instruction of code) {
    const { bytes, op, operand } = instruction;
    const [takes, gives] = arityOf(module, instruction);
    const { height = 0, results = 0 } = blocks.at(-1) ?? {};
    // The fast interpreter copies such an operand before its local may change, each time to a place of its own.
    const changing = opensBlock(op) ? operands : op === Op.LOCAL_SET || op === Op.LOCAL_TEE ? [operand] : [];
    for (const local of changing) {
      if (local === undefined || !operands.includes(local)) continue;
      copiedBytes += widthOf(locals[local]);
      operands = operands.map((each) => (each === local ? undefined : each));
    }
    operands.length = op === Op.END || op === Op.ELSE ? height : Math.max(height, operands.length - takes);
    if ((op === Op.END ? results : gives) > 0) operands.push(op === Op.LOCAL_GET ? operand : undefined);
    if (op === Op.END) blocks.pop();
    if (opensBlock(op)) blocks.push({ height: operands.length, results: Number(bytes[1] !== ValueType.NONE) });
    if (isConstant(op)) constants.set(bytes.join(), op === Op.I32_CONST || op === Op.F32_CONST ? 4 : 8);
    maxOperands = Math.max(maxOperands, operands.length);
    maxBlocks = Math.max(maxBlocks, blocks.length);
  }
  const fast = [...constants.values()].reduce((sum, bytes) => sum + bytes, copiedBytes);
  const classic = FRAME.block * (maxBlocks + 1);
  return {
    nesting: FRAME.headWithOperands + FRAME.value * locals.length + FRAME.block * maxBlocks,
    whole: FRAME.head + FRAME.value * (locals.length + maxOperands) + Math.max(fast, classic),
  };
}

/** The largest need of an export. `needOf` gets a function's index, and the largest need of its callees. */
function deepestChain(module: ParsedModule, needOf: (index: number, callees: number) => number): number {
  /** A function's need is undefined while its callees are visited. */
  const known = new Map<number, number | undefined>();
  const visit = (index: number): number => {
    const found = known.get(index);
    if (found !== undefined) return found;
    if (known.has(index))
      throw new MachineFileError("a function calls itself, and engines differ in how deep that may go: use a loop");
    known.set(index, undefined);
    const calls = (module.functions[index]?.code ?? []).filter(({ op }) => op === Op.CALL);
    const bytes = needOf(index, Math.max(0, ...calls.map(({ operand }) => visit(operand))));
    known.set(index, bytes);
    return bytes;
  };
  return Math.max(
    ...module.exports.filter(({ kind }) => kind === ExportKind.FUNCTION).map(({ index }) => visit(index)),
  );
}

/**
 * The stack for calls, locals and blocks. The files of every format keep this within the limit.
 * @throws {MachineFileError} if a function is recursive
 */
export function nestingBytesOf(module: ParsedModule): number {
  return deepestChain(module, (index, callees) => frameOf(module, index).nesting + callees);
}

/** The stack with constants and operands too. A board needs twice as much. */
export function stackBytesOf(module: ParsedModule): number {
  const onBoard = deepestChain(module, (index, callees) => {
    const { whole } = frameOf(module, index);
    // WAMR enters a function only if its frame would fit twice.
    return whole + Math.max(whole, callees);
  });
  // One more frame stands for the host.
  return Math.max(nestingBytesOf(module), (FRAME.headWithOperands + onBoard) / 2);
}

/** The stack that a machine needs under WAMR's fast interpreter; 0 if a board's default is enough. */
export function stackRequestOf({ module }: MachineContent): number {
  const bytes = stackBytesOf(parseModule(module));
  return bytes > MAX_STACK_BYTES ? 2 * bytes : 0;
}

/** @returns a warning if a machine needs more than a board's default stack */
export function checkStack(file: MachineContent): string[] {
  const bytes = stackRequestOf(file);
  if (bytes === 0) return [];
  // Format 1 has no notes, and so cannot request a stack.
  const effect = file.format === 1 ? "and may stop boards" : "which the estimate of RAM leaves out";
  return [
    `the machine takes about ${bytes} bytes of stack with the engines WAMR fast and hybrid, ${effect}: ` +
      "shorten the longest functions with loops, and keep lists of numbers in a StaticArray",
  ];
}
