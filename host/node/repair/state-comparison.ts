/**
 * Compares the members' states. Checksums cannot find a state that went wrong before it was written: by a bug, or in memory.
 *
 * The leader names an index that no member can have passed: the end of its log. Each member hashes its state as of that
 * index. The leader sends the result to all. verdict.ts says which members are corrupt, and serve no reads until they
 * agree in a later round. A corrupt member notes that on its disk, because its state usually survives a restart, and
 * the leader may not know. Each member also keeps the winners, and reports them with its digest.
 *
 * A board, or a member without a digest, leads no rounds. A member whose leader does not respond leads a round itself.
 */

import { MemberRole, Role } from "../../core/abi.js";
import { decodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import type { LogRepair } from "../../traits/repair.js";
import { StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, type PeerRequests, RequestKind } from "../../transport/requests/peer-requests.js";
import type { ComparisonPolicy } from "../options.js";
import { hasRole } from "./inventory.js";
import { decodeJson, encodeJson } from "./protocol.js";
import { type Counts, RoundOrder } from "./round-order.js";
import { StateHasher, type StateHasherOptions } from "./state-hasher.js";
import {
  type Corruption,
  type Decision,
  decisionOf,
  describeVerdict,
  differingParts,
  isTieBreak,
  judge,
  NO_CORRUPTION,
  sortedIds,
} from "./verdict.js";

/** The usual interval between comparisons, in ms, and the average hashing rate that limits it for large states. */
const INTERVAL_MS = 30_000;
const BYTES_PER_MS = 1000;
/** Comparisons are at least this many times as far apart as computing a digest takes. */
const IDLE_PER_COST = 100;
/** For a member that has just started, the interval between comparisons may shrink by this factor. */
const HASTE = 16;
/** A follower expects a round within this many intervals, and a little later for each member before it. */
const PATIENCE = 1.25;
const PATIENCE_PER_RANK = 0.25;
/** The time limit of a round in ms, to which the time for hashing at the slowest expected rate is added. */
const TIMEOUT_MS = 3000;
const MIN_BYTES_PER_MS = 4000;
const BUSY_POLL_MS = 20;

type DigestListener = (digests: ReadonlyMap<NodeId, string>) => void;

interface DigestRequest {
  readonly get: "digest";
  readonly index: number;
  readonly timeout: number;
  /** The way in which the state is read. Members that differ in it are not compared: see `ComparisonPolicy.method`. */
  readonly method?: string;
}

interface Digest {
  /** Empty if the member abstains. */
  readonly text: string;
  readonly counts?: Counts;
  /** Whether the member is corrupt already. A leader that has restarted does not know that. */
  readonly isOutlier?: boolean;
  readonly decision?: Decision | undefined;
  /** Whether the member can tell the hashes of its state's parts. */
  readonly hasParts?: boolean;
}

type Parts = Readonly<Record<string, string>>;

/** The result of a comparison, as its leader sends it. `compared` are the members that took part. */
interface Announcement {
  readonly get: "nothing";
  readonly result: Corruption;
  readonly compared: readonly NodeId[];
  readonly counts: Counts;
}

type Request =
  | DigestRequest
  /** Asks for the latest result. A member sends it after its start, or when a comparison is overdue. */
  | { readonly get: "result"; readonly isOverdue?: boolean }
  /** Asks for the parts of the digest at this index. It is sent only if the digests differ. */
  | { readonly get: "parts"; readonly index: number }
  | Announcement;

export interface StateComparisonOptions extends StateHasherOptions {
  readonly policy?: ComparisonPolicy | undefined;
  readonly requests: PeerRequests;
  /** The record on disk that the node is corrupt. Without it, a restart forgets that. */
  readonly note: Pick<LogRepair, "isOutlier" | "setOutlier"> | undefined;
  /** The size of the newest snapshot. */
  readonly stateBytes: () => number;
  /** Transfers the lead to a member, or with 0 to any. It never rejects. */
  readonly handOver: (successor: NodeId) => Promise<void>;
}

export class StateComparison {
  result = NO_CORRUPTION;
  /** The index of the last round that this node took part in, if a majority has outvoted it there. */
  differedAt: number | undefined;
  /** The winners of the last verdict that this node has heard of, in any run. */
  decision: Decision | undefined;
  readonly hasher: StateHasher;
  readonly #options: StateComparisonOptions;
  readonly #order: RoundOrder;
  #announcement: Announcement | undefined;
  /** The index of the last round that has compared this node in this run. */
  #comparedAt = 0;
  /** The parts of this node's last digest. */
  #parts: { readonly index: number; readonly hashes: Parts | undefined } | undefined;
  /** One step or round runs at a time. */
  #activity: "idle" | "stepping" | "comparing" = "idle";
  /** The note on the disk that this node is corrupt. */
  #note: "absent" | "present" | "changing" = "absent";
  /** Whether this node has had a result since it started. */
  #hasResult = false;
  #isRoundWanted = true;
  #lastRound = Number.NEGATIVE_INFINITY;
  /** The index of the last round that this node has led. */
  #lastIndex = 0;

  constructor(options: StateComparisonOptions) {
    this.#options = options;
    this.hasher = new StateHasher(options);
    this.#order = new RoundOrder(`${options.context.id}/${options.context.core.plan.incarnation}`);
    options.requests.handle(RequestKind.DIGEST, (bytes, from) => this.#respond(decodeJson(bytes), from));
  }

  get isCorrupt(): boolean {
    return this.result.outliers.includes(this.#options.context.id);
  }

  /** Loads the record of whether this node is corrupt. Call it once the storage is open. */
  load(): void {
    const { context, note, policy } = this.#options;
    this.decision = policy?.decisions?.load();
    this.#note = note?.isOutlier === true ? "present" : "absent";
    if (this.#note === "absent" || this.isCorrupt) return;
    this.result = { index: 0, outliers: [context.id], disputed: [] };
    const message = `the state of node ${context.id} differed from the others' before its start, so it serves no reads until it agrees`;
    context.notice({ kind: "corrupt", message: policy === undefined ? message : `${message}: ${policy.explain()}` });
  }

  /** Forgets the last result. If the note on the disk cannot be removed now, the next step tries again. */
  clear(): void {
    this.result = NO_CORRUPTION;
    this.differedAt = undefined;
    this.#announcement = undefined;
    this.#decide(undefined);
    this.#save().catch(() => undefined);
  }

  /** Takes a peer's word for a tie-break that this node has missed. Unless it has won, it serves nothing for now. */
  learn(decision: Decision): void {
    const { id } = this.#options.context;
    if (this.isCorrupt || decision.index <= this.#comparedAt) return;
    // A crash may have come between the record of this very decision and the note.
    if (decision.index < (this.decision?.index ?? 0)) return;
    const hasWon = decision.winners?.includes(id) === true;
    this.#isRoundWanted ||= !hasWon || this.decision === undefined;
    if (hasWon) this.#decide(decision);
    else this.#adopt({ ...decision, outliers: [id], disputed: [] });
  }

  /** Leads or follows a comparison when one is due. Call this about once a second. */
  async step(): Promise<void> {
    const { core } = this.#options.context;
    await this.#save();
    if (this.#activity !== "idle" || core.leader === 0 || !this.#options.context.running) return;
    this.#activity = "stepping";
    try {
      if (core.role === Role.LEADER) await this.#lead();
      else if (core.applied === core.commit) await this.#follow();
    } finally {
      this.#activity = "idle";
    }
  }

  /** Leads a round that begins after this call. Resolves with whether all members have taken part. */
  async compareNow(onDigests?: DigestListener): Promise<boolean> {
    const { context, runtime } = this.#options;
    while (this.#activity !== "idle" && context.running)
      await new Promise<void>((resolve) => runtime.after(BUSY_POLL_MS, resolve));
    if (!context.running) return false;
    this.#activity = "comparing";
    try {
      return await this.#round(onDigests);
    } finally {
      this.#activity = "idle";
    }
  }

  async #lead(): Promise<void> {
    const { context, handOver, policy } = this.#options;
    if (this.#isDue()) await this.#round();
    // Until the next round, a member that has missed its verdict would serve, or pass off a tie-break as certain.
    else if (this.#announcement !== undefined)
      this.#announce(this.#announcement, sortedIds(this.result.outliers, this.decision?.largestGroup ?? []));
    // Its responses to writes come from the wrong state. A replica picks its successor itself.
    if (!this.isCorrupt || context.core.role !== Role.LEADER || policy?.isCorrupt !== undefined) return;
    const isVoter = (id: NodeId) => (context.core.rolesOf(id) & MemberRole.VOTER) !== 0;
    await handOver(this.decision?.largestGroup?.find(isVoter) ?? 0);
  }

  #announce(announcement: Announcement, members: readonly NodeId[]): void {
    for (const member of members) if (member !== this.#options.context.id) void this.#ask(member, announcement);
  }

  #isDue(): boolean {
    const { context, policy } = this.#options;
    const elapsed = context.now() - this.#lastRound;
    if (this.#isRoundWanted) return elapsed >= this.#pace() / HASTE;
    const interval = Math.max(INTERVAL_MS, this.#pace());
    if (this.result !== NO_CORRUPTION || policy?.followsSnapshots(this.#size()) !== true) return elapsed >= interval;
    const maxInterval = policy.maxInterval?.(this.#size()) ?? Number.POSITIVE_INFINITY;
    return context.core.snapshotIndex > this.#lastIndex || elapsed >= Math.max(interval, maxInterval);
  }

  /** Asks the leader for the result, after the start and when a round is overdue. */
  async #follow(): Promise<void> {
    const { context } = this.#options;
    const { core, id } = context;
    const rank = this.#members().findIndex((member) => member.id === id);
    const patience = (PATIENCE + PATIENCE_PER_RANK * rank) * Math.max(INTERVAL_MS, this.#pace());
    if (this.#hasResult && context.now() - this.#lastRound < patience) return;
    const { leader } = core;
    const lastRound = this.#lastRound;
    const result = await this.#ask(leader, { get: "result", isOverdue: this.#hasResult });
    // The result of a round that has ended meanwhile is newer.
    if (!context.running || this.#lastRound !== lastRound) return;
    if (result !== undefined) {
      this.#lastRound = context.now();
      this.#adopt(result);
    } else if (core.leader === leader && rank >= 0) await this.#round();
  }

  /** The shortest time between two rounds that the size of the state allows, in ms. */
  #pace(): number {
    return Math.max(this.#size() / BYTES_PER_MS, this.hasher.cost * IDLE_PER_COST);
  }

  #size(): number {
    return Math.max(this.hasher.bytes, this.#options.stateBytes());
  }

  #members(): readonly MemberInfo[] {
    const { core } = this.#options.context;
    return core.members === 0 ? [] : decodeConfiguration(core.configuration).members;
  }

  /** @returns whether all members that hold a state have taken part */
  async #round(onDigests?: DigestListener): Promise<boolean> {
    const { context, policy } = this.#options;
    const { core, id } = context;
    const isLeader = core.role === Role.LEADER;
    const members = this.#members();
    const holders = members.filter((member) => !hasRole(member, MemberRole.WITNESS)).map((member) => member.id);
    if (isLeader && holders.length <= 1 && this.result === NO_CORRUPTION && this.decision === undefined) return true;
    this.#isRoundWanted &&= !isLeader;
    this.#lastIndex = core.last;
    const method = policy?.method?.() ?? "";
    const request = {
      get: "digest",
      index: core.last,
      timeout: Math.ceil(TIMEOUT_MS + this.#size() / MIN_BYTES_PER_MS + 2 * this.hasher.cost),
      ...(method !== "" && { method }),
    } as const;
    const counts = this.#order.countRound();
    const responses = new Map<NodeId, Digest>();
    const ask = async (member: NodeId) => {
      const digest = await (member === id ? this.#countedDigest(request) : this.#ask<Digest>(member, request));
      Object.assign(counts, digest?.counts);
      if (digest?.text) responses.set(member, digest);
    };
    await Promise.all(holders.map(ask));
    const digests = new Map([...responses].map(([member, { text }]) => [member, text]));
    const parts = new Set(digests.values()).size > 1 ? await this.#findParts(request.index, responses) : [];
    this.#lastRound = context.now();
    onDigests?.(digests);
    const learners = members.filter((member) => !hasRole(member, MemberRole.VOTER)).map((member) => member.id);
    const rule = policy?.rule?.() ?? "majority";
    const round = { index: request.index, digests, members: holders, learners, rule, trusted: policy?.trusted?.() };
    // The only state is the right one.
    const verdict = judge(holders.length > 1 ? this.#earlierVerdict(responses) : NO_CORRUPTION, round);
    const result = parts.length > 0 ? { ...verdict, parts } : verdict;
    const compared = digests.size >= Math.min(2, holders.length) ? holders.filter((each) => digests.has(each)) : [];
    const announcement = { get: "nothing", result, compared, counts } as const;
    this.#receive(announcement);
    // A follower that has compared nothing may be cut off, and know less than the others.
    if (!isLeader && compared.length === 0) return false;
    const everybody = members.map((member) => member.id);
    this.#announce(announcement, everybody);
    return compared.length === holders.length;
  }

  /** The verdict before a round, as far as this node and those that take part remember it. */
  #earlierVerdict(responses: ReadonlyMap<NodeId, Digest>): Corruption {
    const { disputed, index, outliers } = this.result;
    const noted = [...responses].flatMap(([member, { isOutlier }]) => (isOutlier === true ? member : []));
    const decisions = [this.decision, ...[...responses.values()].map(({ decision }) => decision)];
    const [latest] = decisions.flatMap((each) => each ?? []).sort((one, other) => other.index - one.index);
    return { ...this.result, ...latest, index, disputed, outliers: sortedIds(outliers, noted) };
  }

  /** Names the parts in which the states of a round differ. One member with each state is asked. */
  async #findParts(index: number, responses: ReadonlyMap<NodeId, Digest>): Promise<string[]> {
    const { id } = this.#options.context;
    const byState = new Map(
      [...responses].flatMap(([member, { hasParts, text }]) => (hasParts ? [[text, member]] : [])),
    );
    const ask = (member: NodeId) =>
      member === id ? this.#partsAt(index) : this.#ask<Parts | null>(member, { get: "parts", index });
    const states = await Promise.all([...byState.values()].map(ask));
    return differingParts(states.filter((state) => state !== null && state !== undefined));
  }

  #partsAt(index: number): Parts | null {
    return (this.#parts?.index === index && this.#parts.hashes) || null;
  }

  async #respond(request: Request, from: NodeId): Promise<Uint8Array> {
    const { core, running } = this.#options.context;
    if (!running) throw new Error("the node is not running");
    if (request.get === "result") {
      this.#isRoundWanted ||= request.isOverdue !== true && core.rolesOf(from) !== 0;
      return encodeJson(this.result);
    }
    if (from !== core.leader && core.rolesOf(from) === 0) throw new Error(`node ${from} is not a member`);
    if (request.get === "digest") return encodeJson(await this.#countedDigest(request));
    if (request.get === "parts") return encodeJson(this.#partsAt(request.index));
    this.#receive(request);
    return encodeJson(null);
  }

  /** Adopts the result of a round, unless it is outdated. */
  #receive(announcement: Announcement): void {
    const { compared, counts, result } = announcement;
    const { context } = this.#options;
    if (!this.#order.passes(counts, compared.includes(context.id))) return;
    this.#lastRound = context.now();
    this.#announcement = announcement;
    this.#adopt(result, compared);
  }

  /** Sends a request to a member; undefined if it does not answer. */
  async #ask<T = Corruption>(member: NodeId, request: Request): Promise<T | undefined> {
    const { electionTimeout } = this.#options.context.core.plan;
    // A verdict waits for the parts.
    const timeout = request.get === "digest" ? request.timeout : request.get === "parts" ? electionTimeout : TIMEOUT_MS;
    try {
      return decodeJson<T>(
        await this.#options.requests.request(member, RequestKind.DIGEST, encodeJson(request), { timeout }),
      );
    } catch (error) {
      if (error instanceof PeerRequestError) return undefined;
      throw error;
    }
  }

  async #countedDigest(request: DigestRequest): Promise<Digest> {
    const { index, method = "", timeout } = request;
    const { policy } = this.#options;
    const text = await (method === (policy?.method?.() ?? "") ? this.hasher.hashAt(index, timeout, method) : undefined);
    if (text === undefined) return { text: "" };
    const { decision, isCorrupt: isOutlier } = this;
    const hashes = policy?.parts?.();
    this.#parts = { index, hashes };
    return { text, counts: this.#order.countDigest(), isOutlier, decision, ...(hashes && { hasParts: true }) };
  }

  /** Brings the note on the disk up to date. If the disk fails, the next step tries again. */
  async #save(): Promise<void> {
    const { isCorrupt } = this;
    const [before, wanted] = [this.#note, isCorrupt ? "present" : "absent"] as const;
    if (before === wanted || before === "changing") return;
    this.#note = "changing";
    try {
      await this.#options.note?.setOutlier(isCorrupt);
      this.#note = wanted;
    } catch (error) {
      this.#note = before;
      if (!(error instanceof StorageError)) throw error;
    }
  }

  #decide(decision: Decision | undefined): void {
    const textOf = (each: Decision | undefined) => `${each?.winners}/${isTieBreak(each)}`;
    if (textOf(decision) !== textOf(this.decision)) this.#options.policy?.decisions?.save(decision);
    this.decision = decision;
  }

  /** @param compared the members that took part in the round, if it has just ended */
  #adopt(result: Corruption, compared: readonly NodeId[] = []): void {
    const { context, policy } = this.#options;
    if (!context.running) return;
    const { id } = context;
    const { disputed, index, largestGroup } = result;
    // A leader that has restarted does not know who is corrupt.
    const remains = this.isCorrupt && (!compared.includes(id) || disputed.includes(id));
    const outliers = sortedIds(result.outliers, remains ? [id] : []);
    const isNews = `${outliers}/${disputed}` !== `${this.result.outliers}/${this.result.disputed}`;
    const differs = outliers.length + disputed.length > 0;
    if (compared.includes(id)) {
      this.#comparedAt = index;
      this.differedAt = outliers.includes(id) && largestGroup === undefined ? index : undefined;
    }
    // A leader that has restarted may know no winners either, until it has compared.
    if (compared.length > 0 || result.winners !== undefined) this.#decide(decisionOf(result));
    this.#hasResult = true;
    this.result = differs ? { ...result, outliers } : NO_CORRUPTION;
    policy?.onResult?.([...outliers, ...disputed], compared);
    if (!isNews) return;
    this.#save().catch((error: unknown) => context.fail(`node ${id} stopped while it checked its data`, error));
    const hint = policy?.explain() ?? (outliers.length > 0 ? "replace it" : undefined);
    const message = `${describeVerdict(this.result)}${hint ? `: ${hint}` : ""}`;
    context.notice(
      differs ? { kind: "corrupt", message } : { kind: "states-agree", message: "the members' states agree again" },
    );
  }
}
