/**
 * Keeps out a member that returns without its data. Raft cannot: such a member could vote twice in a term, or elect a leader that lacks what it had
 * acknowledged.
 *
 * A member draws a storage id at its first start, and members keep each other's. A member with an empty log takes no part in Raft until it has
 * asked every member that it can reach, none knows another id for it, and a majority has stored this one. It goes on asking the others. So the loss is
 * noticed at once if any member that knows is up, and otherwise when the first of them returns.
 *
 * A majority of empty members may only have lost their disks. So a new cluster needs all of its listed members, with
 * equal lists (first-list.ts). A majority is enough only for a member that has seen that its cluster has begun.
 *
 * Raft elects a leader with all committed entries only if a majority has them. After an edit of the list of members, or after a recovery, a majority
 * may be empty. So an empty member that meets the data notes how long a leader's log must be, and helps no candidate with a shorter one.
 *
 * That does not stop members that have restored an old backup, because their logs are not empty. They store a refusal
 * instead, and so found no cluster while the member that knows them is down.
 */

import { sleep, succeeds } from "../base/runtime.js";
import { decodeData, encodeData } from "../machine/codec.js";
import type { NodeId } from "../traits/transport.js";
import { identitiesMatch } from "../transport/cluster-identity.js";
import { PeerRequestError, RequestKind } from "../transport/requests/peer-requests.js";
import { ask, type ClusterContext, type RequestContext, serve } from "./context.js";
import { compareLists, type FirstList, missingMembersNotice } from "./first-list.js";
import type { MemberNotice } from "./notices.js";
import { RESTORE_HINT, RestoreGuard } from "./restore-guard.js";
import { HOST_OF_GROUPS, type RosterSubject, subjectOf } from "./roster-subject.js";
import { drawStorageId, newStorages, provesLoss, type Storages, UNNAMED_STORAGE } from "./storage-ids.js";

/** A peer that may lack peer requests counts as mute after this many without a response, in one election timeout. */
const MAX_SILENT_REQUESTS = 3;

/** The election timeouts for which a majority waits for the other listed members, before it reports them. */
const QUIET_TIMEOUTS = 3;

/** The longest pause between two attempts to connect, in ms. It is below the election timeout, which an empty founder waits for a call. */
export const MAX_REDIAL_MS = 800;

/** A member's response to a DESCRIBE request, with the storage ids that it knows. */
interface Description {
  readonly storages: Storages;
  /**
   * The members of the responder's cluster, if it knows of a committed entry, or has a log and does not list the
   * sender.
   */
  readonly members?: readonly NodeId[] | undefined;
  /** The index that a leader's log must reach. Sent only with `members`, if they include the member that asked. */
  readonly minLeaderIndex?: number | undefined;
  /** The cluster's identity, for transports that compare none. */
  readonly identity?: bigint;
  /** The responder's initial members, until its log has a configuration. */
  readonly firstList?: FirstList | undefined;
  /** Whether the responder takes part, and may elect a leader. A Raft message would not prove that: it may be old. */
  readonly hasBegun?: boolean;
}

/** A host of groups in the place of a node. It has peers, but no log and no list of members of its own. */
export type HostView = RequestContext["node"] & { members(): readonly { readonly id: NodeId }[] };

export interface RosterContext extends Omit<ClusterContext, "node" | "runtime" | "transport"> {
  readonly node: ClusterContext["node"] | HostView;
  readonly runtime: Pick<ClusterContext["runtime"], "after" | "now" | "random" | "timeOfDay">;
  readonly transport: Pick<ClusterContext["transport"], "isOpen">;
}

export interface RosterOptions {
  /** Whether this member is added to a running cluster. */
  readonly joins: boolean;
  /** Whether the member has its cluster's identity, which it gets only after a commit. */
  hasIdentity(): boolean;
  /** The identity that this member tells its peers. It may be provisional. */
  readonly identity?: () => bigint;
  /** Whether a leader accepts an empty directory for a learner, which no majority relies on. */
  readonly readmitsLearners?: boolean;
  /** Whether a peer may be up and never respond: a board. */
  readonly mayBeMute?: ((peer: NodeId) => boolean) | undefined;
}

/** The operations by which the roster reads and changes the member's phase (lifecycle.ts). */
export interface Admission {
  /** Whether this run has founded a cluster of one, and has added no peer yet. */
  isFounding(): boolean;
  admit(): void;
  /** Stops the member, because it must never take part. */
  refuse(): void;
}

