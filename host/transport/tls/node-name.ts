/**
 * A node's name in a certificate: a URI among the alternative names. It cannot be mistaken for a host or a user, so an authority that also
 * signs for others decides who may be a node.
 */

import type { Socket } from "node:net";
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from "node:tls";
import type { NodeId } from "../../traits/transport.js";
import { isEncrypted, peerCertificateOf } from "./trust.js";

const PREFIX = "urn:metalraft:node:";

export function nodeName(id: NodeId | "*"): string {
  return `${PREFIX}${id}`;
}

/** The ids that a certificate names: one, as a rule, or "*" for all. `names` are its alternative names as Node writes them, where
 * a name with a comma in it stands in quotes. */
function namedNodes(names: string | undefined): string[] {
  const found = (names ?? "").split(", ").map((name) => /^URI:urn:metalraft:node:(\d{1,10}|\*)$/.exec(name)?.[1]);
  return found.filter((id) => id !== undefined);
}

/** Why a certificate with these alternative names does not let its holder speak for a node; undefined if it does. */
export function checkNodeName(names: string | undefined, id: NodeId): string | undefined {
  const named = namedNodes(names);
  if (named.includes(String(id)) || named.includes("*")) return undefined;
  return named.length === 0 ? `of no node: it lacks the name URI:${nodeName(id)}` : `that of node ${named.join(", ")}`;
}

/** Whether the other side has shown the certificate of any node. */
export function isNodeCertificate(socket: TLSSocket): boolean {
  return namedNodes(peerCertificateOf(socket).subjectaltname).length > 0;
}

/**
 * Why the other side may not speak for a node; undefined if it may. A plain connection exists only where the listener
 * or the dialer has allowed it, and may speak for any node.
 */
export function verifyNodeId(socket: Socket, id: NodeId): string | undefined {
  if (!isEncrypted(socket)) return undefined;
  const problem = checkNodeName(peerCertificateOf(socket).subjectaltname, id);
  return problem === undefined ? undefined : `says it is node ${id}, and its certificate is ${problem}`;
}

/** Verifies a server's certificate: it has to name a node, or the host that was asked for. */
export function checkNodeIdentity(host: string, certificate: PeerCertificate): Error | undefined {
  if (namedNodes(certificate.subjectaltname).length > 0) return undefined;
  return checkServerIdentity(host, certificate);
}
