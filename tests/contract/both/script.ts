/** A script: a cluster to begin with, and what happens to it. */

import { MemberRole } from "../../../host/core/abi.js";
import type { MemberInfo } from "../../../host/core/configuration.js";
import type { Capacity } from "../../../host/core/plan.js";
import type { ClusterDriver } from "./driver.js";

/** The cluster of a script. */
export interface Setting {
  /** The number of voters, with ids from 1 on, or the members themselves. */
  readonly members: number | readonly MemberInfo[];
  /**
   * How many more nodes run, with the ids after the members'. They are not members yet; a list says what they will
   * become.
   */
  readonly strangers?: number | readonly MemberInfo[];
  /** Differences from SCRIPT_CAPACITY. */
  readonly capacity?: Partial<Capacity>;
}

export interface Script {
  readonly title: string;
  readonly setting: Setting;
  /** Titles of the scenarios whose outcome it states; they are in the files beside this directory. */
  readonly states: readonly string[];
  readonly tell: (c: ClusterDriver) => Promise<void>;
}

/** A window and messages so small that their limits are reached, and timeouts long enough for many round trips. */
export const SCRIPT_CAPACITY: Capacity = {
  nodes: 9,
  windowEntries: 16,
  windowBytes: 8192,
  maxMessage: 1024,
  inflightMessages: 8,
  inflightBytes: 4096,
  uncommittedBytes: 4096,
  addressBytes: 16,
  electionTimeout: 100,
  electionJitter: 100,
  heartbeat: 20,
  keepEntries: 0,
  leaseDrift: 0,
  quiesceRounds: 0,
};

/** The initial members of a script. */
export function membersOf({ members }: Setting): readonly MemberInfo[] {
  return typeof members === "number" ? Array.from({ length: members }, (_, i) => ({ id: i + 1 })) : members;
}

/** The nodes that are not members yet, with the roles that they will get. */
export function strangersOf(setting: Setting): readonly MemberInfo[] {
  const { strangers = 0 } = setting;
  if (typeof strangers !== "number") return strangers;
  const last = Math.max(...membersOf(setting).map(({ id }) => id));
  return Array.from({ length: strangers }, (_, i) => ({ id: last + 1 + i }));
}

export function learner(id: number): MemberInfo {
  return { id, roles: MemberRole.LEARNER };
}
/** A learner that becomes a voter by itself. */
export function candidate(id: number): MemberInfo {
  return { id, roles: MemberRole.LEARNER | MemberRole.PROMOTE };
}
export function witness(id: number): MemberInfo {
  return { id, roles: MemberRole.VOTER | MemberRole.WITNESS };
}

/** "c1", "c2", ...: this many commands. */
export function many(count: number, kind = "c"): string[] {
  return Array.from({ length: count }, (_, i) => `${kind}${i + 1}`);
}
