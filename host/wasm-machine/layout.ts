/**
 * The interface between a host and a `.wasm` machine, version 1. firmware/wasm/ has the same numbers, for boards and for the machine's side.
 *
 *   0      8           16                 20                  32        1056       1312
 *   | 0    | u64 index | u32 input length | u32 output length | input   | output   | state
 *
 * The host clears all before the state, writes index and input, and calls `apply` or `query`, which take and return nothing.
 */

export const MACHINE_VERSION = 1;
/** The last section of the file. Its content is the u32 version and the u32 bytes of memory. */
export const SECTION_NAME = "metalraft.machine";

export const At = { INDEX: 8, INPUT_LENGTH: 16, OUTPUT_LENGTH: 20, INPUT: 32, OUTPUT: 1056, STATE: 1312 } as const;

export const MAX_INPUT_BYTES = At.OUTPUT - At.INPUT;
export const MAX_QUERY_RESULT_BYTES = At.STATE - At.OUTPUT;
/** METALRAFT_RESULT_BYTES of the firmware. */
export const MAX_COMMAND_RESULT_BYTES = 64;
/** The state and the members have to fit a board's snapshot of 16 KiB. */
export const MAX_MEMORY_BYTES = 16384;
export const MAX_FILE_BYTES = 65536;
/** Instructions that one call may take: a fraction of an election timeout on a board. */
export const MAX_STEPS = 250_000;
/** The estimated stack of the deepest chain of calls. Boards have twice as much. */
export const MAX_STACK_BYTES = 2048;

/** A file is no machine, or a source cannot become one. The message says what to change. */
export class MachineFileError extends Error {
  override readonly name = "MachineFileError";
}
