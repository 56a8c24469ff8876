/** The options of a search: the size of the cluster, the possible events, and the limits on time and memory. */

/** Most nodes of a world: there are nodes! ways to name them. */
export const MAX_NODES = 5;
/** Highest bound on terms and on the log: far beyond what can be searched. */
export const MAX_TERM = 15;
export const MAX_LOG = 12;
/** Most crashes of a node, and most duplicates: each has a field of a few bits in a world. */
export const MAX_FAULTS = 15;
/** Highest bound on flushes in flight: with more, no search comes to an end. */
export const MAX_IN_FLIGHT = 15;
/** Longest command, in bytes: an entry of it, with its header of 16, is all that fits into a message. */
export const MAX_COMMAND = 152;
/** Most workers. */
export const MAX_JOBS = 64;

/** How writes become durable. */
export type StorageMode =
  /**
   * Each flush's writes at a moment of their own, told to the core then; a crash keeps any prefix of those in flight.
   */
  | "async"
  /** Each write before it returns; a crash may come between two. */
  | "sync";

/** Which changes of membership leaders are asked for. */
export type MembershipMode =
  | "none"
  /** A node becomes a voter, a learner or no member. */
  | "single"
  /** Another set of voters, by way of a joint configuration that is left by itself. */
  | "joint";

export interface CheckOptions {
  readonly nodes: number;
  /** Nobody campaigns for a term above this one. */
  readonly maxTerm: number;
  /** The one node that campaigns for each term, from term 1 on; null: any node for any term. */
  readonly campaigns: readonly number[] | null;
  /** No log grows longer than this. */
  readonly maxLog: number;
  /** Length of a command: short ones share a message with other entries, one of MAX_COMMAND is alone in it. */
  readonly commandBytes: number;
  /** Crashes with a restart, of each node. */
  readonly crashes: number;
  /** Times that a message is delivered and stays in flight, in a whole run; "any": each message any number of times. */
  readonly duplicates: number | "any";
  readonly storage: StorageMode;
  /** Most flushes of a node whose writes are in flight, in "async". */
  readonly underWay: number | "any";
  readonly membership: MembershipMode;
  /** Most changes of membership in a log. */
  readonly changes: number;
  /** How many of the nodes vote at the start, the others learn; all of them if that is null. */
  readonly voters: number | null;
  /** Hosts report a member as unreachable. */
  readonly unreachable: boolean;
  /** States that differ only in the names of the nodes count as one. */
  readonly symmetry: boolean;
  /** Nodes ask for pre-votes as soon as they may, denials are forgotten, and spent messages are dropped. */
  readonly reductions: boolean;
  /** Every step of a node is taken again with its dead bytes filled with junk and under other names, and compared. */
  readonly selfCheck: boolean;
  readonly jobs: number;
  /** MiB for the states and all that they consist of. */
  readonly memory: number;
  readonly minutes: number;
}

export const DEFAULT_OPTIONS: CheckOptions = {
  nodes: 3,
  maxTerm: 1,
  campaigns: null,
  maxLog: 1,
  commandBytes: 1,
  crashes: 0,
  duplicates: "any",
  storage: "async",
  underWay: "any",
  membership: "none",
  changes: 1,
  voters: null,
  unreachable: false,
  symmetry: true,
  reductions: true,
  selfCheck: true,
  jobs: 1,
  memory: 4096,
  minutes: 60,
};

/** Whether a node may campaign for a term. */
export function mayCampaign({ campaigns, maxTerm }: CheckOptions, node: number, term: number): boolean {
  return term <= maxTerm && (campaigns === null || campaigns[term - 1] === node);
}
