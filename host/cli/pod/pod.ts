/** `metalraft pod`: one node as a pod of a Kubernetes StatefulSet, whose members follow its pods. */

import { hostname } from "node:os";
import { Command } from "#included/commander";
import type { Logger } from "#included/pino";
import { reasonOf } from "../../base/fs-errors.js";
import { AdminClient, identifyAs, logInAs } from "../../client/admin-client.js";
import { SERVER_CAPACITY } from "../../core/plan.js";
import type { SocketAddress } from "../../transport/address.js";
import { formatCluster } from "../../transport/tcp/hello.js";
import { Credentials } from "../../transport/tls/credentials.js";
import { restoreFolder } from "../admin/restore.js";
import { holderOf } from "../certs/certs-folder.js";
import { allInterfaces, checkPorts } from "../cluster/ports.js";
import { clusterId, folderPath, type MemberFlag, port, wholeNumber } from "../flags/flags.js";
import { addNodeFlags, checkNodeFlags, type NodeFlags } from "../flags/node-flags.js";
import { addTlsFlags, credentialFiles, type TlsFlags } from "../flags/tls-flags.js";
import { checkTracingFlags } from "../flags/tracing-flags.js";
import { addUserFlags, loginOf, type UserFlags } from "../flags/user-flags.js";
import { variable } from "../process/environment.js";
import { UsageError } from "../process/output.js";
import { liveAsProcess, type ProcessLife, type ServedOptions, serveUntilStopped } from "../serve/run-node.js";
import { decideFounding } from "../../server/pod/discovery.js";
import { answerProbes } from "./early-probes.js";
import { askReplicas, findKubernetes, type KubernetesAccess } from "./kubernetes.js";
import { PodFolder, type PodNode } from "../../server/pod/volume.js";
import { PodMembership } from "../../server/pod/membership.js";
import { NUMBER, StatefulSet } from "../../server/pod/stateful-set.js";

const EXAMPLES = `
The chart in host/deploy/chart runs this command; docs/kubernetes.md describes it. The first pod creates the cluster once all others
have answered that they know of none. Every other pod joins it. A pod that lost its volume comes back as a new node, which replaces
the old one. The pod asks Kubernetes how many pods there should be, so its service account must be allowed to read the StatefulSet.
Surplus pods leave the cluster before they stop.`;

/** ms for Kubernetes to tell the number of pods, and then for a leader to tell the members, before a pod with data starts. When all
 * pods start at once there is no leader, and they start as what they were. */
const LOOK_TIMEOUT_MS = 1000;
/** ms until Kubernetes is asked again, where the number of pods has to be known. */
const ASK_AGAIN_MS = 1000;
const ALL_INTERFACES = ["::", "0.0.0.0"];
const LOOPBACK = "127.0.0.1";

interface PodFlags extends NodeFlags, TlsFlags, UserFlags {
  readonly cluster: bigint;
  readonly data: string;
  readonly host: string;
  readonly pod: string;
  readonly replicas?: number;
  readonly raftPort: number;
  readonly httpPort: number;
  readonly metricsPort?: number;
  readonly listen?: string;
  readonly kubernetes?: string;
  readonly restore?: string;
}

export function podCommand(): Command {
  const command = new Command("pod")
    .requiredOption("--cluster <name>", "the cluster: a name, or its id as 0x and hexadecimal digits", clusterId)
    .requiredOption("--data <folder>", "the pod's volume", folderPath)
    .requiredOption(
      "--host <name>",
      `the pods' host names, with ${NUMBER} for a pod's number: metalraft-${NUMBER}.peers`,
    )
    .option(
      "--replicas <n>",
      "the number of pods, if Kubernetes cannot be asked",
      wholeNumber(1, SERVER_CAPACITY.nodes),
    )
    .option("--pod <name>", "this pod's name", hostname())
    .option("--raft-port <port>", "listen for Raft here", port, 8201)
    .option("--http-port <port>", "listen for HTTP here", port, 8101)
    .option("--metrics-port <port>", "serve /metrics, /healthz and /readyz here, too, without TLS and users", port)
    .option("--listen <host>", "listen on this address alone (default: on all)")
    .option(
      "--restore <file>",
      "create the cluster with the state of this backup; has no effect once there is a cluster",
    )
    .option(
      "--kubernetes <url>",
      "the API server, through kubectl proxy for one (default: as the pod's environment says)",
    );
  return addUserFlags(addNodeFlags(addTlsFlags(command)))
    .addHelpText("after", EXAMPLES)
    .action(runPod);
}

