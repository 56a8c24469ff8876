/**
 * Receives a snapshot from a leader. Its chunks are written to the store as they arrive. When the snapshot is complete,
 * it is made durable, read back and handed over. Until it is durable, the node's own state does not change.
 */

import { describeError } from "../../base/fs-errors.js";
import { StatusCode } from "../../core/abi.js";
import type { SnapshotInfo, SnapshotStore, SnapshotWriter } from "../../storage/snapshot/store.js";
import type { NodeContext } from "../context.js";
import type { PreparedSnapshot } from "./loader.js";
import { describeReceived } from "./progress.js";

/** Bytes that may wait to be written. A chunk beyond that is refused, and arrives again after a heartbeat interval. */
const MAX_WAITING = 16 << 20;
const TAKEN = 0;
const REFUSED = 1;

/** Receives the finished snapshot. */
export interface SnapshotOwner {
  /** Reads back the durable snapshot. */
  prepare(info: SnapshotInfo): Promise<PreparedSnapshot>;
  /** Installs a durable snapshot as an input of the core, and returns the core's status. */
  install(snapshot: PreparedSnapshot): number;
  /** Removes a snapshot that could not be kept, and may have got its name before it was durable. Never rejects. */
  discard(index: number): Promise<void>;
}

interface Transfer {
  readonly index: number;
  readonly term: number;
  readonly writer: SnapshotWriter;
  /** Bytes taken so far. */
  offset: number;
  isWhole: boolean;
}

export class SnapshotReceiver {
  readonly #context: NodeContext;
  readonly #store: SnapshotStore;
  readonly #snapshotOwner: SnapshotOwner;
  #transfer: Transfer | undefined;
  /** The core expects chunks that this side cannot accept; it is told after the flush. */
  #isLost = false;
  /** The complete snapshots that are not handed over yet. */
  readonly #finishing = new Set<Transfer>();
  /** Settles when the latest durable snapshot has been handed over, or has failed. */
  #handing: Promise<unknown> | undefined;

  constructor(context: NodeContext, store: SnapshotStore, snapshotOwner: SnapshotOwner) {
    this.#context = context;
    this.#store = store;
    this.#snapshotOwner = snapshotOwner;
  }

  get isIdle(): boolean {
    return this.#transfer === undefined && this.#finishing.size === 0;
  }

  /** Whether a complete snapshot of this index is being made durable, or loaded. */
  isFinishing(index: number): boolean {
    return [...this.#finishing].some((transfer) => transfer.index === index);
  }

  /** Describes, for operators, the snapshot that is being received or loaded; undefined if there is none. */
  get activity(): string | undefined {
    const transfer = this.#transfer;
    // A new leader may have sent the log instead, and then the rest of the snapshot never comes.
    if (transfer === undefined || (!transfer.isWhole && transfer.index <= this.#context.core.applied)) return undefined;
    return `${transfer.isWhole ? "loading" : "receiving"} the leader's snapshot: ${describeReceived(transfer.offset)}`;
  }

  /** Handles the core's effect that writes a chunk of a leader's snapshot. */
  write(index: number, term: number, offset: number, bytes: Uint8Array, last: boolean): number {
    // A new leader's snapshot of the same index may have other bytes, and would replace the one that is being loaded.
    if (this.isFinishing(index)) return REFUSED;
    if (offset === 0) this.#begin(index, term);
    const transfer = this.#transfer;
    if (transfer === undefined || transfer.index !== index || transfer.offset !== offset || transfer.isWhole) {
      this.#isLost = true;
      return REFUSED;
    }
    if (transfer.writer.waiting > MAX_WAITING) return REFUSED;
    transfer.offset += bytes.length;
    transfer.isWhole = last;
    const written = transfer.writer.write(bytes);
    const done = last ? this.#finish(transfer, written) : written;
    done.catch((error: unknown) => this.#failed(transfer, error));
    return TAKEN;
  }

  /** Tells the core if the transfer has failed. Call this after each flush. */
  settle(): void {
    if (!this.#isLost) return;
    this.#isLost = false;
    this.#giveUp();
    this.#context.input(() => this.#context.core.snapshotFailed());
  }

  /** Abandons the transfer in progress. */
  async abort(): Promise<void> {
    const transfer = this.#transfer;
    this.#transfer = undefined;
    await transfer?.writer.abort();
  }

  #begin(index: number, term: number): void {
    this.#giveUp();
    this.#transfer = { index, term, writer: this.#store.begin({ index, term }), offset: 0, isWhole: false };
  }

  #giveUp(): void {
    const transfer = this.#transfer;
    this.#transfer = undefined;
    // A complete one is on its way to disk, and is useful if it gets there.
    if (transfer !== undefined && !transfer.isWhole) void transfer.writer.abort();
  }

  async #finish(transfer: Transfer, written: Promise<void>): Promise<void> {
    this.#finishing.add(transfer);
    try {
      await written;
      const { bytes } = await transfer.writer.commit();
      // One after the other: a state machine may have room for only one of them.
      const handOver = () => this.#handOver(transfer, bytes);
      const handing = this.#handing?.then(handOver, handOver) ?? handOver();
      this.#handing = handing;
      await handing;
    } finally {
      this.#finishing.delete(transfer);
    }
  }

  async #handOver(transfer: Transfer, bytes: number): Promise<void> {
    const { index, term } = transfer;
    const prepared = await this.#snapshotOwner.prepare({ index, term, bytes });
    if (this.#transfer === transfer) this.#transfer = undefined;
    this.#finishing.delete(transfer);
    const status = this.#context.input(() => this.#snapshotOwner.install(prepared));
    if (status !== undefined && status < 0 && status !== StatusCode.STOPPED) {
      throw new Error(`the core refused it with status ${status}`);
    }
  }

  #failed(transfer: Transfer, error: unknown): void {
    if (!this.#context.running) return;
    const what = `the leader's snapshot of index ${transfer.index} could not be kept, and is requested again`;
    const message = `${what}: ${describeError(error)}`;
    this.#context.notice({ kind: "snapshot-failed", message });
    void transfer.writer.abort().then(() => this.#snapshotOwner.discard(transfer.index));
    if (this.#transfer === transfer || this.#transfer === undefined) {
      this.#transfer = undefined;
      this.#context.input(() => this.#context.core.snapshotFailed());
    }
  }
}
