/**
 * The discovery of a pod's cluster among the other pods. A pod's name may lead to a node of any cluster, even of one with the same name.
 * So each pod is asked for its status first, and is believed only if that shows the pod's own cluster.
 */

import * as v from "#included/valibot";
import { UsageError } from "../../base/usage-error.js";
import { ClusterClient } from "../../client/cluster-client.js";
import { type NodeTransport, UnsentError } from "../../client/node-transport.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { NO_IDENTITY } from "../../transport/cluster-identity.js";
import { clusterHeaders } from "../cluster/cluster-check.js";
import { viaMemberClient } from "../environment/admin-transport.js";
import type { MemberClient } from "../environment/member-client.js";
import type { StatefulSet } from "./stateful-set.js";

/** The time limit for a pod's status, in ms. */
const STATUS_MS = 2000;

const id = v.pipe(
  v.string(),
  v.regex(/^0x[0-9a-f]{16}$/),
  v.transform((text) => BigInt(text)),
);
/** The schema of a pod's status. */
const statusSchema = v.object({
  id: v.optional(v.number()),
  cluster: id,
  identity: v.optional(id, "0x0000000000000000"),
  running: v.optional(v.boolean(), false),
  leader: v.number(),
  members: v.array(v.object({ id: v.number(), raft: v.string() })),
});

/** The status of a node with this pod's cluster name. */
export interface PodStatus extends v.InferOutput<typeof statusSchema> {
  readonly address: SocketAddress;
}

/** The cluster as a pod's node knows it. */
export interface OwnView {
  readonly identity: bigint;
  /** The members in the node's log; none before the node is added, or before the log is read. */
  readonly members: readonly { readonly id: number }[];
}

export interface DiscoveryOptions {
  readonly set: StatefulSet;
  /** The id made from the cluster's name. */
  readonly cluster: bigint;
  readonly client: MemberClient;
  /** The headers with which the pod logs in. */
  readonly login: () => Readonly<Record<string, string>>;
}

export class Discovery {
  constructor(private readonly options: DiscoveryOptions) {}

  /** The statuses of those pods that respond, have this cluster's name, and are new or have a member in this StatefulSet. */
  async survey(pods: readonly SocketAddress[], timeout = STATUS_MS): Promise<PodStatus[]> {
    return (await this.census(pods, timeout)).statuses;
  }

  /** Like {@link survey}, and also lists the pods that refuse their status, as after a restart without a majority. */
  async census(pods: readonly SocketAddress[], timeout = STATUS_MS) {
    const { cluster, set } = this.options;
    const request = { method: "GET", path: "/v1/status" } as const;
    const replies = await Promise.all(
      pods.map(async (address) => {
        const client = new ClusterClient([address], this.#adminTransport(NO_IDENTITY));
        return { address, reply: await client.send(request, timeout) };
      }),
    );
    const statuses = replies.flatMap(({ address, reply }): PodStatus[] => {
      const status = v.safeParse(statusSchema, reply.kind === "done" ? reply.body : undefined);
      if (!status.success || status.output.cluster !== cluster) return [];
      const { members } = status.output;
      const isOfSet = members.length === 0 || members.some(({ raft }) => set.ordinalOf(raft) !== undefined);
      return isOfSet ? [{ ...status.output, address }] : [];
    });
    return { statuses, refusing: replies.flatMap(({ address, reply }) => (reply.kind === "refused" ? [address] : [])) };
  }

  /** The pods of the node's own cluster. A new node takes the only cluster, or the only one that lists its pod. */
  ownPods(own: OwnView, statuses: readonly PodStatus[]): PodStatus[] {
    const members = statuses.filter((status) => status.members.length > 0);
    if (own.identity !== NO_IDENTITY || own.members.length > 0) return members.filter((one) => isSameCluster(own, one));
    for (const candidates of [members, members.filter((status) => this.#countsOnThisPod(status))]) {
      const [first] = candidates;
      if (first !== undefined && candidates.every((other) => isSameCluster(first, other))) return candidates;
    }
    return [];
  }

  /**
   * A pod of another cluster of this StatefulSet that has a leader, and that has another node at this pod's address. So the node on this
   * volume was bootstrapped in place of a lost one, and must not serve beside the cluster that still has the data.
   */
  rival(own: OwnView, statuses: readonly PodStatus[]): PodStatus | undefined {
    return statuses.find((status) => {
      const isComparable = own.members.length > 0 || (own.identity !== NO_IDENTITY && status.identity !== NO_IDENTITY);
      return isComparable && !isSameCluster(own, status) && status.leader !== 0 && this.#countsOnThisPod(status);
    });
  }

  /** A client that sends only to these addresses, and whose requests a node of another cluster refuses. */
  clientFor(addresses: readonly SocketAddress[], identity: bigint): ClusterClient {
    const adminTransport = this.#adminTransport(identity);
    const allowed = addresses.map(nameOf);
    return new ClusterClient(addresses, async (node, request) => {
      if (!allowed.includes(nameOf(node))) throw new UnsentError("it has not shown that it belongs to this cluster");
      return await adminTransport(node, request);
    });
  }

  #countsOnThisPod({ members }: PodStatus): boolean {
    const { set } = this.options;
    return members.some(({ raft }) => set.ordinalOf(raft) === set.ordinal);
  }

  #adminTransport(identity: bigint): NodeTransport {
    const { client, cluster, login } = this.options;
    return viaMemberClient(client, () => ({ ...login(), ...clusterHeaders({ cluster, identity }) }));
  }
}

export function nameOf({ host, port }: SocketAddress): string {
  return formatAddress(host, port);
}

/**
 * Checks that a list of members comes from the pod's own cluster: an address may lead elsewhere since the survey.
 * @param views of the pod's own node, and of the pods that have shown the same cluster
 * @throws {UsageError} if this list of members is another cluster's
 */
export function expectSameCluster(
  views: readonly OwnView[],
  list: { readonly identity?: string | undefined; readonly members: OwnView["members"] },
): void {
  const listed = { identity: BigInt(list.identity ?? NO_IDENTITY), members: list.members };
  if (!views.some((view) => isSameCluster(view, listed)))
    throw new UsageError("another cluster has listed its members");
}

/** Whether two nodes belong to one cluster. Until both have an identity, a common member proves it: ids are random. */
function isSameCluster(one: OwnView, other: OwnView): boolean {
  if (one.identity !== NO_IDENTITY && other.identity !== NO_IDENTITY) return one.identity === other.identity;
  return one.members.some((member) => other.members.some((theirs) => theirs.id === member.id));
}
