/** The request by which a server asks a peer whether it is still a member. It travels over HTTP. */

import * as v from "#included/valibot";
import type { Listing } from "../../member/removal-monitor.js";
import type { RaftNode } from "../../node/raft-node.js";
import { httpAddressOf } from "../../port/cluster/served-node.js";
import { MEMBER_PATH } from "../../port/net/http/forwarded-paths.js";
import type { NodeId } from "../../traits/transport.js";
import { type Forwarder, question } from "../cluster/forwarder.js";

/** The time limit for a member's response, in ms. */
const RESPONSE_MS = 900;

const responseSchema = v.object({ member: v.boolean(), index: v.number() });

/** @returns undefined if the peer does not respond, or cannot tell */
export async function askListing(
  node: Pick<RaftNode<unknown>, "configuration" | "status">,
  forwarder: Pick<Forwarder, "send">,
  peer: NodeId,
): Promise<Listing | undefined> {
  const address = httpAddressOf(node, peer);
  if (address === undefined) return undefined;
  const outcome = await forwarder.send(address, question(`${MEMBER_PATH}?id=${node.status.id}`), RESPONSE_MS);
  if (outcome.kind !== "answer" || outcome.response.status !== 200) return undefined;
  const response = v.safeParse(responseSchema, JSON.parse(outcome.response.body.toString()));
  return response.success ? response.output : undefined;
}
