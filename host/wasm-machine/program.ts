/** A `.wasm` machine on this process's engine. firmware/wasm/wasm_machine.c is the same on boards. */

import { createHash } from "node:crypto";
import { At, MAX_COMMAND_RESULT_BYTES, MAX_INPUT_BYTES, MAX_QUERY_RESULT_BYTES, MAX_STEPS } from "./layout.js";
import { verifyMachine } from "./verify.js";

/** The codes of a call, as boards pass them on. */
export const CallCode = { OK: 0, TRAPPED: 1, INPUT_TOO_LONG: 2 } as const;

/** The machine has refused a command or a query, on every member alike. Its state is as before. */
export class MachineTrapError extends Error {
  override readonly name = "MachineTrapError";

  /** @param detail the kind of trap, where this process has seen it */
  constructor(
    readonly code: number,
    detail?: string,
  ) {
    const trapped = `the machine trapped${detail === undefined ? "" : ` (${detail})`}, and its state is as before`;
    super(code === CallCode.INPUT_TOO_LONG ? `the input is longer than ${MAX_INPUT_BYTES} bytes` : trapped);
  }
}

interface Exports {
  readonly apply: () => void;
  readonly query: () => void;
  readonly memory: WebAssembly.Memory;
  readonly steps: WebAssembly.Global;
}

/** The code of a machine. It holds no state: each call is given one, so all replicas of a process share a program. */
export class WasmProgram {
  /** The SHA-256 of the file, in hexadecimal. */
  readonly sha256: string;
  readonly #exports: Exports;
  readonly #memory: Uint8Array;
  readonly #initial: Uint8Array;

  /** @throws {MachineFileError} */
  constructor(bytes: Uint8Array) {
    const { memoryBytes } = verifyMachine(bytes);
    this.sha256 = createHash("sha256").update(bytes).digest("hex");
    this.#exports = new WebAssembly.Instance(new WebAssembly.Module(bytes as Uint8Array<ArrayBuffer>))
      .exports as unknown as Exports;
    this.#memory = new Uint8Array(this.#exports.memory.buffer, 0, memoryBytes);
    this.#initial = this.#memory.slice(At.STATE);
  }

  initialState(): Uint8Array {
    return this.#initial.slice();
  }

  /**
   * Changes the state in place, and returns the result.
   * @throws {MachineTrapError}
   */
  apply(state: Uint8Array, command: Uint8Array, index: number): Uint8Array {
    const result = this.#call(this.#exports.apply, state, command, index, MAX_COMMAND_RESULT_BYTES);
    state.set(this.#memory.subarray(At.STATE));
    return result;
  }

  /** @throws {MachineTrapError} */
  query(state: Uint8Array, query: Uint8Array): Uint8Array {
    return this.#call(this.#exports.query, state, query, 0, MAX_QUERY_RESULT_BYTES);
  }

  #call(run: () => void, state: Uint8Array, input: Uint8Array, index: number, maxResultBytes: number): Uint8Array {
    if (input.length > MAX_INPUT_BYTES) throw new MachineTrapError(CallCode.INPUT_TOO_LONG);
    const memory = this.#memory;
    const view = new DataView(memory.buffer);
    memory.fill(0, 0, At.STATE).set(state, At.STATE);
    memory.set(input, At.INPUT);
    view.setBigUint64(At.INDEX, BigInt(index), true);
    view.setUint32(At.INPUT_LENGTH, input.length, true);
    try {
      run();
    } catch (error) {
      if (!(error instanceof WebAssembly.RuntimeError)) throw error;
      // Not the engine's text: it becomes a result, and results are the same on all members.
      const isEndless = this.#exports.steps.value < 0n;
      const detail = isEndless
        ? `it took more than ${MAX_STEPS} steps`
        : "a failed assertion, an index out of range or a division by zero";
      throw new MachineTrapError(CallCode.TRAPPED, detail);
    }
    const length = view.getUint32(At.OUTPUT_LENGTH, true);
    if (length > maxResultBytes)
      throw new MachineTrapError(CallCode.TRAPPED, `its result is longer than ${maxResultBytes} bytes`);
    return memory.slice(At.OUTPUT, At.OUTPUT + length);
  }
}
