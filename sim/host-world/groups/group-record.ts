/**
 * The record of one group, which outlives all processes: what its machines have applied, and what each node has told its peers. A node
 * must stand by that after any repair: its term, its votes, and the committed entries that it has acknowledged.
 */

import { AppendReply, Header, MessageFlag, MessageKind } from "../../../host/core/abi.js";
import type { NodeStatus } from "../../../host/node/raft-node.js";
import type { EntryPosition, StateMachine } from "../../../host/traits/machine.js";
import { AppliedLog, type Violate } from "../nodes/applied-log.js";

interface Promises {
  /** The highest term in which the node has voted or acknowledged entries. */
  term: number;
  /** The candidate that the node has voted for, by term. */
  readonly votes: Map<number, number>;
  /** The highest index that the node has acknowledged, by term. */
  readonly acknowledged: Map<number, number>;
}

/** A state machine whose state is the indexes of its commands, so that a lost command shows. */
export class IndexMachine implements StateMachine<EntryPosition> {
  indexes: number[] = [];

  apply(_command: Uint8Array, { index, term }: EntryPosition): EntryPosition {
    this.indexes.push(index);
    return { index, term };
  }

  snapshot(): Uint8Array {
    return new Uint8Array(Uint32Array.from(this.indexes).buffer);
  }

  restore(snapshot: Uint8Array): void {
    this.indexes = [...new Uint32Array(Uint8Array.from(snapshot).buffer)];
  }
}

export class GroupRecord {
  readonly applications: AppliedLog;
  /** The indexes for which clients have got a response. */
  readonly answered: number[] = [];
  readonly #violate: Violate;
  /** The highest index that is known to have been committed in each term. */
  readonly #committed = new Map<number, number>();
  readonly #leaders = new Map<number, number>();
  readonly #promises = new Map<number, Promises>();

  constructor(
    readonly group: number,
    violate: Violate,
  ) {
    this.#violate = (rule, detail) => violate(rule, `group ${group}: ${detail}`);
    this.applications = new AppliedLog(this.#violate);
  }

  /** Records the response to a client's command. `term` is that of the node that has responded. */
  responded(position: EntryPosition, command: Uint8Array, term: number): void {
    this.applications.acknowledged(position.index, command);
    this.answered.push(position.index);
    if (term === position.term) this.#committed.set(term, Math.max(position.index, this.#committed.get(term) ?? 0));
  }

  /** Checks that a term has only one leader. Returns whether its leader was not known before. */
  leads(id: number, term: number): boolean {
    const known = this.#leaders.get(term);
    if (known !== undefined && known !== id)
      this.#violate("election safety", `nodes ${known} and ${id} both lead in term ${term}`);
    this.#leaders.set(term, id);
    return known === undefined;
  }

  /** Records the promises in a Raft message that a node sends. */
  sent(id: number, to: number, message: Uint8Array): void {
    const view = new DataView(message.buffer, message.byteOffset, message.byteLength);
    const kind = view.getUint8(Header.kind);
    const flags = view.getUint32(Header.flags, true);
    const term = Number(view.getBigUint64(Header.term, true));
    const promises = this.#promisesOf(id);
    if (
      kind === MessageKind.VOTE_REPLY &&
      (flags & (MessageFlag.GRANTED | MessageFlag.PRE_VOTE)) === MessageFlag.GRANTED
    ) {
      const known = promises.votes.get(term) ?? to;
      if (known !== to) this.#violate("votes", `node ${id} has voted for ${known} in term ${term}, and now for ${to}`);
      promises.votes.set(term, to);
    } else if (kind === MessageKind.APPEND_REPLY && (flags & MessageFlag.REJECTED) === 0) {
      const match = Number(view.getBigUint64(Header.size + AppendReply.match, true));
      promises.acknowledged.set(term, Math.max(match, promises.acknowledged.get(term) ?? 0));
    } else return;
    promises.term = Math.max(promises.term, term);
  }

  /** Forgets a node's promises, because a recovery has released it from them. */
  emptied(id: number): void {
    this.#promises.delete(id);
  }

  /** Checks that a node which has begun to take part still keeps its promises. */
  started({ id, lastIndex, term }: NodeStatus): void {
    const promises = this.#promisesOf(id);
    if (term < promises.term) this.#violate("votes", `the term of node ${id} fell from ${promises.term} to ${term}`);
    for (const [inTerm, match] of promises.acknowledged) {
      const needed = Math.min(match, this.#committed.get(inTerm) ?? 0);
      if (lastIndex < needed) this.#violate("repair", `node ${id} takes part without the committed entry ${needed}`);
    }
  }

  #promisesOf(id: number): Promises {
    const promises = this.#promises.get(id) ?? { term: 0, votes: new Map(), acknowledged: new Map() };
    this.#promises.set(id, promises);
    return promises;
  }
}
