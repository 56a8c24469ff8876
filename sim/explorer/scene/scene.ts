/**
 * A scene: the contents of the picture at one moment. It is the same for a simulated run, a trace and a running
 * cluster.
 */

import type { MessageName } from "../text/message-fields.js";

/** The duration of a step in a run without time, in ms of the picture. */
export const STEP_TICKS = 100;

export type RoleWord = "follower" | "pre-candidate" | "candidate" | "leader";

/** An entry in a node's log. */
export interface EntryView {
  readonly index: number;
  readonly term: number;
  readonly kind: "command" | "start" | "members";
  readonly text: string;
  /** Whether the entry is on this node's disk, and so survives a crash. */
  readonly durable: boolean;
  /** Whether this node knows the entry to be committed. */
  readonly committed: boolean;
  readonly applied: boolean;
}

export interface NodeView {
  readonly id: number;
  readonly up: boolean;
  readonly lost: boolean;
  readonly paused: boolean;
  /** Whether the node is in the leader's configuration. */
  readonly member: boolean;
  readonly learner: boolean;
  readonly witness: boolean;
  /** Why the node's core stopped; null while it works. */
  readonly failure: string | null;
  readonly role: RoleWord;
  readonly term: number;
  /** The candidate that the node voted for in this term; 0 for none. */
  readonly vote: number;
  readonly leader: number;
  readonly commit: number;
  readonly applied: number;
  readonly last: number;
  readonly durable: number;
  /** The last index that its snapshot covers; 0 without one. */
  readonly snapshot: number;
  /** The first index that its log still has. */
  readonly first: number;
  /** Writes in flight to its disk. */
  readonly writes: number;
  readonly reads: number;
  readonly transferTarget: number;
  /** The timer that fires next: which, and the ms left of how many. */
  readonly timer: { readonly kind: "election" | "heartbeat"; readonly left: number; readonly of: number } | null;
  /** The node's log entries within the visible window. */
  readonly entries: readonly EntryView[];
  /** The contents of its state machine, if they were requested. */
  readonly state: readonly (readonly [key: string, value: string])[];
}

export interface MessageView {
  readonly serial: number;
  readonly from: number;
  readonly to: number;
  readonly name: MessageName;
  readonly term: number;
  /** Ticks at which it leaves and arrives. */
  readonly leaves: number;
  readonly arrives: number;
  readonly delivery: "under way" | "waits for the disk" | "held up" | "lost";
}

export interface LinkView {
  readonly from: number;
  readonly to: number;
  readonly state: "cut" | "hindered";
}

export interface ViolationView {
  readonly at: number;
  readonly rule: string;
  readonly detail: string;
}

export interface Scene {
  /** The number of the run that the scene belongs to, among those opened since the page was loaded. */
  readonly run: number;
  readonly position: number;
  /** The total number of steps in the run. */
  readonly length: number;
  readonly tick: number;
  /** The digest of the run up to here: 16 hexadecimal digits, as the simulator's command prints them. */
  readonly digest: string;
  /** Whether time goes on after the last step; a trace ends there until it is continued. */
  readonly steered: boolean;
  /** The tick of the next change; infinite if that is not known yet. */
  readonly nextTick: number;
  readonly endTick: number;
  readonly nodes: readonly NodeView[];
  readonly messages: readonly MessageView[];
  readonly links: readonly LinkView[];
  readonly committed: number;
  /** The voters by the leader's configuration; in a joint configuration, the new ones. */
  readonly voters: readonly number[];
  /** Whether two majorities are needed: of the old voters and of the new ones. */
  readonly isJoint: boolean;
  /** The window of the logs: first and last index. */
  readonly window: readonly [first: number, last: number];
  /** The last event. */
  readonly step: string;
  /** The number of noteworthy events up to here, and in the whole run. */
  readonly news: readonly [here: number, all: number];
  readonly violation: ViolationView | null;
}
