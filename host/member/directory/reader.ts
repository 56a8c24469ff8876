/** The data directory of a stopped member, open for reading. Nothing is written there, not even a lock. */

import { Entry, EntryKind } from "../../core/abi.js";
import { decodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import { entriesIn, entrySizeAt } from "../../core/entry.js";
import { continuesFrom, examine } from "../../node/recovery.js";
import { LossyLog } from "../../node/repair/lossy-log.js";
import { Salvaged } from "../../node/repair/salvaged.js";
import { CheckedFileSystem } from "../../storage/fs/checked-file-system.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { expectNoOwner } from "../../storage/fs/lock/directory-lock.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { snapshotIndex } from "../../storage/fs/snapshot-names.js";
import { DiskSnapshotStore } from "../../storage/snapshot/disk.js";
import type { KeptSnapshot } from "../../storage/snapshot/image.js";
import { Log } from "../../storage/wal/log.js";
import { LogReader } from "../../storage/wal/reader.js";
import { scan } from "../../storage/wal/recovery/scan.js";
import { recover } from "../../storage/wal/recovery.js";
import { DamageError, type Recovered, StorageError } from "../../traits/storage.js";
import { type RecordSummary, summarizeRecord } from "./summary.js";

const PIECE_BYTES = 1 << 20;

export class DirectoryReader {
  /** The intact snapshots that the log continues, oldest first. */
  snapshots: KeptSnapshot[] = [];
  /** One sentence for each damaged part of the directory. */
  readonly damage = new Set<string>();
  /** The index of the first entry that damage has destroyed. The state is known only before it. */
  firstLost: number | undefined;
  readonly record: RecordSummary;
  readonly #store: DiskSnapshotStore;
  #log: Recovered = { compacted: 0, entries: [], hardState: { term: 0, vote: 0 }, lastIndex: 0 };
  #reader: LogReader | undefined;

  private constructor(
    readonly directory: string,
    fileSystem: FileSystem,
  ) {
    this.record = summarizeRecord(directory, fileSystem);
    this.#store = new DiskSnapshotStore({ directory, fileSystem });
    if (this.record.damage !== undefined) this.damage.add(this.record.damage);
  }

  /** Opens a stopped member's directory for reading. Rejects with a StorageError if it is not one. */
  static async open(directory: string): Promise<DirectoryReader> {
    expectNoOwner(directory);
    return DirectoryReader.openLocked(directory, new NodeFileSystem());
  }

  /** Like {@link open}, for a caller that holds the directory's lock. */
  static async openLocked(directory: string, fileSystem: FileSystem): Promise<DirectoryReader> {
    const fs = new CheckedFileSystem(fileSystem);
    const stored = new DirectoryReader(directory, fileSystem);
    const snapshots = fs.list(directory).flatMap((name) => snapshotIndex(name) ?? []);
    snapshots.sort((a, b) => a - b);
    await stored.#readLog(fs).catch((error: unknown) => {
      if (!(error instanceof DamageError)) throw error;
      return stored.#salvageLog(fs, snapshots);
    });
    for (const index of snapshots) if (index >= stored.#log.compacted) await stored.#addSnapshot(index);
    return stored;
  }

  get firstIndex(): number {
    return this.#log.compacted + 1;
  }

  get lastIndex(): number {
    return this.#log.lastIndex;
  }

  get term(): number {
    return Math.max(this.#log.hardState.term, this.snapshots.at(-1)?.term ?? 0);
  }

  /** The indexes from which a replay can start, ascending. 0 is the empty state. */
  get bases(): number[] {
    return [...(this.#log.compacted === 0 ? [0] : []), ...this.snapshots.map(({ index }) => index)];
  }

  /** The members in the latest stored configuration; undefined while only the program's options list them. */
  members(): readonly MemberInfo[] | undefined {
    const latest = [...this.entries(0, this.lastIndex, EntryKind.CONFIGURATION)].at(-1);
    const bytes = latest?.bytes ?? this.snapshots.at(-1)?.configuration;
    return bytes && decodeConfiguration(bytes).members;
  }

  /** Yields copies of the payloads of one kind, after one index and up to another. */
  *entries(
    after: number,
    until: number,
    kind: number = EntryKind.NORMAL,
  ): Generator<{ index: number; bytes: Uint8Array }> {
    for (const { bytes, first } of this.#log.entries) {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      for (let at = 0, index = first; at < bytes.length; at += entrySizeAt(view, at), index++) {
        if (index > until) return;
        if (index <= after || view.getUint8(at + Entry.kind) !== kind) continue;
        const start = at + Entry.size;
        yield { index, bytes: new Uint8Array(bytes.subarray(start, start + view.getUint32(at + Entry.length, true))) };
      }
    }
  }

  /** Streams the machine's part of a snapshot. */
  async *read({ bytes, configuration, index }: KeptSnapshot): AsyncGenerator<Uint8Array> {
    for (let at = configuration.length; at < bytes; at += PIECE_BYTES) {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes - at));
      this.#store.read(index, at, piece);
      yield piece;
    }
  }

  async close(): Promise<void> {
    this.#reader?.close();
    await this.#store.close();
  }

  async #readLog(fs: FileSystem): Promise<void> {
    const { directory } = this;
    const found = await recover(fs, directory);
    if (found === undefined)
      throw new StorageError(`${directory} has no log: give the data directory of a stopped member`, directory);
    const { index, state } = found.replay;
    const reader = new LogReader(fs, new Log(state, index));
    const entries = { [Symbol.iterator]: () => reader.runs() };
    this.#reader = reader;
    this.#log = { compacted: state.compacted, entries, hardState: state.hardState, lastIndex: state.last };
    if (found.torn !== undefined)
      this.damage.add("the log has a torn tail, which is left out: writes in progress when the member stopped");
  }

  /** Reads the log as `recover` would leave it: from the newest snapshot on, with empty entries in place of the damaged ones. */
  async #salvageLog(fs: FileSystem, snapshots: readonly number[]): Promise<void> {
    const survey = (index: number) => scan(fs, this.directory, index);
    const salvaged = await Salvaged.read({ survey }, this.#store, snapshots.toReversed(), []);
    const log = new LossyLog(salvaged);
    const compacted = log.snapshot?.index ?? 0;
    function* runs() {
      let first = compacted + 1;
      for (const bytes of log.entries()) {
        yield { first, bytes };
        first += [...entriesIn(bytes)].length;
      }
    }
    const hardState = { term: salvaged.own.term, vote: 0 };
    this.#log = { compacted, entries: { [Symbol.iterator]: runs }, hardState, lastIndex: log.head.index };
    this.firstLost = log.dropped[0]?.first ?? (log.hasLostTail ? log.head.index + 1 : undefined);
    for (const sentence of salvaged.damage) this.damage.add(sentence);
    for (const { first, last } of log.dropped) this.damage.add(`the entries ${first} to ${last} are lost`);
    if (log.hasLostTail) this.damage.add(`entries after ${log.head.index} may be lost`);
  }

  async #addSnapshot(index: number): Promise<void> {
    const snapshot = await examine(this.#store, index).catch((error: unknown) => {
      if (!(error instanceof DamageError)) throw error;
      this.damage.add(error.message);
    });
    if (snapshot === undefined) return;
    // A leader's snapshot may have replaced the whole log.
    if (!continuesFrom(this.#log, snapshot)) {
      this.#log = { ...this.#log, compacted: index, lastIndex: index, entries: [] };
      this.snapshots = [];
    }
    this.snapshots.push(snapshot);
  }
}
