/**
 * The evidence is a copy of a damaged log of version 1, in the directory `damaged`. A rebuild keeps it, because the peers may be able to mend
 * its records (damaged-batch.ts). After each such success it is surveyed again, and the groups that still wait get better remains.
 *
 * It counts while the empty file `damaged-<last carrier>` exists, and goes when no group waits any more.
 */

import { concat } from "../../base/bytes.js";
import { entriesIn } from "../../core/entry.js";
import { readStored } from "../../storage/fs/bad-sectors.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { CHECKPOINT_NAME } from "../../storage/wal/checkpoint.js";
import { listSegments, segmentFile } from "../../storage/wal/segment.js";
import { survey } from "../../storage/wal/survey.js";
import type { LogSurvey, SuspectRecord } from "../../traits/repair.js";
import { StorageError } from "../../traits/storage.js";
import { HEADS_NAME, JOURNAL_NAME, readHeads } from "../heads/head-files.js";
import { readTombstones } from "../heads/tombstones.js";
import type { Chunk } from "./chunk.js";
import { DamagedBatch, type UnverifiedRun } from "./damaged-batch.js";
import { type GroupSurvey, surveyGroups } from "./group-survey.js";
import type { SharedLog } from "./shared-log.js";

const DIRECTORY = "damaged";
const MARKER = /^damaged-(\d+)$/;

/** Copies the damaged log, if peers may be able to verify more of it. Any earlier evidence goes: it is of a log before this one. */
export async function keepEvidence(
  fs: FileSystem,
  directory: string,
  log: LogSurvey,
  found: GroupSurvey,
): Promise<void> {
  await discard(fs, directory);
  if (found.isSealed || !log.suspects.some((suspect) => new DamagedBatch(suspect).runs.length > 0)) return;
  const target = `${directory}/${DIRECTORY}`;
  await fs.makeFolder(target);
  const segments = listSegments(fs, directory).numbers.map((number) => segmentFile("", number).slice(1));
  for (const name of [...segments, CHECKPOINT_NAME, HEADS_NAME, JOURNAL_NAME]) {
    const bytes = readStored(fs, `${directory}/${name}`);
    if (bytes === undefined) continue;
    const file = fs.open(`${target}/${name}`, "create");
    try {
      await file.write(bytes, 0);
      await file.sync();
    } finally {
      file.close();
    }
  }
  await fs.syncFolder(target);
  // In the copy, an unreadable last sector may pass for a torn write.
  const { head } = await survey(fs, target, 0);
  if (head.index !== log.head.index || head.term !== log.head.term) return discard(fs, directory);
  fs.open(`${directory}/${DIRECTORY}-${found.last}`, "create").close();
  await fs.syncFolder(directory);
}

async function discard(fs: FileSystem, directory: string): Promise<void> {
  const names = fs.list(directory);
  if (!names.some((name) => name.startsWith(DIRECTORY))) return;
  for (const name of names.filter((each) => MARKER.test(each))) await fs.remove(`${directory}/${name}`);
  await fs.syncFolder(directory);
  if (!names.some((name) => name.split("/")[0] === DIRECTORY)) return;
  for (const name of fs.list(`${directory}/${DIRECTORY}`)) await fs.remove(`${directory}/${DIRECTORY}/${name}`);
}

export class Evidence {
  #batches: readonly DamagedBatch[] = [];
  #found: GroupSurvey | undefined;
  /** How often each group has got better remains. */
  readonly #versions = new Map<number, number>();
  /** The groups that were removed since the start. Their tombstones may not exist yet. */
  readonly removed = new Set<number>();
  #isClosed = false;
  /** The operations on the files, which go one after the other. */
  #queue: Promise<unknown> = Promise.resolve();

  /** @param last the last carrier that the rebuild has read */
  private constructor(
    private readonly fs: FileSystem,
    private readonly log: SharedLog,
    private readonly last: number,
    private readonly onMended: (group: number) => void,
  ) {}

  /**
   * @param onMended copies of this group's entries have mended a record
   * @returns undefined if the log's directory has none
   */
  static async open(fs: FileSystem, log: SharedLog, onMended: (group: number) => void): Promise<Evidence | undefined> {
    const [last] = fs.list(log.directory).flatMap((name) => MARKER.exec(name)?.[1] ?? []);
    if (last === undefined) return undefined;
    const evidence = new Evidence(fs, log, Number(last), onMended);
    await evidence.#attempt(() => evidence.#survey());
    return evidence;
  }

