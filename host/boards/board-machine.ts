/**
 * A `.wasm` machine with the boards' entries and snapshots. firmware/wasm/wasm_machine.c is the same on boards.
 *
 *   snapshot  | SHA-256 of the running machine | its state |
 *   switch    | magic | u64 index | SHA-256 of the next machine |
 */

import type { EntryPosition, StateMachine } from "../traits/machine.js";
import type { MachineNames } from "../transport/udp/udp-options.js";
import { CallCode, nextDueOf, timeOf, type WasmProgram } from "../wasm-machine/program.js";

const SHA256_BYTES = 32;
const SWITCH_MAGIC = Buffer.from("\xffswitch\xff", "latin1");
const SwitchAt = { INDEX: 8, SHA256: 16, END: 48 } as const;

/** The outcome of a command, in the form that boards exchange. */
export interface Applied {
  readonly index: number;
  readonly code: number;
  readonly payload: Uint8Array;
}

const nameOf = ({ sha256 }: WasmProgram) => `wasm ${sha256}`;

export function isSwitch(entry: Uint8Array): boolean {
  return entry.length === SwitchAt.END && SWITCH_MAGIC.equals(entry.subarray(0, SwitchAt.INDEX));
}

export class BoardMachine implements StateMachine<Applied> {
  /** A file with a previous machine starts as that one. */
  running: WasmProgram;
  /** The index of the switch, if this process has applied it; otherwise 0. */
  switchIndex = 0;
  #state: Uint8Array;

  constructor(
    readonly newest: WasmProgram,
    private readonly changed: () => void,
  ) {
    this.running = newest.previous ?? newest;
    this.#state = this.running.initialState();
  }

  get names(): MachineNames {
    return { name: nameOf(this.running), next: this.running === this.newest ? undefined : nameOf(this.newest) };
  }

  /** The time of the last command; 0 before the first. */
  get time(): number {
    return this.running.isTyped ? timeOf(this.#state) : 0;
  }

  /** The time of the next timer, or infinity. */
  get due(): number {
    return this.running.isTyped ? nextDueOf(this.#state) : Number.POSITIVE_INFINITY;
  }

  apply(command: Uint8Array, { index }: Pick<EntryPosition, "index">): Applied {
    const { code, payload } = isSwitch(command)
      ? { code: this.#switch(Buffer.from(command), index), payload: new Uint8Array(0) }
      : this.running.applyEntry(this.#state, command, index);
    this.changed();
    return { index, code, payload };
  }

  /** @throws {MachineTrapError} */
  query(query: Uint8Array): Uint8Array {
    return this.running.query(this.#state, query);
  }

  /**
   * Tries the migration, and keeps nothing of it.
   * @returns the entry that makes the switch, provided that it is appended at this index
   * @throws {MachineTrapError}
   */
  rehearse(index: number): Uint8Array {
    this.newest.migrate(this.#state);
    const entry = Buffer.concat([SWITCH_MAGIC], SwitchAt.END);
    entry.writeBigUInt64LE(BigInt(index), SwitchAt.INDEX);
    entry.write(this.newest.sha256, SwitchAt.SHA256, "hex");
    return entry;
  }

  snapshot(): Uint8Array {
    return Buffer.concat([Buffer.from(this.running.sha256, "hex"), this.#state]);
  }

  restore(snapshot: Uint8Array): void {
    const sha256 = Buffer.from(snapshot.subarray(0, SHA256_BYTES)).toString("hex");
    const program = [this.newest, this.newest.previous].find((each) => each?.sha256 === sha256);
    if (program === undefined || snapshot.length !== SHA256_BYTES + program.file.stateBytes) {
      throw new Error(
        "the snapshot is that of another machine: go back to that one, build this one with --previous, or join with an empty directory and a new id",
      );
    }
    this.running = program;
    this.#state = Uint8Array.from(snapshot.subarray(SHA256_BYTES));
    this.changed();
  }

  #switch(entry: Buffer, index: number): number {
    if (entry.readBigUInt64LE(SwitchAt.INDEX) !== BigInt(index)) return CallCode.MALFORMED;
    if (this.running === this.newest || entry.toString("hex", SwitchAt.SHA256) !== this.newest.sha256)
      throw new Error("the cluster has switched to another machine: load the file that the other members have");
    this.#state = this.newest.migrate(this.#state);
    this.running = this.newest;
    this.switchIndex = index;
    return CallCode.OK;
  }
}
