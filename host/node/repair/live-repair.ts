/**
 * Finds and repairs damage while a node runs. The node goes on meanwhile, even as leader: its memory knows the term of every entry, and holds
 * the state. Lost entries come from peers. If they do not, or a snapshot is damaged, a new snapshot replaces the damaged files.
 * No snapshot replaces entries that the node has not applied: for these, it leaves Raft and repairs its disk as at a start.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { Role, StatusCode } from "../../core/abi.js";
import { decodeConfiguration } from "../../core/configuration.js";
import { entriesIn } from "../../core/entry.js";
import type { SnapshotStore } from "../../storage/snapshot/store.js";
import { withoutHint } from "../../storage/wal/errors.js";
import type { LogRepair, Span } from "../../traits/repair.js";
import { DamageError, type Storage, StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError } from "../../transport/requests/peer-requests.js";
import type { NodeContext } from "../context.js";
import { SnapshotError } from "../errors.js";
import type { NodeNotice } from "../options.js";
import type { Snapshots } from "../snapshot/snapshots.js";
import { contains, describeRanges, type Inventory, isWitness, newest } from "./inventory.js";
import { CHUNK_BYTES, type Holdings, type RepairClient, readChunk } from "./protocol.js";

/** Chunks that are verified in one step: 1 MiB. */
const CHUNKS_PER_STEP = 4;
/** The pause after a scrubbing pass, in steps: a fixed part, and a part for each step that the pass took. */
const REST_STEPS = 5;
const REST_PER_STEP = 4;
/** The longest pause after a failed repair, in steps. */
const MAX_BACKOFF = 30;
/** Attempts without progress after which a node that cannot go on without its lost entries leaves Raft. */
const MAX_ATTEMPTS = 3;
/** How often, and how many election timeouts apart, an inventory waits for the log to be durable. */
const DURABLE_POLLS = 100;
const DURABLE_PAUSE = 0.01;

export interface LiveRepairOptions {
  readonly context: NodeContext;
  readonly storage: Storage;
  readonly log: LogRepair;
  readonly store: SnapshotStore | undefined;
  readonly snapshots: Pick<Snapshots, "demand" | "kept" | "newest" | "renew">;
  readonly client: RepairClient;
  /** Has the node leave Raft and repair its disk as at a start, if it can do so now. */
  readonly restart: (cause: DamageError) => void;
  /** Waits for so many election timeouts. Rejects when the node is stopped. */
  readonly sleep: (timeouts: number) => Promise<void>;
  readonly notice: (kind: NodeNotice["kind"], message: string) => void;
  /** Called when damage was found, so that the next step comes soon. */
  readonly onDamage: () => void;
}

export class LiveRepair implements Holdings {
  readonly #options: LiveRepairOptions;
  readonly #damagedSnapshots = new Set<number>();
  /** The files whose damage was reported and is not repaired yet. */
  readonly #reported = new Set<string>();
  /** The pass in progress, which yields after each chunk. */
  #pass: AsyncGenerator<void> | undefined;
  #passSteps = 0;
  /** The number of steps to skip before the work continues. */
  #rest = 0;
  /** Failed attempts since the node last applied an entry. */
  #attempts = 0;
  #applied = 0;
  #renewal: Promise<unknown> | undefined;
  #sources: string[] = [];
  /** The index of a damaged snapshot that the start did without; 0 if there is none. */
  #skipped = 0;

  constructor(options: LiveRepairOptions) {
    this.#options = options;
  }

  get isDamaged(): boolean {
    return this.#reported.size > 0 || this.#skipped > 0;
  }

  /** @param snapshot its index, if the damage is in a snapshot */
  found(error: StorageError, snapshot?: number): void {
    if (snapshot !== undefined) this.#damagedSnapshots.add(snapshot);
    const file = error.file ?? "";
    if (this.#reported.has(file)) return;
    this.#reported.add(file);
    this.#rest = 0;
    this.#options.notice("damage-found", `${withoutHint(error)}. The node goes on, and repairs it`);
    this.#options.onDamage();
  }

  /** Reports that the start used an older snapshot, or the log, in place of the damaged one of this index. */
  skipped(index: number): void {
    this.#skipped = index;
    this.#options.notice(
      "damage-found",
      `the snapshot of index ${index} is damaged. The node goes on, and replaces it`,
    );
  }

