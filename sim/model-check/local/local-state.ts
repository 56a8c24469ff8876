/**
 * The state of one node as a record of words: the live part of its arena, the durable contents of its disk, the pending
 * writes with the messages that wait for them, and the history that the rules need. Renaming nodes maps records to
 * records.
 */

import { NODE_WORDS, PEER_WORDS } from "./layout.js";

/** The fixed words of a record. */
export const Local = {
  SELF: 0,
  /** Bit `1 << term` for every term that this node has led, before its crashes too. */
  LED: 1,
  DISK_TERM: 2,
  DISK_VOTE: 3,
  /** The log as it would be found after a crash. */
  DISK_TIP: 4,
  /** The log in the arena. */
  TIP: 5,
  /** Writes in flight. */
  WRITES: 6,
  /** The start of the Node's live words, which the Peers' live words and the writes in flight follow. */
  CORE: 7,
} as const;

/** Words of a write in flight before the messages that wait for it: term, vote and log as they will be, and a count. */
const WRITE_WORDS = 4;
/** Stands in for a write's message count, and says that the next write belongs to the same flush. */
const UNFINISHED = -1;

/** A pending write, as the disk's contents after it. */
export interface Write {
  term: number;
  vote: number;
  tip: number;
  /** Whether the write is the last one of its flush. */
  ends: boolean;
  /** The messages that are sent when the write is durable. */
  held: number[];
}

/** A permutation of the node ids: the node `id` becomes `names[id]`, and 0 stays 0. */
export type Renaming = Int32Array;

/** The layout of records, for a given number of peers in an arena. */
export class LocalFormat {
  /** Where the first Peer's live words begin. */
  readonly peers = Local.CORE + NODE_WORDS.live.length;
  /** Where the writes in flight begin. */
  readonly writes: number;
  readonly #role = Local.CORE + NODE_WORDS.position("role");
  readonly #term = Local.CORE + NODE_WORDS.position("term");
  readonly #commit = Local.CORE + NODE_WORDS.position("commit");
  readonly #applied = Local.CORE + NODE_WORDS.position("applied");
  readonly #durable = Local.CORE + NODE_WORDS.position("durable");
  readonly #peerId = PEER_WORDS.position("id");

  constructor(
    /** Peer records in an arena, the non-member's included, which is the last one. */
    readonly peerRecords: number,
  ) {
    this.writes = this.peers + peerRecords * PEER_WORDS.live.length;
  }

  role(words: Int32Array, start: number): number {
    return words[start + this.#role] as number;
  }
  term(words: Int32Array, start: number): number {
    return words[start + this.#term] as number;
  }
  commit(words: Int32Array, start: number): number {
    return words[start + this.#commit] as number;
  }
  applied(words: Int32Array, start: number): number {
    return words[start + this.#applied] as number;
  }
  durable(words: Int32Array, start: number): number {
    return words[start + this.#durable] as number;
  }

  /** Whether two records differ in nothing but the role, and in what a candidate knows of votes. */
  isSameButForRole(words: Int32Array, one: number, other: number): boolean {
    for (let i = 0; i < this.writes; i++) {
      if (i === this.#role || this.#isVoteKnown(i)) continue;
      if (words[one + i] !== words[other + i]) return false;
    }
    return (
      words[one + Local.WRITES] === 0 ||
      JSON.stringify(this.readWrites(words, one)) === JSON.stringify(this.readWrites(words, other))
    );
  }

  #isVoteKnown(word: number): boolean {
    const field = (word - this.peers) % PEER_WORDS.live.length;
    return word >= this.peers && word < this.writes && field === PEER_WORDS.position("vote");
  }

  /** The writes in flight of the record at `start`. */
  readWrites(words: Int32Array, start: number): Write[] {
    const writes: Write[] = [];
    let at = start + this.writes;
    for (let i = words[start + Local.WRITES] as number; i > 0; i--) {
      const [term, vote, tip, count] = words.subarray(at, at + WRITE_WORDS) as unknown as [
        number,
        number,
        number,
        number,
      ];
      at += WRITE_WORDS;
      const held = count === UNFINISHED ? [] : Array.from(words.subarray(at, at + count));
      at += held.length;
      writes.push({ term, vote, tip, ends: count !== UNFINISHED, held });
    }
    return writes;
  }

  /** Writes the writes in flight into a record; returns where it ends. */
  putWrites(record: Int32Array, writes: readonly Write[]): number {
    record[Local.WRITES] = writes.length;
    let at = this.writes;
    for (const { term, vote, tip, ends, held } of writes) {
      record[at] = term;
      record[at + 1] = vote;
      record[at + 2] = tip;
      record[at + 3] = ends ? held.length : UNFINISHED;
      at += WRITE_WORDS;
      for (const message of held) record[at++] = message;
    }
    return at;
  }

  /**
   * Renames the node ids in the record at `start`.
   * @param into receives the renamed record, from word 0 on
   * @param message the number of a message under these names
   * @param log the number of a log under these names
   * @returns the length of the renamed record
   */
  rename(
    words: Int32Array,
    start: number,
    renaming: Renaming,
    into: Int32Array,
    message: (id: number) => number,
    log: (tip: number) => number,
  ): number {
    const named = (id: number) => renaming[id] as number;
    for (let i = 0; i < this.peers; i++) into[i] = words[start + i] as number;
    into[Local.SELF] = named(words[start + Local.SELF] as number);
    into[Local.DISK_VOTE] = named(words[start + Local.DISK_VOTE] as number);
    into[Local.DISK_TIP] = log(words[start + Local.DISK_TIP] as number);
    into[Local.TIP] = log(words[start + Local.TIP] as number);
    for (const position of NODE_WORDS.ids) {
      into[Local.CORE + position] = named(words[start + Local.CORE + position] as number);
    }
    this.#renamePeers(words, start, named, into);
    const writes = this.readWrites(words, start).map((write) => ({
      ...write,
      vote: named(write.vote),
      tip: log(write.tip),
      held: write.held.map(message).sort((a, b) => a - b),
    }));
    return this.putWrites(into, writes);
  }

  /** Renames the Peer records, and sorts the members by id. Unused records and the non-member's stay in place. */
  #renamePeers(words: Int32Array, start: number, named: (id: number) => number, into: Int32Array): void {
    const width = PEER_WORDS.live.length;
    const idOf = (record: number) => named(words[start + this.peers + record * width + this.#peerId] as number);
    const order = Array.from({ length: this.peerRecords }, (_, record) => record);
    const members = order.filter((record) => record < this.peerRecords - 1 && idOf(record) !== 0);
    members.sort((a, b) => idOf(a) - idOf(b));
    for (const target of order) {
      const source = members[target] ?? target;
      for (let i = 0; i < width; i++) {
        into[this.peers + target * width + i] = words[start + this.peers + source * width + i] as number;
      }
      into[this.peers + target * width + this.#peerId] = idOf(source);
    }
  }
}
