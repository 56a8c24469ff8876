/**
 * Keeps the cluster's members in step with the pods of the StatefulSet. Each pod makes its own node a voter, in place of an earlier one
 * that lost its volume. Surplus members are removed by the leader, and by every pod before it stops.
 *
 * A removal needs a majority of the remaining pods, and only the surplus volumes may have the latest writes. So a scale-down that
 * would leave no majority is reverted: by a surplus pod before Kubernetes kills it, or else by a remaining pod without a leader.
 */

import type { Logger } from "#included/pino";
import { reasonOf } from "../../base/fs-errors.js";
import { sleep } from "../../base/runtime.js";
import { UsageError } from "../../base/usage-error.js";
import type { MembersBody, NewMember } from "../../client/admin-body.js";
import { MemberRole } from "../../core/abi.js";
import { SERVER_CAPACITY } from "../../core/plan.js";
import { parseMemberAddress } from "../../port/cluster/member-address.js";
import { httpAddressIn } from "../../port/cluster/served-node.js";
import type { ServerRuntime } from "../../port/runtime.js";
import type { SocketAddress } from "../../transport/address.js";
import { NO_IDENTITY } from "../../transport/cluster-identity.js";
import { absent, present, replaced } from "../desired-state/members.js";
import { type DesiredState, Retrier, reconcile } from "../desired-state/reconcile.js";
import type { Server } from "../server.js";
import type { ClusterMarker } from "./cluster-marker.js";
import {
  Discovery,
  type DiscoveryOptions,
  expectSameCluster,
  nameOf,
  type OwnView,
  type PodStatus,
} from "./discovery.js";
import type { PodVolume } from "./volume.js";

/** ms between two rounds, before and after the node has become a voter. */
const POLL_MS = 1000;
const SETTLED_POLL_MS = 10_000;
/** Seconds for one round's changes. A new member may have much to receive: the next round continues. */
const ROUND_S = 10;
/** The time limit for a round of changes before a stop, in seconds, and the pause between such rounds, in ms. */
const STOP_ROUND_S = 3;
const STOP_POLL_MS = 200;
/** ms after which a pod stops although surplus members remain, unless the cluster would lose its majority. */
const STOP_MS = 30_000;
/** How long a stopping pod stays after removing the surplus pods, so that they can learn of it, in ms. */
const LINGER_MS = 10_000;
/** How often Kubernetes is asked before a stop. Without a response, a pod cannot know that it is scaled away. */
const STOP_QUESTIONS = 3;
/** ms without a leader after which a pod brings the surplus pods back, and between two attempts. */
const LEADERLESS_MS = 20_000;
/** Seconds for which a surplus pod waits by default: less than Kubernetes' default grace of 30. */
export const DEFAULT_SCALE_DOWN_TIMEOUT_S = 15;

export type PodServer = Pick<Server, "identity" | "node" | "nodeLogin" | "status" | "store">;

export interface ScalingOptions {
  /** Sets the number of pods to `to`, if it still is `from`. Resolves with whether it did. Never rejects. */
  readonly scale?: ((from: number, to: number) => Promise<boolean>) | undefined;
  /** Seconds for which a surplus pod waits for the remaining pods, before it reverts the scale-down. */
  readonly scaleDownTimeout?: number | undefined;
  /** Called before a stop if the cluster needs nothing on this pod's volume. Only then may a scale-down delete it. Never rejects. */
  readonly releaseVolume?: (() => Promise<void>) | undefined;
}

export interface PodMembershipOptions extends DiscoveryOptions, ScalingOptions {
  readonly server: PodServer;
  readonly volume: PodVolume;
  readonly marker?: ClusterMarker | undefined;
  /** The address of this pod's API, and those of the other pods at its start. */
  readonly self: SocketAddress;
  readonly join: readonly SocketAddress[];
  /** Asks Kubernetes for the desired number of pods; undefined without a response. */
  readonly replicas: () => Promise<number | undefined>;
  readonly runtime: ServerRuntime;
  readonly log: Logger;
}

