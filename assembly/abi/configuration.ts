/**
 * A configuration in wire form: the payload of a CONFIGURATION entry, the start of a snapshot, and the host's input at bootstrap. It
 * has a header and then the members, sorted by id. Each member is followed by its address, padded with zeros to a multiple of 8.
 */

/** The header of a configuration. */
// @ts-ignore: decorator
@final @unmanaged
export class Configuration {
  /** Members that follow. */
  count: u32;
  /** Bits of ConfigurationFlag. */
  flags: u32;
}

/** One member, before its address. */
// @ts-ignore: decorator
@final @unmanaged
export class Member {
  /** The member's id; not 0. */
  id: u32;
  /** Bits of MemberRole; not 0. */
  roles: u8;
  /** Election priority: members below the highest one wait longer before they campaign. A hint; 0 unless set. */
  priority: u8;
  /** Bytes of address that follow, padding not counted. */
  addressLength: u8;
  /** Must be 0. */
  reserved: u8;
}

export namespace ConfigurationFlag {
  /** Two majorities are needed: of the members with VOTER and of those with OUTGOING (thesis 4.3). */
  // @ts-ignore: decorator
  @inline export const JOINT: u32 = 1;
  /** The leader leaves the joint configuration automatically as soon as it is committed. */
  // @ts-ignore: decorator
  @inline export const AUTO_LEAVE: u32 = 2;
}

export namespace MemberRole {
  /** Votes, and counts towards the quorum: in a joint configuration, that of the incoming set. */
  // @ts-ignore: decorator
  @inline export const VOTER: u32 = 1;
  /** Votes, and counts towards the quorum of the outgoing set of a joint configuration. */
  // @ts-ignore: decorator
  @inline export const OUTGOING: u32 = 2;
  /** Receives the log, but is never counted and never campaigns. */
  // @ts-ignore: decorator
  @inline export const LEARNER: u32 = 4;
  /** Stores terms but no payloads, and never leads. Combined with any other role; it cannot change while the member stays. */
  // @ts-ignore: decorator
  @inline export const WITNESS: u32 = 8;
  /** The leader automatically promotes this learner to a voter once it has caught up. Combined with LEARNER. */
  // @ts-ignore: decorator
  @inline export const PROMOTE: u32 = 16;
}
