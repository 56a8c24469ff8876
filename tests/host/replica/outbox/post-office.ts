/** A machine with an outbox, in memory and with a store of its own. */

import { type CommandContext, defineDurableMachine, defineMachine } from "../../../../host/index.js";
import { concat } from "../../../../host/machine/byte-stream.js";
import { decodeData, encodeData } from "../../../../host/machine/codec.js";

export const NAMES = { pending: "unsent", done: "sent", failed: "notSent" } as const;
export const RETRY_MS = 3000;

export const emptyOffice = () => ({ index: 0, mail: new Map<number, { id: number; due: number }>() });
export type Office = ReturnType<typeof emptyOffice>;

export const OFFICE = {
  name: "post-office",
  commands: {
    post({ mail }: Office, ids: number[], { now }: CommandContext) {
      for (const id of ids) mail.set(id, { id, due: now });
    },
    sent: ({ mail }: Office, { id }: { id: number }) => mail.delete(id),
    notSent({ mail }: Office, { id }: { id: number; error: string }, { now }: CommandContext) {
      if (mail.delete(id)) mail.set(id, { id, due: now + RETRY_MS });
    },
    ignore: () => undefined,
  },
  queries: {
    unsent: ({ mail }: Office, { limit, now }: { now: number; limit: number }) =>
      [...mail.values()].filter(({ due }) => due <= now).slice(0, limit),
    all: ({ mail }: Office) => [...mail.values()],
  },
};

export const office = defineMachine({ ...OFFICE, initial: emptyOffice });

/** @param isAlive whether the process can still write the file */
export function durableOffice(file: Office, isAlive: () => boolean) {
  const save = (store: Office) => void (isAlive() && Object.assign(file, structuredClone(store)));
  return defineDurableMachine({
    ...OFFICE,
    open: () => structuredClone(file),
    appliedIndex: ({ index }: Office) => index,
    async transaction(store: Office, index, apply) {
      await apply();
      save(Object.assign(store, { index }));
    },
    snapshot: (store: Office) => [encodeData(store)],
    async restore(store: Office, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      save(Object.assign(store, decodeData(concat(pieces))));
    },
  });
}