export class PodMembership {
  /** Resolves when the node has to stop. The reason has been logged. */
  readonly failed: Promise<void>;
  readonly #options: PodMembershipOptions;
  readonly #discovery: Discovery;
  readonly #end = new AbortController();
  #fail: () => void = () => undefined;
  #isSettled = false;
  #isRemoved = false;
  /** The last number of pods that Kubernetes gave. */
  #replicas: number | undefined;
  /** Whether Kubernetes has responded to the latest question. Otherwise, more pods may be wanted by now. */
  #isCountCurrent = false;
  #foreignPods = "";
  /** When this node last had a leader, or last tried to bring the surplus pods back. */
  #leaderSeenAt: number;

  constructor(options: PodMembershipOptions) {
    this.#options = options;
    this.#leaderSeenAt = options.runtime.now();
    // A member proves itself with the cluster's secret, which a changed password does not affect.
    this.#discovery = new Discovery({ ...options, login: () => options.server.nodeLogin() ?? options.login() });
    this.failed = new Promise((resolve) => {
      this.#fail = resolve;
    });
  }

  /** Whether the node has failed because its cluster removed it. The pod then continues as a new node. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Runs rounds until the node stops. */
  async run(): Promise<void> {
    const { log, runtime, server } = this.#options;
    const { signal } = this.#end;
    while (!signal.aborted) {
      try {
        await this.#round();
      } catch (error) {
        // No leader at present, or a change that takes longer.
        if (!signal.aborted) log.info({ reason: reasonOf(error) }, "members: looking again");
      }
      // A cluster of one may have been bootstrapped in place of a lost one, which can come back at any time.
      const isQuiet = this.#isSettled && server.node.members().length > 1;
      await sleep(runtime, isQuiet ? SETTLED_POLL_MS : POLL_MS, signal);
    }
  }

  /** Stops keeping the cluster's members in step with the pods. */
  stop(): void {
    this.#end.abort();
  }

