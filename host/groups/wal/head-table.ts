/**
 * The heads of all groups as of one carrier, in the files `heads` and `heads.copy`. Damage in the log before that carrier hides
 * nothing: the table says what each group had. It is also the second copy of terms and votes.
 *
 * A file is a sequence of rows (head.ts). A commit row, whose origin is the carrier, makes the rows before it count. The first commit has
 * all groups, and its carrier is the generation of the file. Later ones have the groups that changed. The table never runs ahead of the
 * durable log, so a log that ends before its carrier is damaged, not torn.
 */

import { readStored } from "../../storage/fs/bad-sectors.js";
import type { DirectoryLock, FileSystem } from "../../storage/fs/file-system.js";
import { describeDamage } from "../../storage/wal/errors.js";
import { StorageError } from "../../traits/storage.js";
import { decodeRow, EMPTY_HEAD, encodeRow, type Head, ROW_BYTES, type Row, RowKind } from "./head.js";

const NAMES = ["heads", "heads.copy"] as const;
/** The files are replaced when they exceed this many times the table, plus the slack. */
const GROWTH = 4;

/** The heads that changed, by group; undefined for a group that was removed. */
export type HeadChanges = ReadonlyMap<number, Head | undefined>;

export interface StoredHeads {
  readonly heads: ReadonlyMap<number, Head>;
  /** 0 if there is no table. */
  readonly carrier: number;
  /** Whether no row after the carrier is lost. Then the table has every vote that was reported durable. */
  readonly isComplete: boolean;
  /** Whether the log was closed at the carrier. Then nothing was written after it. */
  readonly isFinal: boolean;
}

/** Changes nothing. `damage` has one sentence for each damaged file. */
export function readHeads(fs: FileSystem, directory: string): StoredHeads & { readonly damage: string[] } {
  const files = NAMES.map((name) => readStored(fs, `${directory}/${name}`));
  const [one = new Uint8Array(0), other = new Uint8Array(0)] = files;
  const [first, second] = [parseHeads(one, other), parseHeads(other, one)];
  const { carrier, heads, isFinal } = first.carrier >= second.carrier ? first : second;
  const damage = files.flatMap((bytes, i) => {
    const file = `${directory}/${NAMES[i]}`;
    if (bytes === undefined) return carrier > 0 ? [`${file} is missing or cannot be read`] : [];
    // A power failure leaves rows missing or zero.
    const bad = findBadRow(bytes, bytes.length, (row) => row.length === ROW_BYTES && row.some((byte) => byte !== 0));
    return bad === undefined ? [] : [describeDamage(file, bad, "a bad row")];
  });
  return { heads, carrier, isFinal, isComplete: first.isComplete || second.isComplete, damage };
}

/** @param spare the other copy, which stands in for bad rows */
export function parseHeads(bytes: Uint8Array, spare: Uint8Array): StoredHeads {
  const heads = new Map<number, Head>();
  let uncommitted: Row[] = [];
  let generation: number | undefined;
  let carrier = 0;
  let end = 0;
  let isFinal = false;
  for (let at = 0; at < bytes.length; at += ROW_BYTES) {
    const row = decodeRow(bytes.subarray(at)) ?? decodeRow(spare.subarray(at));
    generation ??= row?.generation;
    if (row === undefined || row.generation !== generation) break;
    uncommitted.push(row);
    if (row.kind < RowKind.commit) continue;
    for (const { head, kind } of uncommitted) {
      if (kind === RowKind.head) heads.set(head.group, head);
      else if (kind === RowKind.removed) heads.delete(head.group);
    }
    uncommitted = [];
    carrier = row.head.origin;
    end = at + ROW_BYTES;
    isFinal = row.kind === RowKind.finalCommit;
  }
  return { heads, carrier, isFinal, isComplete: end > 0 && end >= bytes.length };
}

export class HeadTable {
  readonly #heads = new Map<number, Head>();
  readonly #changed = new Set<number>();
  #carrier = 0;
  #generation = 0;
  /** The size of the files; 0 if they must be replaced. */
  #bytes = 0;
  #isSynced = true;
  #isFinal = false;
  /** The operations on the files, which go one after the other. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly fs: FileSystem,
    private readonly directory: string,
    private readonly lock: DirectoryLock,
    private readonly slackBytes: number,
  ) {}

  /** The log is durable up to this carrier. */
  update(carrier: number, changes: HeadChanges): void {
    this.#carrier = carrier;
    for (const [group, head] of changes) {
      this.#changed.add(group);
      if (head === undefined) this.#heads.delete(group);
      else this.#heads.set(group, head);
    }
  }

