/** Builds the scene of a position from a run's history. */

import { EntryKind, MemberRole, MessageKind, StatusCodeName } from "../../../host/core/abi.js";
import { EMPTY_LOG } from "../../base/log-tree.js";
import { UNARMED } from "../../core-world/sim-node.js";
import type { Branch } from "../branch.js";
import { Delivery, type History, LinkState, MessageColumn, Moment, NodeBit, NodeColumn } from "../history.js";
import { latencyOf } from "../scenario/scheduler.js";
import { entryText } from "../text/entry-text.js";
import { nameOf, readAppend } from "../text/message-fields.js";
import { stateOf } from "../text/state-text.js";
import { describeMoment } from "../text/step-text.js";
import { membershipAt } from "./membership.js";
import type { EntryView, LinkView, MessageView, NodeView, RoleWord, Scene } from "./scene.js";

const ROLES: readonly RoleWord[] = ["follower", "pre-candidate", "candidate", "leader"];
/** For how long a message that its link has lost is still seen, in ms. */
const SEEN_LOST = 120;
/** Most messages of one scene: more than anybody can tell apart. */
const MAX_MESSAGES = 400;

export interface View {
  readonly run: number;
  readonly position: number;
  /** The moment to show, at or after the tick of the position. */
  readonly tick: number;
  /** The number of entries that each log shows. */
  readonly entries: number;
  /** The last index that is shown; the newest if undefined. */
  readonly lastIndex?: number | undefined;
  /** The node whose state is shown. */
  readonly stateOf?: number | undefined;
}

export function sceneOf(branch: Branch, view: View): Scene {
  const { history } = branch;
  const { position, run, tick } = view;
  const ids = branch.world.nodes.map(({ id }) => id);
  const lasts = ids.map((id) => branch.world.tree.index(history.node(id, position, NodeColumn.WRITTEN)));
  const newest = Math.max(view.entries, ...lasts);
  const lastIndex = Math.min(newest, Math.max(view.lastIndex ?? newest, view.entries));
  const window = [lastIndex - view.entries + 1, lastIndex] as const;
  const membership = membershipAt(branch, position);
  const told = history.told.find(position);
  const next = position < history.length ? history.moment(position + 1, Moment.TICK) : Number.POSITIVE_INFINITY;
  return {
    run,
    position,
    length: history.length,
    tick,
    digest: history.digestAt(position),
    steered: history.steeredFrom <= history.length,
    nextTick: next,
    endTick: history.moment(history.length, Moment.TICK),
    nodes: ids.map((id) => nodeView(branch, id, view, { window, roles: membership.roles })),
    messages: messagesOf(history, position, tick),
    links: linksOf(history, position),
    committed: history.moment(position, Moment.COMMITTED),
    voters: membership.voters,
    isJoint: membership.isJoint,
    window,
    step: told < 0 ? "" : describeMoment(history, history.told.at(told, 0)),
    news: [history.news.find(position) + 1, history.news.length],
    violation: history.violation !== null && history.violation.at <= position ? history.violation : null,
  };
}

/** The values that all nodes' views share. */
interface Frame {
  readonly window: readonly [number, number];
  readonly roles: ReadonlyMap<number, number>;
}

function nodeView(
  branch: Branch,
  id: number,
  { position, stateOf: asked, tick }: View,
  { roles, window }: Frame,
): NodeView {
  const { history } = branch;
  const { tree } = branch.world;
  const get = (column: number) => history.node(id, position, column);
  const has = (bit: number) => (get(NodeColumn.BITS) & bit) !== 0;
  const failure = get(NodeColumn.FAILURE);
  return {
    id,
    up: has(NodeBit.UP),
    lost: has(NodeBit.LOST),
    paused: has(NodeBit.PAUSED),
    member: roles.has(id),
    learner: ((roles.get(id) ?? 0) & MemberRole.LEARNER) !== 0,
    witness: has(NodeBit.WITNESS),
    failure: failure === 0 ? null : (StatusCodeName[failure] ?? `${failure}`),
    role: ROLES[get(NodeColumn.ROLE)] ?? "follower",
    term: get(NodeColumn.TERM),
    vote: get(NodeColumn.VOTE),
    leader: get(NodeColumn.LEADER),
    commit: get(NodeColumn.COMMIT),
    applied: get(NodeColumn.APPLIED),
    last: tree.index(get(NodeColumn.WRITTEN)),
    durable: tree.index(get(NodeColumn.DURABLE)),
    snapshot: get(NodeColumn.SNAPSHOT),
    first: get(NodeColumn.COMPACTED) + 1,
    writes: get(NodeColumn.WRITES),
    reads: get(NodeColumn.READS),
    transferTarget: get(NodeColumn.TRANSFER),
    timer: timerOf(branch, id, position, tick),
    entries: entriesOf(branch, id, position, window),
    state: id === asked && has(NodeBit.UP) ? stateOf(branch, get(NodeColumn.WRITTEN), get(NodeColumn.APPLIED)) : [],
  };
}

