/**
 * The history of a run: everything that the picture shows, at each position, independent of the world. Position p is
 * the state after p steps. Changing values are stored as rows that hold from a position on, so every position costs the
 * same to read.
 *
 * Entries are named by their ids in the world's tree of all logs, which only grows.
 */

import type { TraceStep } from "../core-world/step.js";
import type { DesiredMembers } from "./operator.js";
import { Table } from "./table.js";

/** Columns of a position. */
export const Moment = {
  /** When the position is shown, in ms from the beginning. */
  TICK: 0,
  /** True time that has passed in the world, in ms. */
  ELAPSED: 1,
  /** Both words of the digest of all effects so far. */
  DIGEST: 2,
  /** The message that the step was about; 0 if about none. */
  MESSAGE: 4,
  /** The highest index that is committed. */
  COMMITTED: 5,
  /** Number of the newest message that was made. */
  MESSAGES: 6,
  /** The node that the step was about; 0 if about none or several. */
  NODE: 7,
  /** One more than the highest id of an entry. */
  ENTRIES: 8,
  size: 9,
} as const;

/** Columns of a node's row. */
export const NodeColumn = {
  /** The position from which on the row holds. */
  SINCE: 0,
  /** The node's flags, as NodeBit values. */
  BITS: 1,
  ROLE: 2,
  TERM: 3,
  VOTE: 4,
  LEADER: 5,
  COMMIT: 6,
  APPLIED: 7,
  /** Id of the last entry of the log as handed to the disk, and as it is durable. */
  WRITTEN: 8,
  DURABLE: 9,
  /** Entries up to here are gone from the log. */
  COMPACTED: 10,
  SNAPSHOT: 11,
  /** Id of the entry whose configuration is in force; 0 for the first one. */
  CONFIGURATION: 12,
  /** When the node's timers fire, in the world's true time; UNARMED if they do not. */
  ELECTION: 13,
  HEARTBEAT: 14,
  /** Writes in flight to the disk. */
  WRITES: 15,
  /** Pending reads. */
  READS: 16,
  TRANSFER: 17,
  /** The status code with which the node's core stopped; 0 while it works. */
  FAILURE: 18,
  /** When the node last heard from a leader, or began to wait, in the world's true time. */
  HEARD: 19,
  /** How many reads the node has answered, and how often it has truncated its log. */
  READS_ANSWERED: 20,
  TRUNCATIONS: 21,
  size: 22,
} as const;

export const NodeBit = {
  UP: 1,
  /** The node is lost with its disk. */
  LOST: 2,
  /** The node is a member of the configuration that it has in force. */
  MEMBER: 4,
  /** The node is paused: nothing reaches it, and its timers do not fire. */
  PAUSED: 8,
  WITNESS: 16,
  /** The node's group is quiescent. */
  QUIET: 32,
  /** The node is a learner: it gets the log and does not vote. */
  LEARNER: 64,
} as const;

/** The columns of a message's row. The row's index is the message's number minus one. */
export const MessageColumn = {
  /** The positions at which the message was made, left its node, and ended; 0 if it has not yet. */
  MADE: 0,
  LEFT: 1,
  ENDED: 2,
  DELIVERY: 3,
  FROM: 4,
  TO: 5,
  KIND: 6,
  FLAGS: 7,
  TERM: 8,
  /** The offset and the length of the message's bytes. */
  OFFSET: 9,
  LENGTH: 10,
  /** The message's sequence number on its link. */
  NTH: 11,
  /** The positions at which the message was last delayed, and last released; 0 if it never was. */
  HELD: 12,
  FREED: 13,
  size: 14,
} as const;

/** The outcome of a message. */
export const Delivery = {
  IN_FLIGHT: 0,
  DELIVERED: 1,
  /** The message's receiver was down. */
  UNHEARD: 2,
  DROPPED: 3,
  /** The message's link was cut, or lost it. */
  CUT: 4,
  /** The message's sender crashed before it left. */
  NEVER_LEFT: 5,
} as const;

/** Columns of a change of a link. */
export const LinkColumn = { SINCE: 0, FROM: 1, TO: 2, STATE: 3, size: 4 } as const;
export const LinkState = { WELL: 0, HINDERED: 1, CUT: 2 } as const;

/** Positions from one list of the messages in flight to the next. */
export const LIST_EVERY = 256;

/** The broken rule that ended a run. */
export interface Violation {
  /** The position at which the violation showed. */
  readonly at: number;
  readonly rule: string;
  readonly detail: string;
}

export class History {
  readonly steps: TraceStep[] = [];
  moments = new Table(Moment.size);
  /** The table of each node's rows, by id. The one at index 0 is empty. */
  nodes: Table[] = [];
  messages = new Table(MessageColumn.size);
  links = new Table(LinkColumn.size);
  /** The positions that an event led to: all except those at which only time passed. */
  told = new Table(1);
  /** The positions in `told` that changed something, so no routine heartbeats. */
  news = new Table(1);
  /** Terms of entries by their id, as they were when they were made. */
  terms: number[] = [];
  /** Every LIST_EVERY positions the messages that were neither delivered nor lost. */
  lists: (readonly number[])[] = [];
  /** The desired members, and the position of the last step towards them. */
  desiredMembers: { readonly since: number; readonly desired: DesiredMembers }[] = [];
  /** A person's actions by the position that they led to, where the step alone does not describe them. */
  readonly remarks = new Map<number, string>();
  violation: Violation | null = null;
  /** From this position on, the scheduler sets the time. Before it, all steps take equally long. */
  steeredFrom = Number.POSITIVE_INFINITY;
  #bytes = new Uint8Array(1 << 16);
  #used = 0;

