/**
 * Applies a replica's log entries. Besides the machine's state, the replicated state has the sessions, the time, the active version and the
 * cluster's identity. All of these follow from the log alone.
 *
 * A durable store keeps only its index. After a restart, the entries up to that index rebuild the rest, and do not reach the machine.
 */

import { FieldReader } from "../../base/bytes.js";
import { concat } from "../../machine/byte-stream.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import {
  type CommandContext,
  handlerOf,
  isPromise,
  type Machine,
  type MaybePromise,
  type StateStore,
} from "../../machine/machine.js";
import { asyncError } from "../../machine/plain.js";
import { SESSION_LIMITS, type SessionLimits } from "../../session/limits.js";
import { SessionTable } from "../../session/session-table.js";
import { NO_IDENTITY } from "../../transport/cluster-identity.js";
import { checkClusterVersion } from "./cluster-version.js";
import { contextOf, decodeEntry, type Entry, EntryKind, isEntry } from "./entry.js";
import { decodeOutcome, detachError, encodeError, encodeResult, type Outcome } from "./outcome.js";
import { type Activation, type SavedVersions, Versions } from "./versions.js";

/** Commands of one replica that may be in the log without an outcome. */
export const SESSION_WINDOW = 4096;

/** Each run of a replica has one session. It never expires, because the time of day can jump, and it keeps every result until its
 * replica has it. */
const LIMITS: SessionLimits = {
  ...SESSION_LIMITS,
  maxSessions: 64,
  sessionLifetime: Number.POSITIVE_INFINITY,
  maxResponses: SESSION_WINDOW,
  maxSessionBytes: Number.POSITIVE_INFINITY,
};

/** The local replica's end of its session. */
export interface SessionClient {
  /** 0 while it has none. */
  readonly session: number;
  registered(nonce: unknown, session: number): void;
  completed(sequence: number, outcome: Outcome): void;
  /** The session has made room for others. Its commands without an outcome will never be applied. */
  evicted(session: number): void;
  activated(): void;
  /** A snapshot has replaced the sessions. */
  restored(sessions: SessionTable): void;
}

export interface AppliedCommand {
  readonly index: number;
  readonly name: string;
  /** A copy. */
  readonly input: unknown;
  /** With a copy of the result or the error. */
  readonly outcome: Outcome;
  /** The version of the code that ran. */
  readonly version: number;
  /** The proposer's session and its number for the command. */
  readonly session: number;
  readonly sequence: number;
  /** Makes the command's context anew, to repeat the command. */
  context(): CommandContext;
}

/** Sees each change at once, even inside a transaction that may yet be lost. It gets the state itself, and must not change it. */
export interface StateObserver {
  applied?(command: AppliedCommand, state: unknown): void;
  /** The state was set up or migrated, or was replaced by a snapshot or loaded from a durable store. */
  replaced?(index: number, state: unknown, version: number): void;
}

export interface InterpreterOptions {
  readonly machine: Machine;
  readonly store: StateStore;
  /** The last entry whose effect the store already holds. */
  readonly storedIndex: number;
  readonly observer: StateObserver | undefined;
  /** The listener for changes, if there is one at present. Without a command, the whole state has changed. */
  onChange(): ((index: number, command?: AppliedCommand) => void) | undefined;
}

interface SnapshotHead {
  /** The cluster version. */
  readonly format: number;
  readonly index: number;
  readonly time: number;
  readonly identity: bigint;
  readonly versions: SavedVersions;
  readonly sessions: Uint8Array;
}

export class Interpreter {
  readonly versions: Versions;
  client: SessionClient | undefined;
  identity = NO_IDENTITY;
  /** The last entry that was applied. */
  index = 0;
  readonly #options: InterpreterOptions;
  #storedIndex: number;
  #time = 0;
  #sessions = new SessionTable(LIMITS);
  /** Calls that wait until the store has the changes. */
  #notifications: (() => void)[] = [];

  constructor(options: InterpreterOptions) {
    this.#options = options;
    this.#storedIndex = options.storedIndex;
    this.versions = new Versions(options.machine, options.store);
  }

  /** The last entry whose effect the store held when it was opened or restored. */
  get storedIndex(): number {
    return this.#storedIndex;
  }

  /**
   * Applies an entry; {@link notify} must follow. Only a durable machine can make it return a promise.
   * @throws if this member cannot apply the entry like the others
   */
  apply(bytes: Uint8Array, index: number): MaybePromise<void> {
    if (index <= this.index) return;
    this.index = index;
    if (!isEntry(bytes)) return;
    const entry = decodeEntry(bytes);
    this.#time = Math.max(this.#time, entry.time);
    if (entry.kind === EntryKind.COMMAND) return this.#command(entry, index);
    const body = decodeData(entry.body);
    if (entry.kind === EntryKind.ACTIVATE) return this.#activate(body as Activation, index);
    if (entry.kind === EntryKind.REGISTER) {
      this.#sessions.register(index, this.#time);
      this.#notifications.push(() => this.client?.registered(body, index));
    } else if (entry.kind === EntryKind.IDENTIFY) {
      const [identity, replaces] = body as [bigint, bigint];
      if (this.identity === replaces) this.identity = identity;
    } else if (entry.kind === EntryKind.CLUSTER_VERSION) {
      this.versions.clusterVersion = Math.max(this.versions.clusterVersion, checkClusterVersion(body as number));
      this.#notifications.push(() => this.client?.activated());
    } else throw new Error(`the log has an entry of kind ${entry.kind}: upgrade metalraft on this member`);
  }