function timerOf(branch: Branch, id: number, position: number, tick: number): NodeView["timer"] {
  const { history, settings } = branch;
  const since = position > history.steeredFrom || history.steeredFrom === 0;
  const now = history.moment(position, Moment.ELAPSED) + (since ? tick - history.moment(position, Moment.TICK) : 0);
  const heartbeat = history.node(id, position, NodeColumn.HEARTBEAT);
  const election = history.node(id, position, NodeColumn.ELECTION);
  const { electionJitter, electionTimeout, heartbeat: pause } = settings.capacity;
  if (heartbeat !== UNARMED) return { kind: "heartbeat", left: Math.max(0, heartbeat - now), of: pause };
  if (election === UNARMED) return null;
  // The timer is not reset by every message. When it fires, the node checks how long it has really waited.
  const deadline = Math.max(election, history.node(id, position, NodeColumn.HEARD) + electionTimeout);
  return { kind: "election", left: Math.max(0, deadline - now), of: electionTimeout + electionJitter };
}

function entriesOf(
  branch: Branch,
  id: number,
  position: number,
  [first, last]: readonly [number, number],
): EntryView[] {
  const { history, settings, world } = branch;
  const { tree } = world;
  const get = (column: number) => history.node(id, position, column);
  const commit = get(NodeColumn.COMMIT);
  const applied = get(NodeColumn.APPLIED);
  const durable = get(NodeColumn.DURABLE);
  const entries: EntryView[] = [];
  const from = Math.max(first, get(NodeColumn.COMPACTED) + 1);
  let entry = get(NodeColumn.WRITTEN);
  let onDisk = durable;
  for (; entry !== EMPTY_LOG && tree.index(entry) >= from; entry = tree.parent(entry)) {
    const index = tree.index(entry);
    if (index > last) continue;
    while (tree.index(onDisk) > index) onDisk = tree.parent(onDisk);
    const kind = tree.kind(entry);
    entries.push({
      index,
      term: history.terms[entry] ?? 0,
      kind: kind === EntryKind.NOOP ? "start" : kind === EntryKind.CONFIGURATION ? "members" : "command",
      text: entryText(tree, entry, settings.sessions),
      durable: onDisk === entry,
      committed: index <= commit,
      applied: index <= applied,
    });
  }
  return entries.reverse();
}

function messagesOf(history: History, position: number, tick: number): MessageView[] {
  const shown = history.inFlight(position).slice(-MAX_MESSAGES);
  return [...shown, ...justLost(history, position, tick)].map((serial) => messageView(history, serial, position));
}

/** The messages that a cut link has only just lost, which are still shown leaving their sender. */
function justLost(history: History, position: number, tick: number): number[] {
  const serials: number[] = [];
  for (let serial = history.moment(position, Moment.MESSAGES); serial > 0; serial--) {
    const ended = history.message(serial, MessageColumn.ENDED);
    const made = history.moment(history.message(serial, MessageColumn.MADE), Moment.TICK);
    if (made < tick - SEEN_LOST) break;
    if (ended > 0 && ended <= position && history.message(serial, MessageColumn.DELIVERY) === Delivery.CUT)
      serials.push(serial);
  }
  return serials;
}

function messageView(history: History, serial: number, position: number): MessageView {
  const get = (column: number) => history.message(serial, column);
  const ended = get(MessageColumn.ENDED);
  const left = get(MessageColumn.LEFT);
  const [held, freed] = [get(MessageColumn.HELD), get(MessageColumn.FREED)];
  const isFreed = freed > held && freed <= position;
  const isLost = ended > 0 && ended <= position;
  const hasLeft = left > 0 && left <= position;
  const leaves = history.moment(isFreed ? freed : hasLeft ? left : get(MessageColumn.MADE), Moment.TICK);
  const isHeld = held > 0 && held <= position && !isFreed;
  const delivery = isLost ? "lost" : isHeld ? "held up" : hasLeft ? "under way" : "waits for the disk";
  const kind = get(MessageColumn.KIND);
  const count = kind === MessageKind.APPEND ? readAppend(history.bytesOf(serial)).count : 0;
  return {
    serial,
    from: get(MessageColumn.FROM),
    to: get(MessageColumn.TO),
    name: nameOf(kind, get(MessageColumn.FLAGS), count),
    term: get(MessageColumn.TERM),
    leaves,
    arrives: !isLost && ended > 0 ? history.moment(ended, Moment.TICK) : leaves + latencyOf(serial),
    delivery,
  };
}

/** The links that are cut or hindered at a position. */
function linksOf(history: History, position: number): LinkView[] {
  const { links } = history;
  const states = new Map<number, LinkView>();
  const last = links.find(position);
  for (let row = 0; row <= last; row++) {
    const [from, to, state] = [links.at(row, 1), links.at(row, 2), links.at(row, 3)];
    const key = from * 64 + to;
    if (state === LinkState.WELL) states.delete(key);
    else states.set(key, { from, to, state: state === LinkState.CUT ? "cut" : "hindered" });
  }
  return [...states.values()];
}
