/** The member whose calls the protocol serves. The protocol depends on nothing else of it. */

import type { MemoryBudget, Transfer } from "../base/memory-budget.js";
import type { MemberRuntime } from "../member/runtime.js";
import type { CommandOptions } from "../replica/calls/command-options.js";
import type { WatchResult } from "../replica/calls/watches.js";
import type { KnownNotice } from "../replica/notices.js";
import type { Ticket } from "../replica/state/deduplication.js";

export type Consistency = "linearizable" | "local";
export type Body = Uint8Array | string;

export interface TargetOptions {
  /** The call's time limit, in ms. */
  readonly timeout: number;
  /** The value that `authorize` returned. A machine without callers ignores it. */
  readonly caller?: unknown;
}

export interface ResultOptions extends TargetOptions {
  /** Turns the result into the body of the response. The call resolves with that body. */
  readonly encode: (result: unknown) => Body;
  readonly recipient: Recipient;
}

export interface LiveOptions extends TargetOptions {
  readonly consistency: Consistency;
  readonly signal: AbortSignal;
  /** Called with the ms of each slow run, and at the start if there was one recently. */
  readonly onSlow?: ((ms: number) => void) | undefined;
}

/** The response that waits for a result. */
export interface Recipient {
  /** Whether the client has left. */
  readonly isGone: () => boolean;
  /** The budget's charge for a large result. The protocol releases it when the result is sent. */
  transfer(): Transfer;
}

export interface CallTarget {
  /** The names of the machine's commands. They are read at each call, so they may change. */
  readonly commandNames: readonly string[];
  readonly queryNames: readonly string[];
  /** Whether an outbox uses this call. Outboxes may be opened at any time. */
  belongsToOutbox?(kind: "command" | "query", name: string): boolean;
  readonly maxInputBytes: number;
  /** Whether the member is ready. If not, it ends its streams, so that their clients go to another member. */
  readonly isReady: boolean;
  /** Whether the member has begun to stop. */
  readonly isStopping?: boolean;
  readonly runtime: MemberRuntime;
  /** The memory for bodies and results. All ports and handlers of a member share it. */
  readonly budget: MemoryBudget;
  command(
    name: string,
    input: unknown,
    options: ResultOptions & CommandOptions & { readonly ticket?: Ticket },
  ): Promise<Body>;
  query(name: string, input: unknown, options: ResultOptions & { readonly consistency: Consistency }): Promise<Body>;
  /** Yields a query's result now, and then each changed one, until the signal is aborted or the member stops. */
  watch(name: string, input: unknown, options: LiveOptions): AsyncGenerator<WatchResult, void>;
  /** Resolves when a local query would have this consistency. If absent, a query's start is not acknowledged. */
  confirm?(name: string, options: { readonly timeout: number; readonly consistency: Consistency }): Promise<unknown>;
  /** Opens a client's session. A target without this method refuses idempotency keys, sessions and batches. */
  openSession?(session: number, options: { readonly timeout: number }): Promise<void>;
  /** A hash of a caller, without the fields that the machine's schema drops. Rejects if the caller is not valid. */
  callerIdOf?(caller: unknown): Promise<string>;
  notice(notice: KnownNotice): void;
}
