/**
 * The key-value store. The log contains two kinds of entries: commands (command.ts), which know
 * keys, values and the index of the entry that last set a key; and requests (request.ts), which know revisions,
 * ranges and leases. Both use the same keys.
 *
 * Requests are only carried out once a log entry has said that all members understand them, and revisions are only
 * counted from then on. Until then, and always in a cluster with boards, state and snapshots are those of the first
 * release, byte for byte.
 *
 * The size of the store is that of its keys and values, plus 14 bytes for each key: the length of its first snapshot
 * format without the header. A command with a limit is refused if the size could exceed the limit while the command
 * is applied: what its puts add to the previous records counts, what its deletions free does not.
 */

import type { InnerMachine } from "../session/machine.js";
import type { EntryPosition, SnapshotSink } from "../traits/machine.js";
import {
  decodeLimited,
  isLater,
  type KvCommand,
  KvCommandError,
  type KvCompare,
  type KvOperation,
  plainPut,
  UNKNOWN_COMPARISON,
} from "./command.js";
import { StoreError } from "./errors.js";
import { Executor, isLongRequest, mayPause, type Steps, type StoreOutcome } from "./executor.js";
import { KeySpace } from "./key-space.js";
import type { Allocator } from "./mvcc/allocator.js";
import type { Address } from "./mvcc/record-log.js";
import { decodeRequest, isRequest, type RequestId, StoreRequestError, versionOf } from "./request.js";
import { RECORD_BYTES, snapshotPieces } from "./snapshot.js";
import { SnapshotReader } from "./snapshot-reader.js";

/** The machine's entry for a key; it may be kept. */
export interface KvEntry {
  readonly value: Uint8Array;
  /** Index of the log entry that last set the key. */
  readonly modIndex: number;
}

/** The result of a command; `index` is the command's index in the log. */
export type KvStoreResult =
  | { readonly kind: "put"; readonly index: number }
  | { readonly kind: "delete"; readonly index: number; readonly existed: boolean }
  | { readonly kind: "get"; readonly index: number; readonly entry: KvEntry | undefined }
  | { readonly kind: "txn"; readonly index: number; readonly succeeded: boolean }
  /** The store would have exceeded the command's limit: nothing changed. */
  | { readonly kind: "full"; readonly index: number }
  /** The bytes are not a command: nothing changed. */
  | { readonly kind: "rejected"; readonly index: number; readonly reason: string }
  /** A request was carried out or refused; its client has been answered. */
  | { readonly kind: "request"; readonly index: number; readonly done: boolean }
  /** The auth store that allowed the entry is out of date: nothing changed. */
  | { readonly kind: "outdated"; readonly index: number };

/** Receives the responses to requests, and changes, on this node. */
export interface StoreListener {
  /** Whether this client waits on this node. */
  awaits(requestId: RequestId): boolean;
  respond(requestId: RequestId, outcome: StoreOutcome, revision: number): void;
  /** Called when keys or leases may have changed. */
  changed(): void;
  /** Called when a snapshot has replaced the state, or the state was dropped to make room for one. */
  restored(): void;
}

/** The client that waits for the outcome of a request. */
interface Client {
  readonly requestId: RequestId;
  /** The log index of the request's entry. */
  readonly index: number;
  /** Whether the client waits on this node. */
  readonly wanted: boolean;
}

/** A request of which some steps are left. */
interface Unfinished extends Client {
  readonly steps: Steps<StoreOutcome>;
}

/** How many steps of freeing memory each entry does: as many as several changes can make necessary. */
const CLEANING_STEPS = 16;

