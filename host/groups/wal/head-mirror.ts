/**
 * Keeps the table of heads just behind the durable log. The heads are taken at each sync of the log, and enter the table when that sync is
 * done. Only a term, a vote or a removal has the table synced at once. Otherwise it is written a moment later, and nobody waits for it.
 */

import type { HeadChanges, HeadTable } from "./head-table.js";

/** The heads that changed before a sync of the log. */
export interface Capture {
  /** The sequence number of the log's last write. */
  readonly sequence: number;
  readonly carrier: number;
  readonly heads: HeadChanges;
  readonly isUrgent: boolean;
}

export interface HeadMirrorOptions {
  readonly table: HeadTable;
  /** See FileSystem.lull. */
  readonly lull: (() => Promise<void>) | undefined;
  readonly onMirrored: () => void;
  readonly onFailure: (error: unknown) => void;
}

export class HeadMirror {
  /** The table is durable for the log's writes up to this sequence number. */
  mirrored = 0;
  readonly #options: HeadMirrorOptions;
  /** Those whose writes are not durable yet, oldest first. */
  readonly #captures: Capture[] = [];
  #isSaveDue = false;
  #isClosed = false;

  constructor(options: HeadMirrorOptions) {
    this.#options = options;
  }

  capture(capture: Capture): void {
    this.#captures.push(capture);
  }

  /** The log is durable up to this sequence number. */
  advance(durable: number): void {
    const { onFailure, onMirrored, table } = this.#options;
    const done = this.#captures.splice(0, this.#captures.findLastIndex(({ sequence }) => sequence <= durable) + 1);
    const newest = done.at(-1);
    if (newest === undefined || this.#isClosed) return;
    for (const { carrier, heads } of done) table.update(carrier, heads);
    if (!done.some(({ isUrgent }) => isUrgent)) {
      this.#saveLater().catch(onFailure);
      return;
    }
    table.save({ sync: true }).then(() => {
      this.mirrored = newest.sequence;
      onMirrored();
    }, onFailure);
  }

  /** Resolves when the table is no longer written. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#options.table.idle();
  }

  async #saveLater(): Promise<void> {
    if (this.#isSaveDue) return;
    this.#isSaveDue = true;
    await this.#options.lull?.();
    this.#isSaveDue = false;
    if (!this.#isClosed) await this.#options.table.save({ sync: false });
  }
}
