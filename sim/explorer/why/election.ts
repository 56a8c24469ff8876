/** Explains why a node leads, campaigns, gave its vote, or stepped down. */

import { MessageKind, Role } from "../../../host/core/abi.js";
import { MessageColumn, Moment, NodeColumn } from "../history.js";
import { nodes } from "../lists.js";
import type { Cause } from "./explanation.js";
import type { Past } from "./past.js";

/** The position at which a node began the campaign that it is in, or has won, at `position`. */
function begun(past: Past, node: number, position: number): number {
  const rows = past.history.nodes[node];
  let row = past.history.rowOf(node, position);
  if (rows === undefined) return 0;
  while (row > 0 && rows.at(row - 1, NodeColumn.ROLE) !== Role.FOLLOWER) row--;
  return rows.at(row, NodeColumn.SINCE);
}

/** Why a node began to campaign. */
function timedOut(past: Past, node: number, at: number): Cause {
  const serial = past.arrival(at);
  if (serial > 0 && past.message(serial, MessageColumn.KIND) === MessageKind.TIMEOUT_NOW) {
    const from = past.message(serial, MessageColumn.FROM);
    return { position: at, text: `Node ${from} led, and asked node ${node} to take over.` };
  }
  const heard = past.get(node, at - 1, NodeColumn.HEARD);
  const waited = past.history.moment(at, Moment.ELAPSED) - heard;
  return {
    position: at,
    text: `Node ${node} had heard from no leader for ${(waited / 1000).toFixed(1)} s, and lost patience.`,
  };
}

/** How a node came to ask for votes in the term that it has at a position. */
export function campaign(past: Past, node: number, position: number): Cause[] {
  const start = begun(past, node, position);
  const causes = [timedOut(past, node, start)];
  const term = past.get(node, position, NodeColumn.TERM);
  const asks = past.since(node, position, NodeColumn.TERM);
  const promises = past.votes(node, [start, asks], true).map(({ from }) => from);
  if (promises.length > 0) {
    const text = `${capital(nodes(promises))} said that they would vote for it. Only then did it begin a new term.`;
    causes.push({ position: asks, text: promises.length === 1 ? text.replace("they would", "it would") : text });
  }
  causes.push({
    position: asks,
    text: `It began term ${term}, voted for itself, and asked the others for their votes.`,
  });
  return causes;
}

export function whyLeads(past: Past, node: number, position: number): Cause[] {
  const at = past.since(node, position, NodeColumn.ROLE);
  const asked = past.since(node, at, NodeColumn.TERM);
  const votes = past.votes(node, [asked, at], false);
  const of = past.voters(node, at);
  const given = votes.map(({ from, serial }) => ({
    position: past.message(serial, MessageColumn.MADE),
    text: `Node ${from} had not voted in this term, and gave it its vote.`,
  }));
  const count = votes.length + 1;
  return [
    ...campaign(past, node, at),
    ...given,
    { position: at, text: `With its own that is ${count} of ${of} votes, a majority: it leads.` },
  ];
}

export function whyVoted(past: Past, node: number, position: number): Cause[] {
  const vote = past.get(node, position, NodeColumn.VOTE);
  const at = Math.max(past.since(node, position, NodeColumn.VOTE), past.since(node, position, NodeColumn.TERM));
  if (vote === node) return campaign(past, node, at);
  const serial = past.arrival(at);
  const made = serial === 0 ? at : past.message(serial, MessageColumn.MADE);
  const [own, theirs] = [past.end(node, at), past.end(vote, made)];
  const log = ({ index, term }: { index: number; term: number }) =>
    index === 0 ? "is empty" : `ends with entry ${index} of term ${term}`;
  return [
    ...campaign(past, vote, made),
    {
      position: at,
      text: `Node ${node} had not voted in term ${past.get(node, at, NodeColumn.TERM)}. The log of node ${vote} ${log(theirs)}, its own ${log(own)}: no reason to refuse.`,
    },
  ];
}

/** Why a node follows: what ended its own lead or campaign, or whom it heard from. */
export function whyFollows(past: Past, node: number, position: number): Cause[] {
  const at = past.since(node, position, NodeColumn.ROLE);
  const before = at === 0 ? Role.FOLLOWER : past.get(node, at - 1, NodeColumn.ROLE);
  const led = before === Role.LEADER;
  const serial = past.arrival(at);
  const term = past.get(node, at, NodeColumn.TERM);
  if (before !== Role.FOLLOWER && serial > 0) {
    const from = past.message(serial, MessageColumn.FROM);
    const isLater = term > past.get(node, at - 1, NodeColumn.TERM);
    const made = past.message(serial, MessageColumn.MADE);
    const why = isLater
      ? `A message of node ${from} told node ${node} of term ${term}. It ${led ? "led" : "campaigned"} in an earlier one, and steps down.`
      : `Node ${from} leads in term ${term}, so node ${node} gives up.`;
    return [...origin(past, term, made), { position: at, text: why }];
  }
  if (led && past.history.steps[at - 1]?.step.do === "TIMER") {
    return [
      {
        position: at,
        text: `Node ${node} led, and had not heard from a majority for an election timeout. Others may have a new leader: it steps down.`,
      },
    ];
  }
  const leader = past.get(node, position, NodeColumn.LEADER);
  if (leader === 0)
    return [{ position: at, text: `Node ${node} has started, or lost its leader, and waits to hear from one.` }];
  const since = past.since(node, position, NodeColumn.LEADER);
  return [
    {
      position: since,
      text: `Node ${node} heard from node ${leader}, which leads in term ${past.get(node, since, NodeColumn.TERM)}.`,
    },
  ];
}

/** The node that began a term, searched back from a position. */
function origin(past: Past, term: number, position: number): Cause[] {
  for (let id = 1; id < past.history.nodes.length; id++) {
    const isOwn = past.get(id, position, NodeColumn.TERM) === term && past.get(id, position, NodeColumn.VOTE) === id;
    if (isOwn) return campaign(past, id, position);
  }
  return [];
}

function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
