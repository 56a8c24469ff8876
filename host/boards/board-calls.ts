/**
 * The commands and queries of a Node member among boards. A typed machine's commands go one at a time, each in an envelope, and are
 * repeated after any doubt: the machine recognizes a repeat. firmware/node/forwarder.c does the same.
 */

import { randomBytes } from "node:crypto";
import { expectObject, expectWhole } from "../base/checks.js";
import { expectKnownFields } from "../machine/machine.js";
import {
  BusyError,
  CorruptError,
  NotLeaderError,
  OutcomeUnknownError,
  RaftError,
  StoppedError,
} from "../node/errors.js";
import type { RaftNode } from "../node/raft-node.js";
import type { RpcClient } from "../transport/udp/rpc-client.js";
import { RpcKind } from "../transport/udp/rpc-format.js";
import { argumentOf, CallCodec } from "../wasm-machine/call-codec.js";
import { ENVELOPE_BYTES, envelop } from "../wasm-machine/envelope.js";
import { MAX_INPUT_BYTES } from "../wasm-machine/layout.js";
import { CallCode } from "../wasm-machine/program.js";
import { type Call, formatCall, objectOf } from "../wasm-machine/schema.js";
import { type Data, fromBytes, toBytes } from "../wasm-machine/wasm-machine.js";
import { type Applied, type BoardMachine, isSwitch } from "./board-machine.js";
import { responseOf } from "./rpc-outcome.js";

/** ms between two attempts while there is no leader, or it is busy. */
const RETRY_MS = 50;
/** The longest delay of Node's timers. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** The limits on how long a call waits in a cluster with microcontrollers. */
export interface BoardCallOptions {
  /** How long the call may wait, in ms. Default: five election timeouts or five seconds, as on a board. */
  readonly timeout?: number | undefined;
  /** Stops the wait for the call, as its timeout does. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of one query in a cluster of boards. */
export interface BoardQueryOptions extends BoardCallOptions {
  /** The default is "linearizable". Boards have no leases, so "lease" means the same. */
  readonly consistency?: "linearizable" | "lease" | "local" | undefined;
}

export interface BoardCallsOptions {
  readonly node: Pick<RaftNode<Applied>, "isCorrupt" | "isLeader" | "maxCommandBytes" | "read" | "status">;
  readonly machine: BoardMachine;
  readonly rpc: Pick<RpcClient, "request">;
  /** Proposes an entry while this member leads. */
  readonly propose: (entry: Uint8Array) => Promise<Applied>;
  /** Why the member takes no more calls; undefined while it takes them. */
  readonly stopReason: () => string | undefined;
  /** The default timeout. */
  readonly timeout: number;
}

/** Encodes a call again, for the machine that the member has by now. */
type Recode = () => Uint8Array;

/** The attempts of one call so far. */
interface Progress {
  /** The caller has been told that the call has failed. */
  isOver: boolean;
  /** The number of the command's attempts that may still take effect, or may have. */
  doubts: number;
  lastError: RaftError;
}

/** Throws a TypeError for an option that a call among boards would otherwise ignore. */
function checkOptions(kind: Call["kind"], options: BoardQueryOptions & { readonly key?: unknown } = {}): void {
  const what = `the options of a ${kind} among boards`;
  expectObject(what, options);
  const { key, ...others } = options;
  if (key !== undefined) {
    throw new TypeError(
      "boards keep no idempotency keys: leave out key, or pass an id as an argument and let the machine recognize a repeat",
    );
  }
  expectKnownFields(what, others, ["timeout", "signal", ...(kind === "query" ? ["consistency"] : [])]);
}

export class BoardCalls {
  readonly #options: BoardCallsOptions;
  #id = randomBytes(8).readBigUInt64LE() >> 1n;
  /** The index of this member's last command, and when its outcome came. */
  #last = { index: 0, at: 0 };
  #queue: Promise<unknown> = Promise.resolve();
  #hasCaughtUp = false;

  constructor(options: BoardCallsOptions) {
    this.#options = options;
  }

