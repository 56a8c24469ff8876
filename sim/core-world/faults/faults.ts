/** The kinds of faults of a random driver, each of which can be left out, and the weights of its actions. */

/** The default faults and freedoms of a run: leases are valid in spite of them, and no disk is lost. */
export const USUAL_FAULTS = [
  /** Messages are lost. */
  "drop",
  /** Messages arrive twice. */
  "duplicate",
  /** Messages on a link overtake each other. */
  "reorder",
  /** Links between groups of nodes, or in one direction, are cut for a while. */
  "partition",
  /** Nodes crash and restart, and lose what is not durable. */
  "crash",
  /** Writes take a while to become durable; without this they are durable at once. */
  "durability",
  /** Timers fire before their time by the other nodes' clocks: clocks drift apart. */
  "timer",
  /** Storage effects fail, and stop a node until it is restarted. */
  "storage",
  /** Storage answers reads later. */
  "read",
  /** Nodes are told that others are unreachable. */
  "unreachable",
  /** Several inputs precede a flush. */
  "batch",
  /** State machines are saved, logs compacted, snapshots sent. Without this, logs only grow. */
  "snapshot",
  /** Members are added and removed. */
  "membership",
  /** Leaders are asked to transfer their leadership. */
  "transfer",
  /** Linearizable reads that do not go through the log. */
  "query",
] as const;

/** Faults that a run has only on request. */
export const RARER_FAULTS = [
  /** Several successive messages of a link are lost. */
  "burst",
  /** Links lose messages of one kind. */
  "kinds",
  /** A message is delayed, usually for a while, sometimes for very long; others overtake it. */
  "delay",
  /** Copies of messages are kept, a few for each link, and arrive when their receiver is in a later term. */
  "stale",
  /** A message arrives damaged in a way that its receiver can detect. */
  "corrupt",
  /** A node uses another version of the wire format for a while. */
  "version",
  /** A link has room for few messages: when it is full, it loses the oldest, or the new one. */
  "queue",
  /** Two halves are cut off from each other. */
  "halves",
  /** One node, usually the leader, is cut off. */
  "alone",
  /** One node, usually the leader, can only send, or only receive. */
  "oneway",
  /** Two halves are cut off from each other, and one node is connected to both. */
  "bridge",
  /** The nodes form a ring and hear only their neighbours: each a majority, no two the same. */
  "ring",
  /** A node or a link is cut off and returns many times. */
  "flap",
  /** Links are cut one after the other, and heal one after the other in another order. */
  "swizzle",
  /** A node receives nothing for a while, and then everything at once. Its clock continues. */
  "pause",
  /** A node runs far less often than the others, and its timers fire late. */
  "slow",
  /** A node loses its disk and never returns; the operator removes it and adds another one, with a new id. */
  "disk",
  /** Clocks drift apart further than leases allow: reads by lease are not checked in such a run. */
  "drift",
  /** A clock jumps ahead; with leases, only a leader's clock, which ends its lease. */
  "jump",
  /** A node dies between two effects of a flush. */
  "boundary",
] as const;

/** Kinds of faults and freedoms that a run may have. */
export const FAULTS = [...USUAL_FAULTS, ...RARER_FAULTS] as const;
export type Fault = (typeof FAULTS)[number];
export type RarerFault = (typeof RARER_FAULTS)[number];

/** How often each action is drawn, relative to the other actions of the run. */
export const WEIGHTS = {
  deliver: 1000,
  durable: 260,
  propose: 260,
  flush: 160,
  time: 60,
  giveUp: 2,
  restart: 14,
  heal: 10,
  drop: 24,
  duplicate: 24,
  partition: 3,
  crash: 5,
  timer: 10,
  storage: 1,
  read: 4,
  unreachable: 4,
  snapshot: 12,
  membership: 4,
  transfer: 2,
  query: 60,
  burst: 3,
  kinds: 1,
  delay: 16,
  stale: 12,
  corrupt: 12,
  version: 1,
  queue: 2,
  halves: 1,
  alone: 2,
  oneway: 2,
  bridge: 1,
  ring: 1,
  flap: 1,
  swizzle: 1,
  pause: 4,
  slow: 1,
  disk: 1,
  drift: 2,
  jump: 3,
  boundary: 5,
  session: 130,
  abandon: 2,
  /** Reads at nodes that believe they lead: for mixes that are about such reads (campaign/swarm.ts). */
  leaderQuery: 0,
  /** A host ends a leader's term: for mixes that ask for it (campaign/mixes.ts). */
  endTerm: 0,
} as const;
/** The actions that a driver may draw. */
export type Draw = keyof typeof WEIGHTS;
/** How often each action is drawn, as integer weights. */
export type Weights = Readonly<Record<Draw, number>>;

/** Draws that need clients with sessions. */
export const SESSION_DRAWS: readonly Draw[] = ["session", "abandon"];

/** Draws that older traces and records do not know: their runs never drew them. */
export const LATER_DRAWS: readonly Draw[] = ["leaderQuery", "endTerm"];

/** Draws that need a certain fault in the run. */
export const FAULT_DRAWS: readonly (Draw & Fault)[] = [
  "drop",
  "duplicate",
  "partition",
  "crash",
  "timer",
  "storage",
  "read",
  "unreachable",
  "snapshot",
  "membership",
  "transfer",
  "query",
  ...RARER_FAULTS,
];

/** The fault or freedom that a draw needs; undefined if it needs none. */
export function neededFor(draw: Draw): Fault | undefined {
  return draw === "leaderQuery" ? "query" : FAULT_DRAWS.find((fault) => fault === draw);
}
