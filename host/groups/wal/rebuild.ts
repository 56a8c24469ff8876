/**
 * Replaces a damaged shared log with an intact one, and needs no peer for that. A group that has lost nothing gets an ordinary checkpoint.
 * Any other gets its remains, and its node repairs them from its peers when it starts. docs/adr/R38-repair-of-groups.md argues the rules.
 */

import { entriesIn } from "../../core/entry.js";
import type { LogSurvey, Salvage, Span, SuspectRecord } from "../../traits/repair.js";
import { type Run, selectRun } from "./chunk.js";
import { foreignLog } from "./errors.js";
import {
  CARRIER_TERM,
  decodeRecord,
  type GroupRecord,
  isCarrier,
  LACKS_GROUPS,
  RecordEncoder,
  rescueRecord,
} from "./format.js";
import { MAX_CARRIER } from "./head.js";
import type { StoredHeads } from "./head-table.js";
import { Remains } from "./remains.js";

/** Records that are read before other work continues. */
const RECORDS_PER_TICK = 1024;
/** The survey bounds the entries in damaged bytes by this size. */
const MIN_ENTRY_BYTES = 16;

export interface RebuildOptions {
  readonly directory: string;
  readonly salvage: Salvage;
  readonly table: StoredHeads;
  /** Lets other work run. */
  readonly pause: () => Promise<void>;
}

/**
 * @returns one sentence for each damaged region
 * @throws {StorageError} if this is not the log of a group host, or the disk fails. The old log is still there then
 */
export async function rebuild({ directory, pause, salvage, table }: RebuildOptions): Promise<readonly string[]> {
  const survey = await salvage.survey(0);
  const carriers = new Carriers(survey, directory);
  const found = new GroupSurvey(table, survey.compacted + 1);
  let count = 0;
  for (const [carrier, record] of carriers.all()) {
    found.take(record, carrier);
    if (++count % RECORDS_PER_TICK === 0) await pause();
  }
  const isForeign = ({ first }: SuspectRecord) => !isCarrier(survey.readSuspect(first));
  if (count === 0 && table.carrier === 0 && (survey.term > CARRIER_TERM || survey.suspects.some(isForeign))) {
    throw foreignLog(directory, survey.compacted + 1, "is not a record of a group");
  }
  // The new carriers follow all that the table may name.
  const compacted = Math.max(found.last, table.carrier);
  if (compacted > MAX_CARRIER) throw foreignLog(directory, compacted, "has an impossible index");
  found.end(carriers.upperBound);
  const encoder = new RecordEncoder();
  const read = (run: Run) => {
    const record = carriers.at(run.carrier);
    return selectRun(record !== undefined && "chunks" in record ? record.chunks : [], run);
  };
  function* records() {
    let next = compacted + 1;
    for (const remains of found.groups.values()) {
      const { head, isExact, note } = remains;
      for (const record of encoder.image({ head, note, isExact, chunks: remains.chunks(read) }, next)) {
        next++;
        yield record;
      }
    }
  }
  await salvage.replace(
    { term: CARRIER_TERM, vote: found.lacksGroups ? LACKS_GROUPS : survey.vote, compacted },
    records(),
  );
  return survey.damage;
}

/** The readable records of a damaged log, by the index of their carriers. */
class Carriers {
  /** No carrier had a higher index. */
  readonly upperBound: number;
  readonly #spans: readonly Span[];
  /** The carriers of damaged records that a seal or a corrected bit identifies. */
  readonly #rescued = new Map<number, GroupRecord>();

