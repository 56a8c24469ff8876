/** Runs queries on this replica's own state, after the node has confirmed that it is up to date. */

import { kindOf } from "../../base/checks.js";
import { checkData, copyData, decodeData, encodeData } from "../../machine/codec.js";
import { handlerOf, isPromise, type MaybePromise, type StateStore } from "../../machine/machine.js";
import { asyncError } from "../../machine/plain.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { CorruptError, StoppedError } from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { Interpreter } from "../state/interpreter.js";
import { detachError, type Outcome } from "../state/outcome.js";
import type { QueuedMachine } from "../state/queued-machine.js";
import { type Admission, type CallLimits, type CallOptions, checkCallOptions, NotAppliedError } from "./limits.js";

/** ms before the queries that could not run are tried again. */
const RETRY_MS = 20;
const OPTIONS = ["timeout", "signal", "consistency"];

export interface QueryOptions extends CallOptions {
  /**
   * "linearizable", the default: the query sees every command that was completed before it, on any member. "local": it sees what this member
   * has applied, which includes this member's completed commands, and needs no other member.
   */
  readonly consistency?: "linearizable" | "local" | undefined;
}

/** "confirm" only waits until the query could run. "refresh" gives an {@link EncodedResult}, and counts against no limit. */
type Purpose = "call" | "confirm" | "refresh";

export interface EncodedResult {
  readonly bytes: Uint8Array;
  /** The time that the query took. */
  readonly ms: number;
}

interface Pending {
  readonly purpose: Purpose;
  readonly name: string;
  readonly input: Uint8Array;
  readonly isLocal: boolean;
  readonly admission: Admission | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** Why it has not run yet. */
  obstacle: string;
}

export interface QueriesOptions {
  readonly node: RaftNode<void>;
  readonly queue: QueuedMachine;
  readonly interpreter: Interpreter;
  readonly store: StateStore;
  /** Whether the program has the code of several versions. */
  readonly hasPrevious: boolean;
  /** An earlier run of this member has applied the log up to here. */
  readonly replayEnd: number;
  readonly onError: (error: unknown) => void;
  readonly limits: CallLimits;
  readonly runtime: MemberRuntime;
}

export class QueryRunner {
  readonly #options: QueriesOptions;
  readonly #pending = new Set<Pending>();
  /** The queries that wait for the next attempt. */
  readonly #waiting = new Set<Pending>();
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;
  #closeReason = "the replica has stopped";
  /** A leader has confirmed the state during this run. */
  #isConfirmed = false;

  constructor(options: QueriesOptions) {
    this.#options = options;
  }

