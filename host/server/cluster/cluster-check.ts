/**
 * The check that a request from another node, or from a pod, has reached the cluster that it was meant for. An address proves nothing:
 * name servers give out former addresses, at which another cluster may listen by now.
 */

import { IDENTITY_HEADER, MISDIRECTED } from "../../client/admin-body.js";
import { badRequest, HttpError } from "../../http/http-error.js";
import { ACCESS_PATH, MEMBER_PATH, VERSION_PATH } from "../../port/net/http/forwarded-paths.js";
import { type ClusterIds, checkCluster, formatCluster, NO_IDENTITY } from "../../transport/cluster-identity.js";

const CLUSTER_HEADER = "metalraft-cluster";
/** The paths that a node may request before it knows the cluster's identity: when it joins, or missed the upgrade. */
const OPEN_TO_UNIDENTIFIED = [VERSION_PATH, ACCESS_PATH, MEMBER_PATH, "/v1/status"];

export interface OwnCluster extends ClusterIds {
  /** Whether members of a release without identities may belong to a cluster that has one, as among boards. */
  readonly admitsOlderMembers?: boolean;
}

interface CheckedRequest {
  readonly forwardedBy: string | undefined;
  readonly target: { readonly path: string };
  header(name: string): string | undefined;
}

/** The headers that name the cluster for which a request is meant. */
export function clusterHeaders({ cluster, identity }: ClusterIds): Record<string, string> {
  const headers = { [CLUSTER_HEADER]: formatCluster(cluster) };
  return identity === NO_IDENTITY ? headers : { ...headers, [IDENTITY_HEADER]: formatCluster(identity) };
}

/** @throws {HttpError} unless the request names this cluster, or is a client's and names none */
export function expectOwnCluster(own: OwnCluster, request: CheckedRequest): void {
  const named = {
    cluster: idIn(request, CLUSTER_HEADER) ?? own.cluster,
    identity: idIn(request, IDENTITY_HEADER) ?? NO_IDENTITY,
  };
  const problem = checkCluster(named, own) ?? checkUnidentified(own, named, request);
  if (problem === undefined) return;
  // The sender's next connection looks the name up again. HTTP/2 has no such header.
  const headers = request.header("connection") === undefined ? {} : { connection: "close" };
  throw new HttpError(MISDIRECTED, "wrong cluster", `the node there ${problem}`, true, headers);
}

/** The reason to refuse a request if only one side has a cluster identity. A member soon learns it, and retries. */
function checkUnidentified(own: OwnCluster, named: ClusterIds, request: CheckedRequest): string | undefined {
  const { path } = request.target;
  if (own.identity === named.identity || path === VERSION_PATH) return undefined;
  if (own.identity === NO_IDENTITY) return "does not know the identity of its cluster yet";
  if (request.forwardedBy === undefined || OPEN_TO_UNIDENTIFIED.includes(path)) return undefined;
  if (own.admitsOlderMembers === true && request.header(CLUSTER_HEADER) === undefined) return undefined;
  return "has a cluster identity, and this node has not learned one yet";
}

function idIn(request: CheckedRequest, header: string): bigint | undefined {
  const text = request.header(header);
  if (text === undefined) return undefined;
  if (/^0x[0-9a-f]{1,16}$/.test(text)) return BigInt(text);
  throw badRequest(`the header ${header} is 0x and up to 16 hexadecimal digits, as in /v1/status`);
}
