/** The context of the parts that guard a cluster while its programs change. */

import { MemberRole } from "../core/abi.js";
import type { Machine, StateStore } from "../machine/machine.js";
import type { ClusterContext } from "../member/context.js";
import type { ReplicaRecord } from "../member/directory/replica-record.js";
import type { NodeId } from "../traits/transport.js";
import type { KnownNotice, Notices } from "./notices.js";
import type { Standing } from "./standing.js";
import type { StartPhases } from "./start/phases.js";
import type { Interpreter } from "./state/interpreter.js";
import type { QueuedMachine } from "./state/queued-machine.js";

export interface ProgramContext extends ClusterContext {
  /** The newest machine of this program. */
  readonly machine: Machine;
  readonly record: ReplicaRecord;
  readonly store: StateStore;
  readonly interpreter: Readonly<Interpreter>;
  readonly queue: Readonly<QueuedMachine>;
  readonly phases: StartPhases;
  readonly notices: Notices;
  /** Emits a notice. It is short for `notices.emit`. */
  notice(notice: KnownNotice): void;
  standing(): Standing;
  /** The other members. */
  peers(): NodeId[];
}

/** The remedy for members that differ. */
export const RESYNC_HINT = 'run "metalraft resync --from ID", where ID is a member whose state is right';

/** The refusal of a resync from a member whose state is not the majority's. */
export function describeMinority(from: NodeId): string {
  return (
    `member ${from} is the one that differs from the others, so nothing was done. To repair it, give another member ` +
    "as --from. If its state is the right one, add --yes: the others then lose their own"
  );
}

/** Whether a member, by default this one, differs and has yet to finish a resync (divergence/resync.ts). Its state and its outcomes do not count until then. */
export function isResyncPending({ id, record }: ProgramContext, member = id): boolean {
  const { resync } = record.facts;
  return resync?.differing.includes(member) === true && resync.unsaved.includes(member);
}

/** Whether this member is the source of a resync that others have yet to finish. The operator's choice counts for more than the majority. */
export function isResyncSource(context: ProgramContext): boolean {
  return (
    context.record.facts.resync?.from === context.id && context.peers().some((peer) => isResyncPending(context, peer))
  );
}

/** The peers that a member must ask before it takes a decision outside the log. */
export interface PeersToAsk {
  /** The leader comes first. A member that joins knows its leader before it knows the members. */
  readonly ids: readonly NodeId[];
  /**
   * Whether there can be no others. A member that joins lacks the list until it has the entry that adds it, and the
   * next leader may take back a removal that is not committed.
   */
  readonly isComplete: boolean;
}

/** Says whom to ask at present. Call it again for each attempt, because members come and go during a wait. */
export function peersToAsk({ id, node, peers }: ProgramContext): PeersToAsk {
  const { changePending, leader } = node.status;
  const ids = [...new Set([leader, ...peers()])].filter((peer) => peer !== 0 && peer !== id);
  return { ids, isComplete: !changePending && node.roles() !== 0 };
}

/** Whether there is certainly no peer to ask. */
export function isOnlyMember(context: ProgramContext): boolean {
  const { ids, isComplete } = peersToAsk(context);
  return isComplete && ids.length === 0;
}

/** Whether this member and the peers that have responded are a majority of the voters. */
export function isMajority({ id, node }: ProgramContext, hasResponded: (peer: NodeId) => boolean): boolean {
  const voters = node.members().filter(({ roles }) => (roles & MemberRole.VOTER) !== 0);
  return 2 * voters.filter((voter) => voter.id === id || hasResponded(voter.id)).length > voters.length;
}

/** Names members in a message, such as "member 2" or "members 2, 3". */
export function nameMembers(ids: readonly NodeId[]): string {
  return `member${ids.length === 1 ? "" : "s"} ${ids.toSorted((one, other) => one - other).join(", ")}`;
}

/** Names commands in a message, such as `command "a"` or `commands "a", "b"`. */
export function nameCommands(names: readonly string[]): string {
  return `command${names.length === 1 ? "" : "s"} ${names.map((name) => `"${name}"`).join(", ")}`;
}
