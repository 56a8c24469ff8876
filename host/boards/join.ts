/** A Node member's request to be added as a learner, by the address of one member. firmware/node/join.c has the protocol. */

import { reasonOf } from "../base/fs-errors.js";
import { sleep } from "../base/runtime.js";
import { StatusCode } from "../core/abi.js";
import type { MemberNotice } from "../member/notices.js";
import { PROCESS_RUNTIME } from "../member/runtime.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import { formatAddress, isWildcard, parseAddress } from "../transport/address.js";
import type { RpcClient } from "../transport/udp/rpc-client.js";
import { LEARNER_SUFFIX, RpcKind } from "../transport/udp/rpc-format.js";
import type { UdpTransport } from "../transport/udp/udp.js";
import { discover } from "./discovery.js";

/** The wait for a response, and the pause after a refusal, in ms. */
const ATTEMPT_MS = 1000;
/** The number of attempts in a row that must have the same problem before a notice reports it. */
const REPORT_AFTER = 4;

export interface JoinOptions {
  /** The addresses of members, which are tried in turn. */
  readonly contacts: readonly string[];
  readonly node: Pick<RaftNode<unknown>, "status">;
  readonly transport: Pick<UdpTransport, "addPeer" | "address" | "cluster" | "id">;
  readonly rpc: Pick<RpcClient, "request">;
  readonly signal: AbortSignal;
  readonly notice: (notice: MemberNotice) => void;
}

/** Repeats the request until the node is a member, or the signal is aborted. A node with a log has joined before. */
export async function joinAsLearner(options: JoinOptions): Promise<void> {
  const { contacts, node, notice, signal } = options;
  const lastProblems = new Map<string, { problem: string | undefined; count: number }>();
  for (let turn = 0; !signal.aborted && node.status.lastIndex === 0; turn++) {
    const contact = contacts[turn % contacts.length] ?? "";
    const problem = await attempt(contact, options).catch((error: unknown) => `${contact}: ${reasonOf(error)}`);
    const last = lastProblems.get(contact);
    const count = last !== undefined && last.problem === problem ? last.count + 1 : 1;
    lastProblems.set(contact, { problem, count });
    if (problem !== undefined && count === REPORT_AFTER) notice({ kind: "join-failed", message: problem });
    await sleep(PROCESS_RUNTIME, ATTEMPT_MS, signal);
  }
}

/**
 * Asks once to be added, by way of the member at this address.
 * @returns the problem; undefined if the leader has taken the request
 */
async function attempt(contact: string, { rpc, transport }: JoinOptions): Promise<string | undefined> {
  const found = await discover(contact, transport.cluster);
  if (found === undefined) return `no member answers at ${contact}: check the address, and the cluster's id`;
  const { host, port } = parseAddress(transport.address);
  const own = formatAddress(isWildcard(host) ? found.localHost : host, port);
  const request = (to: NodeId, address: string) => {
    transport.addPeer(to, address);
    return rpc.request({
      to,
      kind: RpcKind.JOIN,
      term: 0,
      payload: Buffer.from(own + LEARNER_SUFFIX),
      timeout: ATTEMPT_MS,
    });
  };
  let outcome = await request(found.id, contact);
  if (outcome.kind === "responded" && outcome.response.status === StatusCode.NOT_LEADER) {
    const { leader, payload } = outcome.response;
    if (payload.length === 0) return `the member at ${contact} knows no leader: start a majority of the members`;
    outcome = await request(leader, Buffer.from(payload).toString());
  }
  if (outcome.kind !== "responded")
    return `the member at ${contact} ignores this one: give the cluster's key, and the file of the machine that it runs`;
  if (outcome.response.status === StatusCode.OK) return undefined;
  const reasons = "its id is taken, or the cluster is full or busy";
  return `the leader does not add this member, because ${reasons}: type "learner ${transport.id} ${own}" on the leading board`;
}