  /** Steps taken. */
  get length(): number {
    return this.steps.length;
  }

  moment(position: number, column: number): number {
    return this.moments.at(position, column);
  }

  /** The run's digest at a position, as the simulator's command prints it. */
  digestAt(position: number): string {
    const digits = (column: number) => (this.moment(position, column) >>> 0).toString(16).padStart(8, "0");
    return digits(Moment.DIGEST) + digits(Moment.DIGEST + 1);
  }

  /** The last position that is reached at a tick. */
  positionAt(tick: number): number {
    return Math.max(0, this.moments.find(tick));
  }

  /** The row of a node that holds at a position; -1 before there is any. */
  rowOf(node: number, position: number): number {
    return this.#node(node).find(position);
  }

  node(node: number, position: number, column: number): number {
    return this.#node(node).at(this.rowOf(node, position), column);
  }

  /** The nodes that are paused at a position. */
  pausedAt(position: number): number[] {
    const ids = [...this.nodes.keys()].filter((id) => id > 0);
    return ids.filter((id) => (this.node(id, position, NodeColumn.BITS) & NodeBit.PAUSED) !== 0);
  }

  message(serial: number, column: number): number {
    return this.messages.at(serial - 1, column);
  }

  /** The bytes of a message, as it was sent. */
  bytesOf(serial: number): Uint8Array {
    const offset = this.message(serial, MessageColumn.OFFSET);
    return this.#bytes.subarray(offset, offset + this.message(serial, MessageColumn.LENGTH));
  }

  /** Stores the bytes of a message, and returns their offset. */
  keep(bytes: Uint8Array): number {
    const offset = this.#used;
    this.#used += (bytes.length + 7) & ~7;
    if (this.#used > this.#bytes.length) {
      const longer = new Uint8Array(Math.max(this.#used, this.#bytes.length * 2));
      longer.set(this.#bytes);
      this.#bytes = longer;
    }
    this.#bytes.set(bytes, offset);
    return offset;
  }

  /** Numbers of the messages that are neither delivered nor lost at a position, oldest first. */
  inFlight(position: number): number[] {
    const list = Math.floor(position / LIST_EVERY);
    const serials = (this.lists[list] ?? []).filter((serial) => this.#isInFlight(serial, position));
    const first = this.moment(list * LIST_EVERY, Moment.MESSAGES) + 1;
    for (let serial = first; serial <= this.moment(position, Moment.MESSAGES); serial++) {
      if (this.#isInFlight(serial, position)) serials.push(serial);
    }
    return serials;
  }

  /** The history up to a position, as the beginning of another run. */
  fork(position: number): History {
    const copy = new History();
    copy.steps.push(...this.steps.slice(0, position));
    copy.moments = this.moments.fork(position + 1);
    copy.nodes = this.nodes.map((table) => table.fork(table.find(position) + 1));
    copy.links = this.links.fork(this.links.find(position) + 1);
    copy.told = this.told.fork(this.told.find(position) + 1);
    copy.news = this.news.fork(this.news.find(position) + 1);
    copy.terms = this.terms.slice(0, this.moment(position, Moment.ENTRIES));
    copy.lists = this.lists.slice(0, Math.floor(position / LIST_EVERY) + 1);
    copy.desiredMembers = this.desiredMembers.filter(({ since }) => since <= position);
    for (const [at, remark] of this.remarks) if (at <= position) copy.remarks.set(at, remark);
    copy.steeredFrom = Math.min(this.steeredFrom, position);
    copy.#bytes = this.#bytes.slice();
    copy.#used = this.#used;
    copy.messages = this.messages.fork(this.moment(position, Moment.MESSAGES));
    for (let row = 0; row < copy.messages.length; row++) forget(copy.messages, row, position);
    return copy;
  }

  #isInFlight(serial: number, position: number): boolean {
    const ended = this.message(serial, MessageColumn.ENDED);
    return ended === 0 || ended > position;
  }

  #node(node: number): Table {
    const table = this.nodes[node];
    if (table === undefined) throw new RangeError(`there is no node ${node}`);
    return table;
  }
}

/** Undoes a message's outcome after a position. */
function forget(messages: Table, row: number, position: number): void {
  if (messages.at(row, MessageColumn.ENDED) > position) {
    messages.set(row, MessageColumn.ENDED, 0);
    messages.set(row, MessageColumn.DELIVERY, Delivery.IN_FLIGHT);
  }
  for (const column of [MessageColumn.LEFT, MessageColumn.HELD, MessageColumn.FREED]) {
    if (messages.at(row, column) > position) messages.set(row, column, 0);
  }
}
