/**
 * Writes the table of heads (head-files.ts). A batch of the log is reported durable only together with its rows. So whatever damage does to
 * the log, the table says what each group may have acknowledged. It is also the second copy of terms and votes.
 */

import { codeOf, reasonOf } from "../../base/fs-errors.js";
import { isIoError, PAGE_BYTES, readStored } from "../../storage/fs/bad-sectors.js";
import { withDescriptor } from "../../storage/fs/descriptors.js";
import type { DirectoryLock, FileSystem, WalFile } from "../../storage/fs/file-system.js";
import { describeDamage } from "../../storage/wal/errors.js";
import { EMPTY_HEAD, encodeRow, type Head, ROW_BYTES, RowKind, setKind } from "./head.js";
import { applyChanges, doublePages, HEADS_NAME, type HeadChanges, JOURNAL_NAME, OBSOLETE_NAME } from "./head-files.js";

/** The files are replaced when they exceed this multiple of the table's size, plus the slack. */
const GROWTH = 4;

export interface HeadTableOptions {
  readonly fs: FileSystem;
  readonly directory: string;
  readonly lock: DirectoryLock;
  readonly slackBytes: number;
  /** Called between the syncs that replace the files. */
  readonly onProgress: () => void;
  /** Called when a file could not be written, and was replaced. */
  readonly onRepaired: (damage: string) => void;
}

/** The writer of the table of heads. Its methods reject with a StorageError if the disk fails. */
export class HeadTable {
  readonly #options: HeadTableOptions;
  /** The heads as of the last envelope that is known to be durable. */
  readonly #heads = new Map<number, Head>();
  #envelope = 0;
  /** The changes of the batch that is not known to be durable yet. */
  #pending: HeadChanges | undefined;
  /** The open journal; undefined if the files must be replaced. */
  #journal: WalFile | undefined;
  #generation = 0;
  /** The contents of the journal, followed by free space. */
  #rows = new Uint8Array(0);
  #end = 0;
  /** Whether the journal ends with a pending row. */
  #endsPending = false;
  /** The bytes of rows that the file `heads` has. */
  #copied = 0;
  /** The write to the file `heads` that is in flight. No batch waits for it. */
  #copying: Promise<unknown> | undefined;
  /** The queue of all operations on the files, other than writes to `heads`. */
  #queue: Promise<unknown> = Promise.resolve();

  /** @param durable the heads of all groups in the durable log */
  constructor(options: HeadTableOptions, durable: HeadChanges) {
    this.#options = options;
    this.#pending = durable;
    this.markDurable();
  }