  /** Reports the entries that were applied since the last call. */
  notify(): void {
    if (this.#notifications.length === 0) return;
    const notifications = this.#notifications;
    this.#notifications = [];
    for (const notification of notifications) notification();
  }

  /** Everything but the machine's state. */
  snapshotHead(): Uint8Array {
    if (this.index < this.#storedIndex) throw new Error("the machine's store is still ahead of the log");
    const head: SnapshotHead = {
      format: this.versions.clusterVersion,
      index: this.index,
      time: this.#time,
      identity: this.identity,
      versions: this.versions.save(),
      sessions: concat([...this.#sessions.pieces()]),
    };
    return encodeData(head);
  }

  /** Loads a snapshot. The state is not read if a durable store has it already. */
  async restore(headBytes: Uint8Array, state: AsyncIterable<Uint8Array>): Promise<void> {
    const { store } = this.#options;
    const head = decodeData(headBytes) as SnapshotHead;
    checkClusterVersion(head.format);
    const sessions = new SessionTable(LIMITS);
    const reader = new FieldReader(head.sessions);
    sessions.read(reader, head.time);
    if (reader.fault !== undefined) throw new Error(`the snapshot's sessions cannot be read: ${reader.fault}`);
    const isNeeded = store.durability === undefined || head.index > this.#storedIndex;
    await this.versions.load(head.versions, async () => {
      if (isNeeded) await this.#restoreStore(head.index, state);
    });
    this.index = head.index;
    this.versions.clusterVersion = head.format;
    this.identity = head.identity;
    this.#time = head.time;
    this.#sessions = sessions;
    this.client?.restored(sessions);
    if (isNeeded) this.#replaced(head.index);
    this.notify();
  }

  async #restoreStore(index: number, state: AsyncIterable<Uint8Array>): Promise<void> {
    const { machine, store } = this.#options;
    await store.restore(state);
    if (store.durability === undefined) return;
    this.#storedIndex = await store.durability.appliedIndex();
    if (this.#storedIndex === index) return;
    throw new Error(
      `machine "${machine.name}" is at index ${this.#storedIndex} after restoring a snapshot of index ${index}: its snapshots must hold the ` +
        "index that transaction() stores, and no later change",
    );
  }

  #activate(activation: Activation, index: number): MaybePromise<void> {
    const before = this.versions.version;
    const changesState = index > this.#storedIndex;
    const done = () => {
      this.#notifications.push(() => this.client?.activated());
      if (changesState && this.versions.version !== before) this.#replaced(index);
    };
    const activating = this.versions.activate(activation, changesState);
    return isPromise(activating) ? activating.then(done) : done();
  }

  #replaced(index: number): void {
    const { observer, onChange, store } = this.#options;
    observer?.replaced?.(index, store.state, this.versions.machine.version);
    this.#notifications.push(() => onChange()?.(index));
  }

  #command(entry: Entry, index: number): MaybePromise<void> {
    const admission = this.#sessions.admit(entry.session, entry.sequence, entry.lowest, this.#time);
    if (admission.kind === "refused" && admission.code === "unknown session") {
      this.#notifications.push(() => this.client?.evicted(entry.session));
    }
    if (admission.kind !== "new") return;
    if (index <= this.#storedIndex) return admission.keep(null);
    const { machine, version } = this.versions;
    const { state, durability } = this.#options.store;
    const { name } = entry;
    const failed = (error: unknown) => {
      if (durability?.isFatal(error) === true) throw error;
      this.#complete(entry, index, admission.keep, encodeError(error), { error: detachError(error) });
    };
    if (!this.versions.hasCommand(name))
      return failed(new TypeError(`version ${version} of the machine has no command "${name}"`));
    const handler = handlerOf(machine.commands, name);
    if (handler === undefined) {
      throw new Error(
        `the log has the command "${name}", which machine "${machine.name}" lacks in this program: add it`,
      );
    }
    const input = decodeData(entry.body);
    let response: Uint8Array;
    let result: unknown;
    try {
      result = handler.call(machine.commands, state, input, contextOf(entry, index, this.#time));
      if (isPromise(result)) {
        const encoded = Promise.resolve(result).then((value) => encodeResult(name, value));
        if (durability !== undefined)
          return encoded.then((bytes) => this.#complete(entry, index, admission.keep, bytes), failed);
        encoded.catch(() => undefined);
        throw asyncError(`command "${name}"`);
      }
      response = encodeResult(name, result);
    } catch (error) {
      return failed(error);
    }
    this.#complete(entry, index, admission.keep, response, typeof result === "object" ? undefined : { result });
  }

  /** @param own for a caller on this member: a result that needs no copy, or the error itself with its class and its stack */
  #complete(
    entry: Entry,
    index: number,
    keep: (response: Uint8Array) => void,
    response: Uint8Array,
    own?: Outcome,
  ): void {
    const { observer, onChange, store } = this.#options;
    keep(response);
    if (entry.session === this.client?.session) {
      this.#notifications.push(() => this.client?.completed(entry.sequence, own ?? decodeOutcome(response)));
    }
    observer?.applied?.(this.#describe(entry, index, response), store.state);
    const listener = onChange();
    if (listener === undefined) return;
    const command = this.#describe(entry, index, response);
    this.#notifications.push(() => listener(index, command));
  }

  #describe(entry: Entry, index: number, response: Uint8Array): AppliedCommand {
    const { name, sequence, session } = entry;
    const now = this.#time;
    return {
      index,
      name,
      input: decodeData(entry.body),
      outcome: decodeOutcome(response),
      version: this.versions.machine.version,
      session,
      sequence,
      context: () => contextOf(entry, index, now),
    };
  }
}
