/**
 * The memory of a `.wasm` machine (docs/reference/wasm-interface.md). firmware/wasm/ has the same numbers, for boards and for the machine's side.
 *
 *   0           4          8           16                 20                  32      1056     1312
 *   | u32 array | i32 code | u64 index | u32 input length | u32 output length | input   | output   | state | heap |
 *
 * The host clears all but the state, writes index and input, and calls an export, which takes and returns nothing.
 * A typed query that returns an array writes its output into the heap, and leaves its address in `array`.
 */

export const At = {
  ARRAY: 0,
  CODE: 4,
  INDEX: 8,
  INPUT_LENGTH: 16,
  OUTPUT_LENGTH: 20,
  HEAP_USED: 28,
  INPUT: 32,
  OUTPUT: 1056,
  STATE: 1312,
} as const;

/** The wrapper's part of a typed machine's state, as offsets. The sessions lie before the timers. */
export const WrapperAt = { TIME: 0, DUE: 8, TIMERS: 504 } as const;
export const TIMER_BYTES = 24;

export const MAX_INPUT_BYTES = At.OUTPUT - At.INPUT;
export const MAX_QUERY_RESULT_BYTES = At.STATE - At.OUTPUT;
export const MAX_ARRAY_RESULT_BYTES = 4096;
/** The longest result of a command. It equals METALRAFT_RESULT_BYTES of the firmware. */
export const MAX_COMMAND_RESULT_BYTES = 64;
/**
 * The most memory of a machine, without its heap. The state and the members have to fit a board's snapshot of 16 KiB.
 */
export const MAX_MEMORY_BYTES = 16384;
/** The most memory of a machine, with its heap: one page. */
export const MAX_TOTAL_MEMORY_BYTES = 65536;
/** The longest file of a machine, not counting the previous machine in it. */
export const MAX_FILE_BYTES = 65536;
/** Instructions that one call may take: a fraction of an election timeout on a board. */
export const MAX_STEPS = 250_000;
/** The estimated stack of the deepest chain of calls. Boards have twice as much. */
export const MAX_STACK_BYTES = 2048;

/** The file is not a valid machine, or the source does not compile to one. The message says what to change. */
export class MachineFileError extends Error {
  override readonly name = "MachineFileError";
}
