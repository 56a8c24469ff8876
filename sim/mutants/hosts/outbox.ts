/** Mutants of `replica.outbox`. Each loses or repeats an item. */

import type { HostMutant } from "../mutant.js";
import { FOUND_BY_REPLICAS } from "./replica.js";

const OUTBOX = "host/replica/outbox/outbox.ts";
const OUTBOXES = "host/replica/outbox/outboxes.ts";
const SLOT = "host/replica/outbox/slot.ts";
const FOUND_IN_A_WORLD = { ...FOUND_BY_REPLICAS, title: "outbox" };
const foundBy = (title: string) => ({ tests: ["tests/host/replica/outbox/outbox.test.ts"], title });

export const OUTBOX_MUTANTS: readonly HostMutant[] = [
  {
    name: "outbox-trusts-an-early-reading",
    rule: "An item keeps its slot until a reading that began after its command no longer lists it.",
    file: OUTBOX,
    text: 'const mayBegin = (id: OutboxItem["id"]) => {',
    instead: 'const mayBegin = (id: OutboxItem["id"]) => { if (!slots.get(id)?.attempt) slots.delete(id);',
    ...FOUND_IN_A_WORLD,
  },
  {
    name: "outbox-checks-a-promise-for-its-status",
    rule: "An item is not sent if its send resolves with a failed HTTP response.",
    file: SLOT,
    text: "checkResponse(await send(item, { signal, token }))",
    instead: "await checkResponse(send(item, { signal, token }))",
    ...FOUND_IN_A_WORLD,
  },
  {
    name: "outbox-trusts-a-redirect",
    rule: "An item is not sent if its send was redirected.",
    file: SLOT,
    text: "ok && !redirected",
    instead: "ok",
    ...foundBy("after a redirect"),
  },
  {
    name: "outbox-sends-without-the-lead",
    rule: "The lead is confirmed before an item is sent.",
    file: OUTBOX,
    text: 'this.context.node.read("index")',
    instead: "Promise.resolve()",
    ...foundBy("is cut off"),
  },
  {
    name: "outbox-sends-after-its-term",
    rule: "An outbox begins no send after its leader's term has ended.",
    file: OUTBOX,
    text: "!mayBegin(id) || term.aborted",
    instead: "!mayBegin(id)",
    ...foundBy("whose term ends"),
  },
  {
    name: "outbox-sends-during-a-roll-out",
    rule: "Nothing is sent until its outcome can be recorded.",
    file: OUTBOX,
    text: "if (isActive) await",
    instead: "await",
    ...foundBy("until all members"),
  },
  {
    name: "outbox-repeats-an-unrecorded-item",
    rule: "If the command done fails, only that command is repeated.",
    file: SLOT,
    text: '? "done" : "unrecorded"',
    instead: '? "done" : "failed"',
    ...foundBy("repeats only done"),
  },
  {
    name: "outbox-drops-a-reused-id",
    rule: "An item that is listed after the command done is sent again.",
    file: SLOT,
    text: '? "done" : "unrecorded"',
    instead: '? "unrecorded" : "unrecorded"',
    ...foundBy("still listed after done"),
  },
  {
    name: "outbox-forgets-a-late-success",
    rule: "A success after the timeout is recorded.",
    file: SLOT,
    text: "void this.#record(done, { result })",
    instead: "void done",
    ...foundBy("late success"),
  },
  {
    name: "outbox-drops-an-aborted-item",
    rule: "An item whose send was aborted is left to the next leader.",
    file: SLOT,
    text: 'end("aborted");',
    instead: "end({ result: undefined });",
    ...foundBy("aborts a send after"),
  },
  {
    name: "outbox-is-not-drained",
    rule: "A planned change of leader waits for the items in flight.",
    file: OUTBOXES,
    text: "DRAIN_MS = 4000",
    instead: "DRAIN_MS = 0",
    ...FOUND_IN_A_WORLD,
  },
  {
    name: "outbox-sends-while-it-drains",
    rule: "No item begins during a planned change of leader.",
    file: OUTBOXES,
    text: "this.#drains === 0",
    instead: "this.#drains >= 0",
    ...FOUND_IN_A_WORLD,
  },
];
