/**
 * Checks whether a node can be created from these options. Conditions that depend on its log are checked when it starts
 * (recovery).
 */

import {
  expectFunction,
  expectNodeId,
  expectNumber,
  expectObject,
  expectSynchronous,
  expectTime,
  expectWhole,
  kindOf,
} from "../base/checks.js";
import { expectKnownOptions } from "../base/warning.js";
import { MemberRole } from "../core/abi.js";
import { encodeConfiguration, type MemberInfo } from "../core/configuration.js";
import { SERVER_CAPACITY } from "../core/plan.js";
import type { RaftNodeOptions } from "./options.js";

const TRANSPORT = ["start", "addPeer", "removePeer", "send", "stop"];
const STORAGE = ["open", "writeHardState", "truncate", "append", "read", "compact", "sync", "close"];
export const TIMERS = ["now", "start", "arm", "cancel", "stop"];
const SNAPSHOTS = ["open", "load", "read", "begin", "remove", "close"];
const CALLBACKS = ["onLeader", "onConfiguration", "onNotice", "onFailure", "comparedState", "aroundTransfer"] as const;
const THRESHOLDS = ["entries", "bytes"] as const;
const TIMES = ["proposalTimeout", "changeTimeout", "transferTimeout"] as const;
const IDENTITY = ["cluster", "group", "id", "members", "joins", "strictMembers", "standalone"] as const;
const PARTS = [
  "transport",
  "storage",
  "timers",
  "machine",
  "snapshots",
  "observer",
  "runtime",
  "core",
  "instance",
] as const;
const OPTIONS: readonly string[] = [
  ...IDENTITY,
  ...PARTS,
  ...TIMES,
  ...CALLBACKS,
  "appliedIndex",
  "snapshot",
  "capacity",
  "comparison",
] satisfies (keyof RaftNodeOptions<unknown>)[];

/** @throws {TypeError | RangeError} that names the option and what to give instead */
export function checkOptions<Result>(options: RaftNodeOptions<Result>): void {
  expectObject("the options object of a node", options);
  const { machine, observer, snapshots, storage, timers } = options;
  checkIdentity(options);
  expectObject("machine", machine, ["apply"]);
  expectSynchronous(machine);
  expectObject("storage", storage, STORAGE);
  expectObject("timers", timers, TIMERS);
  if (snapshots !== undefined) expectObject("snapshots", snapshots, SNAPSHOTS);
  if (observer !== undefined) {
    expectObject("observer", observer, ["event"]);
    expectNumber("observer.mask", observer.mask);
  }
  for (const name of TIMES) expectTime(name, options[name]);
  for (const name of CALLBACKS) expectFunction(name, options[name]);
  expectWhole("appliedIndex", options.appliedIndex ?? 0, 0, Number.MAX_SAFE_INTEGER);
  checkSnapshots(options);
  expectFields("capacity", options.capacity ?? {}, Object.keys(SERVER_CAPACITY));
  checkMembers(options);
  expectKnownOptions("RaftNode", options, OPTIONS, capacityHint);
}

/** The hint for an unknown option that is a field of `capacity`. */
export function capacityHint(name: string): string | undefined {
  return name in SERVER_CAPACITY ? `give it as capacity.${name}` : undefined;
}

/**
 * Checks who the node is, and that its transport belongs to the same node, if it says so.
 * @throws as {@link checkOptions}
 */
export function checkIdentity(options: Pick<RaftNodeOptions<unknown>, "cluster" | "id" | "transport">): void {
  const { cluster, id, transport } = options;
  if (typeof cluster !== "bigint") throw new TypeError(`cluster is ${kindOf(cluster)}: give a bigint, as 1n`);
  expectNodeId("id", id);
  expectObject("transport", transport, TRANSPORT);
  if (transport.id !== undefined && transport.id !== id) {
    throw new RangeError(
      `the transport is that of node ${transport.id}, and this is node ${id}: give both the same id`,
    );
  }
  if (transport.cluster !== undefined && transport.cluster !== cluster) {
    throw new RangeError(
      `the transport is that of cluster ${transport.cluster}n, and this node is of cluster ${cluster}n: give both the same`,
    );
  }
}

function checkSnapshots({ snapshot, snapshots }: Pick<RaftNodeOptions<unknown>, "snapshot" | "snapshots">): void {
  if (snapshot === undefined) return;
  expectFields("snapshot", snapshot, THRESHOLDS);
  for (const name of THRESHOLDS) {
    const value = snapshot[name];
    if (value === undefined || value === 0) continue;
    if (typeof value !== "number" || !(value > 0)) {
      throw new RangeError(`snapshot.${name} is ${kindOf(value)}: give a number above 0, or 0 for never`);
    }
    if (snapshots !== undefined) continue;
    throw new TypeError(
      `snapshot.${name} says when to take snapshots, but nothing says where to store them: give snapshots, such as a ` +
        "DiskSnapshotStore, too",
    );
  }
}

/** Refuses unknown fields, so that a mistyped one is not silently ignored. */
function expectFields(what: string, value: object, fields: readonly string[]): void {
  const other = Object.keys(value).find((name) => !fields.includes(name));
  if (other !== undefined) throw new TypeError(`${what} has no field ${other}: there are ${fields.join(", ")}`);
}

function checkMembers({ joins, members }: Pick<RaftNodeOptions<unknown>, "joins" | "members">): void {
  if (!Array.isArray(members)) {
    throw new TypeError(`members is ${kindOf(members)}: give an array of {id, address}, one for each member`);
  }
  encodeConfiguration(members);
  for (const member of members)
    expectKnownOptions(`member ${member.id}`, member, ["id", "address", "roles", "priority"]);
  if (joins === true) return;
  if (members.length === 0) {
    throw new RangeError(
      "members is empty: give all members that the cluster starts with, or joins: true for a node that will be added",
    );
  }
  const ids = members.map(({ id }) => id);
  const twice = ids.find((one, i) => ids.indexOf(one) !== i);
  if (twice !== undefined) throw new RangeError(`node ${twice} is listed twice in members: list each once`);
  if (members.some(mayLead)) return;
  throw new RangeError("none of the members could lead: at least one must be a voter that is not a witness");
}

function mayLead({ roles = MemberRole.VOTER }: MemberInfo): boolean {
  return (roles & (MemberRole.VOTER | MemberRole.WITNESS)) === MemberRole.VOTER;
}