  /** The function that runs the query of this name. */
  caller(name: string, purpose: Purpose = "call"): (input?: unknown, options?: QueryOptions) => Promise<unknown> {
    const subject = `query "${name}"`;
    return (value, options) =>
      new Promise((resolve, reject) => {
        if (options !== undefined) checkCallOptions(subject, options, OPTIONS);
        const { consistency = "linearizable" } = options ?? {};
        if (consistency !== "linearizable" && consistency !== "local") {
          throw new TypeError(`consistency is ${kindOf(consistency)}: give "linearizable" or "local"`);
        }
        checkData(value, subject, "input");
        if (this.#isClosed) throw new StoppedError(this.#closeReason);
        const input = encodeData(value);
        const admission = this.#options.limits.admit(options, input.length, (reason, cause) =>
          this.#settle(pending, {
            error: new NotAppliedError(`${reason}, and ${subject} has no result: ${pending.obstacle}`, cause),
          }),
        );
        const pending: Pending = {
          purpose,
          name,
          input,
          isLocal: consistency === "local",
          admission,
          resolve,
          reject,
          obstacle: "",
        };
        this.#pending.add(pending);
        this.#attempt(pending);
      });
  }

  /** Runs a live query again, on this member's state. */
  refresh(name: string, input: Uint8Array): Promise<EncodedResult> {
    return new Promise<unknown>((resolve, reject) => {
      const pending: Pending = {
        purpose: "refresh",
        name,
        input,
        isLocal: true,
        admission: undefined,
        resolve,
        reject,
        obstacle: "",
      };
      this.#pending.add(pending);
      this.#attempt(pending);
    }) as Promise<EncodedResult>;
  }

  /** Rejects all pending queries. */
  close(reason = this.#closeReason): void {
    this.#closeReason = reason;
    this.#isClosed = true;
    this.#cancelRetry?.();
    for (const pending of this.#pending) this.#settle(pending, { error: new StoppedError(this.#closeReason) });
  }

  #attempt(pending: Pending): void {
    const { node, queue } = this.#options;
    const enqueue = () => {
      pending.obstacle = "the machine is busy";
      queue.run(() => this.#run(pending));
    };
    const confirmed = () => {
      this.#isConfirmed = true;
      enqueue();
    };
    pending.obstacle = "no leader has confirmed that this member is up to date";
    if (node.isCorrupt) this.#settle(pending, { error: new CorruptError() });
    else if (pending.isLocal && node.health.isDamaged && !node.status.running) {
      pending.obstacle = "this member waits for the repair of its disk";
      this.#retry(pending);
    } else if (pending.isLocal && !this.#isReplaying()) enqueue();
    else node.read("index").then(confirmed, () => this.#retry(pending));
  }

  /** After a restart, the state may lack commands that this member had completed, and only a leader can commit them again. */
  #isReplaying(): boolean {
    const { interpreter, replayEnd } = this.#options;
    return !this.#isConfirmed && Math.max(interpreter.index, interpreter.storedIndex) < replayEnd;
  }

  #retry(pending: Pending): void {
    if (!this.#pending.has(pending)) return;
    this.#waiting.add(pending);
    this.#cancelRetry ??= this.#options.runtime.after(RETRY_MS, () => {
      const waiting = [...this.#waiting];
      this.#waiting.clear();
      this.#cancelRetry = undefined;
      // Without a leader, each attempt would only create an error.
      const hasLeader = this.#options.node.status.leader !== 0;
      for (const each of waiting) {
        if (hasLeader || each.isLocal) this.#attempt(each);
        else this.#retry(each);
      }
    });
  }

  #run(pending: Pending): MaybePromise<void> {
    if (!this.#pending.has(pending)) return;
    const { interpreter, store } = this.#options;
    const { machine } = interpreter.versions;
    const handler = handlerOf(machine.queries, pending.name);
    if (handler === undefined || !this.#fitsCode()) {
      pending.obstacle = handler === undefined ? "not all members have it yet" : "this member has not caught up yet";
      return this.#retry(pending);
    }
    const subject = `query "${pending.name}"`;
    if (pending.purpose === "confirm") return this.#settle(pending, { result: undefined });
    const detach = pending.purpose === "refresh" ? this.#timedEncoder() : copyData;
    const succeed = (result: unknown) => this.#settle(pending, { result: detach(result, subject, "result") });
    const fail = (error: unknown) => {
      this.#options.onError(error);
      this.#settle(pending, { error: detachError(error) });
    };
    const run = () => handler.call(machine.queries, store.state, decodeData(pending.input));
    try {
      const result = store.durability?.isolation?.read(run) ?? run();
      if (!isPromise(result)) return succeed(result);
      if (store.durability !== undefined) return Promise.resolve(result).then(succeed).catch(fail);
      result.then(undefined, () => undefined);
      throw asyncError(subject);
    } catch (error) {
      fail(error);
    }
  }

  #timedEncoder(): (...checked: Parameters<typeof checkData>) => EncodedResult {
    const { runtime } = this.#options;
    const begun = runtime.now();
    return (result, subject, root) => {
      checkData(result, subject, root);
      return { bytes: encodeData(result), ms: runtime.now() - begun };
    };
  }

  /** A durable store has no contents before the first activation, and may be of a later version than the entries that are replayed. */
  #fitsCode(): boolean {
    const { hasPrevious, interpreter, store } = this.#options;
    if (store.durability === undefined) return true;
    return interpreter.index < interpreter.storedIndex ? !hasPrevious : interpreter.versions.version > 0;
  }

  #settle(pending: Pending, outcome: Outcome): void {
    if (!this.#pending.delete(pending)) return;
    this.#waiting.delete(pending);
    if (pending.admission !== undefined) this.#options.limits.release(pending.admission);
    if ("error" in outcome) pending.reject(outcome.error);
    else pending.resolve(outcome.result);
  }
}
