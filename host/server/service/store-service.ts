/**
 * The store's service: the one interface of every protocol to keys, watches, leases and users. A protocol only translates: it parses,
 * calls {@link StoreService}, and responds. The service decides what a request means. Every call rejects only with a `StoreError`.
 */

import { crc32c } from "../../base/crc32c.js";
import { MemoryBudget, Reservation } from "../../base/memory-budget.js";
import { isInstance } from "../../base/realms.js";
import { sleep } from "../../base/runtime.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import type { AuthStore } from "../../kv/auth/auth-store.js";
import type { RequiredPermission } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import { checkRevision, partsOf, type StoreOutcome } from "../../kv/executor.js";
import { guarded, guardOf } from "../../kv/guard.js";
import type { KeySpace } from "../../kv/key-space.js";
import { ENDED } from "../../kv/leases.js";
import type { KvMachine } from "../../kv/machine.js";
import { MIN_RAISE } from "../../kv/mvcc/revisions.js";
import { RangeRead } from "../../kv/range-read.js";
import { encodeRequest, NOBODY, type StoreRequest } from "../../kv/request.js";
import { revisionAt } from "../../kv/restored-image.js";
import { keyPieces } from "../../kv/snapshot.js";
import type {
  DeleteRangeRequest,
  Header,
  PutRequest,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
} from "../../kv/types.js";
import { THIS_NODE } from "../../port/net/caller.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import { Access } from "../auth/access.js";
import type { CallOptions } from "../auth/access-control.js";
import { Authenticator } from "../auth/authenticator.js";
import { Passwords } from "../auth/passwords.js";
import type { RemoteAuthorizer } from "../auth/remote-authorizer.js";
import { LOGIN, leaseKeysPermission, requiredPermissions } from "../auth/required-permissions.js";
import { Users } from "../auth/users.js";
import type { CallLimits, StoreBackend } from "./backend.js";
import { Compactor } from "./compactor.js";
import { LEASE_TICK_MS, Lessor } from "./lease/lessor.js";
import { Renewals } from "./lease/renewals.js";
import {
  DEFAULT_CLIENT_BYTES,
  DEFAULT_HISTORY_BYTES,
  DEFAULT_QUOTA_BYTES,
  DEFAULT_WATCH_PROGRESS_MS,
  memoryBusy,
} from "./limits.js";
import { checkCopies, checkSpace } from "./quota.js";
import { pinRanges, RangeReader, RESULT_KEY_BYTES } from "./range-reader.js";
import { Readiness } from "./readiness.js";
import type { LeaseGrantRequest, RangeOptions, StoreStatus } from "./service-types.js";
import type { WatchStream } from "./watch/watch-types.js";
import { Watches } from "./watch/watches.js";
import { checkKey, checkPut, checkTxn, MAX_TTL, MAX_TXN_OPERATIONS } from "./write/checks.js";
import { type Applied, PendingRequests } from "./write/pending-requests.js";
import { RequestWriter } from "./write/request-writer.js";
import { TxnQueue } from "./write/txn-queue.js";
import { WritePath } from "./write/write-path.js";

/** The default time limit for a call, in ms. */
const DEFAULT_TIMEOUT_MS = 5000;
/** ms between two checks how much memory history takes. */
const HISTORY_TICK_MS = 1000;
/** The shortest time to live of a lease, in seconds: a leader may be missing for as long. */
const MIN_TTL = 2;
/** How many records are looked at to free memory before the time is checked. */
const CLEANING_STEPS = 100;
/** Bytes of memory for an id or a key in a list. */
const LIST_ITEM_BYTES = 128;
/** Bytes of memory for a comparison or an operation of a transaction in flight: a hundred times its encoding. */
const TXN_PART_BYTES = 512;

export interface StoreServiceOptions {
  readonly machine: KvMachine;
  readonly backend: StoreBackend;
  /** The time limit for a call that sets none, in ms; 5,000 by default. */
  readonly timeout?: number;
  /**
   * How many bytes of memory history may take before the older half is compacted; or as many as the keys take, if
   * that is more.
   */
  readonly historyBytes?: number;
  /** How many bytes the keys and their history may take before nothing more is added; by default, see limits.ts. */
  readonly quotaBytes?: number;
  /** ms between two progress messages to an idle watch that asks for them. */
  readonly watchProgressInterval?: number;
  /** The memory budget that all clients share. For the default, see limits.ts. */
  readonly budget?: MemoryBudget | undefined;
  /** The password hasher. The default one is deliberately slow. */
  readonly passwords?: Passwords | undefined;
  /** The clocks, timers and randomness; by default, this process's. */
  readonly runtime?: ServerRuntime | undefined;
  /** Asks other members to authorize while this node may not know its cluster's users. */
  readonly remoteAuthorizer?: RemoteAuthorizer | undefined;
}

