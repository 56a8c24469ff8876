/**
 * Turns events of a node into lines of its log: one line for each event that an operator cares about, and none for requests.
 * The field `event` names the kind, for programs. docs/reference/monitoring.md explains the kinds.
 */

import type { Logger } from "#included/pino";
import { isError } from "../../../base/realms.js";
import { MemberRole } from "../../../core/abi.js";
import type { ConfigurationInfo, MemberInfo } from "../../../core/configuration.js";
import { type MemberNotice, TORN_TAIL } from "../../../member/notices.js";
import { LostDataError } from "../../../member/roster.js";
import type { NodeNotice } from "../../../node/raft-node.js";
import type { SnapshotInfo } from "../../../storage/snapshot/store.js";
import type { TornTail } from "../../../storage/wal/wal.js";
import type { Notice } from "../../../transport/notice.js";
import type { Change } from "../node-tracing.js";
import type { DiskSpace } from "./disk-space.js";

/** A sync of the log that takes longer, in ms, is an event. */
const SLOW_SYNC_MS = 500;
/** At most one line about slow syncs in this many ms. */
const SLOW_SYNC_INTERVAL_MS = 60_000;
/** Codes of the system for a disk without room. */
const FULL = ["ENOSPC", "EDQUOT"];

/** The notices that are not logged, because connections come and go. Only a lasting loss is logged. */
const PASSING: readonly Notice["kind"][] = ["connected", "disconnected", "connect-failed"];

/** The maximum number of peers whose last connection error is kept: more than a cluster has. */
const MAX_REASONS = 64;

export interface NodeEventsOptions {
  readonly id: number;
  readonly log: Logger;
  /** Whether `peerLost` and `peerConnected` will be called. */
  readonly monitorsPeers: boolean;
  /** The trace of the request that is making such a change at the moment. */
  readonly traceOf: (change: Change) => string | undefined;
}

/** The notices of a node that are not warnings. */
const NOTICE_LEVELS: Partial<Record<NodeNotice["kind"], "info" | "error">> = {
  "entries-lost": "error",
  corrupt: "error",
  "states-agree": "info",
  "snapshot-progress": "info",
};

export class NodeEvents {
  readonly #options: NodeEventsOptions;
  /** The members of the configuration that was in effect last; undefined until the node has started. */
  #members: ReadonlyMap<number, MemberInfo> | undefined;
  #isJoint = false;
  #slowSyncs = { from: Number.NEGATIVE_INFINITY, withheld: 0 };
  #isDiskHanging = false;
  /** Why there is no connection to a peer. */
  readonly #reasons = new Map<number, string>();

  constructor(options: NodeEventsOptions) {
    this.#options = options;
  }

  started(members: readonly MemberInfo[], details: Readonly<Record<string, unknown>>): void {
    this.#members = byId(members);
    this.#say("info", "started", { ...details, members: [...this.#members.keys()] }, "serving");
  }

  leader(leader: number, term: number): void {
    const text = leader === 0 ? "no leader" : leader === this.#options.id ? "this node leads" : "following a leader";
    this.#say("info", "leader-changed", { leader, term, ...this.#cause("leader") }, text);
  }

  /** Logs that this leader handed over to another node before stopping. */
  transferred(leader: number, ms: number): void {
    this.#say("info", "leadership-transferred", { leader, ms: Math.round(ms) }, "transferred leadership");
  }

  /** Logs how the members differ from those of the previous configuration. */
  configuration({ joint, members }: ConfigurationInfo): void {
    const before = this.#members;
    if (before === undefined) return;
    const now = byId(members);
    this.#members = now;
    const added = [...now.keys()].filter((id) => !before.has(id));
    const removed = [...before.keys()].filter((id) => !now.has(id));
    const changed = [...now.values()].filter((member) => isChanged(before.get(member.id), member)).map(({ id }) => id);
    const isSame = joint === this.#isJoint && added.length + removed.length + changed.length === 0;
    this.#isJoint = joint;
    if (isSame) return;
    const what = { members: [...now.keys()], added, removed, changed, joint, ...this.#cause("members") };
    this.#say("info", "members-changed", what, "the members changed");
  }

  usersUnrecorded(members: readonly number[]): void {
    const consequence = "each serves its old state to everybody until it reaches another member";
    this.#say("warn", "users-unrecorded", { members }, `turning users on without these members: ${consequence}`);
  }

  /** Logs that this node was removed from the cluster. */
  removed(): void {
    this.#say(
      "warn",
      "removed",
      {},
      "this node was removed from the cluster: clients have to ask another one. Stop it",
    );
  }

