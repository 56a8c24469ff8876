/**
 * A `.wasm` machine with the boards' entries and snapshots. firmware/wasm/wasm_machine.c is the same on boards.
 *
 *   snapshot  | SHA-256 of the running machine | its state |
 *   switch    | magic | u64 index | SHA-256 of the next machine |     With index 0, it announces a deployment.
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

export const nameOf = ({ sha256 }: WasmProgram) => `wasm ${sha256}`;

export function isSwitch(entry: Uint8Array): boolean {
  return entry.length === SwitchAt.END && SWITCH_MAGIC.equals(entry.subarray(0, SwitchAt.INDEX));
}

export function switchEntry(index: number, sha256: string): Uint8Array {
  const entry = Buffer.concat([SWITCH_MAGIC], SwitchAt.END);
  entry.writeBigUInt64LE(BigInt(index), SwitchAt.INDEX);
  entry.write(sha256, SwitchAt.SHA256, "hex");
  return entry;
}

interface DeployedFiles {
  find(sha256: string): WasmProgram | undefined;
  /** An entry has announced a deployment. */
  announced(index: number, sha256: string): void;
}

export class BoardMachine implements StateMachine<Applied> {
  /** The machine that applies commands now. A file with a previous machine starts as that one. */
  running: WasmProgram;
  /** The index of the switch, if this process has applied it; otherwise 0. */
  switchIndex = 0;
  #state: Uint8Array;
  #prepared: WasmProgram | undefined;

  /** @param given the file with which the member is started */
  constructor(
    private readonly given: WasmProgram,
    private readonly changed: () => void,
    private readonly deployed?: DeployedFiles,
  ) {
    this.running = given.previous ?? given;
    this.#state = this.running.initialState();
  }

  /** The machine whose calls the member offers: the given one until its switch, and then the running one. */
  get newest(): WasmProgram {
    return this.given.previous?.sha256 === this.running.sha256 ? this.given : this.running;
  }

  /** The machine of the next switch, if one is ahead. */
  get next(): WasmProgram | undefined {
    const next = this.#prepared ?? this.newest;
    return next.sha256 === this.running.sha256 ? undefined : next;
  }

  get names(): MachineNames {
    return { name: nameOf(this.running), next: this.next && nameOf(this.next) };
  }

  /**
   * Makes a deployed file the next machine. With undefined, only the file that the member was started with can be next.
   */
  prepare(next: WasmProgram | undefined): void {
    this.#prepared = next;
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
  rehearse(index: number, next = this.newest): Uint8Array {
    next.migrate(this.#state);
    return switchEntry(index, next.sha256);
  }

  snapshot(): Uint8Array {
    return Buffer.concat([Buffer.from(this.running.sha256, "hex"), this.#state]);
  }

  restore(snapshot: Uint8Array): void {
    const sha256 = Buffer.from(snapshot.subarray(0, SHA256_BYTES)).toString("hex");
    const program = this.#find(sha256);
    if (program === undefined || snapshot.length !== SHA256_BYTES + program.file.stateBytes) {
      throw new Error(
        "the snapshot is that of another machine: go back to that one, build this one with --previous, or join with an empty directory and a new id",
      );
    }
    this.#run(program, Uint8Array.from(snapshot.subarray(SHA256_BYTES)));
    this.changed();
  }

  #find(sha256: string): WasmProgram | undefined {
    return this.deployed?.find(sha256) ?? [this.given, this.given.previous].find((each) => each?.sha256 === sha256);
  }

  #run(program: WasmProgram, state: Uint8Array): void {
    if (program.sha256 !== this.running.sha256) this.#prepared = undefined;
    this.running = program;
    this.#state = state;
  }

  #switch(entry: Buffer, index: number): number {
    const [validAt, sha256] = [entry.readBigUInt64LE(SwitchAt.INDEX), entry.toString("hex", SwitchAt.SHA256)];
    if (validAt === 0n) this.deployed?.announced(index, sha256);
    if (validAt !== BigInt(index)) return CallCode.MALFORMED;
    const next = this.#find(sha256);
    if (next?.previous?.sha256 !== this.running.sha256)
      throw new Error("the cluster has switched to another machine: load the file that the other members have");
    this.#run(next, next.migrate(this.#state));
    this.switchIndex = index;
    return CallCode.OK;
  }
}
