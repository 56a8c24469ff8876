/** A Node member's request to be added as a learner, by the address of one member. firmware/node/join.c has the protocol. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { reasonOf } from "../base/fs-errors.js";
import { sleep } from "../base/runtime.js";
import { StatusCode } from "../core/abi.js";
import type { MemberNotice } from "../member/notices.js";
import { PROCESS_RUNTIME } from "../member/runtime.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import { formatAddress, parseAddress } from "../transport/address.js";
import type { RpcClient } from "../transport/udp/rpc-client.js";
import {
  decodeResponse,
  encodeRequest,
  LEARNER_SUFFIX,
  REQUEST_HEAD_BYTES,
  RESPONSE_HEAD_BYTES,
  RpcKind,
} from "../transport/udp/rpc-format.js";
import type { UdpTransport } from "../transport/udp/udp.js";
import { decodeDatagram, encodeDatagram } from "../transport/udp/udp-frame.js";

/** The wait for a response, and the pause after a refusal, in ms. */
const ATTEMPT_MS = 1000;
/** A problem gives a notice when so many attempts in a row have had it. */
const REPORT_AFTER = 4;
/** The sender of a discovery, whose socket is not the member's own. No route to the member may lead there. */
const NOBODY = 0xffffffff;
const WILDCARDS = ["0.0.0.0", "::"];

export interface JoinOptions {
  /** The address of any member. */
  readonly contact: string;
  readonly node: Pick<RaftNode<unknown>, "status">;
  readonly transport: Pick<UdpTransport, "addPeer" | "address" | "cluster" | "id">;
  readonly rpc: Pick<RpcClient, "request">;
  readonly signal: AbortSignal;
  readonly notice: (notice: MemberNotice) => void;
}

/** Repeats the request until the node is a member, or the signal is aborted. A node with a log has joined before. */
export async function joinAsLearner(options: JoinOptions): Promise<void> {
  const { node, notice, signal } = options;
  let last: { problem: string | undefined; count: number } = { problem: undefined, count: 0 };
  while (!signal.aborted && node.status.lastIndex === 0) {
    const problem = await attempt(options).catch((error: unknown) => `${options.contact}: ${reasonOf(error)}`);
    last = { problem, count: problem === last.problem ? last.count + 1 : 1 };
    if (problem !== undefined && last.count === REPORT_AFTER) notice({ kind: "join-failed", message: problem });
    await sleep(PROCESS_RUNTIME, ATTEMPT_MS, signal);
  }
}

/** @returns the problem; undefined if the leader has taken the request */
async function attempt({ contact, rpc, transport }: JoinOptions): Promise<string | undefined> {
  const found = await discover(contact, transport.cluster);
  if (found === undefined) return `no member answers at ${contact}: check the address, and the cluster's id`;
  const { host, port } = parseAddress(transport.address);
  const own = formatAddress(WILDCARDS.includes(host) ? found.localHost : host, port);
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
  const reasons = "its id is taken, the cluster is full or busy, or the firmware is older than 0.4.0";
  return `the leader does not add this member, because ${reasons}: type "learner ${transport.id} ${own}" on the leading board`;
}

/** Asks the member at an address for its id. The result also has this computer's address on the way there. */
async function discover(contact: string, cluster: bigint): Promise<{ id: NodeId; localHost: string } | undefined> {
  const { host, port } = parseAddress(contact);
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  const signal = AbortSignal.timeout(ATTEMPT_MS);
  try {
    socket.connect(port, host);
    await once(socket, "connect");
    const payload = new Uint8Array(RESPONSE_HEAD_BYTES - REQUEST_HEAD_BYTES);
    const head = { cluster, from: NOBODY, to: 0, term: 0, incarnation: 0, lane: 0, number: 0 };
    socket.send(encodeDatagram(encodeRequest({ ...head, kind: RpcKind.DISCOVER, payload })));
    const [datagram] = await once(socket, "message", { signal }).catch(() => []);
    const message = datagram === undefined ? "" : decodeDatagram(datagram, RESPONSE_HEAD_BYTES);
    const response = typeof message === "string" ? undefined : decodeResponse(message);
    return response && { id: response.from, localHost: socket.address().address };
  } finally {
    socket.close();
  }
}
