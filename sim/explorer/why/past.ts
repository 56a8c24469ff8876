/** Queries on a run's past: since when a value holds, and which messages arrived in between. */

import { MessageFlag, MessageKind } from "../../../host/core/abi.js";
import { membersOf } from "../../base/messages.js";
import type { Branch } from "../branch.js";
import { type History, MessageColumn, Moment, NodeColumn } from "../history.js";

/** A message that a node got. */
export interface Heard {
  readonly serial: number;
  readonly from: number;
  /** The position to which the message's arrival led. */
  readonly at: number;
}

export class Past {
  readonly history: History;

  constructor(readonly branch: Branch) {
    this.history = branch.history;
  }

  /** The value of a node's column at a position. */
  get(node: number, position: number, column: number): number {
    return this.history.node(node, position, column);
  }

  /** The position since which a node's column holds what it does at a position. */
  since(node: number, position: number, column: number): number {
    const rows = this.history.nodes[node];
    let row = this.history.rowOf(node, position);
    if (rows === undefined) return 0;
    const value = rows.at(row, column);
    while (row > 0 && rows.at(row - 1, column) === value) row--;
    return rows.at(row, NodeColumn.SINCE);
  }

  /** The first position at which a column has reached a value that it has at a later one, and kept since. */
  reached(node: number, position: number, column: number, value: number): number {
    const rows = this.history.nodes[node];
    let row = this.history.rowOf(node, position);
    if (rows === undefined) return 0;
    while (row > 0 && rows.at(row - 1, column) >= value) row--;
    return rows.at(row, NodeColumn.SINCE);
  }

  /** The message whose arrival led to a position; 0 if none did. */
  arrival(position: number): number {
    const step = this.history.steps[position - 1]?.step;
    return step?.do === "DELIVER" ? this.history.moment(position, Moment.MESSAGE) : 0;
  }

  /**
   * The messages that a node got after one position, up to another: of one kind, with all of some flags and none of
   * others.
   */
  heard(node: number, [after, upTo]: readonly [number, number], kind: number, flags = 0, not = 0): Heard[] {
    const found: Heard[] = [];
    for (let at = after + 1; at <= upTo; at++) {
      const serial = this.arrival(at);
      if (serial === 0 || this.message(serial, MessageColumn.TO) !== node) continue;
      const has = this.message(serial, MessageColumn.FLAGS);
      if (this.message(serial, MessageColumn.KIND) !== kind || (has & flags) !== flags || (has & not) !== 0) continue;
      found.push({ serial, from: this.message(serial, MessageColumn.FROM), at });
    }
    return found;
  }

  /** Votes, or promises of votes, that a node got for a term. */
  votes(node: number, range: readonly [number, number], isPre: boolean): Heard[] {
    const flags = MessageFlag.GRANTED | (isPre ? MessageFlag.PRE_VOTE : 0);
    const heard = this.heard(node, range, MessageKind.VOTE_REPLY, flags, isPre ? 0 : MessageFlag.PRE_VOTE);
    return heard.filter(({ from }, i) => heard.findIndex((other) => other.from === from) === i);
  }

  message(serial: number, column: number): number {
    return this.history.message(serial, column);
  }

  /** The simulated time from one position to another, in ms. */
  between(from: number, to: number): number {
    return this.history.moment(to, Moment.ELAPSED) - this.history.moment(from, Moment.ELAPSED);
  }

  /** The number of voters in the configuration that a node has in force at a position. */
  voters(node: number, position: number): number {
    const { world } = this.branch;
    const configuration = world.configurationBytes(this.get(node, position, NodeColumn.CONFIGURATION));
    return membersOf(configuration).filter(({ roles }) => (roles & 1) !== 0).length;
  }

  /** The index and the term of a node's last entry at a position. */
  end(node: number, position: number): { readonly index: number; readonly term: number } {
    const tip = this.get(node, position, NodeColumn.WRITTEN);
    return { index: this.branch.world.tree.index(tip), term: this.history.terms[tip] ?? 0 };
  }
}
