/** The options of `replica.outbox`: their types, which follow from the machine, and their checks. */

import { expectObject, expectWhole, kindOf } from "../../base/checks.js";
import { expectKnownFields, type Machine } from "../../machine/machine.js";
import type { Calls } from "../calls/calls.js";
import type { LeaderWork } from "../cluster/leadership.js";

const FIELDS = ["pending", "send", "done", "failed", "concurrency", "timeout"];
const MAX_CONCURRENCY = 1000;
/** The longest timeout, in ms, that `setTimeout` accepts. */
const MAX_TIMEOUT = 0x7fffffff;

export interface OutboxItem {
  readonly id: string | number | bigint;
}

/** The second argument of an outbox's `send`. */
export interface OutboxContext {
  /** Aborted at the `timeout`, and when this member no longer leads or has stopped. */
  readonly signal: AbortSignal;
  /** A fencing token, which is higher for each later leader. */
  readonly token: number;
}

/** The input type that a handler declares. A handler that declares none accepts any. */
type Declared<Input> = [Input] extends [undefined] ? unknown : NonNullable<Input>;
type InputOf<Call> = Call extends (input: infer Input) => unknown ? Declared<Input> : never;
type ItemOf<Query> = Query extends (input: never) => Promise<readonly (infer Item)[]> ? Item : unknown;
type IdOf<Query> = ItemOf<Query> extends { readonly id: infer Id } ? Id : never;
type ResultFor<Done> = "result" extends keyof InputOf<Done> ? InputOf<Done>["result"] : unknown;
/** The names of the handlers that accept this input. */
type Accepting<All, Input> = { [Name in keyof All]: Input extends InputOf<All[Name]> ? Name : never }[keyof All];

/** The options of `replica.outbox`. `C` and `Q` are the types of a replica's `commands` and `queries`. */
export interface OutboxOptions<C, Q, Pending extends keyof Q, Done extends keyof C> {
  /** The query that gets `{ now, limit }`, and returns up to `limit` items that are due. Each has a unique `id`. */
  readonly pending: Pending & Accepting<Q, { now: number; limit: number }>;
  /** Sends one item, and throws if that fails. It may return the response of `fetch` to have it checked. */
  readonly send: (
    item: ItemOf<Q[Pending]>,
    context: OutboxContext,
  ) => ResultFor<C[Done]> | PromiseLike<ResultFor<C[Done]>>;
  /** The command that gets `{ id, result }`, and removes the item. */
  readonly done: Done & Accepting<C, { id: IdOf<Q[Pending]>; result: never }>;
  /** The command that gets `{ id, error }`, and postpones or removes the item. `error` is a short string. */
  readonly failed: Accepting<C, { id: IdOf<Q[Pending]>; error: string }>;
  /** The maximum number of items in flight; 10 by default. */
  readonly concurrency?: number | undefined;
  /** The timeout of one `send`, in ms. Default 30,000. */
  readonly timeout?: number | undefined;
}

export interface OutboxSettings extends Readonly<Record<"pending" | "done" | "failed", string>> {
  readonly send: (item: OutboxItem, context: OutboxContext) => unknown;
  readonly concurrency: number;
  readonly timeout: number;
}

/** The calls and timers that an outbox uses. `simulate` supplies its own, to aim faults and skip idle time. */
export interface OutboxPorts extends Pick<Calls, "commands" | "queries"> {
  now(): number;
  after(ms: number, task: () => void): () => void;
  whileLeader(work: LeaderWork): Promise<unknown>;
}

/** Checks the options of `replica.outbox`, and fills in the defaults. Throws a TypeError or RangeError. */
export function settingsOf(options: object, { commands, queries }: Machine): OutboxSettings {
  expectObject("the argument of outbox()", options);
  expectKnownFields("the argument of outbox()", options, FIELDS);
  const { concurrency = 10, done, failed, pending, send, timeout = 30_000 } = options as OutboxSettings;
  for (const [option, name] of Object.entries({ pending, done, failed })) {
    const [kind, names] = option === "pending" ? ["query", Object.keys(queries)] : ["command", Object.keys(commands)];
    const hint = `give the name of a ${kind}. The machine has ${names.join(", ") || "none"}`;
    if (!names.includes(name)) throw new TypeError(`the outbox's option ${option} is ${kindOf(name)}: ${hint}`);
  }
  if (typeof send !== "function") throw new TypeError(`the outbox's option send is ${kindOf(send)}: give a function`);
  expectWhole("the outbox's option concurrency", concurrency, 1, MAX_CONCURRENCY);
  expectWhole("the outbox's option timeout", timeout, 1, MAX_TIMEOUT);
  return { pending, send, done, failed, concurrency, timeout };
}