const REFUSED_RESTORE_HINT =
  "The option restore has filled its directory from a backup, and the member stays out until that directory is " +
  `emptied. To go back to the backup, and lose all later commands, ${RESTORE_HINT}`;

const REPLACE_HINT = "with join and replaces (metalraft replace)";
/** A member with data refuses the changed list, so this is safe even if the cluster has begun after all. */
const FIRST_START_HINT =
  "If the cluster has never completed its first start, there is nothing to join: put the new id in place of the old " +
  "one in the members (--member) of all, and restart them";

/** Thrown when a member starts with the id of an existing member, but without that member's data. */
export class LostDataError extends Error {
  override readonly name = "LostDataError";
  constructor(id: NodeId, evidence: string, howToReplace = REPLACE_HINT) {
    super(
      `member ${id} has run before, and its data is gone: ${evidence}. Under the same id it could undo acknowledged ` +
        "commands. Start it with its data directory, or empty this directory and let a new id take the member's " +
        `place: ${howToReplace}`,
    );
  }
}

export class Roster {
  readonly #context: RosterContext;
  readonly #subject: RosterSubject;
  readonly #options: RosterOptions;
  readonly #admission: Admission;
  readonly #restore: RestoreGuard;
  /** The members that have stored this member's storage id. */
  readonly #confirmed = new Set<NodeId>();
  /** The members that keep no storage ids. They count as confirmed, until a request shows that they have been upgraded. */
  readonly #mute = new Set<NodeId>();
  /** The peers that have had another first list. Their requests cause none in return, or the two would never pause. */
  readonly #differing = new Set<NodeId>();
  /** The peers that have last said that they have no data, and still wait for the cluster's first start. */
  readonly #waitingPeers = new Set<NodeId>();
  /** For each peer, the controller that aborts the request in flight to it. */
  readonly #asking = new Map<NodeId, AbortController>();
  /** The latest sender of a Raft message. If this member does not know it, it has no configuration or an outdated one, and the sender decides. */
  #caller: NodeId | undefined;
  /** The cluster's true members, while this member refuses a wrong list of them. */
  #announced: readonly NodeId[] | undefined;
  /** Aborted to end the pause between two rounds of requests. */
  #wake = new AbortController();
  /** Whether the log was empty at the start; undefined until {@link begin}. */
  #log: "empty" | "present" | undefined;
  /** Whether a peer that confirmed this member has said that the cluster has begun. */
  #hasMetCluster = false;
  /** The time since which this member holds up peers that have confirmed it. */
  #waitingSince: number | undefined;
  /** The messages of the notices so far. Each round finds their causes again. */
  readonly #reported = new Set<string>();

