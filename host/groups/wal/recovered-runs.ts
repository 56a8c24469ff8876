/**
 * Keeps the envelopes that were read when the log was opened, until the groups have loaded their entries. Each group's records are
 * scattered over the log, and reading them from the file again, group by group, would take many times as long.
 */

import { entriesIn } from "../../core/entry.js";
import type { EntryRun } from "../../traits/storage.js";

/** How many bytes of envelopes are kept. Of a longer log the end is kept, which has most of what is still needed. */
const MAX_BYTES = 64 * 1024 * 1024;
const BLOCK_BYTES = 256 * 1024;

interface Block {
  /** Index of the first envelope. */
  readonly first: number;
  readonly bytes: Uint8Array;
  /** Where each envelope ends. */
  readonly ends: number[];
}

export class RecoveredRuns {
  readonly #blocks: Block[] = [];
  #bytes = 0;

  /** Copies a run, which follows those before it. */
  keep({ bytes, first }: EntryRun): void {
    let block = this.#blocks.at(-1);
    if (block === undefined || (block.ends.at(-1) ?? 0) + bytes.length > block.bytes.length) {
      block = { first, bytes: new Uint8Array(Math.max(BLOCK_BYTES, bytes.length)), ends: [] };
      this.#blocks.push(block);
      this.#bytes += block.bytes.length;
    }
    let end = block.ends.at(-1) ?? 0;
    block.bytes.set(bytes, end);
    for (const { length } of entriesIn(bytes)) {
      end += length;
      block.ends.push(end);
    }
    while (this.#bytes > MAX_BYTES) this.#bytes -= this.#blocks.shift()?.bytes.length ?? 0;
  }

  /** The envelope at this index; undefined if it was not kept. */
  find(index: number): Uint8Array | undefined {
    const block = this.#blocks.findLast(({ first }) => first <= index);
    const end = block?.ends[index - block.first];
    return end === undefined ? undefined : block?.bytes.subarray(block.ends[index - block.first - 1] ?? 0, end);
  }
}
