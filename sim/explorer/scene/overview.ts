/** The data of the timeline: each node's role over time, and marks for events. It grows with the run. */

import { Role } from "../../../host/core/abi.js";
import { type History, Moment, NodeBit, NodeColumn } from "../history.js";

/** A node's state in its lane. */
export const Lane = { FOLLOWS: 0, CAMPAIGNS: 1, LEADS: 2, DOWN: 3, OUTSIDE: 4 } as const;

/** The kinds of events that the timeline marks. */
export const Mark = {
  COMMIT: 0,
  ELECTION: 1,
  CRASH: 2,
  RESTART: 3,
  CUT: 4,
  HEAL: 5,
  LOST_DISK: 6,
  SNAPSHOT: 7,
  MEMBERS: 8,
  REQUEST: 9,
  LOST_MESSAGE: 10,
  VIOLATION: 11,
} as const;

/** Rows of four numbers each: since which tick, position, node, and a Lane or a Mark. */
export interface Overview {
  readonly lanes: Int32Array;
  readonly marks: Int32Array;
  /** The position up to which the overview goes. */
  readonly position: number;
}

const MARKED_STEPS: Readonly<Record<string, number>> = {
  CRASH: Mark.CRASH,
  BOUNDARY: Mark.CRASH,
  RESTART: Mark.RESTART,
  BLOCK: Mark.CUT,
  HINDER: Mark.CUT,
  UNBLOCK: Mark.HEAL,
  RELIEVE: Mark.HEAL,
  LOSE_DISK: Mark.LOST_DISK,
  SNAPSHOT: Mark.SNAPSHOT,
  RECONFIGURE: Mark.MEMBERS,
  PROPOSE: Mark.REQUEST,
  COMMAND: Mark.REQUEST,
  BEGIN: Mark.REQUEST,
  READ: Mark.REQUEST,
  DROP: Mark.LOST_MESSAGE,
};

function laneOf(bits: number, role: number): number {
  if ((bits & NodeBit.UP) === 0) return Lane.DOWN;
  if (role === Role.LEADER) return Lane.LEADS;
  if (role !== Role.FOLLOWER) return Lane.CAMPAIGNS;
  return (bits & NodeBit.MEMBER) === 0 ? Lane.OUTSIDE : Lane.FOLLOWS;
}

/** The overview after a position; from the beginning if that is -1. */
export function overviewOf(history: History, since: number): Overview {
  const lanes: number[] = [];
  const marks: number[] = [];
  const tick = (position: number) => history.moment(position, Moment.TICK);
  for (let id = 1; id < history.nodes.length; id++) {
    const rows = history.nodes[id];
    if (rows === undefined) continue;
    const laneAt = (row: number) => laneOf(rows.at(row, NodeColumn.BITS), rows.at(row, NodeColumn.ROLE));
    for (let row = rows.find(since) + 1; row < rows.length; row++) {
      const lane = laneAt(row);
      if (row > 0 && laneAt(row - 1) === lane) continue;
      const position = rows.at(row, NodeColumn.SINCE);
      lanes.push(tick(position), position, id, lane);
      if (lane === Lane.LEADS) marks.push(tick(position), position, id, Mark.ELECTION);
    }
  }
  for (let position = Math.max(1, since + 1); position <= history.length; position++) {
    const kind = MARKED_STEPS[history.steps[position - 1]?.step.do ?? ""];
    if (kind !== undefined) marks.push(tick(position), position, history.moment(position, Moment.NODE), kind);
    const committed = history.moment(position, Moment.COMMITTED);
    if (committed > history.moment(position - 1, Moment.COMMITTED))
      marks.push(tick(position), position, 0, Mark.COMMIT);
  }
  const { violation } = history;
  if (violation !== null && violation.at > since) marks.push(tick(violation.at), violation.at, 0, Mark.VIOLATION);
  return { lanes: Int32Array.from(lanes), marks: Int32Array.from(marks), position: history.length };
}
