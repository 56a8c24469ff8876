/**
 * A cluster of pods (host/server/pod/), which manage their members themselves. The operator only does what Kubernetes
 * offers: it changes the number of pods, restarts them, deletes volumes, and recovers one.
 */

import { UsageError } from "../../../host/base/usage-error.js";
import { ClusterMarker, type MarkerStore } from "../../../host/server/pod/cluster-marker.js";
import type { PodMembership } from "../../../host/server/pod/membership.js";
import { Pod } from "../../../host/server/pod/pod.js";
import { StatefulSet } from "../../../host/server/pod/stateful-set.js";
import { PodVolume } from "../../../host/server/pod/volume.js";
import type { Server } from "../../../host/server/server.js";
import { formatCluster, NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import type { Volume } from "../disk/volume.js";
import { type Backup, deleteTree, restoreBackup } from "./backup.js";
import { DRAIN_MS, SimCluster } from "./cluster.js";
import type { ServerHost } from "./host.js";
import type { ServerProcess } from "./process.js";
import { CLUSTER_NAME, HTTP_PORT, RAFT_PORT, VOLUME_PATH } from "./settings.js";

const MAX_REPLICAS = 5;
/** While faults last, Kubernetes fails to respond to one question in this many. */
const API_FAILS_ONE_IN = 20;
/** ms for which a cluster that was bootstrapped by mistake runs beside the real one, at most. */
const MAX_RIVALRY_MS = 15_000;
/** ms after which Kubernetes kills a pod that it has asked to stop. */
const GRACE_MS = 40_000;
/** Seconds after which a surplus pod reverts a scale-down, as the chart sets it. */
const SCALE_DOWN_TIMEOUT_S = GRACE_MS / 2000;

export class PodCluster extends SimCluster {
  #replicas = 0;
  /** The backup that the StatefulSet names. It stays there after the restore. */
  #backup: Backup | undefined;
  /** The pod that belongs to another cluster, which clients are kept away from. */
  #impostor: ServerHost | undefined;
  /** The volumes of the cluster that the last restore has replaced, by ordinal. */
  #abandoned: readonly Volume[] = [];
  /** The text of the marker that tells pods that their cluster exists. */
  #marker = "";
  /** The ordinals of the pods that have a volume claim. */
  readonly #claims = new Set<number>();
  /** Whether the pods are forbidden to list the volume claims. */
  #areClaimsHidden = false;
  /** The name of the backup in the StatefulSet's settings. */
  #backupName: string | undefined;
  /** Whether pod 0 cannot be scheduled at present. */
  #isFirstPodDown = false;
  /** The last server of each node, by the node's id. */
  readonly #servers = new Map<number, Server>();

  protected deploy(size: number, backup: Backup | undefined): void {
    this.#backup = backup;
    this.#backupName = backup && `backup-${this.world.milliseconds}`;
    this.#claims.clear();
    this.#scale(size);
  }

  protected async change(): Promise<void> {
    const { random } = this.root;
    // A lost volume is survived only by a majority that does not need it.
    const choice = random.below(this.#replicas >= 3 ? 8 : 2);
    if (choice === 0) await this.#rescale(1 + random.below(MAX_REPLICAS));
    else if (choice === 1) await (this.#replicas >= 3 ? this.#rollingRestart() : this.#rescale(3));
    else if (choice === 2) await this.#rescaleAndReturn();
    else if (choice === 3) await this.#loseVolume(random.oneIn(2) ? 0 : random.below(this.#replicas));
    else if (choice === 4) await this.#foundByMistake();
    // The rest, because this change has several outcomes.
    else {
      await this.#scaleDownWithoutFirstPod(true);
      if (this.#replicas >= 3) await this.#scaleDownWithoutFirstPod(false);
    }
  }

  /** Recovers the cluster as docs/guide/kubernetes.md says, except that one old volume may be deleted too late. */
  protected async recover(survivor: ServerHost): Promise<void> {
    const { hosts, root, wanted, world } = this;
    const forgotten = root.random.oneIn(2) ? wanted.find((host) => host !== survivor) : undefined;
    this.#scale(0);
    for (const host of hosts) {
      if (host === survivor || host === forgotten) host.end("kill");
      else host.loseVolume();
    }
    await world.sleep(2 * DRAIN_MS);
    this.#impostor = forgotten;
    this.#scale(wanted.length);
    await world.sleep(root.random.below(MAX_RIVALRY_MS));
    forgotten?.loseVolume();
    this.#impostor = undefined;
    await this.settled();
    world.probe("pods recovered");
  }

  protected abandon(): void {
    this.#abandoned = this.wanted.map(({ volume }) => volume);
    for (const host of this.hosts) {
      host.retire();
      host.loseVolume();
    }
  }

  /** Brings one pod back with its volume from before the restore, until the operator deletes that. */
  protected override async afterRestore(): Promise<void> {
    const { root, world } = this;
    if (this.#replicas < 3) return;
    const ordinal = root.random.below(this.#replicas);
    const host = this.hosts[ordinal] as ServerHost;
    host.loseVolume();
    host.volume = this.#abandoned[ordinal] as Volume;
    this.#impostor = host;
    await world.sleep(root.random.below(MAX_RIVALRY_MS));
    host.loseVolume();
    this.#impostor = undefined;
    await this.settled();
    world.probe("old pods returned after a restore");
  }

  protected override targets(): ServerHost[] {
    return super.targets().filter((host) => host !== this.#impostor);
  }

  #scale(replicas: number): void {
    this.#replicas = replicas;
    while (this.hosts.length < replicas) {
      const pod = `pod-${this.hosts.length}`;
      this.addHost(pod, (process) => this.#runPod(process, pod));
    }
    for (const [ordinal, host] of this.hosts.entries()) {
      if (ordinal < replicas) this.#claims.add(ordinal);
      if (ordinal < replicas && !(ordinal === 0 && this.#isFirstPodDown)) host.start();
      else host.retire();
    }
  }

  async #rescale(replicas: number): Promise<void> {
    const before = this.#replicas;
    this.#scale(replicas);
    await this.#finishScaling(before, replicas);
  }

  /** Waits for a scaling to end. If a surplus pod crashes and its vote is needed, the pods must scale up again. */
  async #finishScaling(before: number, replicas: number): Promise<void> {
    const haveStopped = () => this.hosts.slice(this.#replicas).every(({ process }) => process === undefined);
    await this.until(() => this.checkMembership() === undefined && haveStopped());
    if (this.#replicas === replicas) this.world.probe(replicas < before ? "pods scaled down" : "pods scaled up");
  }

  /**
   * Scales down to one or two pods, which have no majority while pod 0 is down. So the surplus pods must stay until it
   * is back, or revert the scale-down before their grace ends. If they are killed earlier, a remaining pod must revert
   * it.
   */
  async #scaleDownWithoutFirstPod(outlastsGrace: boolean): Promise<void> {
    const { random } = this.root;
    const before = this.#replicas;
    // Two remaining pods can pass for a majority during the grace. One is left without a leader when the surplus pods are killed.
    const harder = outlastsGrace ? 2 : 1;
    const replicas = random.oneIn(3) ? 1 + random.below(2) : harder;
    const surplus = this.hosts.slice(replicas, before).filter(({ up }) => up !== undefined);
    const crashes = surplus.map((host) => host.crashes);
    this.#isFirstPodDown = true;
    this.hosts[0]?.end("kill");
    this.#scale(replicas);
    await this.world.sleep(outlastsGrace ? GRACE_MS : random.below(GRACE_MS / 2));
    const unharmed = surplus.filter((host, at) => host.state === "retired" && host.crashes === crashes[at]);
    for (const { id, process } of unharmed) {
      if (process === undefined) this.world.violate("scale-down", `node ${id} stops, and leaves no majority behind`);
      else if (outlastsGrace) this.world.violate("scale-down", `the grace of node ${id} ends, and the others need it`);
    }
    const isCutShort = unharmed.length > 0 && random.oneIn(2);
    if (isCutShort) for (const host of unharmed) host.end("kill");
    this.world.probe(isCutShort ? "surplus pods killed" : "surplus pods that waited for pod 0");
    this.#isFirstPodDown = false;
    this.#scale(this.#replicas);
    await this.#finishScaling(before, replicas);
  }

  /** Scales down and up again, so that the pods that return find the volumes of removed nodes. */
  async #rescaleAndReturn(): Promise<void> {
    const before = this.#replicas;
    await this.#rescale(before - 1 - this.root.random.below(2));
    this.#scale(before);
  }

  async #rollingRestart(): Promise<void> {
    for (const host of this.wanted.reverse()) {
      const { process } = host;
      host.stop();
      await this.until(() => host.process !== process && host.up !== undefined);
    }
    this.world.probe("rolling restarts");
  }

  async #loseVolume(ordinal: number): Promise<void> {
    this.hosts[ordinal]?.loseVolume();
    this.world.probe("volumes lost");
  }

  /**
   * Pod 0 loses its volume while the others are scaled away. It must not found a cluster while it sees the marker or their claims.
   * The operator scales up, or takes both away by mistake, so that pod 0 bootstraps a cluster of the same name. Then the others return,
   * and must keep their data, and the operator deletes the volume of pod 0, as its error says.
   */
  async #foundByMistake(): Promise<void> {
    const { random } = this.root;
    const replicas = this.#replicas;
    const first = this.hosts[0] as ServerHost;
    await this.until(() => this.#marker.startsWith(formatCluster(first.identity)));
    this.#scale(0);
    await this.until(() => this.hosts.every(({ process }) => process === undefined));
    first.loseVolume();
    this.#areClaimsHidden = random.oneIn(2);
    if (!this.#areClaimsHidden) this.#marker = "";
    this.#scale(1);
    await this.until(() => first.endpoint !== undefined || first.process?.events.has("bootstrap-refused") === true);
    if (first.endpoint !== undefined) this.world.violate("bootstrap", "pod 0 founds a cluster in place of a lost one");
    this.world.probe(this.#areClaimsHidden ? "bootstraps refused" : "bootstraps refused for claims");
    if (random.oneIn(4)) return this.#scale(replicas);
    this.#impostor = first;
    this.#marker = "";
    this.#areClaimsHidden = true;
    await this.until(() => first.up?.node.isLeader === true && first.identity !== NO_IDENTITY);
    this.#scale(replicas);
    this.world.probe("clusters founded by mistake");
    await this.world.sleep(this.root.random.below(MAX_RIVALRY_MS));
    first.loseVolume();
    this.#impostor = undefined;
  }

  /** Runs a pod, with the same loop as `metalraft pod`. */
  async #runPod(process: ServerProcess, name: string): Promise<void> {
    const pod = this.#createPod(process, name);
    for (let isRemoved = true; isRemoved; ) {
      const node = await pod.chooseNode(process.signal).catch((error: unknown) => this.#refusesToServe(error));
      if (node === undefined) return;
      let membership: PodMembership | undefined;
      await process.serve({ ...node, loginHeaders: this.loginHeaders }, (server) => {
        this.#servers.set(node.id, server);
        membership = pod.accompany(server, node);
        return membership;
      });
      membership?.stop();
      isRemoved = membership?.isRemoved === true;
    }
  }

  #createPod(process: ServerProcess, name: string): Pod {
    const { fileSystem, log, memberClient, runtime } = process;
    const backup = this.#backup;
    const remove = async (path: string) => {
      this.#checkDeletion(process, path);
      await deleteTree(fileSystem, path);
    };
    const responds = () => !this.world.faults.on || this.#isFirstPodDown || runtime.random() * API_FAILS_ONE_IN >= 1;
    const markerStore: MarkerStore = {
      read: async () => (responds() ? this.#marker : undefined),
      write: async (text) => {
        if (process.incarnation.alive && responds()) this.#marker = text;
      },
      clearCommand: "clear the marker",
    };
    return new Pod({
      set: new StatefulSet({ pod: name, host: "pod-{n}", raftPort: RAFT_PORT, httpPort: HTTP_PORT }),
      cluster: CLUSTER_NAME,
      client: memberClient,
      login: this.loginHeaders,
      volume: new PodVolume({ path: VOLUME_PATH, fileSystem, deleteTree: remove }),
      self: { host: name, port: HTTP_PORT },
      replicas: async () => (responds() ? this.#replicas : undefined),
      scale: async (from, to) => {
        if (!process.incarnation.alive || !responds() || this.#replicas !== from) return false;
        this.world.probe(process.signal.aborted ? "scale-downs reverted in time" : "scale-downs reverted afterwards");
        this.#scale(to);
        return true;
      },
      scaleDownTimeout: SCALE_DOWN_TIMEOUT_S,
      releaseVolume: async () => this.#releaseVolume(process, name),
      dormantClaims: async (replicas) => {
        if (!responds()) return undefined;
        const ordinals = [...this.#claims].filter((ordinal) => ordinal >= replicas);
        return this.#areClaimsHidden ? "forbidden" : ordinals.map((ordinal) => ({ name: `data-${ordinal}`, ordinal }));
      },
      marker: new ClusterMarker(markerStore, this.#backupName),
      restore: backup && ((data, member) => restoreBackup(process, backup, data, member)),
      runtime,
      log,
    });
  }

  /** Deletes a surplus pod's volume in half of the cases, like `whenScaled=Delete`. Else a pod may find it again. */
  #releaseVolume({ incarnation, runtime }: ServerProcess, name: string): void {
    const ordinal = this.hosts.findIndex((host) => host.name === name);
    if (!incarnation.alive || this.#replicas === 0 || ordinal < this.#replicas || runtime.random() < 0.5) return;
    this.#claims.delete(ordinal);
    this.world.probe("claims deleted");
    this.world.spawn(this.world.sleep(0).then(() => this.hosts[ordinal]?.loseVolume()));
  }

  /** Accepts the error of a pod that finds another cluster that counts on it. The supervisor starts it again. */
  #refusesToServe(error: unknown): undefined {
    if (!(error instanceof UsageError && error.message.includes("belongs to another cluster"))) throw error;
    this.world.probe("pods that refused to serve beside another cluster");
    return undefined;
  }

  /** Checks that a node's data is deleted only by a member of the node's own cluster, which has removed the node. */
  #checkDeletion({ endpoint, incarnation }: ServerProcess, path: string): void {
    const id = Number(path.slice(VOLUME_PATH.length + 1).split("/")[0]);
    const owner = this.#servers.get(id);
    if (owner === undefined || owner.identity === NO_IDENTITY) return;
    const server = endpoint?.server;
    if (server?.identity === owner.identity && server.node.members().every((member) => member.id !== id)) {
      this.world.probe("files of removed nodes deleted");
    } else {
      this.world.violate("deleted data", `node ${incarnation.id} deletes ${path}, and its cluster has not removed it`);
    }
  }
}
