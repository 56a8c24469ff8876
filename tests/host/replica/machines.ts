/** Machines for the tests of replicas. */

import { defineDurableMachine, defineMachine } from "../../../host/index.js";

export class Rejection extends Error {
  override readonly name = "Refusal";
  readonly code = "NO";
}

/** Remembers each command, in order. */
export const journal = defineMachine({
  name: "journal",
  initial: () => ({ lines: [] as string[], draws: [] as number[] }),
  commands: {
    add: (state, line: string) => state.lines.push(line),
    draw(state, _, { index, now, random }) {
      state.draws.push(random());
      return { index, now, draws: state.draws };
    },
    refuse(state) {
      state.lines.push("before the error");
      throw new Rejection("not today");
    },
    echo: (_, input) => input,
    leak: () => ({ list: [1, () => 2] }),
    later: () => Promise.reject(new Error("too late")),
  },
  queries: { lines: (state) => state.lines, state: (state) => state },
});

/** The contents of a file that outlives its process. */
export interface Ledger {
  index: number;
  lines: string[];
}

interface JournalStore {
  readonly id: number;
  readonly file: Ledger;
  /** The lines of the present transaction. */
  added: string[];
}

/** A journal whose store is asynchronous. `calls` tells what the replica asked of it. */
export function durableJournal(
  ledgerOf: (id: number) => Ledger,
  calls: string[] = [],
  digest?: (file: Ledger, id: number) => unknown,
) {
  const tick = () => new Promise((resolve) => setTimeout(resolve, 1));
  return defineDurableMachine({
    name: "journal",
    open: ({ id }): JournalStore => ({ id, file: ledgerOf(id), added: [] }),
    appliedIndex: ({ file }) => file.index,
    async transaction(store, index, apply) {
      store.added = [];
      await apply();
      await tick();
      store.file.lines.push(...store.added);
      store.file.index = index;
    },
    snapshot: ({ file }) => [new TextEncoder().encode(JSON.stringify(file))],
    async restore({ file, id }, snapshot) {
      calls.push(`${id} restores`);
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      Object.assign(file, JSON.parse(Buffer.concat(pieces).toString()));
    },
    ...(digest && { digest: ({ file, id }: JournalStore) => digest(file, id) }),
    commands: {
      async add({ added, file, id }, line: string) {
        calls.push(`${id} adds ${line}`);
        if (line === `disk of ${id} is full`)
          throw Object.assign(new Error("ENOSPC: no space left on device, write"), {
            code: "ENOSPC",
            syscall: "write",
          });
        if (line === "") throw new Rejection("an empty line");
        await undefined;
        return file.lines.length + added.push(line);
      },
    },
    queries: { lines: async ({ file }) => file.lines },
  });
}

export function ledgers(): (id: number) => Ledger {
  const all = new Map<number, Ledger>();
  return (id) => all.get(id) ?? (all.set(id, { index: 0, lines: [] }).get(id) as Ledger);
}