  /** Call this when the process is asked to stop, while the node still serves. */
  async beforeStop(): Promise<void> {
    this.stop();
    const { releaseVolume, server, volume } = this.#options;
    const isJoining = server.node.members().length === 0;
    const hasLeft = !isJoining && (await this.#leave());
    const { lastIndex, running } = server.status;
    // The request to add the node may be in flight. If the node ran on, it could catch up and become a voter.
    if (isJoining && running) await server.node.stop();
    const isEmpty = running && lastIndex === 0 && volume.damagedDirectory() === undefined;
    if (hasLeft || server.store.isRemoved || isEmpty) await releaseVolume?.();
  }

  /**
   * Removes the surplus members while this node still counts towards the majority. A rollback can end all pods at once, so the pods that
   * stay do it, too. A surplus pod waits for as long as the others would have no majority without it, or until it is wanted again.
   * @returns whether it has seen the removal of this pod's node committed
   */
  async #leave(): Promise<boolean> {
    const { log, runtime, scaleDownTimeout = DEFAULT_SCALE_DOWN_TIMEOUT_S, server, set } = this.#options;
    const begun = runtime.now();
    for (let left = STOP_QUESTIONS; !(await this.#askReplicas()) && left > 1; left--)
      await sleep(runtime, STOP_POLL_MS);
    const isLeaving = () => set.isSurplus(set.ordinal, this.#replicas ?? 0) && !server.store.isRemoved;
    const wasLeaving = isLeaving();
    if (!wasLeaving && (!this.#isCountCurrent || this.#surplus().length === 0)) return false;
    if (wasLeaving) log.info({ replicas: this.#replicas }, "this pod is no longer wanted: leaving the cluster");
    const surplusPods = this.#surplus().flatMap(({ address }) => httpAddressIn(address) ?? []);
    for (let hasWarned = false; wasLeaving ? isLeaving() : this.#surplus().length > 0; await this.#askReplicas()) {
      const problem = await this.#removeSurplus().then(() => undefined, reasonOf);
      if (problem === undefined) break;
      if (wasLeaving && !(await this.#hasMajorityWithoutSurplus())) {
        if (!hasWarned) log.warn({ reason: problem }, "staying until the remaining pods are up: they need this one");
        hasWarned = true;
        if (runtime.now() - begun >= scaleDownTimeout * 1000) await this.#revertScaleDown(set.ordinal + 1);
      } else if (runtime.now() - begun >= STOP_MS) {
        log.warn({ reason: problem }, "could not leave the cluster: the leader removes this node later");
        return false;
      }
      await sleep(runtime, STOP_POLL_MS);
    }
    if (!wasLeaving) await this.#linger(surplusPods);
    const hasLeft = wasLeaving && set.isSurplus(set.ordinal, this.#replicas ?? 0);
    if (hasLeft) log.info("left the cluster");
    return hasLeft;
  }

  async #round(): Promise<void> {
    const { log, server, set } = this.#options;
    await this.#askReplicas();
    const { id, lastIndex } = server.status;
    const statuses = await this.#survey();
    const rival = this.#discovery.rival(this.#ownView(), statuses);
    if (rival !== undefined) {
      log.error({ event: "other-cluster" }, rivalError(rival).message);
      return this.#endNode();
    }
    await this.#recallSurplus(statuses);
    const isMember = (found: MembersBody) => found.members.some((member) => member.id === id);
    // A node with entries has been a member: its id is never added again.
    const mayJoin = lastIndex === 0 && !set.isSurplus(set.ordinal, this.#replicas ?? 0);
    const desired: DesiredState = (found) =>
      isMember(found) || mayJoin ? joined(this.#ownMember())(found) : { kind: "done" };
    const { identity, members } = await this.#reconcile(statuses, desired, ROUND_S, this.#end.signal);
    if (!isMember(members)) return lastIndex === 0 ? undefined : await this.#removed(identity);
    await this.#options.marker?.keep(identity);
    await this.#settle();
    // The round may have waited for a leader, and the scale-down may have been reverted meanwhile.
    if (!server.node.isLeader || this.#surplus().length === 0 || !(await this.#askReplicas())) return;
    const surplus = this.#surplus().map((member) => member.id);
    if (surplus.length === 0) return;
    log.info({ surplus, replicas: this.#replicas }, "removing the members whose pods are no longer wanted");
    await this.#reconcile(statuses, absent(surplus), ROUND_S, this.#end.signal);
  }

  /**
   * Brings back surplus pods that were killed before their removal. They still count towards the majority, and may have
   * the only copies of entries.
   */
  async #recallSurplus(statuses: readonly PodStatus[]): Promise<void> {
    const { log, runtime, server } = this.#options;
    // A pod that lags may not know that the others have completed the removal.
    const views = [server.status, ...this.#discovery.ownPods(this.#ownView(), statuses)];
    if (views.some(({ leader }) => leader !== 0)) this.#leaderSeenAt = runtime.now();
    if (runtime.now() - this.#leaderSeenAt < LEADERLESS_MS) return;
    const running = this.#runningIds(statuses);
    const missing = this.#surplus().filter(({ id }) => !running.includes(id));
    if (missing.length === 0) return;
    this.#leaderSeenAt = runtime.now();
    if (await this.#revertScaleDown()) return;
    const replicas = this.#replicasOfMembers();
    log.error(
      { event: "surplus-pods-needed", members: missing.map(({ id }) => id), replicas },
      "there is no leader, and pods that were scaled away are still members: " +
        `scale up to ${replicas} pods, wait until all are ready, and scale down again`,
    );
  }

  /**
   * Scales up to the pods of all members, unless the number of pods has changed since it was read.
   * @returns whether it did
   */
  async #revertScaleDown(minReplicas = 0): Promise<boolean> {
    const { log, scale } = this.#options;
    const wanted = this.#replicas ?? 0;
    const replicas = Math.max(minReplicas, this.#replicasOfMembers());
    if (wanted === 0 || replicas <= wanted || (await scale?.(wanted, replicas)) !== true) return false;
    log.error(
      { event: "scale-down-reverted", wanted, replicas },
      `the scale-down to ${wanted} would leave no majority, so the StatefulSet has ${replicas} pods again: ` +
        "wait until all are ready, and scale down again",
    );
    return true;
  }

  /** The number of pods that includes every member in this node's log. */
  #replicasOfMembers(): number {
    const { server, set } = this.#options;
    const ordinals = server.node.members().map(({ address }) => set.ordinalOf(parseMemberAddress(address).raft) ?? 0);
    return 1 + Math.max(0, ...ordinals);
  }

  async #removed(identity: bigint): Promise<void> {
    const { log, server, volume } = this.#options;
    if (this.#end.signal.aborted) return;
    // Without an identity and members, nothing shows that the data is of that cluster. It is then never deleted.
    const isProven = server.identity !== NO_IDENTITY || server.node.members().length > 0;
    await volume.markRemoved(server.status.id, isProven ? identity : NO_IDENTITY);
    log.warn("this node was removed from the cluster: the pod has to start again, as a new one");
    this.#isRemoved = true;
    this.#endNode();
  }

  #endNode(): void {
    this.stop();
    this.#fail();
  }

  /** Deletes the data of the pod's former nodes, once the present node is a voter and has caught up. */
  async #settle(): Promise<void> {
    const { log, server, volume } = this.#options;
    if (this.#isSettled || !server.store.isReady) return;
    const { deleted, kept } = await volume.deleteObsolete(server.status.id, server.identity);
    this.#isSettled = true;
    if (deleted.length > 0) log.info({ nodes: deleted }, "removed what is left of nodes that this pod was before");
    if (kept.length === 0) return;
    log.warn(
      { nodes: kept },
      "this volume also has the directories of these nodes: delete them if you do not need their data",
    );
  }

  async #removeSurplus(): Promise<void> {
    const { set } = this.#options;
    if (!this.#isCountCurrent) throw new UsageError("Kubernetes does not say how many pods are wanted");
    const desired: DesiredState = (found) => {
      const surplus = found.members.filter(({ raft }) => set.hasSurplus(raft, this.#replicas ?? 0));
      return absent(surplus.map(({ id }) => id))(found);
    };
    await this.#reconcile(await this.#survey(), desired, STOP_ROUND_S);
  }

  async #linger(pods: readonly SocketAddress[]): Promise<void> {
    const { runtime } = this.#options;
    const deadline = runtime.now() + LINGER_MS;
    while (runtime.now() < deadline && (await this.#discovery.survey(pods)).length > 0)
      await sleep(runtime, STOP_POLL_MS);
  }

  /**
   * Reconciles the members among the pods of this node's own cluster.
   * @returns the members then, and the identity of that cluster
   */
  async #reconcile(statuses: readonly PodStatus[], desired: DesiredState, timeout: number, signal?: AbortSignal) {
    const { log, runtime, self, server } = this.#options;
    const own = this.#ownView();
    const pods = this.#discovery.ownPods(own, statuses);
    this.#warnOfForeignPods(statuses.filter((status) => status.members.length > 0 && !pods.includes(status)));
    const identities = [server.identity, ...pods.map((pod) => pod.identity)];
    const identity = identities.find((one) => one !== NO_IDENTITY) ?? NO_IDENTITY;
    // A node refuses requests that name an identity until it has learned that.
    const usable = [...pods, ...(own.members.length > 0 ? [{ address: self, identity: own.identity }] : [])];
    const addresses = usable.filter((pod) => pod.identity === identity).map(({ address }) => address);
    if (addresses.length === 0) throw new UsageError("no pod of this cluster answers");
    const attempts = new Retrier(timeout, { report: (what) => log.info({ what }, "members"), runtime, signal });
    const verified = (found: MembersBody) => {
      expectSameCluster([this.#ownView(), ...pods], found);
      return desired(found);
    };
    const { members } = await reconcile(this.#discovery.clientFor(addresses, identity), verified, attempts);
    return { members, identity };
  }

  #warnOfForeignPods(statuses: readonly PodStatus[]): void {
    const pods = statuses.map(({ address }) => nameOf(address));
    if (pods.length > 0 && pods.join() !== this.#foreignPods) {
      const hint = "If this pod is to join that one and give up its own data, delete its volume";
      this.#options.log.warn(
        { pods },
        `these pods belong to another cluster of the same name, and are ignored. ${hint}`,
      );
    }
    this.#foreignPods = pods.join();
  }

  /** Asks the wanted pods, and those that this node knows as members. */
  #survey(): Promise<PodStatus[]> {
    const { join, server, set } = this.#options;
    const others = server.node
      .members()
      .filter(({ address }) => set.ordinalOf(parseMemberAddress(address).raft) !== set.ordinal);
    const pods = [
      ...join,
      ...set.others(this.#replicas ?? 0),
      ...others.flatMap(({ address }) => httpAddressIn(address) ?? []),
    ];
    return this.#discovery.survey([...new Map(pods.map((pod) => [nameOf(pod), pod])).values()]);
  }

  /** @returns whether Kubernetes has responded */
  async #askReplicas(): Promise<boolean> {
    const replicas = await this.#options.replicas();
    this.#replicas = replicas ?? this.#replicas;
    this.#isCountCurrent = replicas !== undefined;
    return this.#isCountCurrent;
  }

  /** The members in this node's log whose pods are no longer wanted. */
  #surplus() {
    const { server, set } = this.#options;
    return server.node
      .members()
      .filter(({ address }) => set.hasSurplus(parseMemberAddress(address).raft, this.#replicas ?? 0));
  }

  /** Whether the voters that stay, and are up, are a majority of the present ones. */
  async #hasMajorityWithoutSurplus(): Promise<boolean> {
    const { node } = this.#options.server;
    const running = this.#runningIds(await this.#survey());
    const surplus = this.#surplus().map(({ id }) => id);
    const { joint, members, pending } = node.configuration();
    const voters = members.filter(({ id }) => (node.roles(id) & MemberRole.VOTER) !== 0);
    const remaining = voters.filter(({ id }) => running.includes(id) && !surplus.includes(id));
    return !joint && !pending && 2 * remaining.length > voters.length;
  }

  /** The ids of the nodes of this cluster among the pods that have responded. */
  #runningIds(statuses: readonly PodStatus[]): number[] {
    return this.#discovery.ownPods(this.#ownView(), statuses).flatMap(({ id }) => id ?? []);
  }

  #ownView(): OwnView {
    const { identity, node } = this.#options.server;
    return { identity, members: node.members() };
  }

  #ownMember(): NewMember {
    const { server, set } = this.#options;
    return { ...set.member(server.status.id), role: "voter" };
  }
}

/** The error of a pod that must not serve beside the cluster of the other pods. */
export function rivalError({ address }: PodStatus): UsageError {
  return new UsageError(
    `${nameOf(address)} belongs to another cluster of the same name, which counts on this pod. The node on this volume is not part of it, ` +
      "and does not serve. Nothing was deleted. To keep that cluster, delete this pod's volume. To keep this node's data, delete the volumes of the other pods",
  );
}

/** The desired state in which the pod's node is a voter, and has replaced the pod's earlier node. */
export function joined(own: NewMember): DesiredState {
  return (found) => {
    const before = found.members.find(
      ({ id, raft, role }) => raft === own.raft && id !== own.id && role !== "outgoing",
    );
    if (before === undefined) return present([own])(found);
    // Where there is no room for a further member, the lost one makes it.
    const isFull = found.members.length >= SERVER_CAPACITY.nodes && found.members.every(({ id }) => id !== own.id);
    return isFull ? absent([before.id])(found) : replaced(before.id, own)(found);
  };
}