  /** Logs that a snapshot was written or received, which took `ms` ms. */
  snapshot({ bytes, index }: SnapshotInfo, ms: number, isReceived: boolean): void {
    const what = { index, bytes, ms: Math.round(ms), ...this.#cause("snapshot") };
    if (isReceived) this.#say("info", "snapshot-received", what, "received a snapshot from the leader");
    else this.#say("info", "snapshot-taken", what, "took a snapshot");
  }

  /** Logs a sync of the log if its `duration` in ms is too long. Repeats are rate-limited. */
  synced(duration: number): void {
    if (duration < SLOW_SYNC_MS || this.#isDiskHanging) return;
    const now = performance.now();
    const { from, withheld } = this.#slowSyncs;
    if (now - from < SLOW_SYNC_INTERVAL_MS) {
      this.#slowSyncs.withheld++;
      return;
    }
    this.#slowSyncs = { from: now, withheld: 0 };
    const more = withheld === 0 ? {} : { others: withheld };
    this.#say("warn", "disk-slow", { ms: Math.round(duration), ...more }, "the disk is slow: writes wait for it");
  }

  /** Logs that the disk is nearly full. */
  nearlyFull({ free, size }: DiskSpace): void {
    this.#say("warn", "disk-nearly-full", { free, size }, "the disk is nearly full: a node whose disk is full stops");
  }

  /** Logs that the store accepts no more keys. */
  storeFull(problem: string): void {
    this.#say("warn", "store-full", {}, problem);
  }

  storeHasRoom(): void {
    this.#say("info", "store-has-room", {}, "the store has room again");
  }

  /** Logs a notice: a problem after which the node can continue. */
  notice({ kind, message }: NodeNotice, isDiskHanging: boolean): void {
    if (kind !== "disk-hangs") {
      this.#say(NOTICE_LEVELS[kind] ?? "warn", kind, {}, message);
      return;
    }
    this.#isDiskHanging = isDiskHanging;
    if (isDiskHanging) this.#say("error", "disk-hangs", {}, message);
    else this.#say("info", "disk-works", {}, message);
  }

  memberNotice({ kind, message }: MemberNotice): void {
    this.#say(kind === "moved" ? "info" : "warn", kind, {}, message);
  }

  tornTail(torn: TornTail): void {
    this.#say("warn", TORN_TAIL.kind, { ...torn }, TORN_TAIL.message);
  }

  /** Logs the error after which the node cannot continue. */
  failed(error: Error): void {
    const text =
      error instanceof LostDataError
        ? error.message
        : "the node cannot continue; remove the cause and start it again on the same data";
    this.#say("fatal", isAboutFullDisk(error) ? "disk-full" : "failed", { err: error }, text);
  }

  /** Logs a notice of the transport, or keeps it as the reason for a later `peerLost`. */
  connection({ kind, message, peer }: Notice): void {
    if (!this.#options.monitorsPeers || peer === undefined || !PASSING.includes(kind)) {
      this.#say("warn", kind, peer === undefined ? {} : { peer }, message);
    } else if (kind === "connected") {
      this.#reasons.delete(peer);
    } else {
      // Without certificates, unknown peers can connect under any number of ids.
      if (this.#reasons.size >= MAX_REASONS) this.#reasons.clear();
      this.#reasons.set(peer, message);
    }
  }

  /** Logs that there has been no connection to a member for a while. */
  peerLost(peer: number): void {
    const reason = this.#reasons.get(peer);
    this.#say("warn", "peer-lost", { peer, ...(reason === undefined ? {} : { reason }) }, "no connection to a member");
  }

  /** Logs that a member without a connection is connected now. */
  peerConnected(peer: number): void {
    this.#say("info", "peer-connected", { peer }, "connected to a member");
  }

  /** Logs that the other members have a wrong address for this node. */
  wrongAddress(configured: string, command: string): void {
    const text = `the other members look for this node at ${configured}, and it is not there: once it leads, nothing can be written through them. Tell them where it is: ${command}`;
    this.#say("warn", "wrong-address", { configured }, text);
  }

  /** @param days the days until the certificates expire */
  certificatesEnd(end: Date, days: number): void {
    const text = `this node's certificates end on ${end.toISOString().slice(0, 10)}: renew them (metalraft certs), or nobody can connect`;
    this.#say("warn", "certificates-end", { days }, text);
  }

  /** Logs that changed certificate or key files were loaded, or refused. */
  credentials(message: string, isRefused: boolean): void {
    if (isRefused) this.#say("error", "certificates-refused", {}, message);
    else this.#say("info", "certificates-renewed", {}, message);
  }

  #cause(change: Change): { readonly trace_id?: string } {
    const trace = this.#options.traceOf(change);
    return trace === undefined ? {} : { trace_id: trace };
  }

  #say(level: "info" | "warn" | "error" | "fatal", event: string, what: Record<string, unknown>, text: string): void {
    this.#options.log[level]({ event, ...what }, text);
  }
}

function byId(members: readonly MemberInfo[]): ReadonlyMap<number, MemberInfo> {
  return new Map(members.map((member) => [member.id, member]));
}

function isChanged(before: MemberInfo | undefined, now: MemberInfo): boolean {
  if (before === undefined) return false;
  return lasting(before) !== lasting(now) || before.priority !== now.priority || before.address !== now.address;
}

/** A member's roles without `OUTGOING`, which in a joint configuration the remaining voters have too. */
function lasting({ roles = MemberRole.VOTER }: MemberInfo): number {
  return roles & ~MemberRole.OUTGOING;
}

function isAboutFullDisk(error: unknown): boolean {
  for (let one = error; isError(one); one = one.cause) {
    if ("code" in one && FULL.includes(String(one.code))) return true;
  }
  return false;
}
