/** The intact parts of a damaged node's log and snapshots: its own inventory, and the data that it offers to its peers. */

import { concat } from "../../base/bytes.js";
import { decodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import { entriesIn } from "../../core/entry.js";
import { type KeptSnapshot, splitImage } from "../../storage/snapshot/image.js";
import type { SnapshotInfo, SnapshotStore } from "../../storage/snapshot/store.js";
import type { IndexRange, LogScan, Salvage, Span } from "../../traits/repair.js";
import { DamageError } from "../../traits/storage.js";
import { compare, contains, type Inventory, newest } from "./inventory.js";
import { CHUNK_BYTES, type Holdings, readChunk } from "./protocol.js";

export class Salvaged implements Holdings {
  readonly own: Inventory;
  /** Whether the node's log is bounded by a snapshot's index, which is committed, while the term there is unknown. */
  readonly endsAtSnapshot: boolean;
  /** Whether more damage was found since the files were read. */
  isStale = false;

  private constructor(
    readonly log: LogScan,
    private readonly store: SnapshotStore | undefined,
    private readonly snapshots: Snapshots,
    private readonly initialMembers: readonly MemberInfo[],
  ) {
    const { damaged, headers, intact } = snapshots;
    const commit = Math.max(log.compacted, ...damaged.keys(), ...intact.map(({ index }) => index));
    const { bound, endsAtSnapshot } = boundOf(log, headers, commit);
    this.endsAtSnapshot = endsAtSnapshot;
    this.own = {
      term: Math.max(log.term, newest(headers).term),
      isLeader: false,
      isRunning: false,
      commit,
      bound,
      spans: spansOf(log, headers),
      snapshots: intact.map(({ bytes, index, term }) => ({ bytes, index, term })),
      ...configurationOf(log, intact, initialMembers),
    };
  }

  /**
   * Reads all files.
   * @param stored the indexes of the snapshots, newest first
   */
  static async read(
    salvage: Pick<Salvage, "survey">,
    store: SnapshotStore | undefined,
    stored: readonly number[],
    initialMembers: readonly MemberInfo[],
  ): Promise<Salvaged> {
    const snapshots: Snapshots = { intact: [], headers: [], damaged: new Map() };
    for (const index of stored) if (store !== undefined) await examine(store, index, snapshots);
    return new Salvaged(await salvage.survey(stored[0] ?? 0), store, snapshots, initialMembers);
  }

  /** A copy with an exact bound on the log, if `entries` are those of its corrupt last record; otherwise undefined. */
  endingWith(entries: Uint8Array): Salvaged | undefined {
    const { initialMembers, log, snapshots, store } = this;
    return log.lastRecord?.identify(entries) === true ? new Salvaged(log, store, snapshots, initialMembers) : undefined;
  }

  /** The vote in the inventory's term; undefined if it is unknown. */
  get vote(): number | undefined {
    if (!this.log.isVoteKnown) return undefined;
    // A snapshot may reach the disk before its term does. A vote is not sent before it is durable.
    return this.own.term === this.log.term ? this.log.vote : 0;
  }

  /** One sentence for each damaged region. */
  get damage(): string[] {
    return [...this.log.damage, ...this.snapshots.damaged.values()];
  }

  get damagedSnapshots(): number[] {
    return [...this.snapshots.damaged.keys()];
  }

  async inventory(): Promise<Inventory> {
    return this.own;
  }

  /** Lets every peer read the data, because the configuration may be among the damage. */
  admits(): boolean {
    return true;
  }

  async entries(index: number, term: number): Promise<Uint8Array> {
    const span = this.log.spans.findLast((one) => contains(one, index) && one.term === term);
    if (span === undefined) throw new Error(`entry ${index} is not here`);
    const runs: Uint8Array[] = [];
    let bytes = 0;
    for (const run of this.read({ first: index, last: span.last, term: span.term })) {
      runs.push(run);
      bytes += run.length;
      if (bytes >= CHUNK_BYTES) break;
    }
    return concat(runs);
  }

  /**
   * Runs of exactly these entries, from the log or from the peers' copies.
   * @throws {DamageError} if they have gone bad
   */
  *read({ first, last, term }: IndexRange & { readonly term: number }): Generator<Uint8Array> {
    const { copies } = this.log;
    const isWanted = (span: Span) => span.term === term && contains(span, first) && contains(span, last);
    const source = copies === undefined || this.log.spans.some(isWanted) ? this.log : copies;
    const span = source.spans.findLast(isWanted) as Span;
    for (let index = first; index <= last; ) {
      const entries = [...entriesIn(this.#watch(() => source.read(span, index)))].slice(0, last + 1 - index);
      index += entries.length;
      yield concat(entries);
    }
  }

  async snapshot(index: number, offset: number, isWitness: boolean): Promise<Uint8Array> {
    const found = this.snapshots.intact.find((snapshot) => snapshot.index === index);
    if (found === undefined || this.store === undefined) throw new Error(`snapshot ${index} is not here`);
    if (isWitness) return found.configuration;
    return readChunk(this.store, index, offset).catch((error: unknown) => {
      this.isStale ||= error instanceof DamageError;
      throw error;
    });
  }

  #watch(read: () => Uint8Array): Uint8Array {
    try {
      return read();
    } catch (error) {
      this.isStale ||= error instanceof DamageError;
      throw error;
    }
  }
}

/** The latest position that the node can have acknowledged. Where its term is lost, the highest possible one counts. */
function boundOf(log: LogScan, headers: readonly SnapshotInfo[], commit: number) {
  // A snapshot from a leader may have been acknowledged, whatever the log says.
  const head = commit > log.head.index ? { index: commit, term: undefined } : log.head;
  const isAtSnapshot = head.term === undefined && head.index === commit;
  const term = isAtSnapshot ? termAt(headers, commit) : head.term;
  const isLogEmpty = log.head.index <= log.compacted;
  const isExact = term !== undefined && (log.head.term !== undefined || isLogEmpty);
  const highestTerm = log.isVoteKnown ? log.term : Number.MAX_SAFE_INTEGER;
  return {
    bound: newest([{ index: head.index, term: isExact ? term : highestTerm }, ...headers]),
    endsAtSnapshot: isAtSnapshot && term === undefined && isLogEmpty,
  };
}

/** The log's spans. A span that follows a snapshot learns its parent's term from that snapshot's header. */
function spansOf(log: LogScan, headers: readonly SnapshotInfo[]): Inventory["spans"] {
  return [...log.spans, ...lostStarts(log)].map(({ first, followsSnapshot = false, isLost = false, ...span }) => {
    const parent = span.parent ?? (followsSnapshot ? termAt(headers, first - 1) : undefined);
    return { first, last: span.last, term: span.term, parent, followsSnapshot, isLost };
  });
}

/** The latest configuration in the intact data, and whether the damage may hide a later one. */
function configurationOf(log: LogScan, intact: readonly KeptSnapshot[], initialMembers: readonly MemberInfo[]) {
  const fromSnapshots = intact.map(({ configuration, index, term }) => ({ index, term, bytes: configuration }));
  const known = [...log.configurations, ...(log.copies?.configurations ?? []), ...fromSnapshots];
  const [latest] = known.sort((a, b) => compare(b, a));
  const { lastConfiguration: last } = log;
  const isLast = last !== undefined && latest !== undefined && compare(last, latest) === 0;
  const members = latest === undefined ? initialMembers : decodeConfiguration(latest.bytes).members;
  return {
    configuration: { index: latest?.index ?? 0, members },
    mayHideConfiguration: !isLast && (last === undefined || last.index > newest(intact).index),
  };
}

function termAt(headers: readonly SnapshotInfo[], index: number): number | undefined {
  return headers.find((header) => header.index === index)?.term;
}

/** The starts of terms that the intact entries do not show, as spans without data. */
function lostStarts({ spans, termStarts = [] }: LogScan): Span[] {
  const shown = new Set(spans.flatMap(({ first, parent, term }) => (parent === undefined ? [] : `${first} ${term}`)));
  const lost = termStarts.filter(({ first, term }) => !shown.has(`${first} ${term}`));
  return lost.map((start) => ({ ...start, last: start.first, isLost: true }));
}

interface Snapshots {
  readonly intact: KeptSnapshot[];
  /** The snapshots with an intact header, even if the rest is damaged. */
  readonly headers: SnapshotInfo[];
  /** The reason for each damaged snapshot, by index. */
  readonly damaged: Map<number, string>;
}

async function examine(store: SnapshotStore, index: number, { damaged, headers, intact }: Snapshots): Promise<void> {
  try {
    const { bytes, term } = (await store.info?.(index)) ?? (await store.load(index));
    headers.push({ bytes, index, term });
    const configuration = splitImage(await readChunk(store, index, 0))?.configuration.slice();
    if (configuration === undefined) throw new DamageError(`the snapshot of index ${index} has no configuration`);
    for (let offset = CHUNK_BYTES; offset < bytes; offset += CHUNK_BYTES) await readChunk(store, index, offset);
    intact.push({ bytes, configuration, index, term });
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    damaged.set(index, error.message);
  }
}
