/** The interface of snapshot stores. */

import type { EntryPosition } from "../../traits/machine.js";

/** A stored snapshot. */
export interface SnapshotInfo {
  /** The last log index that the snapshot covers. */
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly term: number;
  /** The length of the snapshot's image. */
  readonly bytes: number;
}

/** A complete and valid snapshot. */
export interface LoadedSnapshot extends SnapshotInfo {
  readonly image: Uint8Array;
}

/** An image that is being written. Either `commit` or `abort` ends it. */
export interface SnapshotWriter {
  /** Bytes accepted but not written yet. */
  readonly waiting: number;
  /** Adds bytes to the image, and resolves when there is room for more. The bytes may change once the call has
   * returned. You need not wait: the next call and `commit` report a failure again. */
  write(bytes: Uint8Array): Promise<void>;
  /** Makes the image durable, replacing one of the same index. From then on it is kept. */
  commit(): Promise<SnapshotInfo>;
  /** Discards the image. Never rejects. */
  abort(): Promise<void>;
}

/**
 * The snapshot store: where a node keeps its snapshots. The contents of a snapshot, called its image, are the
 * configuration as of its index in wire form, then the state machine's bytes. The image is the same on every host, and
 * leaders send it in chunks.
 *
 * A snapshot exists completely or not at all. Until `commit` resolves, nothing of it remains after a crash, and
 * existing snapshots are not touched. Errors from outside (a full disk, damage) are {@link StorageError}s that name the
 * file.
 */
export interface SnapshotStore {
  /** Where the snapshots are stored, for messages. */
  readonly place: string;
  /**
   * A node that starts reserves the store for itself, until `close`. Throws a {@link StorageError} if another node of
   * this process has it: each would load and remove the snapshots of both.
   */
  reserve?(): void;
  /**
   * Finds the stored snapshots, and deletes those that were never committed. Call it after the log's storage was
   * opened, whose lock protects a shared directory.
   * @returns the indexes of the snapshots, newest first; loading one shows whether it is valid
   */
  open(): Promise<readonly number[]>;
  /**
   * The header of a snapshot. Without this method, a node loads each snapshot as a whole. Rejects like {@link load}.
   */
  info?(index: number): Promise<SnapshotInfo>;
  /** The image of a snapshot, checked as a whole. Rejects with a {@link StorageError} if it is damaged or missing. */
  load(index: number): Promise<LoadedSnapshot>;
  /**
   * Copies bytes of a snapshot's image from `offset` on into `into`, and checks them.
   * @returns how many; fewer than fit only at the end of the image
   */
  read(index: number, offset: number, into: Uint8Array): number;
  /**
   * Gets these bytes of an image ready, so that {@link read} does not wait for a disk.
   * @returns undefined if they are ready; otherwise a promise that resolves when they are, and never rejects
   */
  prefetch?(index: number, offset: number, length: number): Promise<void> | undefined;
  /** Begins an image. Several may be in progress. */
  begin(position: EntryPosition): SnapshotWriter;
  /** Removes a snapshot, if it exists. */
  remove(index: number): Promise<void>;
  /** Closes the store and discards unfinished images. It can be opened again afterwards. */
  close(): Promise<void>;
}