const encoder = new TextEncoder();
// In a key, a byte order mark is a character like any other.
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export class KvStore implements InnerMachine<KvStoreResult> {
  #space: KeySpace;
  #executor: Executor;
  listener: StoreListener | undefined;
  #unfinished: Unfinished | undefined;

  constructor(private readonly allocator?: Allocator) {
    this.#space = new KeySpace(allocator);
    this.#executor = new Executor(this.#space);
  }

  /** The keys with their revisions and leases. Replaced when a snapshot is restored. */
  get space(): KeySpace {
    return this.#space;
  }

  /** Number of keys. */
  get size(): number {
    return this.#space.history.size;
  }

  /** Bytes of keys and values, and 14 for each key. */
  get bytes(): number {
    return this.#space.history.dataBytes + RECORD_BYTES * this.size;
  }

  /** The key's entry on this node, which reflects the entries that the node has applied. */
  get(key: string): KvEntry | undefined {
    const address = this.#find(key);
    return address === 0 ? undefined : this.#entry(address);
  }

  /** @returns 0 if the key does not exist */
  #find(key: string): Address {
    const { history } = this.#space.whole();
    return history.findAt(encoder.encode(key), history.revision);
  }

  /** All keys and their entries, in the order of the keys' bytes. */
  entries(): IterableIterator<[string, KvEntry]> {
    const all: [string, KvEntry][] = [];
    const { history } = this.#space.whole();
    history.scan(new Uint8Array(0), history.revision, (address) => {
      if (address !== 0) all.push([decoder.decode(history.log.peekKey(address)), this.#entry(address)]);
      return true;
    });
    return all.values();
  }

  get isBusy(): boolean {
    return this.#unfinished !== undefined;
  }

  /** @param logTime in ms; leases expire by it */
  apply(bytes: Uint8Array, { index }: EntryPosition, logTime = 0): KvStoreResult {
    this.finish();
    const result = isRequest(bytes) ? this.#request(bytes, index, logTime) : this.#command(bytes, index);
    if (!this.isBusy) this.#endChange();
    return result;
  }

  proceed(): KvStoreResult | undefined {
    const begun = this.#unfinished;
    if (begun === undefined) return undefined;
    const { done, value } = begun.steps.next();
    if (done !== true) return undefined;
    this.#unfinished = undefined;
    this.#space.history.complete();
    const result = this.#respond(begun, value);
    this.#endChange();
    return result;
  }

  finish(): KvStoreResult | undefined {
    let result: KvStoreResult | undefined;
    while (this.isBusy) result = this.proceed();
    return result;
  }

  #endChange(): void {
    const { history, counts } = this.#space;
    // Without revisions, no one can read old states.
    if (!counts) history.release(history.revision);
    history.clean(CLEANING_STEPS);
    this.listener?.changed();
  }

  /** Skips a command that was authorized by an outdated auth store, and tells its client. */
  passOver(command: Uint8Array, { index }: EntryPosition): KvStoreResult {
    if (isRequest(command) && this.listener !== undefined) {
      const { requestId } = decodeRequest(command);
      const outcome = { kind: "error", error: outdated() } as const;
      if (this.listener.awaits(requestId)) this.listener.respond(requestId, outcome, this.#space.revision);
    }
    return { kind: "outdated", index };
  }

  /** The whole state after the last complete command, in pieces that may be read later. */
  snapshot(): Iterable<Uint8Array> {
    return snapshotPieces(this.#space.whole());
  }

  /**
   * Replaces its entries with those of a snapshot. If the bytes are damaged, the entries stay.
   * @throws {KvSnapshotError} that says what is wrong with the bytes
   */
  restore(snapshot: Uint8Array): void {
    const reader = this.restoring();
    reader.write(snapshot);
    reader.end();
  }

  /** Like {@link restore}, from pieces. The caller tells the listener, once everything around it is restored, too. */
  restoring(): SnapshotSink {
    return new SnapshotReader((space) => this.#replace(space), this.allocator);
  }

  /** Forgets keys and leases, to make room for those of a snapshot. */
  vacate(): void {
    this.#replace(this.#space.vacated());
  }

  #replace(space: KeySpace): void {
    this.#unfinished = undefined;
    this.#space = space;
    this.#executor = new Executor(space);
  }

  #request(bytes: Uint8Array, index: number, logTime: number): KvStoreResult {
    let request: ReturnType<typeof decodeRequest>;
    try {
      request = decodeRequest(bytes);
      // The rest of it may be needed when the bytes are gone.
      if (mayPause(request.asked)) request = decodeRequest(new Uint8Array(bytes));
    } catch (error) {
      if (!(error instanceof StoreRequestError)) throw error;
      return { kind: "rejected", index, reason: error.message };
    }
    const { asked, requestId } = request;
    const wanted = this.listener?.awaits(requestId) ?? false;
    const client = { requestId, index, wanted };
    if (versionOf(asked) > this.#space.clusterVersion)
      return this.#respond(client, { kind: "error", error: tooEarly() });
    const context = { index, logTime, wanted };
    if (isLongRequest(asked)) return this.#begin({ ...client, steps: this.#executor.steps(asked, context) });
    return this.#respond(client, this.#executor.run(asked, context));
  }

  /** Takes the first step of a request. */
  #begin(begun: Unfinished): KvStoreResult {
    const { history } = this.#space;
    const before = history.revision;
    const { done, value } = begun.steps.next();
    if (done === true) return this.#respond(begun, value);
    history.suspend(before);
    this.#unfinished = begun;
    return { kind: "request", index: begun.index, done: true };
  }

  #respond({ requestId, index, wanted }: Client, outcome: StoreOutcome): KvStoreResult {
    if (wanted) this.listener?.respond(requestId, outcome, this.#space.revision);
    return { kind: "request", index, done: outcome.kind !== "error" };
  }

  #command(bytes: Uint8Array, index: number): KvStoreResult {
    const put = plainPut(bytes);
    if (put !== undefined) {
      const { key, value } = put;
      this.#space.put({ key, value, lease: 0n, index, revision: this.#space.history.revision + 1 });
      return { kind: "put", index };
    }
    let command: KvCommand;
    let limit: number;
    try {
      ({ command, limit } = decodeLimited(bytes));
    } catch (error) {
      if (!(error instanceof KvCommandError)) throw error;
      return { kind: "rejected", index, reason: error.message };
    }
    // As on boards, and in a log below cluster version 1.
    if (isLater(command) && !this.#space.counts) return { kind: "rejected", index, reason: UNKNOWN_COMPARISON };
    const revision = this.#space.history.revision + 1;
    switch (command.kind) {
      case "get":
        return { kind: "get", index, entry: this.get(command.key) };
      case "txn": {
        const succeeded = command.compare.every((compare) => this.#holds(compare));
        if (succeeded && !this.#fits(command.then, limit)) return { kind: "full", index };
        if (succeeded) for (const operation of command.then) this.#do(operation, index, revision);
        return { kind: "txn", index, succeeded };
      }
      case "put":
        if (!this.#fits([command], limit)) return { kind: "full", index };
        this.#do(command, index, revision);
        return { kind: "put", index };
      case "delete":
        return { kind: "delete", index, existed: this.#do(command, index, revision) };
    }
  }

  #holds(compare: KvCompare): boolean {
    const { log } = this.#space.history;
    const address = this.#find(compare.key);
    const modIndex = address === 0 ? undefined : log.index(address);
    switch (compare.kind) {
      case "absent":
        return address === 0;
      case "modIndex":
        return modIndex === compare.modIndex;
      case "modIndexIn":
        return compare.modIndexes.includes(modIndex ?? 0);
      case "modIndexNotIn":
        return !compare.modIndexes.includes(modIndex ?? 0);
      default:
        return address !== 0 && Buffer.compare(log.peekValue(address), compare.value) === 0;
    }
  }

  #fits(operations: readonly KvOperation[], limit: number): boolean {
    if (limit === Number.POSITIVE_INFINITY) return true;
    let more = 0;
    for (const operation of operations) {
      if (operation.kind !== "put") continue;
      const key = encoder.encode(operation.key);
      const address = this.#space.history.find(key);
      const before = address === 0 ? 0 : RECORD_BYTES + this.#space.history.log.dataBytes(address);
      more += Math.max(0, RECORD_BYTES + key.length + operation.value.length - before);
    }
    return more === 0 || this.bytes + more <= limit;
  }

  /** @returns whether the key existed, for a deletion */
  #do(operation: KvOperation, index: number, revision: number): boolean {
    const key = encoder.encode(operation.key);
    if (operation.kind === "delete") return this.#space.delete({ key, index, revision });
    this.#space.put({ key, value: operation.value, lease: 0n, index, revision });
    return false;
  }

  #entry(address: Address): KvEntry {
    const { log } = this.#space.history;
    return { value: log.value(address), modIndex: log.index(address) };
  }
}

function outdated(): StoreError {
  return new StoreError("ErrAuthOldRevision", "the users or their permissions have changed meanwhile: try again");
}

function tooEarly(): StoreError {
  return new StoreError("ErrNotCapable", "not all members understand this request yet: upgrade those that lag");
}