  /** Whether a group that it may tell of waits for a repair. */
  get isNeeded(): boolean {
    const groups = [...this.log.groups, ...this.#batches.flatMap(({ runs }) => runs.map(({ group }) => group))];
    return groups.some((group) => this.log.remainsOf(group) !== undefined);
  }

  /** The entries of a group that are in damaged records, and that copies have confirmed. */
  confirmed(group: number): Chunk[] {
    const { last = 0, lastTerm = 0 } = this.#found?.groups.get(group)?.head ?? {};
    // A client's data must not extend a log.
    return this.#runsOf(group).flatMap(({ batch, run }) =>
      batch.confirmed(run).filter((chunk) => !run.isSearched || (chunk.last <= last && chunk.term <= lastTerm)),
    );
  }

  /** See LogSurvey.readSuspect. */
  read(group: number, index: number): Uint8Array {
    const runs = this.#runsOf(group).map(({ run }) => (index < run.first ? [] : run.entries.slice(index - run.first)));
    return concat(runs.findLast(({ length }) => length > 0) ?? []);
  }

  /**
   * The group's parts of the damaged records. Their `mend` tells whether the group has gained anything since this call.
   * @param next the index after the group's last intact entry
   */
  suspects(group: number, next: number): SuspectRecord[] {
    const gains = () => (this.#versions.get(group) ?? 0) * 2 ** 32 + this.confirmed(group).length;
    let known = gains();
    const parts = this.#runsOf(group).map(({ run }) => ({ first: run.first, length: run.to - run.from }));
    // Another group's copies may mend a record that could have hidden the end of this one.
    return (parts.length > 0 ? parts : [{ first: next, length: 0 }]).map(({ first, length }) => ({
      first,
      length,
      readAll: () => this.read(group, first),
      withBitCorrected: () => undefined,
      mend: async (copies) => {
        await this.offer(group, first, copies);
        const before = known;
        known = gains();
        return known > before;
      },
    }));
  }

  /** Tries to mend the records with these versions of a group's entries. @param copies runs that begin at `first` */
  offer(group: number, first: number, copies: readonly Uint8Array[]): Promise<void> {
    return this.#attempt(async () => {
      const entries = copies.map((run) => [...entriesIn(run)]);
      let isMended = false;
      for (const batch of this.#batches)
        if (batch.offer(group, first, entries) && (await batch.mend())) isMended = true;
      if (!isMended) return;
      await this.#survey();
      this.onMended(group);
    });
  }

  /** Resolves when no operation is in flight, and none begins any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#queue;
  }

  /** Closes it, and removes its files. */
  async discard(): Promise<void> {
    await this.close();
    await discard(this.fs, this.log.directory);
  }

  /** A repair can do without evidence that cannot be read or written. */
  #attempt(operation: () => Promise<void>): Promise<void> {
    const result = this.#queue
      .then(() => (this.#isClosed ? undefined : operation()))
      .catch((error: unknown) => {
        if (!(error instanceof StorageError)) throw error;
      });
    this.#queue = result.catch(() => undefined);
    return result;
  }

  #runsOf(group: number): { readonly batch: DamagedBatch; readonly run: UnverifiedRun }[] {
    const { origin = 0 } = this.#found?.groups.get(group)?.head ?? {};
    return this.#batches
      .filter(({ first }) => first >= origin && this.#found?.isRemoved(group, first) === false)
      .flatMap((batch) => batch.runs.filter((run) => run.group === group).map((run) => ({ batch, run })));
  }

  async #survey(): Promise<void> {
    const { fs, log } = this;
    const directory = `${log.directory}/${DIRECTORY}`;
    const underlying = await survey(fs, directory, 0);
    const table = readHeads(fs, directory);
    const tombstones = readTombstones(fs, log.directory);
    const found = await surveyGroups({ fs, directory, survey: underlying, table, tombstones });
    // The copy has lost its end.
    if (found.last < this.last) return;
    this.#found = found;
    this.#batches = underlying.suspects.map(
      (suspect) => this.#batches.find(({ first }) => first === suspect.first) ?? new DamagedBatch(suspect),
    );
    for (const [group, remains] of found.groups) {
      const present = this.removed.has(group) ? undefined : log.remainsOf(group);
      if (present === undefined || !remains.isBetterThan(present)) continue;
      const image = found.imageOf(remains);
      log.restore({ ...image, chunks: [...image.chunks] });
      this.#versions.set(group, (this.#versions.get(group) ?? 0) + 1);
    }
    if (log.lacksGroups && !found.lacksGroups) log.confirmGroups([]);
  }
}
