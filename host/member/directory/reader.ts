/** The data directory of a stopped replica, open for reading. Nothing is written there, not even a lock. */

import { Entry, EntryKind } from "../../core/abi.js";
import { decodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import { entrySizeAt } from "../../core/entry.js";
import { continuesFrom, examine } from "../../node/recovery.js";
import { CheckedFileSystem } from "../../storage/fs/checked-file-system.js";
import { expectNoOwner } from "../../storage/fs/lock/directory-lock.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";
import { snapshotIndex } from "../../storage/fs/snapshot-names.js";
import { DiskSnapshotStore } from "../../storage/snapshot/disk.js";
import type { KeptSnapshot } from "../../storage/snapshot/image.js";
import { Log } from "../../storage/wal/log.js";
import { LogReader } from "../../storage/wal/reader.js";
import { recover } from "../../storage/wal/recovery.js";
import { DamageError, type Recovered, StorageError } from "../../traits/storage.js";
import { parseFacts } from "./record.js";
import { type Facts, RECORD_FILE } from "./replica-record.js";

const PIECE_BYTES = 1 << 20;

export class DirectoryReader {
  /** The intact snapshots that the log continues, oldest first. */
  snapshots: KeptSnapshot[] = [];
  /** One sentence for each damaged snapshot. */
  readonly damage: string[] = [];
  readonly #store: DiskSnapshotStore;

  private constructor(
    readonly directory: string,
    readonly record: Facts,
    private log: Recovered,
    private readonly reader: LogReader,
  ) {
    this.#store = new DiskSnapshotStore({ directory });
  }

  /** @throws {StorageError} if it is no stopped replica's directory, or its log is damaged */
  static async open(directory: string): Promise<DirectoryReader> {
    expectNoOwner(directory);
    const fs = new CheckedFileSystem(new NodeFileSystem());
    const record = parseFacts<Facts>(new OwnerFile(directory, new NodeFileSystem(), RECORD_FILE).read());
    const found = record && (await recover(fs, directory));
    if (record === undefined || found === undefined) {
      const missing = record === undefined ? `intact ${RECORD_FILE}` : "log";
      throw new StorageError(`${directory} has no ${missing}: give the data directory of a stopped replica`, directory);
    }
    const { index, state } = found.replay;
    const reader = new LogReader(fs, new Log(state, index));
    const entries = { [Symbol.iterator]: () => reader.runs() };
    const log = { compacted: state.compacted, entries, hardState: state.hardState, lastIndex: state.last };
    const stored = new DirectoryReader(directory, record, log, reader);
    const indexes = fs.list(directory).flatMap((name) => snapshotIndex(name) ?? []);
    for (const each of indexes.sort((a, b) => a - b)) if (each >= log.compacted) await stored.#addSnapshot(each);
    return stored;
  }

  get firstIndex(): number {
    return this.log.compacted + 1;
  }

  get lastIndex(): number {
    return this.log.lastIndex;
  }

  get term(): number {
    return Math.max(this.log.hardState.term, this.snapshots.at(-1)?.term ?? 0);
  }

  /** The indexes from which a replay can start, ascending. 0 is the empty state. */
  get bases(): number[] {
    return [...(this.log.compacted === 0 ? [0] : []), ...this.snapshots.map(({ index }) => index)];
  }

  /** Undefined while only the program's options list them. */
  members(): readonly MemberInfo[] | undefined {
    const latest = [...this.entries(0, this.lastIndex, EntryKind.CONFIGURATION)].at(-1);
    const bytes = latest?.bytes ?? this.snapshots.at(-1)?.configuration;
    return bytes && decodeConfiguration(bytes).members;
  }

  /** Copies of the payloads after one index, up to another. */
  *entries(
    after: number,
    until: number,
    kind: number = EntryKind.NORMAL,
  ): Generator<{ index: number; bytes: Uint8Array }> {
    for (const { bytes, first } of this.log.entries) {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      for (let at = 0, index = first; at < bytes.length; at += entrySizeAt(view, at), index++) {
        if (index > until) return;
        if (index <= after || view.getUint8(at + Entry.kind) !== kind) continue;
        const start = at + Entry.size;
        yield { index, bytes: new Uint8Array(bytes.subarray(start, start + view.getUint32(at + Entry.length, true))) };
      }
    }
  }

  /** The replica's part of a snapshot. */
  async *read({ bytes, configuration, index }: KeptSnapshot): AsyncGenerator<Uint8Array> {
    for (let at = configuration.length; at < bytes; at += PIECE_BYTES) {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes - at));
      this.#store.read(index, at, piece);
      yield piece;
    }
  }

  async close(): Promise<void> {
    this.reader.close();
    await this.#store.close();
  }

  async #addSnapshot(index: number): Promise<void> {
    const snapshot = await examine(this.#store, index).catch((error: unknown) => {
      if (!(error instanceof DamageError)) throw error;
      this.damage.push(error.message);
    });
    if (snapshot === undefined) return;
    // A leader's snapshot may have replaced the whole log.
    if (!continuesFrom(this.log, snapshot)) {
      this.log = { ...this.log, compacted: index, lastIndex: index, entries: [] };
      this.snapshots = [];
    }
    this.snapshots.push(snapshot);
  }
}
