/**
 * A run in the form in which TLC compares it with the specification (docs/spec/RaftTrace.tla): a file of JSON lines.
 * The first line describes the cluster. Each other line says what happened to one node, which messages it made, and
 * what it then has in memory and on disk. `host/tools/tlc.mjs --trace FILE` checks it.
 */

import type { SpecConfiguration, SpecEntry, SpecMessage } from "./words.js";

/** Version of the format. */
export const SPEC_TRACE_FORMAT = 1;

export interface SpecHeader {
  readonly metalraftSpecTrace: typeof SPEC_TRACE_FORMAT;
  /** Digest of the core. */
  readonly core: string;
  readonly seed: number;
  /** The number of nodes, whose ids are 1, 2, and so on. */
  readonly nodes: number;
  readonly bootstrap: SpecConfiguration;
  /** Whether writes are durable at once. */
  readonly synchronous: boolean;
}

/** A log, as the difference from the same node's previous line. */
export interface LogChange {
  /** Number of entries at the beginning that stay. */
  readonly keep: number;
  /** The entries after them. */
  readonly add: readonly SpecEntry[];
}

/** An event of a node, in the words of RaftTrace.tla. */
export type SpecEvent =
  | "receive"
  | "election timeout"
  | "heartbeat"
  | "propose"
  | "reconfigure"
  | "end term"
  | "other"
  | "save"
  | "keep"
  | "lose"
  | "tell"
  | "durable"
  | "crash"
  | "restart";

/** A node's state in memory. */
export interface SpecMemory {
  readonly role: "follower" | "pre-candidate" | "candidate" | "leader";
  readonly term: number;
  readonly vote: number;
  readonly leader: number;
  readonly commit: number;
  readonly last: number;
  readonly lastTerm: number;
  readonly durable: number;
  readonly snapshot: number;
}

export interface SpecLine {
  /** The number of this action in the run, from 1 on. */
  readonly step: number;
  readonly node: number;
  readonly event: SpecEvent;
  /** The received message. */
  readonly message?: SpecMessage;
  /** The requested configuration. */
  readonly configuration?: SpecConfiguration;
  /** Whether the step was taken without a flush after it. */
  readonly hold: boolean;
  /** The node's state after the step. "stopped": an effect failed. "died": it crashed in the middle of a flush. */
  readonly end: "works" | "stopped" | "died";
  /** The messages that the node made, and whether each waits for the writes before it. */
  readonly sends: readonly { readonly message: SpecMessage; readonly waits: boolean }[];
  /** The node's state in memory; null while it is down. */
  readonly memory: SpecMemory | null;
  /** The log as written to the disk. */
  readonly log: LogChange;
  /** The state that would remain after a crash. */
  readonly disk: {
    readonly term: number;
    readonly vote: number;
    readonly log: LogChange;
    readonly snapshot: number;
  };
}

export interface SpecTrace {
  readonly header: SpecHeader;
  readonly lines: readonly SpecLine[];
}

export function formatSpecTrace({ header, lines }: SpecTrace): string {
  return `${[header, ...lines].map((line) => JSON.stringify(line)).join("\n")}\n`;
}
