/** A durable machine whose handlers wait for as long as a test wants. */

import { defineDurableMachine } from "../../../../host/index.js";
import type { Ledger } from "../machines.js";

export const never = () => new Promise<never>(() => {});

/** @param wait what the line "slow" waits for on a member */
export function shop(fileOf: (id: number) => Ledger, wait: (id: number) => unknown = never, more: object = {}) {
  return defineDurableMachine({
    name: "shop",
    open: ({ id }) => ({ id, file: fileOf(id), added: [] as string[] }),
    appliedIndex: ({ file }) => file.index,
    async transaction(store, index, apply) {
      store.added = [];
      await apply();
      Object.assign(store.file, { index, lines: [...store.file.lines, ...store.added] });
    },
    snapshot: ({ file }) => [Buffer.from(JSON.stringify(file))],
    async restore({ file }, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      Object.assign(file, JSON.parse(Buffer.concat(pieces).toString()));
    },
    // An application's test may take each error that it does not know for a failure of the disk.
    isFatal: () => true,
    commands: {
      async add({ added, id }, line: string) {
        added.push(line);
        if (line === "slow") await wait(id);
        return line;
      },
    },
    queries: { lines: ({ file }) => file.lines, hang: never },
    ...more,
  });
}
