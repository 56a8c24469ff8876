/** What a step did to its node, derived from the history before and after the step. */

import { MessageFlag, MessageKind, Role } from "../../../host/core/abi.js";
import { type History, MessageColumn, Moment, NodeBit, NodeColumn } from "../history.js";

/** One step, as its node saw it. */
interface Change {
  before(column: number): number;
  after(column: number): number;
}

const ROLE_CHANGES: Readonly<Record<number, string>> = {
  [Role.PRE_CANDIDATE]: "asks for pre-votes",
  [Role.CANDIDATE]: "asks for votes",
  [Role.LEADER]: "becomes leader",
};

/** @returns phrases that follow "It", such as "steps down" */
export function effectsAt(history: History, position: number): string[] {
  const node = history.moment(position, Moment.NODE);
  if (node === 0) return [];
  const change: Change = {
    before: (column) => history.node(node, position - 1, column),
    after: (column) => history.node(node, position, column),
  };
  if ((change.before(NodeColumn.BITS) & change.after(NodeColumn.BITS) & NodeBit.UP) === 0) return [];
  const isRead = history.steps[position - 1]?.step.do === "READ";
  return [
    ...electionEffects(change, node),
    rejection(history, position, change),
    ...logEffects(change),
    readEffect(change, isRead),
  ].filter((effect) => effect !== false);
}

function electionEffects({ after, before }: Change, node: number): (string | false)[] {
  const [role, term, vote] = [after(NodeColumn.ROLE), after(NodeColumn.TERM), after(NodeColumn.VOTE)];
  const isNewTerm = term > before(NodeColumn.TERM);
  return [
    isNewTerm && `enters term ${term}`,
    before(NodeColumn.ROLE) === Role.LEADER && role !== Role.LEADER && "steps down",
    role !== before(NodeColumn.ROLE) && (ROLE_CHANGES[role] ?? false),
    vote !== 0 && vote !== node && (isNewTerm || before(NodeColumn.VOTE) === 0) && `votes for node ${vote}`,
  ];
}

/** Describes a step's rejection of a request: because of its term, or by the reply that the step made. */
function rejection(history: History, position: number, { before }: Change): string | false {
  const request = history.moment(position, Moment.MESSAGE);
  const kind = request === 0 ? undefined : history.message(request, MessageColumn.KIND);
  if (kind !== MessageKind.APPEND && kind !== MessageKind.VOTE_REQUEST) return false;
  if (history.message(request, MessageColumn.TERM) < before(NodeColumn.TERM)) return "rejects the old term";
  const last = history.moment(position, Moment.MESSAGES);
  for (let reply = history.moment(position - 1, Moment.MESSAGES) + 1; reply <= last; reply++) {
    if (history.message(reply, MessageColumn.TO) !== history.message(request, MessageColumn.FROM)) continue;
    const flags = history.message(reply, MessageColumn.FLAGS);
    const replyKind = history.message(reply, MessageColumn.KIND);
    if (replyKind === MessageKind.VOTE_REPLY && (flags & MessageFlag.GRANTED) === 0) return "refuses its vote";
    if (replyKind === MessageKind.APPEND_REPLY && (flags & MessageFlag.REJECTED) !== 0)
      return "rejects the message, as the logs do not match";
  }
  return false;
}

function logEffects({ after, before }: Change): (string | false)[] {
  const grew = (column: number) => after(column) > before(column);
  return [
    grew(NodeColumn.TRUNCATIONS) && "removes its conflicting entries",
    grew(NodeColumn.COMMIT) && `commits up to entry ${after(NodeColumn.COMMIT)}`,
    grew(NodeColumn.COMPACTED) && `compacts its log up to entry ${after(NodeColumn.COMPACTED)}`,
  ];
}

function readEffect({ after, before }: Change, isRead: boolean): string | false {
  if (after(NodeColumn.READS_ANSWERED) > before(NodeColumn.READS_ANSWERED)) return "answers the read";
  if (after(NodeColumn.READS) < before(NodeColumn.READS) + Number(isRead)) return "refuses the read";
  return isRead && "first confirms who leads";
}
