/** The context that the parts of a member share. */

import { decodeData, encodeData } from "../machine/codec.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import { PROBE_KIND } from "../transport/requests/format.js";
import type { PeerRequests } from "../transport/requests/peer-requests.js";
import type { PeerRequestError } from "../transport/requests/requester.js";
import type { MemberRecord } from "./directory/record.js";
import type { GatedTransport } from "./gate.js";
import type { MemberNotice } from "./notices.js";
import type { MemberRuntime } from "./runtime.js";

/** The round trips of a change of the members: the request's own, a read, and the two entries of a joint change. */
const ROUND_TRIPS_OF_A_CHANGE = 4;

export interface ClusterContext {
  readonly id: NodeId;
  readonly node: Omit<RaftNode<unknown>, "propose">;
  readonly transport: GatedTransport;
  readonly record: MemberRecord;
  readonly runtime: MemberRuntime;
  /** The election timeout, in ms. A peer request ends after a silence of this length. */
  readonly electionTimeout: number;
  readonly heartbeat: number;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
  readonly notice: (notice: MemberNotice) => void;
}

/** The part of a context that peer requests need. */
export interface RequestContext extends Pick<ClusterContext, "electionTimeout"> {
  readonly node: { readonly requests: Pick<PeerRequests, "handle" | "request"> };
}

/**
 * Sends a peer request of plain data.
 * @returns undefined if there is no response
 */
export function ask<Response>(
  { electionTimeout, node }: RequestContext,
  peer: NodeId,
  kind: number,
  request: unknown,
  signal?: AbortSignal,
): Promise<Response | undefined> {
  const options = { idleTimeout: electionTimeout, ...(signal && { signal }) };
  return node.requests
    .request(peer, kind, encodeData(request), options)
    .then((response) => decodeData(response) as Response)
    .catch(() => undefined);
}

/**
 * Like {@link ask}, for a request that the leader answers only after round trips of its own. A probe first measures the
 * round trip, so a distant leader gets more time, and a dead one does not.
 */
export async function askForChange<Response>(
  context: ClusterContext,
  peer: NodeId,
  kind: number,
  request: unknown,
): Promise<Response | undefined> {
  const { electionTimeout, node, runtime } = context;
  const begun = runtime.now();
  const probe = node.requests.request(peer, PROBE_KIND, new Uint8Array(0), { timeout: electionTimeout });
  if ((await probe.catch(({ reason }: PeerRequestError) => reason)) === "timeout") return undefined;
  const limit = electionTimeout + ROUND_TRIPS_OF_A_CHANGE * Math.round(runtime.now() - begun);
  return ask({ ...context, electionTimeout: limit }, peer, kind, request);
}

/** Handles peer requests of plain data. */
export function serve<Request, Response>(
  { node }: RequestContext,
  kind: number,
  handler: (request: Request, from: NodeId) => Promise<Response>,
): void {
  node.requests.handle(kind, async (request, from) => encodeData(await handler(decodeData(request) as Request, from)));
}
