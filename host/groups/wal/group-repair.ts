/** The repair trait of one group's storage. With it, the group's node repairs its log from its peers, as a single node does. */

import { Entry, EntryKind } from "../../core/abi.js";
import { entriesIn } from "../../core/entry.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import type { LogRepair, LogScan, PeerCopies, Salvage, Span } from "../../traits/repair.js";
import { DamageError } from "../../traits/storage.js";
import { ConfigurationTag, configurationTag } from "../heads/head.js";
import { type Chunk, sliceEntries, splitEntries } from "./chunk.js";
import type { GroupImage } from "./format.js";
import type { SharedLog } from "./shared-log.js";

/** The part of the shared log that a group's repair uses. */
export interface RepairOwner {
  readonly fileSystem: FileSystem;
  /** @throws {StorageError} if the log has failed */
  expectWritable(): SharedLog;
  /** Resolves when everything written so far is durable, and its loss would not pass for a torn write. */
  flush(): Promise<void>;
}

/** The error for a group that is known to be damaged. */
export function groupDamage({ directory }: SharedLog, group: number): DamageError {
  return new DamageError(`damage in ${directory} has hit the log of group ${group}`, directory);
}

export class GroupRepair implements LogRepair {
  /** Verifies the next chunk of the node's snapshots. Set while the node runs. */
  scrubSnapshots: (() => Promise<boolean>) | undefined;
  /** The entries fetched from peers. They are kept only in memory, and fetched again after a restart. */
  #copies: PeerCopies | undefined;

  constructor(
    private readonly owner: RepairOwner,
    private readonly group: number,
    /** The log, while the group's storage is open. */
    private readonly openLog: () => SharedLog | undefined,
  ) {}

  get isOutlier(): boolean {
    const { owner } = this;
    return owner.fileSystem.list(owner.expectWritable().directory).includes(this.#outlierName);
  }

  async setOutlier(isOutlier: boolean): Promise<void> {
    const fs = this.owner.fileSystem;
    const { directory } = this.owner.expectWritable();
    if (isOutlier) fs.open(`${directory}/${this.#outlierName}`, "create").close();
    else if (this.isOutlier) await fs.remove(`${directory}/${this.#outlierName}`);
    else return;
    await fs.syncFolder(directory);
  }

  get isDamaged(): boolean {
    return this.openLog()?.isDamaged(this.group) === true;
  }

  async salvage(): Promise<Salvage> {
    const { group, owner } = this;
    if (this.openLog() !== undefined) throw new Error(`the storage of group ${group} is open`);
    const recovery = `close group ${group} on all hosts, and call GroupHost.recover on one`;
    const ifNew = ". If the group is new, close it, and call GroupHost.confirmGroups on this host instead";
    const opened = owner.expectWritable();
    return {
      lossHint: opened.lacksGroups && !opened.has(group) ? recovery + ifNew : recovery,
      survey: async () => {
        const log = owner.expectWritable();
        return {
          ...scanImage(log.image(group)),
          suspects: [],
          copies: this.#copies,
          damage: log.isDamaged(group) ? [groupDamage(log, group).message] : [],
        };
      },
      replace: async ({ compacted, term, vote }, entries) => {
        const runs: Uint8Array[] = [];
        for await (const run of entries) runs.push(Uint8Array.from(run));
        owner.expectWritable().replace({ group, term, vote, compacted }, runs);
        this.#copies = undefined;
        await owner.flush();
      },
      keepCopies: async (runs) => {
        const chunks: Chunk[] = [];
        for await (const { bytes, first } of runs) {
          const previous = chunks.at(-1);
          const link = previous?.last === first - 1 ? { parent: previous.term } : {};
          for (const chunk of splitEntries(first, Uint8Array.from(bytes), link)) chunks.push(chunk);
        }
        this.#copies = collect(chunks);
      },
      release: () => undefined,
    };
  }

  spans(): Span[] {
    return this.openLog()?.logOf(this.group)?.spans() ?? [];
  }

  /** Does nothing: the host scrubs the shared log for all groups. */
  async scrub(): Promise<boolean> {
    return true;
  }

  paceScrubbing(scrub: () => Promise<boolean>): void {
    this.scrubSnapshots = scrub;
  }

  patch(first: number, entries: Uint8Array): void {
    this.openLog()?.logOf(this.group)?.patch(first, entries);
  }

  async rewrite(): Promise<void> {
    const log = this.owner.expectWritable();
    log.rewrite(this.group);
    await this.owner.flush();
    if (log.isDamaged(this.group)) throw groupDamage(log, this.group);
  }

  /** Does nothing: the table of heads records every entry, committed or not. */
  committed(): void {}

  get #outlierName(): string {
    return `corrupt-${this.group}`;
  }
}

function scanImage({ chunks, head }: GroupImage): Omit<LogScan, "damage" | "suspects"> {
  const { compacted, configuration: tag, isVoteKnown, last, lastTerm, term, vote } = head;
  const { configurations, read, spans } = collect(chunks);
  const tagged = configurations.findLast((entry) => entry.index <= last && configurationTag(entry) === tag);
  return {
    term,
    vote,
    isVoteKnown,
    compacted,
    head: { index: last, term: last === 0 ? 0 : lastTerm || undefined },
    spans,
    configurations: configurations.filter(({ index }) => index <= last),
    // Without one in the log, it is in a snapshot that covers the compaction point.
    lastConfiguration: tag === ConfigurationTag.none ? { index: compacted, term: 0 } : tagged,
    read,
  };
}

/** Copies the intact entries into memory, because the shared log may move them while the repair waits. */
function collect(chunks: Iterable<Chunk>): PeerCopies {
  const spans: (Span & { last: number; readonly chunks: Chunk[] })[] = [];
  const configurations: LogScan["configurations"][number][] = [];
  for (const { bytes, ...span } of chunks) {
    if (bytes === undefined) continue;
    const chunk = { ...span, bytes: Uint8Array.from(bytes) };
    const previous = spans.at(-1);
    if (previous?.term === span.term && previous.last + 1 === span.first) {
      previous.last = span.last;
      previous.chunks.push(chunk);
    } else spans.push({ ...span, chunks: [chunk] });
    for (const [i, entry] of [...entriesIn(chunk.bytes)].entries()) {
      if (entry[Entry.kind] !== EntryKind.CONFIGURATION) continue;
      configurations.push({ index: span.first + i, term: span.term, bytes: entry.subarray(Entry.size) });
    }
  }
  return { spans, configurations, read: (span, index) => entriesFrom((span as (typeof spans)[number]).chunks, index) };
}

/** @param chunks consecutive chunks, one of which contains `index` */
function entriesFrom(chunks: readonly Chunk[], index: number): Uint8Array {
  let low = 0;
  for (let high = chunks.length; high - low > 1; ) {
    const middle = (low + high) >>> 1;
    if ((chunks[middle]?.first ?? 0) <= index) low = middle;
    else high = middle;
  }
  const { bytes = new Uint8Array(0), first } = chunks[low] as Chunk;
  return sliceEntries(bytes, index - first, Number.POSITIVE_INFINITY);
}
