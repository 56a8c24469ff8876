/** State machines of simulated nodes. */

import type { Region } from "../engines/core-under-test.js";

/** A node's state machine. It is in memory only: a crash resets it to its latest snapshot. */
export interface SimMachine {
  apply(index: number, term: number, memory: Region, offset: number, length: number): void;
  /** The present state as bytes; equal states have equal bytes. */
  save(): Uint8Array;
  /** Loads a saved state; the empty one if there are no bytes. */
  load(state: Uint8Array): void;
}

/** One applied command. */
export interface Applied {
  readonly index: number;
  readonly term: number;
  readonly payload: string;
}

const decoder = new TextDecoder();

/** Records what was applied since the start. */
export class RecordingMachine implements SimMachine {
  #applied: Applied[] = [];

  get applied(): readonly Applied[] {
    return this.#applied;
  }
  apply(index: number, term: number, memory: Region, offset: number, length: number): void {
    this.#applied.push({ index, term, payload: decoder.decode(memory.bytes.subarray(offset, offset + length)) });
  }
  save(): Uint8Array {
    return new TextEncoder().encode(JSON.stringify(this.#applied));
  }
  load(state: Uint8Array): void {
    this.#applied = state.length === 0 ? [] : (JSON.parse(decoder.decode(state)) as Applied[]);
  }
}
