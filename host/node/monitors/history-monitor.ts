/**
 * Notices a leader whose log lacks entries that were committed on this node. Raft rules that out, unless members have forgotten what they
 * acknowledged, as they do when they start from old copies of their disks. The node must then stop, because its state is not the cluster's.
 *
 * The core refuses messages that contradict its commit index. After a start, that index is the snapshot's, so this monitor also defends the
 * later entries that the state machine has already applied. In both cases the disk stays unchanged, and a restart meets the same conflict.
 */

import { Append, Header, InstallSnapshot, MessageKind, Role, StatusCode } from "../../core/abi.js";
import type { CoreNode } from "../../core/node.js";
import type { NodeId } from "../../traits/transport.js";
import type { TermReader } from "../term-reader.js";

/** Refused messages of one sender, each within an election timeout of the one before. Times are in ms. */
interface Refusals {
  readonly from: NodeId;
  readonly first: number;
  readonly last: number;
}

export class HistoryMonitor {
  readonly #core: CoreNode;
  readonly #terms: TermReader;
  readonly #now: () => number;
  /** The state machine has applied the log up to here, although the core may not know yet that it is committed. */
  #applied = 0;
  #refusals: Refusals | undefined;

  constructor(core: CoreNode, terms: TermReader, now: () => number) {
    this.#core = core;
    this.#terms = terms;
    this.#now = now;
  }

  /** Call this when the core has been restored, with the index that the state machine has applied. */
  restored(applied: number): void {
    this.#applied = Math.min(applied, this.#core.last);
  }

  /** Whether the leader's log is known to contain all entries that are committed here. */
  get matchesLeader(): boolean {
    return this.#core.role === Role.LEADER || this.#core.verified >= this.#core.commit;
  }

  /**
   * Checks a leader's message against the committed entries. Call it after the core has it, before the next flush.
   * @param status the core's response to the message
   * @returns the reason for stopping
   */
  check(message: Uint8Array, status: number | undefined): string | undefined {
    const kind = message[Header.kind];
    if (kind !== MessageKind.APPEND && kind !== MessageKind.INSTALL_SNAPSHOT) return undefined;
    if (status === StatusCode.CONTRADICTION) return this.#checkRefused(viewOf(message));
    if (status !== StatusCode.OK) return undefined;
    this.#refusals = undefined;
    if (this.#applied === 0) return undefined;
    const isConflict = kind === MessageKind.APPEND ? this.#cutsApplied() : this.#replacesApplied(viewOf(message));
    return isConflict ? this.#explain(this.#core.leader) : undefined;
  }

  #cutsApplied(): boolean {
    const { truncateFrom } = this.#core;
    return truncateFrom !== 0 && truncateFrom <= this.#applied;
  }

  /** Whether a leader's snapshot contradicts applied entries. A later one does not: it replaces the whole state. */
  #replacesApplied(chunk: DataView): boolean {
    const index = numberAt(chunk, Header.size + InstallSnapshot.index);
    if (index > this.#applied || !this.#core.holdsChunk) return false;
    const own = this.#terms.termAt(index);
    return own !== undefined && own !== numberAt(chunk, Header.size + InstallSnapshot.term);
  }

  /**
   * Decides whether a message that the core refused proves a conflict, because a stray one must not stop the node. The
   * node's own leader is believed unless its log has been seen to contain everything that is committed here. Another
   * member is believed once it has insisted for an election timeout, in which the node has heard no other leader.
   */
  #checkRefused(message: DataView): string | undefined {
    const core = this.#core;
    const from = message.getUint32(Header.from, true);
    if (from === core.leader && numberAt(message, Header.term) === core.term)
      return this.matchesLeader ? undefined : this.#explain(from);
    if (core.role === Role.LEADER || core.rolesOf(from) === 0) return undefined;
    const { electionTimeout } = core.plan;
    const now = this.#now();
    const before = this.#refusals;
    const first = before?.from === from && now - before.last < electionTimeout ? before.first : now;
    this.#refusals = { from, first, last: now };
    return now - first >= electionTimeout ? this.#explain(from) : undefined;
  }

  #explain(leader: NodeId): string {
    return (
      `its history contradicts the log of the leader, node ${leader}, which lacks entries that were committed here. This happens when ` +
      "members start from copies of their disks that were made at different moments. Keep this data directory if you need the writes " +
      "that only it has, and replace the member with one that has a new id and an empty directory"
    );
  }
}

/** The leader's commit index in an Append message. */
export function commitIn(append: Uint8Array): number {
  return numberAt(viewOf(append), Header.size + Append.commit);
}

function viewOf(message: Uint8Array): DataView {
  return new DataView(message.buffer, message.byteOffset, message.length);
}

function numberAt(message: DataView, offset: number): number {
  return Number(message.getBigUint64(offset, true));
}
