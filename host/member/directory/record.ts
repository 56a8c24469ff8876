/**
 * The facts that every member keeps beside its log. A replica has them in `replica.json`, a server and a board member in `roster.json`.
 * The file is JSON, with a checksum of its `facts`. Formats 1 to 4 have the same layout: each only keeps out the releases
 * that would misread the directory.
 */

import { portableCrc32c } from "../../base/portable-crc32c.js";
import type { ComparisonPolicy } from "../../node/options.js";
import type { Decision } from "../../node/repair/verdict.js";
import { type OwnerNote, StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";

export const ROSTER_FILE = "roster.json";
const FORMAT = 4;

/** Commands by their index, each with the low word of its entry's seed, which tells it from one that replaces it. */
export type SkippedCommands = Readonly<Record<number, number>>;

/** An operator's order to resync (replica/divergence/resync.ts). The higher term wins, and then the higher number. */
export interface ResyncOrder {
  /**
   * The order's rank, which is not a Raft term. An order that is given in touch with a majority adds the present Raft
   * term plus one to the last order's rank, and any other order keeps that rank. An older record may hold a Raft term.
   */
  readonly term: number;
  readonly number: number;
  readonly from: NodeId;
  /** The members that must copy the source's state. */
  readonly differing: readonly NodeId[];
  /** The members that have yet to take a snapshot of the source's state. */
  readonly unsaved: readonly NodeId[];
}

export const NO_RESYNC: ResyncOrder = { term: 0, number: 0, from: 0, differing: [], unsaved: [] };

export interface MemberFacts {
  /** Storage ids by member id (roster.ts). */
  readonly storages: Readonly<Record<NodeId, number>>;
  /** Whether the log has ever had a durable entry. */
  readonly hasLog: boolean;
  /** A leader's log must reach this index (roster.ts): that of a recovery, or 1 if this member has met committed entries while it was empty. */
  readonly minLeaderIndex?: number;
  /** The index of the backup that this member began with. Up to there, its log counts as empty. */
  readonly restoredIndex?: number;
  /** The peer that has refused this restored directory, because it knows the member with other data (roster.ts). */
  readonly refusedBy?: NodeId;
  /** This member's address as the cluster last recorded it (address-registration.ts). */
  readonly advertised?: string;
  /** The cluster's identity, in decimal. A server has it here only if a recovery has found no node.json. */
  readonly identity?: string | undefined;
  /** The unknown ids that the list of members named when this directory was upgraded (list-check.ts). */
  readonly toleratedMembers?: readonly NodeId[];
  /** The members before a recovery, and listed ones that have joined. A program may list them after they have gone. */
  readonly formerMembers?: readonly NodeId[];
  /** The commands that fail on a replica instead of running (replica/state/skips.ts). Never empty. */
  readonly skipped?: SkippedCommands | undefined;
  /** The entries from which on METALRAFT_SKIP has turned a command off (replica/state/skip-rules.ts). Never empty. */
  readonly skipRules?: SkippedCommands | undefined;
  /** The latest resync order that a replica knows. */
  readonly resync?: ResyncOrder;
  /** The winners of the verdict on the members' states, while one is in force (node/repair/verdict.ts). */
  readonly verdict?: Decision | undefined;
}

/** Keeps the winners of verdicts in a record: see `ComparisonPolicy.decisions`. */
export function decisionsIn(
  record: Pick<MemberRecord, "facts" | "update">,
): NonNullable<ComparisonPolicy["decisions"]> {
  return {
    load: () => record.facts.verdict,
    // A write that fails is made up for by the next one.
    save: (verdict) => void record.update({ verdict }).catch(() => undefined),
  };
}

export class MemberRecord<Facts extends MemberFacts = MemberFacts> {
  /** The name of the record's file. */
  readonly name: string = ROSTER_FILE;
  /** Whether the file exists and cannot be read. Its facts are then learned again from the other members. */
  isDamaged = false;
  readonly #file: OwnerNote | undefined;
  #facts: Facts;
  #durableFacts: Facts;
  #isStaged = false;
  #writing: Promise<void> = Promise.resolve();

  /** `file` is undefined for a member in memory. */
  constructor(file: OwnerNote | undefined, initial: Facts) {
    this.#file = file;
    this.#facts = initial;
    this.#durableFacts = initial;
  }

  /** The current facts, which may not be durable yet; see {@link durable}. */
  get facts(): Facts {
    return this.#facts;
  }

  /** The facts that are durable, and so would survive a crash. A peer may act on these. */
  get durableFacts(): Facts {
    return this.#durableFacts;
  }

  /**
   * Reads the file, if there is one.
   * @throws {StorageError} if a later release wrote it in another format
   */
  load(): this {
    const text = this.#file?.read();
    const found = parseFacts<Facts>(text);
    this.isDamaged = text !== undefined && found === undefined;
    this.#facts = found ?? this.#facts;
    this.#durableFacts = this.#facts;
    return this;
  }

  /** Changes facts without a write. They become durable with the next {@link update} or {@link durable}. */
  stage(change: Partial<Facts>): void {
    this.#isStaged = true;
    this.#facts = { ...this.#facts, ...change };
  }

  /** Changes facts at once. Resolves when they are durable. */
  update(change: Partial<Facts>): Promise<void> {
    this.stage(change);
    this.#isStaged = false;
    const write = async () => {
      const facts = this.#facts;
      await this.#file?.write(format(facts));
      this.#durableFacts = facts;
    };
    this.#writing = this.#writing.then(write, write);
    return this.#writing;
  }

  /** Resolves when all changes so far are durable. A write that has failed is tried again. */
  durable(): Promise<void> {
    return this.#isStaged ? this.update({}) : this.#writing.catch(() => this.update({}));
  }

  /** Resolves when no write is in progress. */
  idle(): Promise<void> {
    return this.#writing.catch(() => undefined);
  }
}

/** The facts of a member that has never run. */
export const NO_FACTS: MemberFacts = { storages: {}, hasLog: false };

/**
 * Parses the facts in the text of a record's file.
 * @returns undefined if the file is missing or damaged
 * @throws {StorageError} if it has a later format
 */
export function parseFacts<Facts>(text: string | undefined): Facts | undefined {
  let file: { readonly format?: unknown; readonly facts?: Facts; readonly checksum?: unknown };
  try {
    file = JSON.parse(text ?? "") ?? {};
  } catch {
    return undefined;
  }
  if (typeof file.format === "number" && file.format > FORMAT) {
    throw new StorageError(
      `the member's record has format ${file.format}, and this release reads format ${FORMAT}: upgrade metalraft on this member`,
    );
  }
  return [1, 2, 3, FORMAT].includes(file.format as number) && file.checksum === checksumOf(file.facts)
    ? file.facts
    : undefined;
}

function checksumOf(facts: unknown): number {
  return portableCrc32c(new TextEncoder().encode(JSON.stringify(facts)));
}

function format(facts: MemberFacts): string {
  return `${JSON.stringify({ format: FORMAT, facts, checksum: checksumOf(facts) })}\n`;
}
