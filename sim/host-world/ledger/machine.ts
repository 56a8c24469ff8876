/** The ledger: a list of unique numbers. A command that is lost, repeated or reordered shows in its state. */

import { concat } from "../../../host/machine/byte-stream.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import type { Machine } from "../../../host/machine/machine.js";
import { defineMachine } from "../../../host/machine/plain.js";

export interface Ledger {
  items: number[];
}

/** A durable store that outlives its processes. It syncs each transaction, so it may be ahead of the log. */
export interface LedgerFile extends Ledger {
  index: number;
}

const DEFINITION = {
  name: "ledger",
  commands: { append: ({ items }: Ledger, item: number) => items.push(item) },
  queries: { items: ({ items }: Ledger) => items },
};

export const PLAIN_LEDGER = defineMachine({ ...DEFINITION, initial: (): Ledger => ({ items: [] }) }) as Machine;

/** @param isAlive whether the process can still write the file */
export function durableLedger(file: LedgerFile, isAlive: () => boolean): Machine {
  const save = ({ index, items }: LedgerFile) => isAlive() && Object.assign(file, { index, items: [...items] });
  return defineDurableMachine({
    ...DEFINITION,
    open: (): LedgerFile => structuredClone(file),
    appliedIndex: ({ index }: LedgerFile) => index,
    async transaction(store: LedgerFile, index, apply) {
      await apply();
      store.index = index;
      save(store);
    },
    snapshot: (store: LedgerFile) => [encodeData(store)],
    async restore(store: LedgerFile, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      save(Object.assign(store, decodeData(concat(pieces))));
    },
  }) as Machine;
}