  /** Makes the rows of the log's next batch durable. Unless it has no envelope, the previous batch must be marked as durable. */
  write(batch: HeadChanges): Promise<void> {
    return this.#enqueue(async () => {
      if (batch.envelope > (this.#pending?.envelope ?? this.#envelope)) this.#pending = batch;
      else if (this.#journal !== undefined) return;
      const from = this.#end - ROW_BYTES;
      if (this.#journal === undefined || this.#end + sizeOf(batch) > this.#rows.length) return this.#replace();
      setKind(this.#rows.subarray(from), RowKind.commit);
      this.#add(batch, RowKind.pending);
      return this.#writeJournal(this.#journal, from);
    });
  }

  /** Marks the last batch as durable in the log. */
  markDurable(): void {
    if (this.#pending === undefined) return;
    applyChanges(this.#heads, this.#pending);
    this.#envelope = this.#pending.envelope;
    this.#pending = undefined;
  }

  /** Records on disk that the marked batches are durable, so that their loss no longer passes for a torn write. */
  confirm(): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#journal === undefined) return this.#replace();
      if (this.#pending !== undefined || !this.#endsPending) return;
      setKind(this.#rows.subarray(this.#end - ROW_BYTES), RowKind.final);
      this.#endsPending = false;
      return this.#writeJournal(this.#journal, this.#end - ROW_BYTES);
    });
  }

  /**
   * Brings the file `heads` up to date.
   * @param isFinal nothing will be written any more. The next start replaces the files before it writes to the log
   */
  async copy({ isFinal }: { readonly isFinal: boolean }): Promise<void> {
    while (isFinal && this.#copying !== undefined) await this.#copying;
    const end = this.#end - (this.#pending === undefined ? 0 : sizeOf(this.#pending));
    if (this.#journal === undefined || this.#copying !== undefined || (end === this.#copied && !isFinal)) return;
    const written = this.#writeCopy(end, isFinal ? RowKind.final : RowKind.commit);
    this.#copying = written
      .catch(() => undefined)
      .then(() => {
        this.#copying = undefined;
      });
    await written.catch((error: unknown) => this.#enqueue(() => this.#survive(HEADS_NAME, error)));
  }

  /** @returns the damage, if there is any. The next operation replaces the files then */
  verify(): Promise<string | undefined> {
    return this.#enqueue(async () => {
      const { directory, fs } = this.#options;
      if (this.#journal === undefined) return undefined;
      const journal = doublePages(this.#rows.subarray(0, this.#end));
      const files = [
        [JOURNAL_NAME, journal] as const,
        [HEADS_NAME, this.#copyOf(0, this.#copied, RowKind.commit)] as const,
      ];
      for (const [name, expected] of files) {
        const file = `${directory}/${name}`;
        await fs.prefetch?.(file, 0, expected.length);
        const found = (readStored(fs, file) ?? new Uint8Array(0)).subarray(0, expected.length);
        if (Buffer.compare(found, expected) === 0) continue;
        this.#closeJournal();
        return describeDamage(
          file,
          expected.findIndex((byte, at) => byte !== found[at]),
          "a row is bad or missing",
        );
      }
      return undefined;
    });
  }

  /** Waits for the operations in flight. */
  async close(): Promise<void> {
    await this.#copying;
    await this.#enqueue(async () => this.#closeJournal());
  }

  #enqueue<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(operation);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  /** Writes the journal from `from` on, in whole pages: to write a part of a bad page, the system must read it. */
  async #writeJournal(journal: WalFile, from: number): Promise<void> {
    const start = from - (from % PAGE_BYTES);
    try {
      // A later owner of the directory has another file, so this needs no confirmation of the lock.
      await journal.write(doublePages(this.#rows.subarray(start, this.#end)), 2 * start);
      await journal.sync();
    } catch (error) {
      await this.#survive(JOURNAL_NAME, error);
    }
  }

  async #writeCopy(end: number, kind: number): Promise<void> {
    const from = Math.min(this.#copied, end - ROW_BYTES);
    const rows = this.#copyOf(from, end, kind);
    await this.#options.lock.confirm?.();
    await this.#write(HEADS_NAME, "update", rows, from);
    this.#copied = end;
  }

  /** Rows for the file `heads`, of which the last one gets this kind. */
  #copyOf(from: number, end: number, kind: number): Uint8Array {
    const rows = this.#rows.slice(from, end);
    setKind(rows.subarray(-ROW_BYTES), kind);
    return rows;
  }

  /** Recovers from an I/O error, or a missing file, by writing new files. Any other error is rethrown. */
  async #survive(name: string, error: unknown): Promise<void> {
    const { cause } = error as Error;
    if (!isIoError(error) && codeOf(cause) !== "ENOENT") throw error;
    await this.#replace();
    this.#options.onRepaired(`${this.#options.directory}/${name} takes no writes (${reasonOf(cause)})`);
  }

  async #replace(): Promise<void> {
    const { directory, fs, lock, slackBytes } = this.#options;
    const pending = this.#pending;
    this.#closeJournal();
    // Files of one generation must have the same rows in the same places.
    const heads = [...this.#heads.values()].sort((a, b) => a.group - b.group);
    const all = { envelope: this.#envelope, removed: [], heads };
    await this.#copying;
    this.#generation = all.envelope;
    this.#rows = new Uint8Array(GROWTH * (sizeOf(all) + (pending === undefined ? 0 : sizeOf(pending))) + slackBytes);
    this.#end = 0;
    this.#add(all, pending === undefined ? RowKind.final : RowKind.commit);
    this.#copied = this.#end;
    if (pending !== undefined) this.#add(pending, RowKind.pending);
    await lock.confirm?.();
    const results = await Promise.allSettled([
      this.#write(`${JOURNAL_NAME}.new`, "create", doublePages(this.#rows.subarray(0, this.#end)), 0),
      this.#write(`${HEADS_NAME}.new`, "create", this.#copyOf(0, this.#copied, RowKind.commit), 0),
    ]);
    for (const result of results) if (result.status === "rejected") throw result.reason;
    this.#options.onProgress();
    for (const name of [JOURNAL_NAME, HEADS_NAME]) fs.rename(`${directory}/${name}.new`, `${directory}/${name}`);
    await fs.syncFolder(directory);
    if ((await withDescriptor(fs, () => fs.list(directory))).includes(OBSOLETE_NAME))
      await fs.remove(`${directory}/${OBSOLETE_NAME}`);
    this.#journal = await withDescriptor(fs, () => fs.open(`${directory}/${JOURNAL_NAME}`, "update"));
  }

  async #write(name: string, mode: "create" | "update", bytes: Uint8Array, at: number): Promise<void> {
    const file = await withDescriptor(this.#options.fs, () =>
      this.#options.fs.open(`${this.#options.directory}/${name}`, mode),
    );
    try {
      await file.write(bytes, at);
      await file.sync();
    } finally {
      file.close();
    }
  }

  #closeJournal(): void {
    const journal = this.#journal;
    this.#journal = undefined;
    journal?.close();
  }

  /** @param last the kind of the row that ends the batch */
  #add({ envelope, heads, removed }: HeadChanges, last: number): void {
    const add = (kind: number, head: Head) => {
      encodeRow(this.#rows.subarray(this.#end), { kind, head, generation: this.#generation });
      this.#end += ROW_BYTES;
    };
    for (const group of removed) add(RowKind.removed, { ...EMPTY_HEAD, group });
    for (const head of heads) add(RowKind.head, head);
    add(last, { ...EMPTY_HEAD, origin: envelope });
    this.#endsPending = last === RowKind.pending;
  }
}

function sizeOf({ heads, removed }: HeadChanges): number {
  return (removed.length + heads.length + 1) * ROW_BYTES;
}