export class StoreService {
  readonly #machine: KvMachine;
  readonly #backend: StoreBackend;
  readonly #timeout: number;
  readonly #quota: number;
  readonly #slicer: TimeSlicer;
  readonly #pending: PendingRequests;
  readonly #watches: Watches;
  readonly #leases: Lessor;
  readonly #readiness: Readiness;
  readonly #writer: RequestWriter;
  readonly #reader: RangeReader;
  readonly #removalListeners: (() => void)[] = [];
  readonly #renewals: Renewals;
  readonly #stopTimers: readonly (() => void)[];
  readonly #remoteAuthorizer: RemoteAuthorizer | undefined;
  /** The clock of all deadlines, and the timers. */
  readonly runtime: ServerRuntime;
  /** The memory budget that all clients share. */
  readonly budget: MemoryBudget;
  /** The path through which every write passes. */
  readonly writePath: WritePath;
  readonly access: Access;
  readonly users: Users;
  /** The auth store against which all watches were last checked. */
  #authStore: AuthStore;
  /** Resolves when the memory of compacted history is free; undefined while there is none. */
  #cleaning: Promise<void> | undefined;

  constructor(options: StoreServiceOptions) {
    const { backend, machine, runtime = SYSTEM_RUNTIME, timeout = DEFAULT_TIMEOUT_MS } = options;
    this.#machine = machine;
    this.#backend = backend;
    this.#readiness = new Readiness(backend, runtime);
    this.#timeout = timeout;
    this.#quota = options.quotaBytes ?? DEFAULT_QUOTA_BYTES;
    this.runtime = runtime;
    this.budget = options.budget ?? new MemoryBudget(DEFAULT_CLIENT_BYTES);
    this.#slicer = runtime.turns;
    this.#reader = new RangeReader(this.#slicer, this.budget);
    this.#pending = new PendingRequests(backend.member, Math.floor(runtime.random() * 2 ** 52), runtime);
    this.#renewals = new Renewals(runtime, (ids, limits) => this.#renew(ids, limits));
    const space = () => machine.space;
    this.#authStore = machine.space.authStore;
    const { passwords = new Passwords() } = options;
    const authenticator = new Authenticator(passwords, runtime);
    const authentication = {
      authenticator,
      refresh: (options: CallOptions) => backend.read("linearizable", this.#limits(options)),
    };
    const { remoteAuthorizer } = options;
    this.#remoteAuthorizer = remoteAuthorizer;
    this.access = new Access({ ...authentication, remoteAuthorizer, authStore: () => machine.space.authStore });
    const writePath = new WritePath({
      checkVersion: (version, deadline) => this.#readiness.checkVersion(version, deadline),
      checkSpace: (copiedBytes) => this.#checkGrowth(copiedBytes),
      access: this.access,
      catchUp: (limits) => backend.read("linearizable", limits),
      now: () => runtime.now(),
      stamp: () => backend.stamp(),
    });
    this.writePath = writePath;
    const queue = new TxnQueue(backend, runtime);
    this.#writer = new RequestWriter({
      machine,
      backend,
      writePath,
      queue,
      pending: this.#pending,
      slicer: this.#slicer,
    });
    this.users = new Users({
      ...authentication,
      access: this.access,
      passwords,
      runtime,
      present: () => machine.space.authStore,
      submit: (request, limits) => this.#submit(request, limits),
      header: () => this.#header(machine.space.revision),
    });
    this.#watches = new Watches({
      space,
      runtime,
      budget: this.budget,
      access: this.access,
      header: (revision) => this.#header(revision),
      checkWatchable: () => backend.checkMember(true) ?? backend.checkVersion(1),
    });
    const leads = () => backend.progress().leader === backend.member && backend.checkVersion(1) === undefined;
    this.#leases = new Lessor({
      space,
      hasLeader: () => backend.progress().leader !== 0,
      leaderTerm: () => (leads() ? backend.term : 0),
      propose: (request) => backend.take(guarded(encodeRequest(request, NOBODY), guardOf(machine.space.authStore))),
      now: () => runtime.now(),
      slicer: this.#slicer,
    });
    const compactor = new Compactor({
      space,
      leads,
      propose: (request) => this.#submit(request, { caller: THIS_NODE }),
      bytes: options.historyBytes ?? DEFAULT_HISTORY_BYTES,
      isFull: () => machine.space.history.log.live >= this.#quota,
    });
    this.#listenTo(machine);
    this.#leases.restored();
    this.#stopTimers = [
      runtime.every(LEASE_TICK_MS, () => void this.#leases.tick()),
      runtime.every(HISTORY_TICK_MS, () => void compactor.tick()),
      runtime.every(HISTORY_TICK_MS, () => void this.#clean()),
      runtime.every(
        options.watchProgressInterval ?? DEFAULT_WATCH_PROGRESS_MS,
        () => void this.#watches.notifyProgress(),
      ),
    ];
  }

  /** Call this when the node follows another leader, or leads. */
  leaderChanged(): void {
    this.#readiness.leaderChanged();
  }

  /** Call this when the node was removed from the cluster: waiting clients must ask another node. */
  removed(): void {
    this.#readiness.removed();
    this.#pending.stop();
    for (const listener of this.#removalListeners) listener();
    this.#watches.close();
  }

  /** Whether this node was removed from the cluster. */
  get isRemoved(): boolean {
    return this.#backend.checkMember(false) !== undefined;
  }

  /** Adds a listener for the removal of this node from the cluster, at which streams must end. */
  whenRemoved(listener: () => void): void {
    this.#removalListeners.push(listener);
  }

  /** Whether this node serves clients: not in the first moment after its start, and never if it is a witness or was removed. */
  get isReady(): boolean {
    return this.#readiness.isReady;
  }

  /** Whether this node has been without a leader for so long that it is probably cut off, and others have one. */
  get isCutOff(): boolean {
    return this.#readiness.isCutOff;
  }

  /** Whether a client that has just connected is let in: see {@link Readiness.admits}. */
  admits(): true | Promise<boolean> {
    return this.#readiness.admits();
  }

  /**
   * For protocols, before they begin anything: resolves when this node serves clients. Rejects with "ErrUnhealthy" or
   * "ErrNotSupportedForLearner" if they have to ask another node.
   * @param needsState whether it is about keys, leases or users
   */
  async ready(needsState: boolean, options: CallOptions = {}): Promise<void> {
    await this.#readiness.ready(needsState, this.#limits(options).deadline);
  }

  /** Ends all watches. */
  close(): void {
    this.#readiness.stop();
    for (const stop of this.#stopTimers) stop();
    this.#watches.close();
  }

  async range(request: RangeRequest, options: RangeOptions = {}): Promise<RangeResult & { readonly header: Header }> {
    const space = await this.#readable(request, options);
    const header = this.#header(space.revision);
    const read = new RangeRead(space, request, changeOf(space, request));
    if (this.#reader.begin(read)) await this.#reader.finish(space, read);
    const { count, kvs, more } = read.result();
    return { kvs, count, more, header };
  }

  /**
   * Like {@link range}, in pieces, for large results. All pieces are of the same revision, and `more` and `count` of
   * the last one are for the whole. A sorted result, or one limited by revision, comes in one piece.
   */
  async *rangeStream(
    request: RangeRequest,
    options: RangeOptions = {},
  ): AsyncGenerator<RangeResult & { readonly header: Header }> {
    const space = await this.#readable(request, options);
    const header = this.#header(space.revision);
    const revision = request.revision === undefined || request.revision === 0 ? space.revision : request.revision;
    const read = new RangeRead(space, request, space.change(revision));
    const memory = new Reservation(this.budget);
    try {
      while (read.step()) {
        const kvs = read.take();
        if (kvs.length > 0) yield { kvs, count: read.count, more: true, header };
        if (!memory.resize(read.size * RESULT_KEY_BYTES)) throw memoryBusy();
        if (!this.#slicer.hasTime()) await this.#slicer.next();
        checkRevision(space, { ...request, revision });
      }
    } finally {
      memory.release();
    }
    yield { ...read.result(), header };
  }

  async put(request: PutRequest, options: CallOptions = {}) {
    checkPut(request);
    const applied = await this.#submit({ kind: "put", request }, options);
    const { prevKv } = expect(applied.outcome, "put").result;
    return { prevKv, header: this.#header(applied.revision) };
  }

  async deleteRange(request: DeleteRangeRequest, options: CallOptions = {}) {
    checkKey(request.key);
    const applied = await this.#submit({ kind: "deleteRange", request }, options);
    return { ...expect(applied.outcome, "deleteRange").result, header: this.#header(applied.revision) };
  }

  async txn(request: TxnRequest, options: CallOptions = {}): Promise<TxnResult & { readonly header: Header }> {
    const memory = new Reservation(this.budget);
    const parts = partsOf(request);
    if (parts > MAX_TXN_OPERATIONS && !memory.resize(parts * TXN_PART_BYTES)) throw memoryBusy();
    try {
      for (const _ of checkTxn(request)) if (!this.#slicer.hasTime()) await this.#slicer.next();
      const applied = await this.#submit({ kind: "txn", request }, options);
      const header = this.#header(applied.revision);
      return { ...(await this.#reader.complete(expect(applied.outcome, "txn").result, applied.pin)), header };
    } finally {
      memory.release();
    }
  }

  /**
   * Compacts the history below `revision`, which itself stays readable. With `physical` it waits until the memory is
   * free.
   */
  async compact(revision: number, options: CallOptions & { readonly physical?: boolean } = {}) {
    const applied = await this.#submit({ kind: "compact", revision }, options);
    expect(applied.outcome, "compact");
    const cleaning = this.#clean();
    if (options.physical === true) await cleaning;
    return { header: this.#header(applied.revision) };
  }

  /**
   * Raises the revision above all that another cluster has given out, as a restore does. It follows the time of day, so
   * it is also above those of an earlier import from that cluster.
   * @param above the latest known revision of the other cluster
   */
  async raiseRevision(above: number, options: CallOptions = {}) {
    const revision = Math.max(above + MIN_RAISE, revisionAt(this.runtime.timeOfDay()));
    const applied = await this.#submit({ kind: "raise", revision }, options);
    expect(applied.outcome, "raise");
    return { header: this.#header(applied.revision) };
  }

  /** Number of clients' watches on this node. */
  get watchers(): number {
    return this.#watches.size;
  }

  watch({ caller }: Pick<CallOptions, "caller"> = {}): WatchStream {
    return this.#watches.open(caller);
  }

  async leaseGrant({ id = 0n, ttl }: LeaseGrantRequest, options: CallOptions = {}) {
    if (ttl > MAX_TTL) throw new StoreError("ErrLeaseTTLTooLarge", `a lease lives for at most ${MAX_TTL} seconds`);
    const chosen = id === 0n ? this.#drawLease() : id;
    const request = { kind: "grant", id: chosen, ttl: Math.max(MIN_TTL, Math.ceil(ttl)) } as const;
    const applied = await this.#submit(request, options);
    return { ...expect(applied.outcome, "grant").result, header: this.#header(applied.revision) };
  }

  /** Ends a lease and deletes its keys. */
  async leaseRevoke(id: bigint, options: CallOptions = {}) {
    const limits = this.#limits(options);
    const applied = await this.#submit({ kind: "revoke", id }, limits);
    expect(applied.outcome, "revoke");
    // Below cluster version 4, later entries delete the rest of a lease's keys.
    const hasKeys = () => this.#machine.space.leases.get(id)?.renewal === ENDED;
    if (!hasKeys()) return { header: this.#header(applied.revision) };
    while (hasKeys()) {
      if (this.runtime.now() >= limits.deadline) {
        throw new StoreError("ErrTimeout", "the lease has ended, and its keys are still being deleted", false);
      }
      await sleep(this.runtime, LEASE_TICK_MS);
    }
    return { header: this.#header(this.#machine.space.revision) };
  }

  /** Renews the lease for its whole time to live. The `ttl` of the result is 0 if there is no such lease. */
  async leaseKeepAlive(id: bigint, options: CallOptions = {}) {
    // A renewal keeps the keys of a lease, so it needs the same permissions as a revocation.
    await this.access.allow(() => requiredPermissions({ kind: "revoke", id }, this.#machine.space.whole()), options);
    const { revision, ttl } = await this.#renewals.renew(id, this.#limits(options));
    return { id, ttl, header: this.#header(revision) };
  }

  async leaseTimeToLive(id: bigint, options: CallOptions & { readonly keys?: boolean } = {}) {
    const { leases, revision } = await this.#fresh(options, (space) =>
      options.keys === true ? [LOGIN, leaseKeysPermission(space.leases, id, "read")] : [LOGIN],
    );
    const header = this.#header(revision);
    const lease = leases.living(id);
    const ended = { id, ttl: -1, grantedTtl: 0, keys: [], header };
    if (lease === undefined) return ended;
    const keys = options.keys === true ? await this.#list(leases.countKeys(id), leases.keys(id)) : [];
    // The leader's clock decides. This node's may show more: it began anew when the node loaded its state.
    const left = await this.#backend.leaseLeft(id, () => this.leaseLeft(id), this.#limits(options));
    // A revocation may have taken the leader's timer, or some of the keys, since the lease was read.
    if (left === undefined || options.keys === true) {
      const later = await this.#fresh(options, () => [LOGIN]);
      if (later.leases.living(id) === undefined) return { ...ended, header: this.#header(later.revision) };
    }
    return { id, ttl: left ?? this.leaseLeft(id) ?? lease.ttl, grantedTtl: lease.ttl, keys, header };
  }

  /** The seconds that a lease has left on this node's clock; undefined if it has no timer. */
  leaseLeft(id: bigint): number | undefined {
    return this.#leases.left(id);
  }

  async leases(options: CallOptions = {}) {
    const { leases, revision } = await this.#fresh(options, () => [LOGIN]);
    const header = this.#header(revision);
    return { leases: await this.#list(leases.size, leases.livingIds()), header };
  }

  status(): StoreStatus {
    const { compacted, history, revision } = this.#machine.space;
    const { applied, committed, diskHangs, isLearner, leader } = this.#backend.progress();
    return {
      header: this.#header(revision),
      sizeBytes: history.log.bytes,
      sizeInUseBytes: history.log.live,
      quotaBytes: this.#quota,
      keys: history.size,
      compactRevision: compacted,
      leader,
      appliedIndex: applied,
      committedIndex: committed,
      isLearner,
      diskHangs,
    };
  }

  /** The members for which the alarm CORRUPT is raised. */
  corruptMembers(): number[] {
    const { disputed = [], outliers = [] } = this.#backend.corruption ?? {};
    return [...outliers, ...disputed];
  }

  /** Why nothing can be added now; undefined if there is room. Deleting and compacting make room. */
  checkSpace(): StoreError | undefined {
    const full = checkSpace(this.#machine.space, this.#quota);
    if (full === undefined || this.isReady) return full;
    // A store that is full halfway through a replay may have room at its end.
    const { applied, committed } = this.#backend.progress();
    return applied < committed ? undefined : full;
  }

  /** Why a write may not add to the store. A node that has not caught up may have missed deletions. */
  #checkGrowth(copiedBytes: number): StoreError | undefined {
    const { space } = this.#machine;
    const full = checkSpace(space, this.#quota) ?? checkCopies(space, this.#quota, copiedBytes);
    if (full === undefined || this.isReady) return full;
    return new StoreError("ErrUnhealthy", `node ${this.#backend.member} has not caught up with a leader: ask another`);
  }

  /** A hash of all keys and their history from the last compaction up to `revision`; 0 or omitted for the latest. */
  async hash(revision = 0) {
    const space = this.#machine.space.whole();
    checkRevision(space, { key: new Uint8Array(0), revision });
    const hashRevision = revision === 0 ? space.revision : revision;
    const header = this.#header(space.revision);
    const { compacted: compactRevision } = space;
    return { header, hash: await hashOf(space, hashRevision, this.#slicer), hashRevision, compactRevision };
  }

  /** Validates and authorizes a range request, and returns the key space once it is as fresh as requested. */
  async #readable(request: RangeRequest, options: RangeOptions): Promise<KeySpace> {
    checkKey(request.key);
    const { end, key } = request;
    const space = await this.#fresh(options, () => [{ kind: "read", key, end }]);
    checkRevision(space, request);
    return space;
  }

  /** Authorizes the caller, and returns the key space once it is as fresh as requested. */
  async #fresh(
    { freshness = "linearizable", ...options }: RangeOptions,
    required: (space: KeySpace) => readonly RequiredPermission[],
  ): Promise<KeySpace> {
    const limits = this.#limits(options);
    const agreed = this.#readiness.checkVersion(1, limits.deadline);
    if (agreed !== undefined) await agreed;
    if (freshness !== "serializable") await this.#backend.read(freshness, limits);
    const allowed = this.access.allow(() => required(this.#machine.space.whole()), options);
    if (isInstance(allowed, Promise)) await allowed;
    return this.#machine.space.whole();
  }

  /**
   * Makes a list of about `count` items, in time slices.
   * @throws {StoreError} if there is no memory for it
   */
  async #list<Item>(count: number, steps: Iterator<undefined, readonly Item[]>): Promise<readonly Item[]> {
    const memory = new Reservation(this.budget);
    if (!memory.resize(count * LIST_ITEM_BYTES)) throw memoryBusy();
    return this.#slicer.finish(steps).finally(() => memory.release());
  }

  #submit(request: StoreRequest, options: CallOptions): Promise<Applied> {
    return this.#writer.write(request, this.#limits(options));
  }

  /** The deadline and the caller of a call. */
  #limits({ caller, deadline, givesUp, signal }: CallOptions): CallLimits & CallOptions {
    return { caller, deadline: deadline ?? this.runtime.now() + this.#timeout, givesUp, signal };
  }

  /** Renews a batch of leases in one request, which this node makes in its own name. */
  async #renew(ids: readonly bigint[], limits: CallLimits) {
    const applied = await this.#submit({ kind: "renew", ids }, { ...limits, caller: THIS_NODE });
    return { renewed: expect(applied.outcome, "renew").result, revision: applied.revision };
  }

  #header(revision: number): Header {
    return { member: this.#backend.member, revision, term: this.#backend.term };
  }

  /** A random lease id of 63 bits, never 0. */
  #drawLease(): bigint {
    const high = BigInt(Math.floor(this.runtime.random() * 2 ** 31));
    const low = BigInt(Math.floor(this.runtime.random() * 2 ** 32));
    return (high << 32n) | low || 1n;
  }

  #listenTo(machine: KvMachine): void {
    machine.listen({
      awaits: (requestId) => this.#pending.awaits(requestId),
      respond: (requestId, outcome, revision) => {
        const pin = () => (outcome.kind === "txn" ? pinRanges(machine.space, outcome.result) : undefined);
        this.#pending.respond(requestId, outcome, revision, pin);
      },
      changed: () => this.#changed(),
      restored: () => {
        if (machine.space.isVacant) this.#readiness.lostState();
        this.#watches.restored();
        this.#leases.restored();
        this.#endForbidden();
      },
    });
  }

  #changed(): void {
    this.#endForbidden();
    this.#watches.changed();
    this.#leases.changed();
  }

  /** Ends the watches that are no longer allowed. */
  #endForbidden(): void {
    const { authStore } = this.#machine.space;
    if (authStore === this.#authStore) return;
    this.#authStore = authStore;
    this.#remoteAuthorizer?.changed();
    this.#watches.endForbidden();
  }

  /** Frees the memory of compacted history, in time slices. */
  #clean(): Promise<void> {
    const steps = async () => {
      while (this.#machine.space.history.clean(CLEANING_STEPS)) {
        if (!this.#slicer.hasTime()) await this.#slicer.next();
      }
    };
    this.#cleaning ??= steps().finally(() => {
      this.#cleaning = undefined;
    });
    return this.#cleaning;
  }
}

/** The hash of all keys and their history up to `revision`, for comparing members. */
async function hashOf(space: KeySpace, revision: number, slicer: TimeSlicer): Promise<number> {
  let hash = 0;
  for (const piece of keyPieces(space, revision)) {
    hash = crc32c(piece, hash);
    if (!slicer.hasTime()) await slicer.next();
  }
  return hash;
}

/** The last change that is visible to a read. */
function changeOf(space: KeySpace, { revision = 0 }: RangeRequest): number {
  return revision === 0 ? space.history.revision : space.change(revision);
}

/** Narrows an outcome to the kind that its request must have, or throws. */
function expect<Kind extends StoreOutcome["kind"]>(outcome: StoreOutcome, kind: Kind): StoreOutcome & { kind: Kind } {
  if (isOf(outcome, kind)) return outcome;
  throw new StoreError("ErrInternal", `a request came to "${outcome.kind}" in place of "${kind}"`, false);
}

function isOf<Kind extends StoreOutcome["kind"]>(
  outcome: StoreOutcome,
  kind: Kind,
): outcome is StoreOutcome & { kind: Kind } {
  return outcome.kind === kind;
}