  /** A function for each command or query of the newest machine. */
  callers(kind: Call["kind"]): unknown {
    const { calls } = this.#options.machine.newest.file;
    const send = (bytes: Uint8Array, options?: BoardQueryOptions, recode?: Recode) => {
      checkOptions(kind, options);
      return this[kind](bytes, options, calls.length > 0, recode);
    };
    if (calls.length === 0)
      return {
        [kind === "command" ? "apply" : "query"]: async (input: Data = "", options?: BoardQueryOptions) =>
          fromBytes(input, await send(toBytes(input), options)),
      };
    const codecs = calls.filter((call) => call.kind === kind).map((call) => new CallCodec(call));
    return Object.fromEntries(
      codecs.map((codec) => [
        codec.call.name,
        async (input: unknown, options?: BoardQueryOptions) =>
          codec.decode(await send(codec.encode(input), options, this.#recodeOf(codec.call, input))),
      ]),
    );
  }

  /**
   * A function that encodes a call with enums again. Their names may have other numbers in a deployed file to which
   * this member has yet to switch.
   */
  #recodeOf(call: Call, input: unknown): Recode | undefined {
    if (!call.parameters.some((field) => field.enum !== undefined)) return undefined;
    const copy = objectOf(call.parameters, (field) => argumentOf(field, input));
    return () => {
      const present = this.#options.machine.newest.file.calls.find((other) => formatCall(other) === formatCall(call));
      return new CallCodec(present ?? call).encode(copy);
    };
  }

  /**
   * Commits a command, and resolves with its result.
   * @param isTyped whether the bytes are a typed call
   * @throws {MachineTrapError | RaftError}
   */
  async command(
    bytes: Uint8Array,
    options: BoardCallOptions = {},
    isTyped = this.#options.machine.running.isTyped,
    recode?: Recode,
  ): Promise<Uint8Array> {
    const { newest } = this.#options.machine;
    if (bytes.length > MAX_INPUT_BYTES) throw newest.errorOf(CallCode.INPUT_TOO_LONG);
    if (isTyped ? bytes.length > MAX_INPUT_BYTES - ENVELOPE_BYTES : isSwitch(bytes))
      throw newest.errorOf(CallCode.MALFORMED);
    const applied = await this.#limit(options, (progress) => {
      if (!isTyped) return this.#retry(progress, false, () => this.#send(progress, bytes));
      const turn = this.#queue.then(() => this.#sendOnce(progress, bytes, recode));
      this.#queue = turn.catch(() => undefined);
      return turn;
    });
    return newest.resultOf(applied);
  }

  /**
   * Runs a query, and resolves with its result.
   * @throws {MachineTrapError | RaftError}
   */
  async query(
    bytes: Uint8Array,
    options: BoardQueryOptions = {},
    isTyped = false,
    recode?: Recode,
  ): Promise<Uint8Array> {
    const { machine, node } = this.#options;
    if (node.isCorrupt) throw new CorruptError();
    if (options.consistency !== "local") await this.catchUp(options);
    if (isTyped) this.#expectTyped();
    return machine.query(recode?.() ?? bytes);
  }

  /** Resolves when this member has applied all that was committed before. */
  catchUp(options: BoardCallOptions): Promise<void> {
    return this.#limit(options, (progress) => this.#catchUp(progress));
  }

  /**
   * Proposes an entry that is no command, and that may be in the log twice.
   * @returns its index
   */
  async proposeEntry(entry: Uint8Array, options: BoardCallOptions): Promise<number> {
    const attempts = (progress: Progress) => this.#retry(progress, true, () => this.#send(progress, entry));
    return (await this.#limit(options, attempts)).index;
  }

  async #catchUp(progress: Progress): Promise<void> {
    await this.#retry(progress, true, () => this.#options.node.read("index"));
    this.#hasCaughtUp = true;
  }

