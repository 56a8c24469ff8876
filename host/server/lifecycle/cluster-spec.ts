/** A cluster's name and its initial members, as users state them. */

import { createHash } from "node:crypto";
import { MemberRole } from "../../core/abi.js";
import type { MemberInfo } from "../../core/configuration.js";
import { formatMemberAddress, MAX_ADDRESS_BYTES } from "../../port/cluster/member-address.js";

/** The maximum length of a cluster's name. */
const MAX_NAME_LENGTH = 128;
const HEX_CLUSTER = /^0x[0-9a-f]{1,16}$/i;

export interface MemberSpec {
  readonly id: number;
  /** The member's address for Raft, host:port. */
  readonly raft: string;
  /** The address of its API, host:port; undefined for a board, which has none. */
  readonly http: string | undefined;
  /** Stores terms but no payloads, and never leads. */
  readonly witness: boolean;
  /** Members with a higher priority start elections sooner. */
  readonly priority: number;
}

/**
 * The number for a cluster's name: digits after 0x are used as they are, any other name is hashed.
 * @throws {RangeError}
 */
export function parseClusterName(text: string): bigint {
  if (text.startsWith("0x")) {
    const id = HEX_CLUSTER.test(text) ? BigInt(text) : 0n;
    if (id === 0n) throw new RangeError("After 0x, give 1 to 16 hexadecimal digits, not all of them 0.");
    return id;
  }
  if (text === "" || text.length > MAX_NAME_LENGTH) {
    throw new RangeError(`Give a name of 1 to ${MAX_NAME_LENGTH} characters, the same on all nodes.`);
  }
  const id = createHash("sha256").update(text, "utf8").digest().readBigUInt64LE();
  return id === 0n ? 1n : id;
}

/** @throws {RangeError} if the member's addresses are too long, or clash with each other or with an earlier member's */
export function checkMember(member: MemberSpec, earlier: readonly MemberSpec[]): void {
  const { http, id, raft } = member;
  if (Buffer.byteLength(formatMemberAddress(member)) > MAX_ADDRESS_BYTES) {
    throw new RangeError(`The addresses of node ${id} are longer than ${MAX_ADDRESS_BYTES} bytes.`);
  }
  if (raft === http)
    throw new RangeError(`Node ${id} needs a port for Raft and another for HTTP, but has ${raft} for both.`);
  for (const other of earlier) {
    if (other.id === id) throw new RangeError(`Node ${id} is listed twice.`);
    const taken = [other.raft, other.http];
    if (taken.includes(raft) || (http !== undefined && taken.includes(http))) {
      throw new RangeError(`Node ${id} has the same address as node ${other.id}.`);
    }
  }
}

/** A member as `--member` and node.json have it. */
export function formatMember({ http, id, priority, raft, witness }: MemberSpec): string {
  const service = http === undefined ? ",board" : `,http=${http}`;
  return `${id}=${raft}${service}${witness ? ",witness" : ""}${priority === 0 ? "" : `,priority=${priority}`}`;
}

/** A member as a Raft configuration has it. */
export function memberInfo(member: MemberSpec): MemberInfo {
  const { id, priority, witness } = member;
  const roles = witness ? MemberRole.VOTER | MemberRole.WITNESS : MemberRole.VOTER;
  return { id, roles, priority, address: formatMemberAddress(member) };
}
