/**
 * A pod of a StatefulSet: the decision which node it is. It continues as the node on its volume, joins as a new node, or bootstraps the cluster.
 *
 * An empty volume may also be a lost one. So only the first pod bootstraps, once every other pod has said that it knows no cluster, and
 * only if the cluster marker names none and no pod that was scaled away has a volume.
 */

import type { Logger } from "#included/pino";
import { sleep } from "../../base/runtime.js";
import { UsageError } from "../../base/usage-error.js";
import { SERVER_CAPACITY } from "../../core/plan.js";
import type { ServerRuntime } from "../../port/runtime.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";
import { NO_IDENTITY } from "../../transport/cluster-identity.js";
import type { ServerConfig } from "../config.js";
import type { MemberSpec } from "../lifecycle/cluster-spec.js";
import type { ClusterMarker } from "./cluster-marker.js";
import { Discovery, type DiscoveryOptions, nameOf } from "./discovery.js";
import { PodMembership, type PodServer, rivalError, type ScalingOptions } from "./membership.js";
import type { PodVolume, StoredNode } from "./volume.js";

/** The time limit for each question before a pod with data starts, in ms. When all pods start at once, none has a leader. */
const START_QUESTION_MS = 1000;
/** ms between two rounds of questions of a pod without data. */
const POLL_MS = 500;

/** The volume claim of a pod that was scaled away. */
export interface DormantClaim {
  readonly name: string;
  readonly ordinal: number;
}

export interface PodOptions extends DiscoveryOptions, ScalingOptions {
  readonly volume: PodVolume;
  /** The address at which the pod reaches its own API. */
  readonly self: SocketAddress;
  /** Asks Kubernetes for the desired number of pods, within `timeout` ms. Undefined on failure; never rejects. */
  readonly replicas: (timeout?: number) => Promise<number | undefined>;
  /** The number of pods to start with if Kubernetes does not say. */
  readonly defaultReplicas?: number | undefined;
  readonly marker?: ClusterMarker | undefined;
  /**
   * Asks Kubernetes for the claims of the pods beyond `replicas`: "forbidden" if there may be some and this pod may not look, and
   * undefined without a response. Never rejects.
   */
  readonly dormantClaims?:
    | ((replicas: number) => Promise<readonly DormantClaim[] | "forbidden" | undefined>)
    | undefined;
  /** Fills the directory of a new cluster's first node from a backup. */
  readonly restore?: ((data: string, member: MemberSpec) => Promise<void>) | undefined;
  readonly runtime: ServerRuntime;
  readonly log: Logger;
}

/** The part of a server's configuration that the pod decides. */
export interface PodNode
  extends Pick<ServerConfig, "id" | "origin" | "members" | "identity" | "hostName" | "isNewCluster"> {
  readonly data: string;
  readonly join: readonly SocketAddress[];
}

/** The pods that have not said that they know no cluster, and those of them that refuse to say. */
interface Unanswered {
  readonly silent: readonly string[];
  readonly refusing: readonly string[];
}

export class Pod {
  readonly #discovery: Discovery;

  constructor(private readonly options: PodOptions) {
    this.#discovery = new Discovery(options);
  }

  /**
   * The node to start.
   * @returns undefined if the signal was aborted first
   * @throws {UsageError} if the other pods run another cluster, which counts on this pod, or a new cluster would hide a damaged node's data
   */
  async chooseNode(signal: AbortSignal): Promise<PodNode | undefined> {
    const { volume } = this.options;
    for (let stored = await volume.present(); stored !== undefined; stored = await volume.present()) {
      const join = await this.#othersOf(stored);
      if (!(await this.#wasRemoved(stored, join))) return this.#node(stored, join);
      await volume.markRemoved(stored.id, stored.identity);
    }
    return await this.#newNode(signal);
  }

  /** Starts to keep the members in step with the pods, once the node's server runs. */
  accompany(server: PodServer, { join }: PodNode, log = this.options.log): PodMembership {
    const membership = new PodMembership({ ...this.options, server, join, log });
    void membership.run();
    return membership;
  }

  /** The other pods, for one with data. Its log names the members, so it starts even if Kubernetes does not respond. */
  async #othersOf({ others }: StoredNode): Promise<readonly SocketAddress[]> {
    const { defaultReplicas, replicas, set } = this.options;
    const wanted = (await replicas(START_QUESTION_MS)) ?? defaultReplicas;
    return wanted === undefined && others.length > 0 ? others : set.others(wanted ?? 0);
  }

  /** Whether the stored node's cluster has removed it. Without an identity, that shows only after its start. */
  async #wasRemoved({ id, identity }: StoredNode, others: readonly SocketAddress[]): Promise<boolean> {
    if (identity === NO_IDENTITY) return false;
    const own = { identity, members: [] };
    const statuses = await this.#discovery.survey(others, START_QUESTION_MS);
    const rival = this.#discovery.rival(own, statuses);
    if (rival !== undefined) throw rivalError(rival);
    const led = this.#discovery
      .ownPods(own, statuses)
      .flatMap(({ address, leader }) => (leader === 0 ? [] : [address]));
    if (led.length === 0) return false;
    const found = await this.#discovery.clientFor(led, identity).members(START_QUESTION_MS);
    return !("kind" in found) && found.committed && found.members.every((member) => member.id !== id);
  }

