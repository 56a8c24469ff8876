/** The context that the parts of a member share. */

import { decodeData, encodeData } from "../machine/codec.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import type { MemberRecord } from "./directory/record.js";
import type { GatedTransport } from "./gate.js";
import type { MemberNotice } from "./notices.js";
import type { MemberRuntime } from "./runtime.js";

export interface ClusterContext {
  readonly id: NodeId;
  readonly node: Omit<RaftNode<unknown>, "propose">;
  readonly transport: GatedTransport;
  readonly record: MemberRecord;
  readonly runtime: MemberRuntime;
  /** The election timeout, in ms. It is also the time limit of a peer request. */
  readonly electionTimeout: number;
  readonly heartbeat: number;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
  readonly notice: (notice: MemberNotice) => void;
}

/**
 * Sends a peer request of plain data.
 * @returns undefined if there is no response
 */
export function ask<Response>(
  { electionTimeout, node }: ClusterContext,
  peer: NodeId,
  kind: number,
  request: unknown,
  signal?: AbortSignal,
): Promise<Response | undefined> {
  const options = signal === undefined ? { timeout: electionTimeout } : { timeout: electionTimeout, signal };
  return node.requests
    .request(peer, kind, encodeData(request), options)
    .then((response) => decodeData(response) as Response)
    .catch(() => undefined);
}

/** Handles peer requests of plain data. */
export function serve<Request, Response>(
  { node }: ClusterContext,
  kind: number,
  handler: (request: Request, from: NodeId) => Promise<Response>,
): void {
  node.requests.handle(kind, async (request, from) => encodeData(await handler(decodeData(request) as Request, from)));
}
