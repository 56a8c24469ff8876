/**
 * Compares the members' states. Checksums cannot find a state that went wrong before it was written: by a bug, or in memory.
 *
 * The leader names an index that no member can have passed: the end of its log. Each member hashes its state as of that index. The leader
 * sends the result to all. verdict.ts says which members are outliers, and serve no reads until they agree in a later round.
 * An outlier notes that on its disk, because its state usually survives a restart, and the leader may not know. Each
 * member also keeps the winners, and reports them with its digest.
 *
 * A board, or a member without a digest, leads no rounds. A member whose leader does not respond leads a round itself.
 */

import { createSha256 } from "../../base/system.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import { MemberRole, Role } from "../../core/abi.js";
import { decodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import type { LogRepair } from "../../traits/repair.js";
import { StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, type PeerRequests, RequestKind } from "../../transport/requests/peer-requests.js";
import type { NodeContext } from "../context.js";
import type { ComparisonPolicy } from "../options.js";
import type { Runtime } from "../runtime.js";
import { hasRole } from "./inventory.js";
import { decodeJson, encodeJson } from "./protocol.js";
import { type Counts, RoundOrder } from "./round-order.js";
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

/** The state as of one moment, in pieces. If reading it fails, the node abstains from that round. */
export type State = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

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
  /** Whether the member is an outlier already. A leader that has restarted does not know that. */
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

export interface StateComparisonOptions {
  readonly policy?: ComparisonPolicy | undefined;
  readonly context: NodeContext;
  readonly requests: PeerRequests;
  readonly runtime: Runtime;
  readonly slicer: TimeSlicer;
  readonly state: () => State;
  /** The record on disk that the node is an outlier. Without it, a restart forgets that. */
  readonly note: Pick<LogRepair, "isOutlier" | "setOutlier"> | undefined;
  /** Whether the machine's state is exactly that after the core's last applied entry. */
  readonly isSettled: () => boolean;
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
  readonly #options: StateComparisonOptions;
  readonly #order: RoundOrder;
  /** The state includes the commands up to this index, at least in part. */
  #begun = 0;
  /** The digest that waits for its index. */
  #wanted: { readonly index: number; settle(state?: State): void } | undefined;
  #announcement: Announcement | undefined;
  /** The index of the last round that has compared this node in this run. */
  #comparedAt = 0;
  /** The parts of this node's last digest. */
  #parts: { readonly index: number; readonly hashes: Parts | undefined } | undefined;
  #isHashing = false;
  #isBusy = false;
  /** Whether the disk says that this node is an outlier, and whether that is being changed. */
  #isNoted = false;
  #isNoting = false;
  /** Whether this node has had a result since it started. */
  #hasResult = false;
  #isRoundWanted = true;
  #lastRound = Number.NEGATIVE_INFINITY;
  /** The index of the last round that this node has led. */
  #lastIndex = 0;
  /** The size of the state, and the ms that its last digest took. */
  #bytes = 0;
  #cost = 0;

  constructor(options: StateComparisonOptions) {
    this.#options = options;
    this.#order = new RoundOrder(`${options.context.id}/${options.context.core.plan.incarnation}`);
    options.requests.handle(RequestKind.DIGEST, (bytes, from) => this.#respond(decodeJson(bytes), from));
  }

  get isOutlier(): boolean {
    return this.result.outliers.includes(this.#options.context.id);
  }

  /** Loads the record of whether this node is an outlier. Call it once the storage is open. */
  load(): void {
    const { context, note, policy } = this.#options;
    this.decision = policy?.decisions?.load();
    this.#isNoted = note?.isOutlier === true;
    if (!this.#isNoted || this.isOutlier) return;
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

  /** Takes a peer's word for a tie-break that this node has missed. It then serves nothing until it is compared. */
  learn(decision: Decision): void {
    const { id } = this.#options.context;
    if (this.isOutlier || decision.index <= this.#comparedAt || decision.winners?.includes(id) !== false) return;
    if (decision.index <= (this.decision?.index ?? 0)) return;
    this.#isRoundWanted = true;
    this.#adopt({ ...decision, outliers: [id], disputed: [] });
  }

  /** Call this before the machine applies the command at `index`, so that a waiting digest can read the state first. */
  applying(index: number): void {
    if (this.#wanted !== undefined && index > this.#wanted.index) this.#wanted.settle(this.#readState());
    this.#begun = index;
  }

  /** Call this when a snapshot replaces the state up to `index`. A waiting digest is given up. */
  covered(index: number): void {
    this.#wanted?.settle();
    this.#begun = index;
  }

  /** Reads the state for a waiting digest once its index is applied. Call this after each flush. */
  settle(): void {
    const { context, isSettled } = this.#options;
    if (this.#wanted !== undefined && context.core.applied >= this.#wanted.index && isSettled())
      this.#wanted.settle(this.#readState());
  }

  stop(): void {
    this.#wanted?.settle();
  }

  /** Leads or follows a comparison when one is due. Call this about once a second. */
  async step(): Promise<void> {
    const { core } = this.#options.context;
    await this.#save();
    if (this.#isBusy || core.leader === 0 || !this.#options.context.running) return;
    this.#isBusy = true;
    try {
      if (core.role === Role.LEADER) await this.#lead();
      else if (core.applied === core.commit) await this.#follow();
    } finally {
      this.#isBusy = false;
    }
  }

  /** Leads a round that begins after this call. Resolves with whether all members have taken part. */
  async compareNow(onDigests?: DigestListener): Promise<boolean> {
    const { context, runtime } = this.#options;
    while (this.#isBusy && context.running) await new Promise<void>((resolve) => runtime.after(BUSY_POLL_MS, resolve));
    if (!context.running) return false;
    this.#isBusy = true;
    try {
      return await this.#round(onDigests);
    } finally {
      this.#isBusy = false;
    }
  }

  async #lead(): Promise<void> {
    const { context, handOver, policy } = this.#options;
    if (this.#isDue()) await this.#round();
    // An outlier that has missed its verdict would serve until the next round.
    else if (this.#announcement !== undefined) this.#announce(this.#announcement, this.result.outliers);
    // Its responses to writes come from the wrong state. A replica picks its successor itself.
    if (!this.isOutlier || context.core.role !== Role.LEADER || policy?.isCorrupt !== undefined) return;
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
    return Math.max(this.#size() / BYTES_PER_MS, this.#cost * IDLE_PER_COST);
  }

  #size(): number {
    return Math.max(this.#bytes, this.#options.stateBytes());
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
      timeout: Math.ceil(TIMEOUT_MS + this.#size() / MIN_BYTES_PER_MS + 2 * this.#cost),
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
    const text = await this.#digest(request);
    if (text === undefined) return { text: "" };
    const { decision, isOutlier } = this;
    const hashes = this.#options.policy?.parts?.();
    this.#parts = { index: request.index, hashes };
    return { text, counts: this.#order.countDigest(), isOutlier, decision, ...(hashes && { hasParts: true }) };
  }

  /** The digest of the state at an index; undefined if the node reads it by another method, is past it, or does not reach it in time. */
  async #digest({ index, method = "", timeout }: DigestRequest): Promise<string | undefined> {
    const { context, policy, runtime } = this.#options;
    if (method !== (policy?.method?.() ?? "")) return undefined;
    if (this.#isHashing || Math.max(this.#begun, context.core.snapshotIndex) > index) return undefined;
    this.#wanted?.settle();
    return new Promise((resolve) => {
      const settle = (found?: State) => {
        cancel();
        this.#wanted = undefined;
        resolve(found && this.#hash(found, method));
      };
      const cancel = runtime.after(timeout, settle);
      this.#wanted = { index, settle };
      this.settle();
    });
  }

  /** Takes the first piece during the call, because a generator may copy the state only then. */
  async #hash(state: State, method: string): Promise<string | undefined> {
    const { context, slicer } = this.#options;
    this.#isHashing = true;
    try {
      const hash = createSha256();
      let bytes = 0;
      const begun = context.now();
      for await (const piece of state) {
        hash.update(piece);
        bytes += piece.length;
        if (!slicer.hasTime()) await slicer.next();
        if (!context.running) return undefined;
      }
      this.#bytes = bytes;
      this.#cost = context.now() - begun;
      return method + hash.digest().join();
    } catch {
      return undefined;
    } finally {
      this.#isHashing = false;
    }
  }

  #readState(): State | undefined {
    try {
      return this.#options.state();
    } catch {
      return undefined;
    }
  }

  /** Brings the note on the disk up to date. If the disk fails, the next step tries again. */
  async #save(): Promise<void> {
    const { isOutlier } = this;
    if (this.#isNoted === isOutlier || this.#isNoting) return;
    this.#isNoting = true;
    try {
      await this.#options.note?.setOutlier(isOutlier);
      this.#isNoted = isOutlier;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
    } finally {
      this.#isNoting = false;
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
    // A leader that has restarted knows no outliers.
    const remains = this.isOutlier && (!compared.includes(id) || disputed.includes(id));
    const outliers = sortedIds(result.outliers, remains ? [id] : []);
    const isNews = `${outliers}/${disputed}` !== `${this.result.outliers}/${this.result.disputed}`;
    const isCorrupt = outliers.length + disputed.length > 0;
    if (compared.includes(id)) {
      this.#comparedAt = index;
      this.differedAt = outliers.includes(id) && largestGroup === undefined ? index : undefined;
    }
    // A leader that has restarted may know no winners either, until it has compared.
    if (compared.length > 0 || result.winners !== undefined) this.#decide(decisionOf(result));
    this.#hasResult = true;
    this.result = isCorrupt ? { ...result, outliers } : NO_CORRUPTION;
    policy?.onResult?.([...outliers, ...disputed], compared);
    if (!isNews) return;
    this.#save().catch((error: unknown) => context.fail(`node ${id} stopped while it checked its data`, error));
    const hint = policy?.explain() ?? (outliers.length > 0 ? "replace it" : undefined);
    const message = `${describeVerdict(this.result)}${hint ? `: ${hint}` : ""}`;
    context.notice(
      isCorrupt ? { kind: "corrupt", message } : { kind: "states-agree", message: "the members' states agree again" },
    );
  }
}
