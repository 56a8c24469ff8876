/** The options of a search: the size of the cluster, the possible events, and the limits on time and memory. */

/** The maximum number of nodes in a search. Symmetry reduction tries every permutation of their ids. */
export const MAX_NODES = 5;
/** Highest bound on terms and on the log: far beyond what can be searched. */
export const MAX_TERM = 15;
export const MAX_LOG = 12;
/** The maximum number of crashes per node, and of duplicates. Each budget is a field of a few bits. */
export const MAX_FAULTS = 15;
/** Highest bound on flushes in flight: with more, no search comes to an end. */
export const MAX_IN_FLIGHT = 15;
/** Longest command, in bytes: an entry of it, with its header of 16, is all that fits into a message. */
export const MAX_COMMAND = 152;
/** The maximum number of worker threads. */
export const MAX_JOBS = 64;

/** How writes become durable. */
export type StorageMode =
  /** Each flush's writes become durable in a step of their own. A crash keeps any prefix of those in flight. */
  | "async"
  /** Each write is durable before it returns. A crash may come between two writes. */
  | "sync";

/** Which changes of membership leaders are asked for. */
export type MembershipMode =
  | "none"
  /** Leaders are asked to change one node at a time: to a voter, a learner or no member. */
  | "single"
  /** Leaders are asked for any other set of voters, through a joint configuration that is left automatically. */
  | "joint";

export interface CheckOptions {
  readonly nodes: number;
  /** The highest term for which a node may campaign. */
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
  /** The maximum number of a node's flushes whose writes are in flight, with "async" storage. */
  readonly underWay: number | "any";
  readonly membership: MembershipMode;
  /** The maximum number of membership changes in a log. */
  readonly changes: number;
  /** How many nodes are voters at the start; null for all. The others are learners. */
  readonly voters: number | null;
  /** Whether hosts may report a member as unreachable. */
  readonly unreachable: boolean;
  /** Whether states that differ only in the ids of the nodes count as one. */
  readonly symmetry: boolean;
  /** Whether to shrink the search: nodes ask for pre-votes early, and denials and spent messages are dropped. */
  readonly reductions: boolean;
  /** Whether each step is repeated with junk in its dead bytes, and with renamed nodes, and the results compared. */
  readonly selfCheck: boolean;
  readonly jobs: number;
  /** The memory limit for the states and all their parts, in MiB. */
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