async function runPod(flags: PodFlags): Promise<void> {
  checkNodeFlags(flags);
  checkTracingFlags(flags);
  const { httpPort, listen: host = "*", metricsPort, raftPort } = flags;
  checkPorts({
    "--raft-port": { host, port: raftPort },
    "--http-port": { host, port: httpPort },
    "--metrics-port": metricsPort !== undefined && { host, port: metricsPort },
  });
  const set = new StatefulSet(flags);
  // Before there is a node, the other pods are asked.
  const files = credentialFiles(flags, holderOf("*"));
  if (files !== undefined) identifyAs(new Credentials(files));
  const login = await loginOf(flags);
  if (login !== undefined) logInAs(login);
  await liveAsProcess(flags.logLevel, { pod: flags.pod, cluster: formatCluster(flags.cluster) }, (life) =>
    new Pod(flags, set, life).run(),
  );
}

/** The node that a pod is from now on. */
interface StartingNode extends PodNode {
  readonly origin: "first" | "joined";
}

class Pod {
  readonly #log: Logger;
  readonly #volume: PodFolder;
  #refused = "";

  constructor(
    private readonly flags: PodFlags,
    private readonly set: StatefulSet,
    private readonly life: ProcessLife,
  ) {
    this.#log = life.log;
    this.#volume = new PodFolder(flags.data);
  }

  async run(): Promise<void> {
    const { httpPort, metricsPort, raftPort, replicas } = this.flags;
    const listen = this.flags.listen ?? (await allInterfaces());
    if (replicas === undefined && (await this.#kubernetes()) === undefined) {
      throw new UsageError("this is not a pod of Kubernetes: give the number of pods with --replicas");
    }
    const http = { host: listen, port: httpPort };
    const metrics = metricsPort === undefined ? undefined : { host: listen, port: metricsPort };
    const endProbes = await answerProbes(metrics === undefined ? [http] : [http, metrics]);
    const node = await this.#node().finally(endProbes);
    if (node === undefined) return;
    const own = this.#member(node.id);
    const options: ServedOptions = {
      ...this.flags,
      ...{ id: node.id, data: node.data, origin: node.origin },
      members: node.origin === "first" ? [own] : [],
      join: node.others,
      listen: { host: listen, port: raftPort },
      http,
      metrics: metrics ?? false,
      boards: undefined,
    };
    const log = this.#log.child({ node: node.id });
    await serveUntilStopped({ ...this.life, log }, options, (served) => {
      const membership = new PodMembership({
        ...{ id: node.id, set: this.set, node: served, log },
        pods: [...options.join, { host: ALL_INTERFACES.includes(listen) ? LOOPBACK : listen, port: httpPort }],
        replicas: () => this.#askedReplicas(),
        onSettled: async () => {
          const removed = await this.#volume.keepOnly(node);
          if (removed.length > 0)
            this.#log.info({ nodes: removed }, "removed what is left of nodes that this pod was before");
        },
      });
      void membership.run();
      return membership;
    });
  }

  /** The node that this pod is; undefined if the process was asked to stop meanwhile. */
  async #node(): Promise<StartingNode | undefined> {
    const there = await this.#volume.newest();
    if (there?.origin !== undefined) {
      const { id, origin } = there;
      const others = await this.#othersOf(there);
      if (!(await wasRemoved(id, others))) return { ...there, origin, others };
    }
    const others = async () => {
      const replicas = await this.#replicas();
      return replicas === undefined ? undefined : this.#othersAmong(replicas);
    };
    const { stopRequested } = this.life;
    const decision = this.set.ordinal > 0 ? "join" : await decideFounding({ others, log: this.#log, stopRequested });
    const found = decision === undefined ? undefined : await others();
    if (found === undefined) return undefined;
    const node = this.#volume.draw();
    if (decision === "found") await this.#restore(node);
    this.#log.info(
      { node: node.id },
      decision === "found" ? "creating a cluster" : "joining the cluster as a new node",
    );
    return { ...node, origin: decision === "found" ? "first" : "joined", others: found };
  }

  /** The other pods, for one with data. Its log names the members, so it starts even if Kubernetes does not answer. */
  async #othersOf({ others }: PodNode): Promise<readonly SocketAddress[]> {
    const replicas = (await this.#askedReplicas(LOOK_TIMEOUT_MS)) ?? this.flags.replicas;
    return replicas === undefined && others.length > 0 ? others : this.#othersAmong(replicas ?? 0);
  }

  /** A pod that starts is wanted, even if there are to be fewer by now. */
  #othersAmong(replicas: number): SocketAddress[] {
    return this.set.others(Math.max(replicas, this.set.ordinal + 1));
  }

