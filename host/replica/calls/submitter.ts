/**
 * Gets this replica's commands into the log exactly once, in the order of the calls.
 *
 * Each command has a number in the replica's session. One batch at a time goes to the leader, and the next follows when the leader has appended it.
 * In a new term, all commands without an outcome are sent again, and the session drops those that the log then holds twice. The outcome comes from
 * this replica's own state machine, so a local query afterwards sees the command's effect.
 *
 *   #slots:  [ done | sent, sent, done, sent | not sent ... ]
 *                     ^ #head                  ^ #cursor
 */

import { invariant } from "../../base/invariant.js";
import { encodeData } from "../../machine/codec.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { CorruptError, OutcomeUnknownError, StoppedError, TooLargeError } from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import { EntryKind, encodeEntry, kindOfEntry, setSession } from "../state/entry.js";
import type { SessionClient } from "../state/interpreter.js";
import { decodeOutcome, type Outcome } from "../state/outcome.js";
import { type ReplicaSessions, SESSION_WINDOW } from "../state/replica-sessions.js";
import type { Versions } from "../state/versions.js";
import { ENTRY_OVERHEAD, type Forwarding, REQUEST_OVERHEAD } from "./forwarding.js";
import { type Admission, type CallLimits, type CallOptions, NotAppliedError } from "./limits.js";

/** ms before a batch is sent again that the leader did not take. */
const RETRY_MS = 10;
/** The slots of completed commands are dropped when there are this many, and no more slots after them. */
const MIN_DROPPED_SLOTS = 1024;

/** A command without an outcome. It is one object, without closures, because thousands are in flight. */
class Pending implements Admission {
  timer: Admission["timer"];
  slot = 0;
  sequence = 0;
  /** Whether the command has been sent, and so may be in a log. */
  isSent = false;

  constructor(
    readonly name: string,
    readonly entry: Uint8Array,
    readonly signal: AbortSignal | undefined,
    readonly mayPark: boolean,
    readonly pack: ((result: unknown) => unknown) | undefined,
    readonly resolve: (result: unknown) => void,
    readonly reject: (error: unknown) => void,
    private readonly onExpiry: (pending: Pending, reason: string, options?: ErrorOptions) => void,
  ) {}

  get bytes(): number {
    return this.entry.length;
  }

  expire(reason: string, options?: ErrorOptions): void {
    this.onExpiry(this, reason, options);
  }
}

export interface SubmitterOptions {
  readonly node: RaftNode<void>;
  readonly forwarding: Forwarding;
  readonly versions: Versions;
  readonly limits: CallLimits;
  /** Why the program's version cannot be activated, if it cannot. See `Upgrades.failureSummary`. */
  activationFailure(): string | undefined;
  /** The end of an expired call's message. See `PeerMonitor.describeOutage`. */
  describeOutage(): string;
  readonly runtime: MemberRuntime;
}

export class Submitter implements SessionClient {
  session = 0;
  readonly #options: SubmitterOptions;
  /** The pending commands by sequence number, from `#base` on; undefined once a command is done. */
  #slots: (Pending | undefined)[] = [];
  #base = 1;
  /** The lowest sequence number without an outcome. */
  #head = 1;
  #cursor = 1;
  /** Commands that the cluster's version of the machine does not have yet. */
  readonly #parked = new Set<Pending>();
  /** The sequence number after the highest one that has been forwarded in this term. */
  #forwardedEnd = 0;
  /**
   * Expired commands that a late request may still deliver, by sequence number. The session refuses only those below
   * `#head`. Until then, they keep their place in the batches, or they could run after a later command.
   */
  readonly #stragglers = new Map<number, Pending>();
  #term = 0;
  /** The value by which this replica recognizes its entry that opens a session. */
  #nonce: string | undefined;
  #isRegistering = false;
  /** The batch in flight, or the pause before a retry. A response to any other batch is out of date. */
  #inFlight: object | undefined;
  #isScheduled = false;
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;
  #closeReason = "the replica has stopped";
  #onIdle: (() => void) | undefined;

  constructor(options: SubmitterOptions) {
    this.#options = options;
  }

  /**
   * Submits a command's entry, and resolves with its result.
   * @param mayPark whether a command waits until all members have it
   * @param pack replaces the result, before the next command's is made
   */
  submit(
    name: string,
    entry: Uint8Array,
    options: CallOptions | undefined,
    mayPark: boolean,
    pack?: (result: unknown) => unknown,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw new StoppedError(this.#closeReason);
      const { limits, node } = this.#options;
      if (node.isCorrupt) throw new CorruptError();
      if (entry.length > node.maxCommandBytes) throw new TooLargeError(entry.length, node.maxCommandBytes);
      const pending = new Pending(name, entry, options?.signal, mayPark, pack, resolve, reject, this.#expire);
      limits.enter(pending, options?.timeout);
      this.#enqueue(pending);
    });
  }

  /** Sends what is due, in a moment. Call it when the leader changes. */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(this.#onWake);
  }