  /** Throws while a previous machine of interface 1 runs, which would take a typed call for one of its own. */
  #expectTyped(): void {
    const { running } = this.#options.machine;
    if (!running.isTyped) throw running.errorOf(CallCode.UNKNOWN_CALL);
  }

  async #sendOnce(progress: Progress, bytes: Uint8Array, recode: Recode | undefined): Promise<Applied> {
    const { machine, node } = this.#options;
    if (!machine.running.isTyped || (recode !== undefined && !this.#hasCaughtUp)) await this.#catchUp(progress);
    this.#expectTyped();
    const call = recode?.() ?? bytes;
    const id = this.#id++;
    for (let floor = Math.max(node.status.applied, this.#last.index); ; floor = this.#last.index) {
      const entry = envelop(call, { member: node.status.id, id, floor });
      const applied = await this.#retry(progress, true, () => this.#send(progress, entry));
      this.#last = { index: applied.index, at: performance.now() };
      if (applied.code !== CallCode.STALE && applied.code !== CallCode.FORGOTTEN) return applied;
      if (--progress.doubts > 0 && applied.code === CallCode.FORGOTTEN)
        throw new OutcomeUnknownError("this member's session has given way to that of another");
    }
  }

  /** Ends a call at its timeout or its signal. The default timeout does not run while the commands before it complete. */
  #limit<Result>({ signal, timeout }: BoardCallOptions, run: (progress: Progress) => Promise<Result>): Promise<Result> {
    if (timeout !== undefined) expectWhole("timeout", Math.min(timeout, MAX_TIMEOUT_MS), 0, MAX_TIMEOUT_MS);
    signal?.throwIfAborted();
    const progress: Progress = { isOver: false, doubts: 0, lastError: new BusyError() };
    return new Promise((resolve, reject) => {
      const end = () => {
        progress.isOver = true;
        clearTimeout(timer);
        signal?.removeEventListener("abort", giveUp);
      };
      const giveUp = () => {
        end();
        if (progress.doubts > 0) reject(new OutcomeUnknownError("no leader has confirmed the command in time"));
        else reject(signal?.aborted ? signal.reason : progress.lastError);
      };
      const expire = () => {
        const left = timeout === undefined ? this.#last.at + this.#options.timeout - performance.now() : 0;
        if (left > 0) timer = setTimeout(expire, left);
        else giveUp();
      };
      let timer = setTimeout(expire, Math.min(timeout ?? this.#options.timeout, MAX_TIMEOUT_MS));
      signal?.addEventListener("abort", giveUp);
      run(progress).finally(end).then(resolve, reject);
    });
  }

  /**
   * Repeats an attempt until it succeeds, fails for good, or the call is over.
   * @param isRepeatable whether a second attempt is harmless after one that may have taken effect
   */
  async #retry<Result>(progress: Progress, isRepeatable: boolean, attempt: () => Promise<Result>): Promise<Result> {
    while (!progress.isOver) {
      const reason = this.#options.stopReason();
      if (reason !== undefined) throw progress.doubts > 0 ? new OutcomeUnknownError(reason) : new StoppedError(reason);
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof RaftError && (error.definite || isRepeatable))) throw error;
        progress.lastError = error;
      }
      // The global timer, like that of the time limit, so that both follow a virtual clock.
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
    throw progress.lastError;
  }

  async #send(progress: Progress, entry: Uint8Array): Promise<Applied> {
    progress.doubts++;
    try {
      return await (this.#options.node.isLeader ? this.#options.propose(entry) : this.#forward(entry));
    } catch (error) {
      if (error instanceof RaftError && error.definite) progress.doubts--;
      throw error;
    }
  }

  async #forward(payload: Uint8Array): Promise<Applied> {
    const { node, rpc, timeout } = this.#options;
    const { leader, term } = node.status;
    if (leader === 0) throw new NotLeaderError(0);
    const outcome = await rpc.request({ to: leader, kind: RpcKind.PROPOSE, term, payload, timeout });
    try {
      return responseOf(outcome, { to: leader, bytes: payload.length, maxBytes: node.maxCommandBytes });
    } catch (error) {
      // It is the leader that has stopped, and another one will follow.
      throw error instanceof StoppedError ? new BusyError() : error;
    }
  }
}