  constructor(context: RosterContext, options: RosterOptions, admission: Admission) {
    const { node, signal } = context;
    this.#context = context;
    this.#subject = "status" in node ? subjectOf(node) : HOST_OF_GROUPS;
    this.#options = options;
    this.#admission = admission;
    this.#restore = new RestoreGuard(context, options.identity);
    signal.addEventListener("abort", () => {
      this.#wake.abort();
      for (const request of this.#asking.values()) request.abort();
      void this.#noteLog();
    });
    serve<Storages, Description>(context, RequestKind.DESCRIBE, (storages, from) => this.#describe(storages, from));
  }

  /** Whether this member has restored a backup, and its cluster has no final identity yet. */
  get isRestoring(): boolean {
    return this.#restore.isActive;
  }

  unreachable(peer: NodeId, reason: string | undefined): void {
    this.#restore.unreachable(peer, reason);
    this.#asking.get(peer)?.abort();
  }

  /** Notes that the closed gate has dropped a Raft message of this peer, so that the peer is asked soon. */
  calledBy(peer: NodeId): void {
    if (peer !== this.#caller) this.hurry();
    this.#caller = peer;
  }

  /** Ends the pause before the next round of requests to the peers. */
  hurry(): void {
    this.#wake.abort();
  }

  /**
   * Checks the directory at the start, and draws a storage id if `isNew`, which means that the log is empty.
   * @throws {LostDataError}
   */
  async begin(isNew: boolean): Promise<void> {
    const { id, record, runtime } = this.#context;
    this.#log = isNew ? "empty" : "present";
    const { hasLog, refusedBy, storages } = record.facts;
    // A recovery from this directory ends the restore, and so the refusal.
    if (refusedBy !== undefined && this.isRestoring) return this.#refuse(refusedBy);
    if (!isNew) return;
    if (hasLog) throw new LostDataError(id, "its directory has no log any more");
    await record.update({ storages: { ...storages, [id]: storages[id] ?? drawStorageId(runtime) } });
  }

  /**
   * Asks the peers that have not confirmed yet, and admits this member to Raft if enough have.
   * @throws {LostDataError}
   */
  async round(peers: readonly NodeId[] = this.peers()): Promise<void> {
    const { id, record, transport } = this.#context;
    this.#wake = new AbortController();
    const callers =
      transport.isOpen || this.#caller === undefined || peers.includes(this.#caller) ? [] : [this.#caller];
    // While this member waits for all, one that has confirmed it may meet them.
    const isWaiting = !transport.isOpen && !this.#hasBegun;
    const open = [...peers, ...callers].filter(
      (peer) => !this.isSettled(peer) || (isWaiting && this.#confirmed.has(peer)),
    );
    const known = await Promise.all(open.map((peer) => this.#confirm(peer)));
    // Only now, because a leader among them may have accepted this directory.
    const peer = open.find((_, at) => provesLoss(known[at], record.facts.storages[id], this.#isNew));
    if (peer !== undefined) return this.#refuse(peer);
    this.#restore.check(peers);
    const hasMajority = peers.length > 0 && 2 * (this.#confirmed.size + this.#mute.size + 1) > peers.length + 1;
    const silent = peers.filter((peer) => !this.isSettled(peer));
    const missing = this.#hasBegun ? [] : silent;
    const holdsUpOthers = this.#subject.holdsUpPeers({ bySome: silent.length < peers.length, byMajority: hasMajority });
    if ((hasMajority && missing.length === 0) || callers.some((peer) => this.isSettled(peer))) this.#admission.admit();
    else if (holdsUpOthers) this.#reportMissing(silent);
  }

  /**
   * Keeps asking the members that have not confirmed this one's storage id, until this member stops.
   * @throws {LostDataError}
   */
  async run(): Promise<void> {
    const { electionTimeout, heartbeat, record, runtime, signal } = this.#context;
    for (let ms = heartbeat; !signal.aborted; ms = Math.min(2 * ms, electionTimeout)) {
      await this.round();
      if (signal.aborted) return;
      await this.#noteLog();
      const wake = this.#wake.signal;
      const isComplete = record.facts.hasLog && this.isKnownToAll;
      if (isComplete && !wake.aborted) await new Promise((resolve) => wake.addEventListener("abort", resolve));
      else await sleep(runtime, ms, wake);
    }
  }

  /** In place of {@link begin}: makes these peers ask this member, and tells them the cluster's true members. */
  async announce(members: readonly NodeId[], peers: readonly NodeId[]): Promise<void> {
    const { electionTimeout, runtime, signal } = this.#context;
    this.#announced = members;
    for (const peer of peers) void ask(this.#context, peer, RequestKind.DESCRIBE, {});
    await sleep(runtime, 2 * electionTimeout, signal);
  }

  /** Whether this member and each one that keeps storage ids have stored each other's. */
  get isKnownToAll(): boolean {
    return this.peers().every((peer) => this.isSettled(peer));
  }

  /** Whether a peer has stored this member's storage id, or keeps none. */
  isSettled(peer: NodeId): boolean {
    return this.#confirmed.has(peer) || this.#mute.has(peer);
  }

  /** The other members. */
  peers(): NodeId[] {
    const { id, node } = this.#context;
    return node.members().flatMap((member) => (member.id === id ? [] : [member.id]));
  }

  /** Whether a peer responds with the identity of another cluster. */
  async isForeign(peer: NodeId): Promise<boolean> {
    const found = await ask<Description>(this.#context, peer, RequestKind.DESCRIBE, {});
    return found?.identity !== undefined && !identitiesMatch(this.#restore.identity(), found.identity);
  }

  get #isNew(): boolean {
    return this.#log === "empty";
  }

  /** Whether the cluster is known to have begun: this member has a log, joins, or has met data or an admitted peer. */
  get #hasBegun(): boolean {
    const hasMetData = (this.#context.record.facts.minLeaderIndex ?? 0) > 0;
    return !this.#isNew || this.#options.joins || hasMetData || this.#hasMetCluster;
  }

  /** The storage ids that this member sends to its peers. */
  get #storages(): Storages {
    const { id, record } = this.#context;
    return this.#log !== undefined ? { [id]: UNNAMED_STORAGE, ...record.facts.storages } : record.facts.storages;
  }

  /** Stops this member, because a peer knows it with other data. It always throws a {@link LostDataError}. */
  async #refuse(peer: NodeId): Promise<never> {
    const { id, record, signal } = this.#context;
    this.#admission.refuse();
    if (this.isRestoring && !signal.aborted) await record.update({ refusedBy: peer }).catch(() => undefined);
    const evidence = `member ${peer} knows this id with a different data directory`;
    if (this.#subject.replaceHint !== undefined) throw new LostDataError(id, evidence, this.#subject.replaceHint);
    if (this.isRestoring)
      throw new LostDataError(id, evidence, `${REPLACE_HINT}, and without restore. ${REFUSED_RESTORE_HINT}`);
    const mayBeFirstStart = !this.#options.joins && this.#waitingPeers.has(peer);
    throw new LostDataError(id, evidence, mayBeFirstStart ? `${REPLACE_HINT}. ${FIRST_START_HINT}` : REPLACE_HINT);
  }

  #reportMissing(missing: readonly NodeId[]): void {
    const { electionTimeout, id, runtime, transport } = this.#context;
    this.#waitingSince ??= runtime.now();
    if (!transport.isOpen && runtime.now() - this.#waitingSince >= QUIET_TIMEOUTS * electionTimeout)
      this.#report(missingMembersNotice(id, missing, this.isRestoring));
  }

  #report(notice: MemberNotice): void {
    if (!this.#reported.has(notice.message)) this.#context.notice(notice);
    this.#reported.add(notice.message);
  }

  async #noteLog(): Promise<void> {
    const { record } = this.#context;
    const durable = this.#subject.durableIndex();
    if (this.#log !== undefined && !record.facts.hasLog && durable > (record.facts.restoredIndex ?? 0))
      await record.update({ hasLog: true }).catch(() => undefined);
  }

  async #describe(theirs: Storages, from: NodeId): Promise<Description> {
    const { record, transport } = this.#context;
    const { hasIdentity, readmitsLearners } = this.#options;
    if (readmitsLearners === true) await this.#readmit(from, theirs[from]);
    // A mere question must not wait for the disk: meanwhile, the sender could found a second cluster.
    if (this.#announced === undefined && Object.keys(theirs).length > 0) await this.#merge(theirs, from);
    this.#mute.delete(from);
    if (!this.#confirmed.has(from) && !this.#differing.has(from)) this.#wake.abort();
    const log = this.#subject.summarizeLog(from, hasIdentity());
    if (log === undefined) return { storages: this.#storages, hasBegun: transport.isOpen };
    const { firstList, lastIndex } = log;
    const members = this.#announced ?? log.members;
    const minLeaderIndex = members?.includes(from) === true ? record.facts.minLeaderIndex : undefined;
    const identity = this.#restore.identity();
    const hasBegun = transport.isOpen && lastIndex >= (record.facts.minLeaderIndex ?? 0);
    return { storages: this.#storages, members, minLeaderIndex, identity, firstList, hasBegun };
  }

  /** As the leader, accepts the new directory of a learner. So an id can be added again after its removal. */
  async #readmit(member: NodeId, storage: number | undefined): Promise<void> {
    const { record } = this.#context;
    const isLearner = () => this.#subject.leadsLearner(member);
    if (storage === undefined || storage <= UNNAMED_STORAGE) return;
    if (!provesLoss(record.facts.storages[member], storage, true) || !isLearner()) return;
    await this.#subject.confirmMembers();
    if (isLearner()) await this.#merge({ [member]: -storage }, member);
  }

  /** Asks a peer to store this member's storage id. Resolves with the id that the peer knows for this member. */
  async #confirm(peer: NodeId): Promise<number | undefined> {
    const { id, record } = this.#context;
    if (this.#admission.isFounding()) return (await this.#request(peer, {}))?.storages[id];
    if (!this.#options.joins && this.#subject.hasNoEntries()) {
      // A cluster that does not list this member must not store its id: it may join later, with another directory.
      const found = await this.#request(peer, {});
      const isAccepted = found && (await this.#isListedBy(peer, found)) && this.#hasListOf(peer, found);
      if (!isAccepted) return found?.storages[id];
    }
    const response = await this.#request(peer, this.#storages);
    if (response === undefined) return undefined;
    const known = response.storages[id];
    if (provesLoss(known, record.facts.storages[id], this.#isNew)) return known;
    if (this.#isNew) await this.#requireIndex(response.minLeaderIndex ?? 0);
    else this.#hasListOf(peer, response);
    const isStored = await succeeds(this.#merge(response.storages, peer, true));
    if (!isStored || known === undefined) return known;
    this.#confirmed.add(peer);
    this.#hasMetCluster ||= response.hasBegun === true;
    return known;
  }

  /** Whether a peer's cluster, if it has one, lists this member. It also notes that such a cluster exists. */
  async #isListedBy(peer: NodeId, { members }: Description): Promise<boolean> {
    const { id } = this.#context;
    if (members === undefined) return true;
    await this.#requireIndex(1);
    if (members.includes(id)) return true;
    const message =
      `member ${peer} has the data of a cluster whose members are ${members.join(", ")}. So member ${id}, which is ` +
      "empty, creates no second one: empty its directory, and start it with join in place of the list of members";
    this.#report({ kind: "cluster-exists", message });
    return false;
  }

  /**
   * Whether a peer has the same initial members. If not, it reports that: while neither has data, either list may be the
   * wrong one, and if both have, a refusal would stop a running cluster.
   * @throws {RangeError} if only this member is empty, so that its list is the wrong one
   */
  #hasListOf(peer: NodeId, { firstList, members }: Description): boolean {
    const { id } = this.#context;
    const list = this.#subject.firstList();
    const message = compareLists({ id, list }, { id: peer, list: firstList }, this.#isNew);
    if (message === undefined) return true;
    if (this.#isNew && members !== undefined) {
      this.#admission.refuse();
      throw new RangeError(message);
    }
    this.#differing.add(peer);
    this.#report({ kind: "members-differ", message });
    return false;
  }

  /** Raises the index that a leader's log must reach. A failed write is repeated before a peer is confirmed. */
  async #requireIndex(minLeaderIndex: number): Promise<void> {
    const { record } = this.#context;
    if (minLeaderIndex > (record.facts.minLeaderIndex ?? 0))
      await record.update({ minLeaderIndex }).catch(() => undefined);
  }

  /** Sends storage ids to a peer, and resolves with its description; undefined without a response. */
  async #request(peer: NodeId, storages: Storages): Promise<Description | undefined> {
    const { electionTimeout, node, runtime, signal } = this.#context;
    if (signal.aborted) return undefined;
    const mayBeMute = this.#options.mayBeMute?.(peer) === true;
    const controller = new AbortController();
    // The attempts end together, so a distant peer has a whole election timeout for the first one.
    const attempt = async (_: unknown, number: number) => {
      const delay = (number * electionTimeout) / MAX_SILENT_REQUESTS;
      if (delay > 0) await sleep(runtime, delay, controller.signal);
      const limits = { timeout: electionTimeout - delay, signal: controller.signal };
      return node.requests.request(peer, RequestKind.DESCRIBE, encodeData(storages), limits);
    };
    this.#asking.set(peer, controller);
    try {
      const response = await Promise.race(Array.from({ length: mayBeMute ? MAX_SILENT_REQUESTS : 1 }, attempt));
      const found = decodeData(response) as Description;
      if (found.members === undefined && found.hasBegun === false) this.#waitingPeers.add(peer);
      else this.#waitingPeers.delete(peer);
      return !signal.aborted && this.#restore.accepts(peer, found.storages, found.identity) ? found : undefined;
    } catch (error) {
      const reason = error instanceof PeerRequestError ? error.reason : "failed";
      const isSilent = mayBeMute && reason === "timeout";
      if (isSilent || reason === "unsupported") this.#mute.add(peer);
      return undefined;
    } finally {
      controller.abort();
      this.#asking.delete(peer);
    }
  }

  /** Stores a peer's storage ids. With `takesOwn`, also this member's, as after a lost record or a readmission. */
  #merge(theirs: Storages, sender: NodeId, takesOwn = false): Promise<void> {
    const { id, record, signal } = this.#context;
    const { storages } = record.facts;
    if (signal.aborted) return Promise.reject(new Error("the member has stopped"));
    const added = newStorages(storages, theirs, sender);
    if (!takesOwn) delete added[id];
    if (Object.keys(added).length === 0) return record.durable();
    return record.update({ storages: { ...storages, ...added } });
  }
}