  /**
   * Writes the updates so far. Without a sync, they still outlive the process.
   * @throws {StorageError}
   */
  save({ sync }: { readonly sync: boolean }): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#bytes > 0 && this.#changed.size === 0 && (this.#isSynced || !sync) && !this.#isFinal) return;
      await this.lock.confirm?.();
      const hasRoom = this.#bytes > 0 && this.#bytes < GROWTH * ROW_BYTES * this.#heads.size + this.slackBytes;
      if (!hasRoom || !(await this.#append(sync))) await this.#replace();
    });
  }

  /** Notes that the log ends at the carrier. The next start replaces the files before it writes to the log. */
  finish(): Promise<void> {
    this.#isFinal = true;
    return this.save({ sync: true });
  }

  /** @returns the damage, if there is any. The next save repairs it */
  verify(): Promise<string | undefined> {
    return this.#enqueue(async () => {
      for (const name of NAMES) {
        const file = `${this.directory}/${name}`;
        await this.fs.prefetch?.(file, 0, this.#bytes);
        const bad = findBadRow(readStored(this.fs, file) ?? new Uint8Array(0), this.#bytes, () => true);
        if (bad === undefined) continue;
        this.#bytes = 0;
        return describeDamage(file, bad, "a row is bad or missing");
      }
      return undefined;
    });
  }

  /** Resolves when no operation is in flight. */
  async idle(): Promise<void> {
    await this.#queue;
  }

  #enqueue<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(operation);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  /** @returns false if the disk failed. New files do not depend on what became of these */
  async #append(sync: boolean): Promise<boolean> {
    const rows = this.#encode([...this.#changed]);
    const at = this.#bytes;
    try {
      await forBoth((name) => this.#write(name, "update", rows, at, sync));
    } catch (error) {
      if (error instanceof StorageError) return false;
      throw error;
    }
    this.#bytes = at + rows.length;
    this.#isSynced = sync;
    return true;
  }

  async #replace(): Promise<void> {
    const { directory, fs } = this;
    this.#bytes = 0;
    this.#generation = this.#carrier;
    // Files of one generation must have the same rows in the same places.
    const rows = this.#encode([...this.#heads.keys()].sort((a, b) => a - b));
    await forBoth((name) => this.#write(`${name}.new`, "create", rows, 0, true));
    for (const name of NAMES) fs.rename(`${directory}/${name}.new`, `${directory}/${name}`);
    await fs.syncFolder(directory);
    this.#bytes = rows.length;
    this.#isSynced = true;
  }

  async #write(name: string, mode: "create" | "update", rows: Uint8Array, at: number, sync: boolean): Promise<void> {
    const file = this.fs.open(`${this.directory}/${name}`, mode);
    try {
      await file.write(rows, at);
      if (sync) await file.sync();
    } finally {
      file.close();
    }
  }

  /** The rows of these groups, and a commit. */
  #encode(groups: readonly number[]): Uint8Array {
    const generation = this.#generation;
    const rows = new Uint8Array((groups.length + 1) * ROW_BYTES);
    for (const [i, group] of groups.entries()) {
      const head = this.#heads.get(group);
      const kind = head === undefined ? RowKind.removed : RowKind.head;
      encodeRow(rows.subarray(i * ROW_BYTES), { kind, head: head ?? { ...EMPTY_HEAD, group }, generation });
    }
    const kind = this.#isFinal ? RowKind.finalCommit : RowKind.commit;
    const commit = { kind, head: { ...EMPTY_HEAD, origin: this.#carrier }, generation };
    encodeRow(rows.subarray(-ROW_BYTES), commit);
    this.#changed.clear();
    return rows;
  }
}

/** Runs at the same time, and settles only when both have ended. */
async function forBoth(operation: (name: string) => Promise<void>): Promise<void> {
  for (const result of await Promise.allSettled(NAMES.map(operation))) {
    if (result.status === "rejected") throw result.reason;
  }
}

/** The offset of the first bad row below `end` that counts. */
function findBadRow(bytes: Uint8Array, end: number, counts: (row: Uint8Array) => boolean): number | undefined {
  for (let at = 0; at < end; at += ROW_BYTES) {
    const row = bytes.subarray(at, at + ROW_BYTES);
    if (decodeRow(row) === undefined && counts(row)) return at;
  }
  return undefined;
}
