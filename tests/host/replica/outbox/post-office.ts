/** A machine with an outbox. */

import { type CommandContext, defineMachine } from "../../../../host/index.js";

export const NAMES = { pending: "unsent", done: "sent", failed: "notSent" } as const;
export const RETRY_MS = 3000;

export const emptyOffice = () => ({ mail: new Map<number, { id: number; due: number }>() });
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
