/**
 * The format of the table of heads. It is a sequence of rows (head.ts): first all groups, and then the groups that each batch of the log
 * has changed. Each of these parts ends with a row whose origin is the last envelope so far:
 *
 *     commit     the log is durable up to the envelope
 *     final      the same, and no later batch was reported durable
 *     pending    no later batch was reported durable, and a crash may have torn this one
 *
 * The next batch's rows replace a final or pending row with a commit. The envelope of the first part is the generation of the files.
 *
 *     heads.journal    page 0, page 0, page 1, page 1, ...    written beside each batch
 *     heads            page 0, page 1, ...                    up to a recent commit, which is final after a clean stop
 */

import { PAGE_BYTES, readStored } from "../../storage/fs/bad-sectors.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { describeDamage } from "../../storage/wal/errors.js";
import { decodeRow, type Head, ROW_BYTES, RowKind } from "./head.js";

export const HEADS_NAME = "heads";
export const JOURNAL_NAME = "heads.journal";
/** The name of a second copy of `heads`, which only directories without a journal have. */
export const OBSOLETE_NAME = "heads.copy";

/** The changes that one batch of the log makes to the groups' heads. The removals apply first. */
export interface HeadChanges {
  /** The batch's last envelope. */
  readonly envelope: number;
  readonly removed: readonly number[];
  readonly heads: readonly Head[];
}

export interface StoredHeads {
  /** Each group's head as of `envelope`. */
  readonly heads: ReadonlyMap<number, Head>;
  /** The log was durable up to this envelope. 0 if there is no table. */
  readonly envelope: number;
  /** The batch after `envelope`, which may or may not have been reported durable. */
  readonly pending: HeadChanges | undefined;
  /** Whether the table has every batch that was reported durable. */
  readonly isComplete: boolean;
}

/** Reads the table of heads without changing any file. `damage` has one sentence for each damaged file. */
export function readHeads(fs: FileSystem, directory: string): StoredHeads & { readonly damage: string[] } {
  const names = [HEADS_NAME, JOURNAL_NAME];
  const files = names.map((name) => readStored(fs, `${directory}/${name}`));
  const table = parseHeads(files[0], files[1]);
  const mayBeMissing = table.envelope === 0 || fs.list(directory).includes(OBSOLETE_NAME);
  const damage = files.flatMap((bytes, i) => {
    const file = `${directory}/${names[i]}`;
    if (bytes === undefined) return mayBeMissing ? [] : [`${file} is missing or cannot be read`];
    const bad = findBadRow(bytes, names[i] === JOURNAL_NAME);
    return bad === undefined ? [] : [describeDamage(file, bad, "a bad row")];
  });
  return { ...table, damage };
}

/** Parses the table of heads. It takes each row from any of its three copies. */
export function parseHeads(
  plain: Uint8Array = new Uint8Array(0),
  journal: Uint8Array = new Uint8Array(0),
): StoredHeads {
  const rowsAt = (at: number) => {
    const twin = at + at - (at % PAGE_BYTES);
    const copies = [journal.subarray(twin), journal.subarray(twin + PAGE_BYTES), plain.subarray(at)];
    return copies.flatMap((bytes) => decodeRow(bytes) ?? []);
  };
  const parse = (generation: number): StoredHeads => {
    const heads = new Map<number, Head>();
    let envelope = 0;
    let batch: { removed: number[]; heads: Head[] } = { removed: [], heads: [] };
    for (let at = 0; ; at += ROW_BYTES) {
      const rows = rowsAt(at).filter((row) => row.generation === generation);
      if (rows[0] === undefined) return { heads, envelope, pending: undefined, isComplete: false };
      const { head, kind } = rows[0];
      if (kind === RowKind.head) batch.heads.push(head);
      else if (kind === RowKind.removed) batch.removed.push(head.group);
      if (kind < RowKind.commit) continue;
      // Copies differ here after a torn write, or if one lags. The statement of each is true.
      const changes = { ...batch, envelope: head.origin };
      if (rows.every((row) => row.kind === RowKind.pending))
        return { heads, envelope, pending: changes, isComplete: true };
      applyChanges(heads, changes);
      envelope = changes.envelope;
      if (rows.some((row) => row.kind !== RowKind.commit))
        return { heads, envelope, pending: undefined, isComplete: true };
      batch = { removed: [], heads: [] };
    }
  };
  // A crash may have kept one file from being replaced.
  const tables = [...new Set(rowsAt(0).map(({ generation }) => generation))].map(parse);
  const [newest] = tables.sort((a, b) => b.envelope - a.envelope || Number(b.isComplete) - Number(a.isComplete));
  return newest ?? parse(0);
}

export function applyChanges(heads: Map<number, Head>, changes: HeadChanges): void {
  for (const group of changes.removed) heads.delete(group);
  for (const head of changes.heads) heads.set(head.group, head);
}

/** Lays out rows as the journal has them: each page twice, and the last one filled with zeros. */
export function doublePages(rows: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(2 * PAGE_BYTES * Math.ceil(rows.length / PAGE_BYTES));
  for (let at = 0; at < rows.length; at += PAGE_BYTES) {
    const page = rows.subarray(at, at + PAGE_BYTES);
    bytes.set(page, 2 * at);
    bytes.set(page, 2 * at + PAGE_BYTES);
  }
  return bytes;
}

/** Finds the first damaged row. A power failure leaves rows missing or zero, which counts only in earlier writes. */
function findBadRow(bytes: Uint8Array, isJournal: boolean): number | undefined {
  const rows = Array.from({ length: Math.floor(bytes.length / ROW_BYTES) }, (_, i) => {
    const at = i * ROW_BYTES;
    const row = bytes.subarray(at, at + ROW_BYTES);
    const position = isJournal ? Math.floor(at / (2 * PAGE_BYTES)) * PAGE_BYTES + (at % PAGE_BYTES) : at;
    return { at, position, kind: decodeRow(row)?.kind, isZero: row.every((byte) => byte === 0) };
  });
  const commits = rows.filter(({ kind }) => kind === RowKind.commit);
  // One write to the file `heads` may have several commits.
  const settled = commits.at(isJournal ? -1 : 0)?.position ?? 0;
  return rows.find(({ isZero, kind, position }) => kind === undefined && (!isZero || position <= settled))?.at;
}
