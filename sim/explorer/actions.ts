/** The actions that a person can take on a cluster, and their steps. */

import { ReadKind, Role, TimerKind } from "../../host/core/abi.js";
import { toText } from "../base/bytes.js";
import { COMMAND_BYTES, KEYS } from "../core-world/clients/register-command.js";
import { kindOf } from "../core-world/network.js";
import { UNARMED } from "../core-world/sim-node.js";
import type { Step } from "../core-world/step.js";
import type { Branch } from "./branch.js";
import { MessageColumn } from "./history.js";
import type { DesiredMembers } from "./operator.js";

export type Action =
  /** A client writes a key of its choice, or a text. */
  | { readonly do: "write"; readonly node: number; readonly text?: string }
  | { readonly do: "read"; readonly node: number }
  /** A clean stop makes all writes durable first. A crash loses those that are not. */
  | { readonly do: "stop"; readonly node: number }
  | { readonly do: "crash" | "restart" | "lose disk" | "snapshot" | "fire timer"; readonly node: number }
  | { readonly do: "pause"; readonly node: number; readonly on: boolean }
  /** Cuts or restores the links between a node and all others. */
  | { readonly do: "cut off" | "connect"; readonly node: number }
  /** Cuts or heals the links between two nodes. */
  | { readonly do: "cut" | "heal"; readonly from: number; readonly to: number }
  | { readonly do: "heal all" }
  /** Links heal, nodes restart, and everything in flight completes. Then a node must lead and respond. */
  | { readonly do: "recover" }
  | { readonly do: "transfer"; readonly node: number; readonly target: number }
  /** The disk reports all writes as durable, although they are not. */
  | { readonly do: "lie"; readonly node: number }
  | { readonly do: "deliver" | "lose" | "repeat" | "hold up" | "let go"; readonly serial: number }
  | ({ readonly do: "members" } & DesiredMembers);

/** The steps of an action at the end of a run; none if it does not apply there. */
export function stepsOf(branch: Branch, action: Exclude<Action, { do: "pause" | "members" | "recover" }>): Step[] {
  switch (action.do) {
    case "write":
      return writes(branch, action.node, action.text);
    case "read":
      return reads(branch, action.node);
    case "stop":
      return [{ do: "CRASH", node: action.node, keep: branch.world.node(action.node).disk.pending.length, torn: 0 }];
    case "crash":
      return [{ do: "CRASH", node: action.node, keep: 0, torn: 0 }];
    case "restart":
      return restarts(branch, action.node);
    case "lose disk":
      return [{ do: "LOSE_DISK", node: action.node }];
    case "snapshot":
      return [{ do: "SNAPSHOT", node: action.node }];
    case "fire timer":
      return fires(branch, action.node);
    case "transfer":
      return [{ do: "TRANSFER", node: action.node, target: action.target }];
    case "lie":
      return lies(branch, action.node);
    case "cut":
    case "heal":
    case "cut off":
    case "connect":
    case "heal all":
      return onLinks(branch, action);
    default:
      return onMessage(branch, action.do, action.serial);
  }
}

/** The remark for an action that its steps do not describe. */
export function remarkOn(action: Action): string | undefined {
  if (action.do === "stop") return `Node ${action.node} is stopped, with all that it wrote on disk`;
  if (action.do === "pause") return `Node ${action.node} ${action.on ? "is paused" : "wakes up"}`;
  if (action.do === "recover") return "All faults are over, and the cluster has recovered";
  return undefined;
}

function idleClient(branch: Branch): number {
  let client = 0;
  while (branch.run.clients.isIdle(client) === false && client < 31) client++;
  return client;
}

function writes(branch: Branch, node: number, text: string | undefined): Step[] {
  if (text !== undefined) return [{ do: "COMMAND", node, payload: toText(new TextEncoder().encode(text)) }];
  const client = idleClient(branch);
  const key = branch.history.length % KEYS;
  return [{ do: "PROPOSE", node, client, key, write: true, length: COMMAND_BYTES }];
}

function reads(branch: Branch, node: number): Step[] {
  return [{ do: "READ", node, kind: ReadKind.INDEX, client: idleClient(branch), key: 0 }];
}

/** The steps that restart a node. One that is up with a stopped core has to crash first. */
function restarts(branch: Branch, id: number): Step[] {
  const restart = { do: "RESTART", node: id } as const;
  return branch.world.node(id).isUp ? [{ do: "CRASH", node: id, keep: 0, torn: 0 }, restart] : [restart];
}

/** The steps that fire a node's timer: a leader's heartbeat, or another node's election timeout. */
function fires(branch: Branch, node: number): Step[] {
  if (!branch.world.node(node).isUp) return [];
  const { core, deadlines } = branch.world.node(node);
  const isArmed = (timer: number) => (deadlines[timer] ?? UNARMED) !== UNARMED;
  const fire = (timer: number): Step[] => (isArmed(timer) ? [{ do: "TIMER", node, timer }] : []);
  if (core.state.role === Role.LEADER) return fire(TimerKind.HEARTBEAT);
  return [{ do: "ADVANCE", node, ms: branch.settings.capacity.electionTimeout }, ...fire(TimerKind.ELECTION)];
}

function lies(branch: Branch, id: number): Step[] {
  const { disk } = branch.world.node(id);
  const { tree } = branch.world;
  return [{ do: "REPORT", node: id, index: disk.written.last, term: tree.term(disk.written.tip) }];
}

type OnLinks = Extract<Action, { do: "cut" | "heal" | "cut off" | "connect" | "heal all" }>;

function onLinks(branch: Branch, action: OnLinks): Step[] {
  const blocks = action.do === "cut" || action.do === "cut off";
  const concerned = branch.world.network.links.filter(({ blocked, from, to }) => {
    if (blocked === blocks) return false;
    if (action.do === "heal all") return true;
    if ("node" in action) return from === action.node || to === action.node;
    return (from === action.from && to === action.to) || (from === action.to && to === action.from);
  });
  return concerned.map(({ from, to }) => ({ do: blocks ? "BLOCK" : "UNBLOCK", from, to }));
}

const ON_MESSAGES = {
  deliver: "DELIVER",
  lose: "DROP",
  repeat: "DUPLICATE",
  "hold up": "HOLD_UP",
  "let go": "LET_GO",
} as const;

function onMessage({ history, world }: Branch, what: keyof typeof ON_MESSAGES, serial: number): Step[] {
  const from = history.message(serial, MessageColumn.FROM);
  const to = history.message(serial, MessageColumn.TO);
  const isHeld = world.network.heldUp.some((held) => held.serial === serial);
  const messages = isHeld ? world.network.heldUp : world.network.link(from, to).messages;
  const envelope = messages.find((one) => one.serial === serial);
  if (envelope === undefined) return [];
  const name = { from, to, kind: kindOf(envelope), nth: envelope.nth, at: 0 };
  if (!isHeld) return [{ do: ON_MESSAGES[what], ...name }];
  const letGo = { do: "LET_GO", ...name } as const;
  return what === "let go" ? [letGo] : [letGo, { do: ON_MESSAGES[what], ...name }];
}