  #member(id: number): MemberFlag & { readonly http: string } {
    const { ordinal } = this.set;
    return { id, ...this.set.addressOf(ordinal), witness: false, priority: this.set.priorityOf(ordinal) };
  }

  /** Gives a new cluster the state of a backup, if there is one to begin with. */
  async #restore({ data, id }: PodNode): Promise<void> {
    const { cluster, restore } = this.flags;
    if (restore === undefined) return;
    const own = this.#member(id);
    const { bytes, index } = await restoreFolder(restore, { cluster, data, members: [own] }, own);
    this.#log.info({ node: id, file: restore, index, bytes }, "restored a backup");
  }

  /** How many pods there are to be; undefined if the process was asked to stop before that was known. */
  async #replicas(): Promise<number | undefined> {
    const stopped = this.life.stopRequested.then(() => true);
    for (let isTold = false; ; isTold = true) {
      const wanted = (await this.#askedReplicas()) ?? this.flags.replicas;
      if (wanted !== undefined) return wanted;
      if (!isTold)
        this.#log.warn(
          "waiting until that is known, as this pod has no data: let Kubernetes answer, or give --replicas",
        );
      const pause = new Promise<false>((resolve) => setTimeout(resolve, ASK_AGAIN_MS, false));
      if (await Promise.race([stopped, pause])) return undefined;
    }
  }

  /** Undefined where Kubernetes cannot be asked; the reason is logged once. */
  async #askedReplicas(patience?: number): Promise<number | undefined> {
    const kubernetes = await this.#kubernetes();
    if (kubernetes === undefined) return undefined;
    try {
      const replicas = await askReplicas(kubernetes, this.set.name, patience);
      this.#refused = "";
      return replicas;
    } catch (error) {
      const reason = reasonOf(error);
      if (reason !== this.#refused) this.#log.warn({ reason }, "cannot ask Kubernetes how many pods there should be");
      this.#refused = reason;
      return undefined;
    }
  }

  async #kubernetes(): Promise<KubernetesAccess | undefined> {
    const { kubernetes: url } = this.flags;
    if (url === undefined) return await findKubernetes();
    return { url, namespace: variable("POD_NAMESPACE") ?? "default", account: "" };
  }
}

/** Whether the cluster goes on without this node: the pod was not wanted for a while. */
async function wasRemoved(id: number, others: readonly SocketAddress[]): Promise<boolean> {
  const found = await new AdminClient([...others]).members(LOOK_TIMEOUT_MS);
  return !("kind" in found) && found.committed && !found.members.some((member) => member.id === id);
}
