/** The parts of a node that the HTTP API uses, and queries about its members. */

import { MemberRole } from "../../core/abi.js";
import type { MemberInfo } from "../../core/configuration.js";
import type { RaftNode } from "../../node/raft-node.js";
import { TransportError } from "../../traits/transport.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";
import { parseMemberAddress } from "./member-address.js";

/** The parts of a node that reads and writes need. */
export type ServedNode<Result> = Pick<
  RaftNode<Result>,
  | "propose"
  | "read"
  | "tryRead"
  | "staleness"
  | "configuration"
  | "roles"
  | "status"
  | "isLeader"
  | "maxCommandBytes"
  | "health"
  | "isCorrupt"
>;

/** The parts of a node that the administration needs. */
export type AdministeredNode = Pick<
  RaftNode<unknown>,
  | "configuration"
  | "roles"
  | "report"
  | "read"
  | "catchUp"
  | "reconfigure"
  | "transfer"
  | "snapshot"
  | "status"
  | "isLeader"
  | "health"
  | "isCorrupt"
>;

type ConfiguredNode = Pick<RaftNode<unknown>, "configuration">;
type NodeWithRoles = Pick<RaftNode<unknown>, "roles">;

/** The address of a member's HTTP service; undefined if that is not known, or is not a usable address. */
export function httpAddressOf(node: ConfiguredNode, id: number): SocketAddress | undefined {
  return httpAddressIn(node.configuration().members.find((other) => other.id === id)?.address);
}

/** The HTTP part of a member's address in the configuration; undefined if it is missing or unusable. */
export function httpAddressIn(address: string | undefined): SocketAddress | undefined {
  const http = address === undefined ? undefined : parseMemberAddress(address).http;
  if (http === undefined) return undefined;
  try {
    return parseAddress(http);
  } catch (error) {
    // It comes from the replicated log, which may contain anything.
    if (error instanceof TransportError) return undefined;
    throw error;
  }
}

/** Whether the node has the state machine's state, or will have it soon: it is a member, and not a witness. */
export function keepsState(node: NodeWithRoles): boolean {
  const roles = node.roles();
  return roles !== 0 && (roles & MemberRole.WITNESS) === 0;
}

/** Whether the node never has any state. */
export function isWitness(node: NodeWithRoles): boolean {
  return (node.roles() & MemberRole.WITNESS) !== 0;
}

/** Whether these nodes are a majority of the voters, and in a joint configuration also of the outgoing ones. */
export function isMajority(members: readonly MemberInfo[], ids: readonly number[]): boolean {
  const withRole = (role: number) => members.filter(({ roles = MemberRole.VOTER }) => (roles & role) !== 0);
  const isMost = (set: readonly MemberInfo[]) => 2 * set.filter(({ id }) => ids.includes(id)).length > set.length;
  const outgoing = withRole(MemberRole.OUTGOING);
  return isMost(withRole(MemberRole.VOTER)) && (outgoing.length === 0 || isMost(outgoing));
}

/** Whether a member has no vote. */
export function isLearner(node: NodeWithRoles, id: number): boolean {
  return (node.roles(id) & MemberRole.LEARNER) !== 0;
}
