/** Encodes and decodes configurations, the lists of members, in wire form (assembly/abi/configuration.ts). */

import { expectWhole, kindOf } from "../base/checks.js";
import { Configuration, ConfigurationFlag, Member, MemberRole, PlanLimit } from "./abi.js";

/** One member of a configuration. */
export interface MemberInfo {
  readonly id: number;
  /** Bits of MemberRole. Default: a voter. */
  readonly roles?: number;
  /** The member's address for the transport; the core does not interpret it. */
  readonly address?: string;
  /** Election priority, 0 to 255. Default 0. Members below the highest one wait longer before they start an
   * election. */
  readonly priority?: number;
}

/** A configuration: its members, in ascending order of their ids. */
export interface ConfigurationInfo {
  readonly members: readonly Required<MemberInfo>[];
  /** Commits and elections need two majorities, one of the voters and one of the outgoing ones. */
  readonly joint: boolean;
  /** The leader leaves the joint configuration automatically. */
  readonly autoLeave: boolean;
}

/** Roles are bits of one byte. */
const MAX_ROLES = 255;
/** Highest priority of a member: it is one byte. */
export const MAX_PRIORITY = 255;

function align8(bytes: number): number {
  return (bytes + 7) & ~7;
}

/**
 * Encodes a configuration. Members may come in any order.
 * @throws {RangeError} if a member's fields cannot be encoded; the core decides whether the whole is valid
 * @example
 * const bytes = encodeConfiguration([{ id: 1 }, { id: 2 }, { id: 3, roles: abi.MemberRole.LEARNER }]);
 */
export function encodeConfiguration(members: readonly MemberInfo[], flags = 0): Uint8Array {
  for (const member of members) checkFields(member);
  const encoder = new TextEncoder();
  const rows = [...members]
    .sort((a, b) => a.id - b.id)
    .map((member) => ({ ...member, bytes: encoder.encode(member.address ?? "") }));
  for (const { bytes, id, priority } of rows) checkMember(id, bytes.length, priority ?? 0);
  const size = rows.reduce<number>((sum, row) => sum + Member.size + align8(row.bytes.length), Configuration.size);
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  view.setUint32(Configuration.count, rows.length, true);
  view.setUint32(Configuration.flags, flags, true);
  let offset: number = Configuration.size;
  for (const row of rows) {
    view.setUint32(offset + Member.id, row.id, true);
    view.setUint8(offset + Member.roles, row.roles ?? MemberRole.VOTER);
    view.setUint8(offset + Member.priority, row.priority ?? 0);
    view.setUint8(offset + Member.addressLength, row.bytes.length);
    bytes.set(row.bytes, offset + Member.size);
    offset += Member.size + align8(row.bytes.length);
  }
  return bytes;
}

/** Length in bytes of the configuration that begins at `offset`; it contains the number of its members. */
export function configurationLength(view: DataView, offset: number): number {
  let end = offset + Configuration.size;
  for (let left = view.getUint32(offset + Configuration.count, true); left > 0; left--) {
    end += Member.size + align8(view.getUint8(end + Member.addressLength));
  }
  return end - offset;
}

/** The roles of a member, in the configuration that begins at `offset`; 0 if it is none. */
export function rolesIn(view: DataView, offset: number, id: number): number {
  let member = offset + Configuration.size;
  for (let left = view.getUint32(offset + Configuration.count, true); left > 0; left--) {
    if (view.getUint32(member + Member.id, true) === id) return view.getUint8(member + Member.roles);
    member += Member.size + align8(view.getUint8(member + Member.addressLength));
  }
  return 0;
}

/**
 * Reads the configuration at the start of the bytes, and ignores what follows it.
 * @throws {RangeError} if it is not complete
 * @example
 * const { members, joint } = decodeConfiguration(encodeConfiguration([{ id: 1 }, { id: 2 }]));
 */
export function decodeConfiguration(bytes: Uint8Array): ConfigurationInfo {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const decoder = new TextDecoder();
  const flags = view.getUint32(Configuration.flags, true);
  const members: Required<MemberInfo>[] = [];
  let offset: number = Configuration.size;
  for (let left = view.getUint32(Configuration.count, true); left > 0; left--) {
    const length = view.getUint8(offset + Member.addressLength);
    const address = offset + Member.size;
    members.push({
      id: view.getUint32(offset + Member.id, true),
      roles: view.getUint8(offset + Member.roles),
      priority: view.getUint8(offset + Member.priority),
      address: decoder.decode(bytes.subarray(address, address + length)),
    });
    offset = address + align8(length);
  }
  if (offset > bytes.length) throw new RangeError(`a configuration of ${offset} bytes in ${bytes.length}`);
  return {
    members,
    joint: (flags & ConfigurationFlag.JOINT) !== 0,
    autoLeave: (flags & ConfigurationFlag.AUTO_LEAVE) !== 0,
  };
}

/** Rejects values that JavaScript would silently convert and store. */
function checkFields(member: MemberInfo): void {
  if (typeof member !== "object" || member === null) {
    throw new TypeError(`a member is ${kindOf(member)}: give {id, address}`);
  }
  const { address, id, roles } = member;
  if (typeof id !== "number") throw new RangeError(`a member's id is ${kindOf(id)}: give a number`);
  if (address !== undefined && typeof address !== "string") {
    throw new TypeError(`the address of member ${id} is ${kindOf(address)}: give a string, in the transport's format`);
  }
  if (roles !== undefined) expectWhole(`roles of member ${id}`, roles, 0, MAX_ROLES);
}

function checkMember(id: number, addressBytes: number, priority: number): void {
  if (!(id >= 1 && id === id >>> 0)) throw new RangeError(`member id ${id}: give a whole number from 1 to 4294967295`);
  if (addressBytes > PlanLimit.ADDRESS) {
    throw new RangeError(`the address of member ${id} has ${addressBytes} bytes, more than ${PlanLimit.ADDRESS}`);
  }
  if (!(Number.isInteger(priority) && priority >= 0 && priority <= MAX_PRIORITY)) {
    throw new RangeError(`priority ${priority} of member ${id}: give a whole number from 0 to ${MAX_PRIORITY}`);
  }
}