  readonly #onWake = (): void => {
    this.#isScheduled = false;
    this.#send();
  };

  /** Takes no further commands. */
  seal(): void {
    this.#isClosed = true;
  }

  /** Resolves when the pending commands are done, or after `ms` ms. */
  async drain(ms: number): Promise<void> {
    if (this.#head === this.#end()) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#options.runtime.after(ms, resolve);
      this.#onIdle = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Rejects all pending commands. */
  close(reason = this.#closeReason): void {
    this.#closeReason = reason;
    this.#isClosed = true;
    this.#cancelRetry?.();
    this.#inFlight = undefined;
    for (const pending of [...this.#queued(), ...this.#parked]) {
      const error = pending.isSent
        ? new OutcomeUnknownError(`${reason}: command "${pending.name}" may or may not take effect`)
        : new StoppedError(`${reason}: command "${pending.name}" did not take effect`);
      this.#settle(pending, { error });
    }
  }

  /** Ends the pending commands as their time limits would. */
  giveUp(reason: string): void {
    for (const pending of [...this.#queued(), ...this.#parked]) pending.expire(reason);
  }

  registered(nonce: unknown, session: number): void {
    if (this.session !== 0 || nonce !== this.#nonce) return;
    this.session = session;
    this.wake();
  }

  completed(sequence: number, outcome: Outcome): void {
    const pending = this.#slots[sequence - this.#base];
    if (pending === undefined) return;
    this.#settle(pending, outcome);
    if (this.#cursor < this.#end()) this.wake();
  }

  evicted(session: number): void {
    if (session !== this.session) return;
    for (const pending of this.#queued()) pending.isSent = false;
    this.#dropSession();
  }

  withdrawn(session: number, sequence: number): void {
    const pending = this.#slots[sequence - this.#base];
    if (session !== this.session || pending === undefined) return;
    // The response to its batch would move the cursor to its new number, past commands that were never sent.
    this.#inFlight = undefined;
    this.#vacate(pending);
    pending.isSent = false;
    this.#enqueue(pending);
  }

  activated(): void {
    for (const pending of this.#parked) {
      if (!this.#options.versions.hasCommand(pending.name)) continue;
      this.#parked.delete(pending);
      this.#enqueue(pending);
    }
    this.wake();
  }

  /** Rejects the commands that wait for a version whose activation has failed. Call this regularly. */
  refuseParked(): void {
    const failure = this.#parked.size === 0 ? undefined : this.#options.activationFailure();
    if (failure !== undefined) for (const pending of this.#parked) this.#refuse(pending, failure);
  }

  restored(sessions: ReplicaSessions): void {
    const session = sessions.find(this.session);
    for (const pending of this.#queued()) {
      const response = session === undefined ? null : session.get(pending.sequence);
      if (!pending.isSent || response === undefined) continue;
      const lost = `command "${pending.name}" may have taken effect, but the snapshot that this member received lacks its result`;
      this.#settle(pending, response === null ? { error: new OutcomeUnknownError(lost) } : decodeOutcome(response));
    }
    // Also if the snapshot covers the entry that opens the session.
    if (session === undefined) this.#dropSession();
    this.activated();
  }

  #end(): number {
    return this.#base + this.#slots.length;
  }

  #queued(): Pending[] {
    return this.#slots.filter((pending) => pending !== undefined);
  }

  #enqueue(pending: Pending): void {
    pending.sequence = this.#end();
    this.#slots.push(pending);
    this.wake();
  }

  #dropSession(): void {
    this.session = 0;
    this.#nonce = undefined;
    this.#rewind();
    this.wake();
  }

  #rewind(): void {
    this.#cursor = this.#head;
    this.#forwardedEnd = 0;
    this.#stragglers.clear();
    this.#isRegistering = false;
    this.#inFlight = undefined;
  }

  #send(): void {
    invariant(this.#base <= this.#head && this.#head <= this.#end(), "the head is within the slots");
    invariant(
      this.#cursor <= Math.min(this.#end(), this.#head + SESSION_WINDOW),
      "sent commands are within the window",
    );
    if (this.#head === this.#end()) return;
    const { forwarding, node, versions } = this.#options;
    const { id, leader, running, term } = node.status;
    if (!running || leader === 0 || versions.version === 0) return;
    if (term !== this.#term) this.#rewind();
    this.#term = term;
    if (this.#inFlight !== undefined || (this.session === 0 && this.#isRegistering)) return;
    if (leader === id && forwarding.held !== undefined) return void forwarding.held.then(() => this.#send());
    const maxBytes = leader === id ? Number.POSITIVE_INFINITY : node.requests.fragmentBytes;
    const commands = this.session === 0 ? undefined : this.#nextBatch(maxBytes);
    const entries = commands?.map(({ entry }) => entry) ?? [this.#registration()];
    if (entries.length === 0) return;
    if (leader === id) {
      const count = forwarding.append(term, entries);
      for (const pending of commands?.slice(0, count) ?? []) pending.isSent = true;
      this.#appended(commands, count);
      return;
    }
    // Even a request that is refused may arrive a second time.
    for (const pending of commands ?? []) pending.isSent = true;
    this.#forwardedEnd = Math.max(this.#forwardedEnd, (commands?.at(-1)?.sequence ?? 0) + 1);
    this.#inFlight = entries;
    void forwarding.send(leader, term, entries).then((count) => {
      if (this.#inFlight !== entries) return;
      this.#inFlight = undefined;
      this.#appended(commands, count);
    });
  }

  #registration(): Uint8Array {
    const { node, runtime } = this.#options;
    this.#nonce ??= `${node.status.id}/${runtime.random()}`;
    return encodeEntry(EntryKind.REGISTER, encodeData(this.#nonce));
  }

  /** The next commands to send: at least one, and otherwise as many as fit. */
  #nextBatch(maxBytes: number): Pending[] {
    const batch: Pending[] = [];
    let bytes = REQUEST_OVERHEAD;
    const isInWindow = (sequence: number) => sequence < Math.min(this.#end(), this.#head + SESSION_WINDOW);
    for (let sequence = Math.max(this.#cursor, this.#head); isInWindow(sequence); sequence++) {
      const pending = this.#slots[sequence - this.#base] ?? this.#stragglers.get(sequence);
      if (pending === undefined) continue;
      if (!pending.isSent && !this.#isSupported(pending)) continue;
      bytes += ENTRY_OVERHEAD + pending.entry.length;
      if (bytes > maxBytes && batch.length > 0) break;
      setSession(pending.entry, this.session, sequence, this.#head);
      batch.push(pending);
    }
    return batch;
  }

  /** Parks or rejects a command that not all members can apply. The session shows that this member's view of them is recent. */
  #isSupported(pending: Pending): boolean {
    const { versions } = this.#options;
    if (kindOfEntry(pending.entry) === EntryKind.CLIENT_SESSION || versions.hasCommand(pending.name)) return true;
    const failure = this.#options.activationFailure();
    if (failure === undefined && pending.mayPark) {
      this.#vacate(pending);
      this.#parked.add(pending);
    } else this.#refuse(pending, failure);
    return false;
  }

  #refuse(pending: Pending, failure: string | undefined): void {
    const command = `command "${pending.name}"`;
    const message =
      failure === undefined ? `not all members have ${command} yet` : `${command} is not active: ${failure}`;
    this.#settle(pending, { error: new NotAppliedError(message) });
  }

  /**
   * Notes that the leader has taken the first `count` entries of a batch.
   * @param commands undefined if it was the registration
   */
  #appended(commands: readonly Pending[] | undefined, count: number): void {
    if (commands === undefined) this.#isRegistering = count > 0;
    else if (count > 0) this.#cursor = (commands[count - 1]?.sequence ?? 0) + 1;
    if (count === (commands?.length ?? 1)) {
      if (commands === undefined || this.#cursor < this.#end()) this.wake();
      return;
    }
    const pause = {};
    this.#inFlight = pause;
    this.#cancelRetry?.();
    this.#cancelRetry = this.#options.runtime.after(RETRY_MS, () => {
      if (this.#inFlight === pause) this.#inFlight = undefined;
      this.#send();
    });
  }

  readonly #expire = (pending: Pending, reason: string, options: ErrorOptions | undefined): void => {
    const command = `command "${pending.name}"`;
    const hint = this.#parked.has(pending) ? "not all members have it yet" : "no leader has taken it";
    const outage = this.#options.describeOutage();
    const error = pending.isSent
      ? new OutcomeUnknownError(`${reason}: ${command} may or may not take effect${outage}`, options)
      : new NotAppliedError(`${reason}, and ${command} did not take effect: ${hint}${outage}`, options);
    const { isSent, sequence } = pending;
    if (isSent && sequence >= this.#cursor && sequence < this.#forwardedEnd) this.#stragglers.set(sequence, pending);
    this.#settle(pending, { error });
    this.wake();
  };

  #settle(pending: Pending, outcome: Outcome): void {
    if (this.#parked.size === 0 || !this.#parked.delete(pending)) this.#vacate(pending);
    this.#options.limits.release(pending);
    try {
      if ("error" in outcome) pending.reject(outcome.error);
      else pending.resolve(pending.pack === undefined ? outcome.result : pending.pack(outcome.result));
    } catch (error) {
      pending.reject(error);
    }
  }

  #vacate({ sequence }: Pending): void {
    this.#slots[sequence - this.#base] = undefined;
    while (this.#head < this.#end() && this.#slots[this.#head - this.#base] === undefined)
      this.#stragglers.delete(this.#head++);
    const dropped = this.#head - this.#base;
    if (dropped >= MIN_DROPPED_SLOTS && 2 * dropped >= this.#slots.length) {
      this.#slots = this.#slots.slice(dropped);
      this.#base = this.#head;
    }
    if (this.#head === this.#end()) this.#onIdle?.();
  }
}