  async #newNode(signal: AbortSignal): Promise<PodNode | undefined> {
    const { defaultReplicas, log, marker, replicas, restore, runtime, set, volume } = this.options;
    // A pod that has been a member returns to that cluster, and to no other.
    const former = volume.formerCluster();
    let waitingFor = "";
    for (; !signal.aborted; await sleep(runtime, POLL_MS, signal)) {
      const stated = await replicas();
      const wanted = stated ?? defaultReplicas;
      if (wanted === undefined) {
        if (waitingFor !== "Kubernetes") {
          log.warn("waiting until that is known, as this pod has no data: let Kubernetes answer, or give --replicas");
        }
        waitingFor = "Kubernetes";
        continue;
      }
      const others = set.others(wanted);
      const plan = set.ordinal > 0 || former !== undefined ? { join: others } : await this.#planOfFirstPod(others);
      if ("silent" in plan) {
        if (waitingFor !== JSON.stringify(plan)) logWait(log, plan);
        waitingFor = JSON.stringify(plan);
        continue;
      }
      const obstacle = "found" in plan ? await this.#checkBootstrap(stated) : undefined;
      if (obstacle !== undefined) {
        if (waitingFor !== obstacle) log.error({ event: "bootstrap-refused" }, `creating no cluster: ${obstacle}`);
        waitingFor = obstacle;
        continue;
      }
      const unnamed = former === undefined ? volume.unnamedNode() : undefined;
      if ("join" in plan && unnamed !== undefined) {
        // A new node would leave its copies unused, and a majority of new nodes could never join. Its log names the members.
        log.warn({ node: unnamed.id }, `${unnamed.data} has lost node.json: going on as the node of that id`);
        return this.#node({ ...unnamed, origin: "joined", identity: NO_IDENTITY }, plan.join);
      }
      const { data, id } = volume.draw(runtime.randomBytes);
      const origin = "join" in plan ? "joined" : "first";
      if (origin === "first") {
        expectNoDamagedNode(volume);
        if (marker === undefined && others.length === 0) {
          log.warn(
            "there is no other pod to ask, and no --config-map: if this volume was lost, the new cluster hides that",
          );
        }
        await restore?.(data, set.member(id));
      }
      log.info({ node: id }, origin === "first" ? "creating a cluster" : "joining the cluster as a new node");
      return this.#node({ id, data, origin, identity: former ?? NO_IDENTITY }, "join" in plan ? plan.join : others);
    }
    return undefined;
  }

  /**
   * Why no cluster may be created, although no pod that responds knows one; undefined if one may.
   * @param replicas the number of pods; undefined if Kubernetes does not say, and --replicas is the operator's word
   */
  async #checkBootstrap(replicas: number | undefined): Promise<string | undefined> {
    const { dormantClaims, marker } = this.options;
    const obstacle = await marker?.checkBootstrap();
    if (obstacle !== undefined || replicas === undefined || dormantClaims === undefined) return obstacle;
    const claims = await dormantClaims(replicas);
    if (claims === undefined) return "Kubernetes does not say whether pods that were scaled away have volumes";
    if (claims === "forbidden") {
      if (marker !== undefined) return undefined;
      return (
        "the StatefulSet has been changed, so pods that were scaled away may have the data of a cluster. If they do, scale up to " +
        "them. Otherwise let this pod's service account get persistentvolumeclaims, or delete the StatefulSet and create it again"
      );
    }
    if (claims.length === 0) return undefined;
    return (
      "pods that were scaled away still have volumes, which may hold the data of a cluster. To keep it, scale up to " +
      `${1 + Math.max(...claims.map(({ ordinal }) => ordinal))} pods. To give it up, delete the claims ${claims.map(({ name }) => name).join(", ")}`
    );
  }

  /**
   * Decides whether the first pod joins, waits or bootstraps. Pods that are being scaled away may hold the only data,
   * so all possible pods are asked. Only the wanted ones must respond, but none may refuse.
   */
  async #planOfFirstPod(
    wanted: readonly SocketAddress[],
  ): Promise<{ readonly join: readonly SocketAddress[] } | Unanswered | { readonly found: true }> {
    const { refusing, statuses } = await this.#discovery.census(this.options.set.others(SERVER_CAPACITY.nodes));
    const members = statuses.filter((status) => status.members.length > 0 || status.identity !== NO_IDENTITY);
    const names = wanted.map(nameOf);
    const surplus = members.map(({ address }) => address).filter((address) => !names.includes(nameOf(address)));
    if (members.length > 0) return { join: [...wanted, ...surplus] };
    const silent = [...new Set([...names, ...refusing.map(nameOf)])].filter(
      (name) => !statuses.some(({ address, running }) => running && nameOf(address) === name),
    );
    return silent.length > 0 ? { silent, refusing: refusing.map(nameOf) } : { found: true };
  }

  #node({ data, id, identity, origin }: Omit<StoredNode, "others">, join: readonly SocketAddress[]): PodNode {
    const own = this.options.set.member(id);
    const hostName = parseAddress(own.http).host;
    const isFirst = origin === "first";
    return { id, data, origin, identity, join, hostName, members: isFirst ? [own] : [], isNewCluster: isFirst };
  }
}

function logWait(log: Logger, { refusing, silent }: Unanswered): void {
  log.info({ pods: silent }, "waiting to create the cluster until these pods answer that they know of none");
  if (refusing.length === 0) return;
  log.warn(
    { pods: refusing },
    "these pods refuse their status, so they may have a cluster's data: it has no majority, or this pod cannot log in. " +
      "If most volumes are lost, restore a backup, or run metalraft recover on a volume that is left",
  );
}

/** @throws {UsageError} if the volume may hold the data of a cluster, which a new one would hide */
function expectNoDamagedNode(volume: PodVolume): void {
  const directory = volume.damagedDirectory();
  if (directory === undefined) return;
  throw new UsageError(
    `${directory} holds a log or a snapshot, but its node.json is damaged, so this pod creates no cluster. To keep the data, write that file again: ` +
      '{"cluster": "0x...", "id": the name of the directory, "origin": "first" or "joined"}. To give the data up, delete the directory',
  );
}