  constructor(
    private readonly survey: LogSurvey,
    private readonly directory: string,
  ) {
    this.#spans = survey.spans;
    /** The carrier after the previous suspect if all of that was rescued, and the survey's bound up to there. */
    let previous = { next: 0, bound: 0 };
    for (const suspect of survey.suspects) {
      const { first, length } = suspect;
      let next = first;
      let bytes = 0;
      const sealed = rescueBySeals(survey.readSuspect(first), first);
      for (const record of sizeOf(sealed) === length ? sealed : (rescueByChecksum(suspect, sealed) ?? sealed)) {
        if (this.#spanOf(next) !== undefined) break;
        this.#rescued.set(next++, record);
        bytes += record.size;
      }
      if (bytes < length) continue;
      const bound = (first === previous.next ? previous.bound : first - 1) + Math.floor(length / MIN_ENTRY_BYTES);
      previous = { next, bound };
    }
    // If only these suspects have raised the bound, their carriers tell where the log ends.
    const { index, term } = survey.head;
    this.upperBound = term === undefined && index === previous.bound && index > 0 ? previous.next - 1 : index;
  }

  /** In ascending order. */
  *all(): Generator<[number, GroupRecord]> {
    const rescued = [...this.#rescued.keys()].map((carrier) => ({ first: carrier, last: carrier }));
    for (const { first, last } of [...this.#spans, ...rescued].sort((a, b) => a.first - b.first)) {
      for (let carrier = Math.max(first, this.survey.compacted + 1); carrier <= last; ) {
        const from = carrier;
        for (const record of this.#from(carrier)) yield [carrier++, record];
        if (carrier === from || carrier > MAX_CARRIER)
          throw foreignLog(this.directory, from, "has an impossible index");
      }
    }
  }

  at(carrier: number): GroupRecord | undefined {
    return this.#from(carrier).next().value;
  }

  /** One or more records. */
  *#from(carrier: number): Generator<GroupRecord, undefined> {
    const span = this.#spanOf(carrier);
    if (span === undefined) yield this.#rescued.get(carrier) as GroupRecord;
    for (const entry of span === undefined ? [] : entriesIn(this.survey.read(span, carrier))) {
      const record = decodeRecord(entry);
      if (typeof record === "string") throw foreignLog(this.directory, carrier, record);
      yield record;
    }
  }

  #spanOf(carrier: number): Span | undefined {
    return this.#spans.find(({ first, last }) => first <= carrier && carrier <= last);
  }
}

/** The carriers of a damaged record, up to the first one without a seal: a wrong length there leads into a client's data. */
function rescueBySeals(entries: Uint8Array, first: number): GroupRecord[] {
  const records: GroupRecord[] = [];
  for (const entry of entriesIn(entries)) {
    const record = rescueRecord(entry, first + records.length);
    if (record?.size !== entry.length) break;
    records.push(record);
  }
  return records;
}

/**
 * All carriers of a damaged record, if one flipped bit explains its checksum and they are well-formed then. That identifies the groups'
 * entries, but only a seal vouches for their contents.
 * @param sealed its first carriers, from the bytes as they are. A wrong correction within an entry would pass the entry's checksum too
 */
function rescueByChecksum(suspect: SuspectRecord, sealed: readonly GroupRecord[]): GroupRecord[] | undefined {
  const records: GroupRecord[] = [];
  for (const entry of entriesIn(suspect.withBitCorrected() ?? new Uint8Array(0))) {
    const record = sealed[records.length] ?? withoutContents(decodeRecord(entry));
    if (record === undefined) return undefined;
    records.push(record);
  }
  return sizeOf(records) === suspect.length ? records : undefined;
}

function withoutContents(record: GroupRecord | string): GroupRecord | undefined {
  if (typeof record === "string") return undefined;
  if (!("chunks" in record)) return record;
  return { ...record, chunks: record.chunks.map((chunk) => ({ ...chunk, bytes: undefined })) };
}

function sizeOf(records: readonly GroupRecord[]): number {
  return records.reduce((sum, { size }) => sum + size, 0);
}

/** Collects the remains of all groups from the records and the gaps between them. */
class GroupSurvey {
  readonly groups = new Map<number, Remains>();
  /** Whether a gap may hide all records of a group. */
  lacksGroups = false;
  #hasPassedTable = false;

  constructor(
    private readonly table: StoredHeads,
    private next: number,
  ) {}

  /** The index of the last carrier so far. */
  get last(): number {
    return this.next - 1;
  }

  take(record: GroupRecord, carrier: number): void {
    this.#skipTo(carrier);
    this.next++;
    if (record.type === "removed") this.groups.delete(record.group);
    else this.#remainsOf(record.group).take(record, carrier);
  }

  /** @param upperBound no carrier had a higher index, according to the underlying log */
  end(upperBound: number): void {
    const { carrier, isFinal } = this.table;
    if (isFinal && this.last <= carrier) this.#skipTo(carrier + 1);
    // If the table proves the bound wrong, nothing says where the log ended.
    else this.#skipTo(upperBound < carrier ? Number.POSITIVE_INFINITY : upperBound + 1);
  }

  /** The carriers from the next one up to this one, exclusive, are lost. */
  #skipTo(carrier: number): void {
    const { table } = this;
    if (!this.#hasPassedTable && carrier > table.carrier) {
      for (const group of this.groups.keys()) if (!table.heads.has(group)) this.groups.delete(group);
      for (const head of table.heads.values()) this.#remainsOf(head.group).adopt(head);
      this.next = Math.max(this.next, table.carrier + 1);
      this.#hasPassedTable = true;
    }
    if (carrier <= this.next) return;
    // A group's first write is a hard state, so a complete table names every group that has reported anything durable.
    const hidesVotes = !table.isComplete;
    for (const remains of this.groups.values()) remains.gap({ hidesVotes });
    this.lacksGroups ||= hidesVotes && this.#hasPassedTable;
    this.next = carrier;
  }

  #remainsOf(group: number): Remains {
    const remains = this.groups.get(group) ?? new Remains(group);
    this.groups.set(group, remains);
    return remains;
  }
}
