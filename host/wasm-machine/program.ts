/** A `.wasm` machine on this process's engine. firmware/wasm/wasm_machine.c is the same on boards. */

import { isInstance } from "../base/realms.js";
import { DATE_FORMAT, type MachineFile } from "./file.js";
import {
  At,
  MAX_ARRAY_RESULT_BYTES,
  MAX_COMMAND_RESULT_BYTES,
  MAX_INPUT_BYTES,
  MAX_QUERY_RESULT_BYTES,
  MAX_STEPS,
  TIMER_BYTES,
  WrapperAt,
} from "./layout.js";
import { keyOf } from "./schema.js";
import { verifyModule } from "./verify.js";

/** The codes of a call, as boards pass them on. A failed assertion has the key of its text. */
export const CallCode = {
  OK: 0,
  TRAPPED: 1,
  INPUT_TOO_LONG: 2,
  STALE: 4,
  FORGOTTEN: 5,
  STILL_DUE: 6,
  MALFORMED: 7,
  UNKNOWN_CALL: 8,
} as const;

const FIXED_TEXTS: readonly (readonly [number, string])[] = [
  [CallCode.STILL_DUE, "it is still due afterwards"],
  [CallCode.MALFORMED, "the bytes are no call of this machine"],
  [CallCode.UNKNOWN_CALL, "the version that the cluster runs has no such call"],
];
const NO_BYTES = new Uint8Array(0);

/**
 * A `.wasm` machine has refused a command or a query, usually by a trap. Every member does the same, and the state is
 * unchanged.
 */
export class MachineTrapError extends Error {
  override readonly name = "MachineTrapError";
  /** The text of the assertion that failed; undefined after another trap. */
  declare readonly reason?: string;

  /** @param detail the text of the failed assertion, or the kind of trap if it occurred in this process */
  constructor(
    readonly code: number,
    detail?: string,
    options?: { readonly cause?: unknown },
  ) {
    const trapped = `the machine trapped${detail === undefined ? "" : ` (${detail})`}, and its state is as before`;
    super(code === CallCode.INPUT_TOO_LONG ? `the input is longer than ${MAX_INPUT_BYTES} bytes` : trapped, options);
  }

  /** Remote callers get the whole error, because its texts are constants of the machine's code. */
  get expose(): boolean {
    return true;
  }
}

export interface CallOutcome {
  readonly code: number;
  readonly payload: Uint8Array;
  /** The error, if the call has trapped. */
  readonly trap?: MachineTrapError;
}

interface Exports {
  readonly apply: () => void;
  readonly query: () => void;
  readonly refuse?: () => void;
  readonly migrate?: () => void;
  readonly memory: WebAssembly.Memory;
  readonly steps: WebAssembly.Global;
}

function timeAt(state: Uint8Array, offset: number): number {
  const time = Number(new DataView(state.buffer, state.byteOffset).getBigInt64(offset, true));
  return Number.isSafeInteger(time) ? time : Number.POSITIVE_INFINITY;
}

/** The time of a typed machine's last command. */
export const timeOf = (state: Uint8Array) => timeAt(state, WrapperAt.TIME);
/** The time at which a timer of a typed machine is due, or infinity. */
export const dueOf = (state: Uint8Array, timer: number) => timeAt(state, WrapperAt.TIMERS + timer * TIMER_BYTES);
/** The time at which a typed machine's next timer is due, with the wrapper's backoff. */
export const nextDueOf = (state: Uint8Array) => timeAt(state, WrapperAt.DUE);

/** The code of a machine. It holds no state: each call is given one, so all replicas of a process share a program. */
export class WasmProgram {
  /** The SHA-256 of the file, in hexadecimal. */
  readonly sha256: string;
  readonly isTyped: boolean;
  /** The machine from which this one takes over. */
  readonly previous: WasmProgram | undefined;
  readonly #exports: Exports;
  readonly #memory: Buffer;
  /** The state's part of the memory. */
  readonly #state: Uint8Array;
  readonly #initial: Uint8Array;
  readonly #texts: ReadonlyMap<number, string>;

  /** @throws {MachineFileError} */
  constructor(readonly file: MachineFile) {
    const { memoryBytes, stateBytes } = verifyModule(file);
    this.sha256 = file.sha256;
    this.isTyped = file.calls.length > 0;
    this.previous = file.previous && new WasmProgram(file.previous);
    this.#exports = new WebAssembly.Instance(new WebAssembly.Module(file.module as Uint8Array<ArrayBuffer>))
      .exports as unknown as Exports;
    this.#memory = Buffer.from(this.#exports.memory.buffer, 0, memoryBytes);
    this.#state = new Uint8Array(this.#exports.memory.buffer, At.STATE, stateBytes);
    this.#initial = this.#state.slice();
    const texts = [...file.texts, ...(file.previous?.texts ?? [])];
    this.#texts = new Map([...FIXED_TEXTS, ...texts.map((text) => [keyOf(text), text] as const)]);
  }

