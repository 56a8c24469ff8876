/** The machines that wrote the directories in 0.2.0/. Their logs are replayed, so their behaviour must stay as it is. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import type * as metalraft from "../../../host/index.js";

interface Visits {
  visits: unknown[];
}

/** It changes the state even if it throws. */
function visit({ visits }: Visits, guest: unknown, { index, now, random }: metalraft.CommandContext): number {
  visits.push({ guest, index, now, ticket: random() });
  if (guest === "banned") throw new Error("no entry");
  return visits.length;
}

const BASE = { name: "visits", commands: { visit }, queries: { all: ({ visits }: Visits) => visits } };

export function inMemory({ defineMachine }: typeof metalraft) {
  const initial = (): Visits => ({ visits: [] });
  const previous = defineMachine({ ...BASE, initial });
  return defineMachine({
    ...BASE,
    initial,
    version: 2,
    previous,
    migrate: ({ visits }) => ({ visits: [...visits, "migrated"] }),
  });
}

export function durable({ defineDurableMachine }: typeof metalraft) {
  type Store = Visits & { index: number; readonly file: string };
  const format = ({ index, visits }: Store) => JSON.stringify({ index, visits });
  const save = (store: Store, change: object) => writeFileSync(store.file, format(Object.assign(store, change)));
  return defineDurableMachine({
    ...BASE,
    open({ directory }): Store {
      const file = `${directory}/visits.json`;
      return { file, index: 0, visits: [], ...(existsSync(file) && JSON.parse(readFileSync(file, "utf8"))) };
    },
    appliedIndex: ({ index }: Store) => index,
    async transaction(store: Store, index, apply) {
      await apply();
      save(store, { index });
    },
    snapshot: (store: Store) => [Buffer.from(format(store))],
    restore: async (store: Store, pieces) => save(store, JSON.parse(await text(pieces))),
  });
}

/** JSON that also shows the plain data for which JSON has no type. */
export function formatState(state: unknown): string {
  return JSON.stringify(state, (_, value) => {
    if (value instanceof Map || value instanceof Set) return { [value.constructor.name]: [...value] };
    return typeof value === "bigint" ? `${value}n` : value;
  });
}