  /** Verifies the next part of the files, or tries to repair them. */
  async step(): Promise<void> {
    if (this.#rest-- > 0) return;
    try {
      if (this.#reported.size > 0) await this.#repair();
      else if (this.#skipped > 0 && this.#options.context.core.applied >= this.#skipped) this.#replaceSkipped();
      else if (this.#options.log.paceScrubbing === undefined) await this.#scrub();
    } catch (error) {
      // The damage stays as it is, and reads of intact entries still work.
      if (!(error instanceof StorageError) && !(error instanceof SnapshotError)) throw error;
      if (!this.isDamaged || !this.#options.context.running) return;
      this.#rest = Math.min(MAX_BACKOFF, this.#attempts++);
      this.#options.notice("repair-waits", `the repair failed, and will be tried again: ${reasonOf(error)}`);
    }
  }

  async inventory(): Promise<Inventory> {
    const { context, log, sleep, snapshots, storage } = this.#options;
    const { core } = context;
    const snapshot = snapshots.newest;
    const known = snapshot === undefined ? [] : [{ bytes: snapshot.bytes, index: snapshot.index, term: snapshot.term }];
    const spans = log
      .spans()
      .map((span, i) => (i === 0 && span.first - 1 === snapshot?.index ? { ...span, parent: snapshot.term } : span));
    const members = core.members === 0 ? [] : decodeConfiguration(core.configuration).members;
    const inventory = {
      term: core.term,
      isLeader: core.role === Role.LEADER,
      isRunning: true,
      commit: core.commit,
      bound: newest([...known, ...spans.slice(-1).map(({ last, term }) => ({ index: last, term }))]),
      spans,
      snapshots: known.filter(({ index }) => !this.#damagedSnapshots.has(index)),
      configuration: { index: core.configurationIndex, members },
    };
    // A leader whose term is not durable may use that term again for other entries.
    const { written } = storage;
    for (let polls = 0; storage.durable < written; polls++) {
      if (polls === DURABLE_POLLS) throw new Error("the disk is slow");
      await sleep(DURABLE_PAUSE);
    }
    return inventory;
  }

  admits(peer: NodeId): boolean {
    return this.#options.context.core.rolesOf(peer) !== 0;
  }

  async entries(index: number, term: number): Promise<Uint8Array> {
    const { context, log, storage } = this.#options;
    await storage.prefetch?.(index, CHUNK_BYTES);
    const span = log.spans().find((one) => contains(one, index) && one.term === term);
    const into = new Uint8Array(Math.max(CHUNK_BYTES, context.core.plan.maxMessage));
    const length = span === undefined ? 0 : storage.read(index, span.last + 1 - index, into);
    if (length <= 0) throw new Error(`entry ${index} is not here`);
    return into.subarray(0, length);
  }

  async snapshot(index: number, offset: number, witness: boolean): Promise<Uint8Array> {
    const { snapshots, store } = this.#options;
    if (witness && snapshots.newest?.index === index) return snapshots.newest.configuration;
    if (witness || store === undefined || !snapshots.kept.includes(index))
      throw new Error(`snapshot ${index} is not here`);
    return readChunk(store, index, offset).catch((error: unknown) => {
      if (error instanceof DamageError && snapshots.kept.includes(index)) this.found(error, index);
      throw error;
    });
  }

  /** @returns whether a pass is complete */
  async scrubChunk(): Promise<boolean> {
    this.#pass ??= this.#verifyAll();
    const { done = false } = await this.#pass.next();
    if (done) this.#pass = undefined;
    return done;
  }

  async #scrub(): Promise<void> {
    this.#passSteps++;
    for (let chunks = 0; chunks < CHUNKS_PER_STEP; chunks++) {
      if (!(await this.scrubChunk())) continue;
      this.#rest = this.#reported.size > 0 ? 0 : REST_STEPS + REST_PER_STEP * (this.#passSteps - 1);
      this.#passSteps = 0;
      return;
    }
  }

  async *#verifyAll(): AsyncGenerator<void> {
    const { context, log, snapshots, store } = this.#options;
    while (!(await log.scrub(CHUNK_BYTES))) yield;
    for (const index of snapshots.kept) {
      const isKept = () => context.running && snapshots.kept.includes(index);
      try {
        if (isKept()) await store?.info?.(index);
        for (let offset = 0; store !== undefined && isKept(); offset += CHUNK_BYTES) {
          if ((await readChunk(store, index, offset)).length < CHUNK_BYTES) break;
          yield;
        }
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        if (isKept()) this.found(error, index);
      }
    }
  }

  async #repair(): Promise<void> {
    const { context, log, notice, sleep, snapshots } = this.#options;
    while (log.isDamaged && !(await log.scrub(CHUNK_BYTES))) await sleep(0);
    const inventories = this.#lost().length === 0 ? new Map() : await this.#askPeers();
    for (const span of this.#lost()) await this.#fetch(span, inventories);
    for (const index of this.#damagedSnapshots)
      if (!snapshots.kept.includes(index)) this.#damagedSnapshots.delete(index);
    if (this.#damagedSnapshots.size > 0 || this.#lost().some(({ first }) => first <= context.core.applied))
      await this.#renew();
    if (this.#lost().length > 0) return this.#restartIfBlocked();
    if (log.isDamaged) await log.rewrite();
    if (this.#damagedSnapshots.size > 0) return;
    const how = this.#sources.length === 0 ? "from this node's intact data" : `with ${this.#sources.join(", ")}`;
    this.#sources = [];
    this.#attempts = 0;
    this.#reported.clear();
    notice("repaired", `the damaged files were replaced ${how}`);
  }

  /** Takes a snapshot to replace the damaged one that the start skipped. Any from its index on will do. */
  #replaceSkipped(): void {
    const { notice, snapshots } = this.#options;
    const skipped = this.#skipped;
    this.#skipped = 0;
    snapshots.demand().then(
      ({ index }) => notice("repaired", `the damaged snapshot was replaced with a new one of index ${index}`),
      () => {
        // The node has reported why.
        this.#skipped = skipped;
        this.#rest = MAX_BACKOFF;
      },
    );
  }

  #lost(): Span[] {
    return this.#options.log.spans().filter(({ isLost }) => isLost);
  }

  async #askPeers(): Promise<Map<NodeId, Inventory>> {
    const { client, context } = this.#options;
    const { core, id } = context;
    const peers =
      core.members === 0 ? [] : decodeConfiguration(core.configuration).members.filter((one) => one.id !== id);
    const responses = await Promise.all(
      peers.map(async (peer) => [peer.id, await client.inventory(peer.id, 1)] as const),
    );
    return new Map(responses.flatMap(([peer, inventory]) => (inventory === undefined ? [] : [[peer, inventory]])));
  }

  /** Patches as much of a lost span as the peers have. */
  async #fetch(lost: Span, inventories: ReadonlyMap<NodeId, Inventory>): Promise<void> {
    const { client, context, log } = this.#options;
    const witnesses = isWitness(context.id, inventories.values());
    for (const [from, { spans }] of inventories) {
      if (!witnesses && isWitness(from, inventories.values())) continue;
      for (const span of spans.filter(({ isLost, term }) => isLost !== true && term === lost.term)) {
        const fetch = {
          from,
          term: lost.term,
          first: Math.max(lost.first, span.first),
          last: Math.min(lost.last, span.last),
        };
        const isWanted = ({ first, last, term }: Span) =>
          term === fetch.term && first <= fetch.last && last >= fetch.first;
        if (fetch.first > fetch.last || !this.#lost().some(isWanted)) continue;
        try {
          let index = fetch.first;
          for await (const run of client.entries(fetch, witnesses)) {
            log.patch(index, run);
            index += [...entriesIn(run)].length;
            // The core may be waiting for them.
            context.input(() => StatusCode.OK);
          }
          this.#sources.push(`${describeRanges([fetch])} from node ${from}`);
        } catch (error) {
          if (!(error instanceof PeerRequestError)) throw error;
        }
      }
    }
  }

  /** Takes a snapshot that replaces all others and the log before it. That may have to wait, so a later step may find it done. */
  async #renew(): Promise<void> {
    const { context, sleep, snapshots, storage } = this.#options;
    this.#renewal ??= snapshots
      .renew()
      .then(({ index }) => {
        this.#damagedSnapshots.delete(index);
        this.#sources.push(`a new snapshot of index ${index}`);
        context.input(() => {
          storage.compact(Math.min(index, context.core.compacted));
          return StatusCode.OK;
        });
      })
      .finally(() => {
        this.#renewal = undefined;
      });
    await Promise.race([this.#renewal, sleep(1)]);
    for (const index of this.#damagedSnapshots)
      if (!snapshots.kept.includes(index)) this.#damagedSnapshots.delete(index);
  }

  /** Restarts the node for a repair if lost entries block it: those neither applied nor in the core's window. */
  #restartIfBlocked(): void {
    const { context, restart } = this.#options;
    const { applied, first } = context.core;
    const blocking = this.#lost().filter((span) => span.last > applied && span.first < first);
    this.#attempts = applied === this.#applied ? this.#attempts + 1 : 0;
    this.#applied = applied;
    if (blocking.length === 0 || this.#attempts < MAX_ATTEMPTS) return;
    restart(new DamageError(`This node has lost ${describeRanges(blocking)} before it could apply that.`));
  }
}