  /** Whether the machine reads the mark by which a stamp says that it is the date. */
  get readsDate(): boolean {
    return this.file.format >= DATE_FORMAT;
  }

  initialState(): Uint8Array {
    return this.#initial.slice();
  }

  /**
   * Changes the state in place, and returns the result.
   * @throws {MachineTrapError}
   */
  apply(state: Uint8Array, command: Uint8Array, index: number): Uint8Array {
    const result = this.resultOf(this.#call(this.#exports.apply, state, command, index));
    state.set(this.#state);
    return result;
  }

  /** Applies an entry as a board does: a typed machine also keeps the outcome of a command that traps. */
  applyEntry(state: Uint8Array, entry: Uint8Array, index: number): CallOutcome {
    const { apply, refuse } = this.#exports;
    let outcome = this.#call(apply, state, entry, index);
    if (outcome.trap && refuse) outcome = this.#call(refuse, state, entry, index, outcome.code);
    if (!outcome.trap) state.set(this.#state);
    return outcome;
  }

  /**
   * Runs a query on a state, and returns its result.
   * @throws {MachineTrapError}
   */
  query(state: Uint8Array, query: Uint8Array): Uint8Array {
    return this.resultOf(this.#call(this.#exports.query, state, query, 0, CallCode.OK, MAX_QUERY_RESULT_BYTES));
  }

  /**
   * Makes a state of this machine from one of the previous machine, which it leaves as it is.
   * @throws {MachineTrapError}
   */
  migrate(old: Uint8Array): Uint8Array {
    const state = this.initialState();
    for (const { bytes, from, to } of this.file.copies) state.set(old.subarray(from, from + bytes), to);
    if (this.#exports.migrate === undefined) return state;
    this.resultOf(this.#call(this.#exports.migrate, state, NO_BYTES, 0));
    return this.#state.slice();
  }

  /**
   * The result in a call's outcome.
   * @throws {MachineTrapError} unless the outcome is a success
   */
  resultOf({ code, payload, trap }: CallOutcome): Uint8Array {
    if (code === CallCode.OK) return payload;
    throw trap ?? this.errorOf(code);
  }

  errorOf(code: number): MachineTrapError {
    const reason = this.#texts.get(code);
    if (reason === undefined) return new MachineTrapError(code);
    return Object.assign(new MachineTrapError(CallCode.TRAPPED, reason), { reason });
  }

  #call(
    run: () => void,
    state: Uint8Array,
    input: Uint8Array,
    index: number,
    code = 0,
    maxResultBytes = MAX_COMMAND_RESULT_BYTES,
  ): CallOutcome {
    const failure = (trap: MachineTrapError) => ({ code: trap.code, payload: NO_BYTES, trap });
    if (input.length > MAX_INPUT_BYTES) return failure(new MachineTrapError(CallCode.INPUT_TOO_LONG));
    const memory = this.#memory;
    memory.fill(0).set(input, At.INPUT);
    this.#state.set(state);
    memory.writeInt32LE(code, At.CODE);
    memory.writeBigUInt64LE(BigInt(index), At.INDEX);
    memory.writeUInt32LE(input.length, At.INPUT_LENGTH);
    try {
      run();
    } catch (error) {
      if (!isInstance(error, WebAssembly.RuntimeError)) throw error;
      const left = this.file.format === 1 ? 0 : memory.readInt32LE(At.CODE);
      return left > 0 ? { code: left, payload: NO_BYTES, trap: this.errorOf(left) } : failure(this.#unexplained(error));
    }
    const length = memory.readUInt32LE(At.OUTPUT_LENGTH);
    const array = this.isTyped && run === this.#exports.query ? memory.readUInt32LE(At.ARRAY) : 0;
    const [start, limit] = array === 0 ? [At.OUTPUT, maxResultBytes] : [array, MAX_ARRAY_RESULT_BYTES];
    if (length > limit || start + length > memory.length)
      return failure(new MachineTrapError(CallCode.TRAPPED, `its result is longer than ${limit} bytes`));
    const payload = new Uint8Array(memory.subarray(start, start + length));
    return { code: this.isTyped ? Math.max(0, memory.readInt32LE(At.CODE)) : CallCode.OK, payload };
  }

  /**
   * The error for a trap without an assertion's text. It avoids the engine's own message, because it becomes a result,
   * and results must be the same on all members.
   */
  #unexplained(cause: WebAssembly.RuntimeError): MachineTrapError {
    const kinds = `${this.isTyped ? "unreachable code" : "a failed assertion"}, an index out of range or a division by zero`;
    const detail = this.#exports.steps.value < 0n ? `it took more than ${MAX_STEPS} steps` : kinds;
    // By the cause, `simulate` knows a bug. In interface 1, any trap may be meant to refuse a command.
    return new MachineTrapError(CallCode.TRAPPED, detail, this.isTyped ? { cause } : undefined);
  }
}
