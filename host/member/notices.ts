/** The notices that every kind of member gives, besides those of its node and its transport. */

import { warn } from "../base/warning.js";
import type { NodeNotice } from "../node/options.js";
import type { NodeId } from "../traits/transport.js";

export interface MemberNotice {
  readonly kind: /** The member's record is damaged. Its facts are learned again. */
    | "record-damaged"
    /** The start waits for the data directory, which a member in another container or on another host has locked. */
    | "lock-waits"
    /** The cluster goes on without this member. */
    | "removed"
    /** This empty member has reached a cluster that does not list it. It waits, and founds none. */
    | "cluster-exists"
    /** This member has peers, but its settings would found a cluster if its directory were empty. */
    | "join-missing"
    /** Among boards: no leader adds this member. It goes on asking. */
    | "join-failed"
    /** The list of initial members names some that the cluster does not have. */
    | "members-ignored"
    /** A peer was first started with other members than this one. */
    | "members-differ"
    /** This empty member waits for listed members, without which it creates no cluster. */
    | "members-missing"
    /** The cluster has recorded this member's new address. */
    | "moved"
    /** The cluster cannot record this member's new address. */
    | "wrong-address";
  readonly message: string;
}

/** Notices that a healthy cluster gives whenever a member restarts or is upgraded. */
const ROUTINE: readonly string[] = [
  "connected",
  "disconnected",
  "connect-failed",
  "queue-full",
  "silent",
  "replaced",
  "activated",
];

/** Turns a notice into a process warning, unless a healthy cluster gives it too. For a member without a listener. */
export function warnUnlessRoutine({ kind, message }: { readonly kind: string; readonly message: string }): void {
  if (!ROUTINE.includes(kind)) warn(kind, message);
}

export const TORN_TAIL = {
  kind: "torn-tail",
  message: "cut off a torn tail of the log: writes in progress when the node last stopped",
} as const satisfies NodeNotice;

export function removalNotice(id: NodeId): MemberNotice {
  return {
    kind: "removed",
    message: `member ${id} was removed from its cluster, and can return only under a new id with an empty directory`,
  };
}

/** The notice for a member whose settings would found a second cluster. `remedy` is the change that they need. */
export function founderNotice(id: NodeId, remedy: string): MemberNotice {
  return {
    kind: "join-missing",
    message:
      `member ${id} has peers, but its settings name none. If it ever starts with an empty directory, as when its ` +
      `volume is not mounted, it creates a second cluster and acknowledges writes that the others lack: ${remedy}`,
  };
}
