/** A machine with large commands and a large state: a list of blocks of bytes. */

import { concat } from "../../../host/machine/byte-stream.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import type { Machine } from "../../../host/machine/machine.js";
import { defineMachine } from "../../../host/machine/plain.js";
import { withoutSources } from "../ledger/machine.js";

/** The size of the pieces of a durable store's snapshot, as of one that yields a few rows at a time. */
const PIECE_BYTES = 8 << 10;

export interface Blocks {
  blocks: Uint8Array[];
  index: number;
}

const HANDLERS = {
  name: "blocks",
  commands: withoutSources({
    put: ({ blocks }: Blocks, block: Uint8Array) => blocks.push(block),
    /** Makes the state large, but not the log. */
    grow: ({ blocks }: Blocks, bytes: number) => blocks.push(new Uint8Array(bytes)),
  }),
  queries: { sizes: ({ blocks }: Blocks) => blocks.map(({ length }) => length) },
};

/** @param define the function of the release that runs the machine */
export function plainBlocks(define = defineMachine): Machine {
  return define({ ...HANDLERS, initial: (): Blocks => ({ blocks: [], index: 0 }) }) as Machine;
}

/** @param file outlives the member's processes */
export function durableBlocks(file: Blocks, define = defineDurableMachine): Machine {
  return define({
    ...HANDLERS,
    open: () => file,
    appliedIndex: () => file.index,
    async transaction(_, index, apply) {
      await apply();
      file.index = index;
    },
    *snapshot(_, resume) {
      const bytes = encodeData(file);
      resume();
      for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES);
    },
    async restore(_, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      Object.assign(file, decodeData(concat(pieces)));
    },
  }) as Machine;
}
