/**
 * The evidence is a copy of a damaged log of version 1, in the directory `damaged`. A rebuild keeps it, because the peers may be able to mend
 * its records (damaged-batch.ts). After each such success it is surveyed again, and the groups that still wait get better remains.
 *
 * It counts while the empty file `damaged-<last carrier>` exists, and goes when no group waits any more.
 */

import { readStored } from "../../storage/fs/bad-sectors.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { align, digestOf, type Versions } from "../../storage/mending/reassembly.js";
import { CHECKPOINT_NAME } from "../../storage/wal/checkpoint.js";
import { listSegments, segmentFile } from "../../storage/wal/segment.js";
import { survey } from "../../storage/wal/survey.js";
import type { DamagedRegion, Fragment, LogSurvey } from "../../traits/repair.js";
import { StorageError } from "../../traits/storage.js";
import { HEADS_NAME, JOURNAL_NAME, readHeads } from "../heads/head-files.js";
import { readTombstones } from "../heads/tombstones.js";
import { Carriers } from "./carriers.js";
import type { Chunk } from "./chunk.js";
import { DamagedBatch, fragmentsOf, type SoundRun, type UnverifiedRun } from "./damaged-batch.js";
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
  if (found.isSealed || log.regions.length === 0) return;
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
  readonly #improvements = new Map<number, number>();
  /** The other hosts' fragments of each group, by their digests. */
  readonly #copies = new Map<number, Map<string, Fragment>>();
  /** Each group's copies, aligned with its runs. */
  readonly #aligned = new Map<number, Versions>();
  /** Each group's appends outside the damaged records. */
  readonly #sound = new Map<number, SoundRun[]>();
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

  /**
   * The group's parts of the damaged records, as one region for each. Their `mend` tells whether the group has gained anything since this call.
   * @param next the index after the group's last intact entry
   */
  regions(group: number, next: number): DamagedRegion[] {
    const gains = () => (this.#improvements.get(group) ?? 0) * 2 ** 32 + this.confirmed(group).length;
    let known = gains();
    const fragments = fragmentsOf(group, this.#batchesOf(group), this.#sound.get(group) ?? []);
    // Another group's copies may mend a record that could have hidden the end of this one.
    return (fragments.length > 0 ? fragments : [{ first: next, bytes: new Uint8Array(0) }]).map((fragment) => ({
      first: fragment.first,
      next: fragment.next,
      length: fragment.bytes.length,
      read: () => fragment,
      mend: async (copies) => {
        await this.offer(group, copies);
        const before = known;
        known = gains();
        return known > before;
      },
    }));
  }

  /** Tries to mend the records with the other hosts' fragments of a group's log. */
  offer(group: number, copies: readonly Fragment[]): Promise<void> {
    return this.#attempt(async () => {
      const known = this.#copies.get(group) ?? new Map<string, Fragment>();
      this.#copies.set(group, known);
      const { size } = known;
      for (const copy of copies.filter(({ source }) => source !== undefined)) {
        const key = digestOf([copy]);
        if (known.has(key)) continue;
        known.set(key, copy);
        for (const batch of this.#batches) batch.compare(group, copy);
      }
      if (known.size === size) return;
      this.#aligned.delete(group);
      let isMended = false;
      for (const batch of this.#batches.filter(({ runs }) => runs.some((run) => run.group === group)))
        if (await batch.mend((each) => this.#versionsOf(each))) isMended = true;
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

  #versionsOf(group: number): Versions {
    const copies = this.#copies.get(group)?.values() ?? [];
    const own = () => fragmentsOf(group, this.#batches, this.#sound.get(group) ?? []);
    const versions = this.#aligned.get(group) ?? align([...own(), ...copies]);
    this.#aligned.set(group, versions);
    return versions;
  }

  /** The damaged batches since the group's creation. */
  #batchesOf(group: number): DamagedBatch[] {
    const { origin = 0 } = this.#found?.groups.get(group)?.head ?? {};
    return this.#batches.filter(({ first }) => first >= origin && this.#found?.isRemoved(group, first) === false);
  }

  #runsOf(group: number): { readonly batch: DamagedBatch; readonly run: UnverifiedRun }[] {
    return this.#batchesOf(group).flatMap((batch) =>
      batch.runs.filter((run) => run.group === group).map((run) => ({ batch, run })),
    );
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
    const { regions, suspects } = underlying;
    this.#batches = regions.map(
      (region) =>
        new DamagedBatch(
          region,
          suspects.find(({ first }) => first === region.first),
        ),
    );
    this.#sound.clear();
    for (const [carrier, record] of new Carriers(underlying, directory).all()) {
      if (record.type !== "append") continue;
      const runs = this.#sound.get(record.group) ?? [];
      this.#sound.set(record.group, runs);
      for (const { bytes, first, last } of record.chunks)
        if (bytes !== undefined) runs.push({ carrier, first, next: last + 1 });
    }
    for (const [group, copies] of this.#copies)
      for (const copy of copies.values()) for (const batch of this.#batches) batch.compare(group, copy);
    for (const [group, remains] of found.groups) {
      const present = this.removed.has(group) ? undefined : log.remainsOf(group);
      if (present === undefined || !remains.isBetterThan(present)) continue;
      const image = found.imageOf(remains);
      log.restore({ ...image, chunks: [...image.chunks] });
      this.#improvements.set(group, (this.#improvements.get(group) ?? 0) + 1);
    }
    if (log.lacksGroups && !found.lacksGroups) log.confirmGroups([]);
  }
}
