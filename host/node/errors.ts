/** The errors of proposals, reads, membership changes, transfers and snapshots. */

/**
 * The base class of the errors of requests to a cluster. Each says whether the request can still take effect:
 * `definite` is true if it did not and never will, and false if it may or may not.
 */
export abstract class RaftError extends Error {
  /** True: the request did not and will not take effect. False: it may or may not. */
  abstract readonly definite: boolean;
}

/** This node is not the leader: ask the node that is. */
export class NotLeaderError extends RaftError {
  override readonly name = "NotLeaderError";
  readonly definite = true;
  constructor(
    /** The leader's id, 0 if unknown. */
    readonly leader: number,
  ) {
    super(leader === 0 ? "this node is not the leader, and does not know who is" : `not the leader: node ${leader} is`);
  }
}

/** The request was refused and had no effect. */
abstract class RejectionError extends RaftError {
  readonly definite = true;
}

/** The log window or the bound on uncommitted bytes is full. Try again when earlier commands have been committed. */
export class BusyError extends RaftError {
  override readonly name = "BusyError";
  readonly definite = true;
  constructor() {
    super("the leader has as much uncommitted as its capacity plan allows: try again shortly");
  }
}

/** The command does not fit into one message, whose size the node's `capacity` or its transport limits. */
export class TooLargeError extends RaftError {
  override readonly name = "TooLargeError";
  readonly definite = true;
  constructor(
    readonly length: number,
    /** The longest allowed command, in bytes. */
    readonly limit: number,
    /** Whether the limit is that of the capacity plan or of the transport. */
    from: "plan" | "transport" = "plan",
  ) {
    const hint =
      from === "plan"
        ? `the capacity plan allows ${limit}: send a smaller command, or raise maxMessage on all nodes`
        : `the transport carries ${limit}: split it, or raise the transport's maxMessageBytes on all nodes`;
    super(`the command has ${length} bytes, and ${hint}`);
  }
}

/** A later leader's commits prove that this command or membership change will never be committed. */
export class LostError extends RaftError {
  override readonly name = "LostError";
  readonly definite = true;
  constructor() {
    super("the leader changed before this was committed, and it never will be: propose it again");
  }
}

/** The outcome was not known in time: the command may or may not take effect. */
export class OutcomeUnknownError extends RaftError {
  override readonly name = "OutcomeUnknownError";
  readonly definite = false;
}

/** The leader has not committed an entry of its own term yet, so it does not know everything that is committed. Until
 * then it does not change members or answer reads (thesis 4.1, 6.4). Try again shortly. */
export class NotReadyError extends RejectionError {
  override readonly name = "NotReadyError";
  constructor() {
    super("the leader has not committed an entry of its own term yet: try again shortly");
  }
}

/** The read was abandoned: leadership changed before it was certain that nothing newer is committed elsewhere. */
export class ReadRefusedError extends RejectionError {
  override readonly name = "ReadRefusedError";
  constructor() {
    super("leadership changed while the read waited: try again");
  }
}

/** The leader is transferring leadership and accepts nothing new meanwhile. */
export class TransferringError extends RejectionError {
  override readonly name = "TransferringError";
  constructor() {
    super("the leader is transferring leadership: try again shortly, on the next leader");
  }
}

/** Leadership was not transferred in time. The target may have been told to take over, and may still do so. */
export class TransferFailedError extends RaftError {
  override readonly name = "TransferFailedError";
  readonly definite = false;
}

/** Another membership change is not complete yet, or has come first; there can be only one at a time. */
export class ChangePendingError extends RejectionError {
  override readonly name = "ChangePendingError";
  constructor(state: "pending" | "superseded" = "pending") {
    super(
      state === "pending"
        ? "another membership change is not committed yet: try again when it is"
        : "another membership change has come first: check the members, and try again",
    );
  }
}

/** A new voter does not hold the log yet. */
export class NotCaughtUpError extends RejectionError {
  override readonly name = "NotCaughtUpError";
  constructor() {
    super(
      "a new voter must first be a learner that has caught up: add it as a learner, and try again when it has the log",
    );
  }
}

/** There is no such member, or it cannot do what was requested. */
export class UnknownNodeError extends RejectionError {
  override readonly name = "UnknownNodeError";
}

/** A voter would leave, and no majority of the remaining ones responds: nothing could be committed any more. */
export class NoQuorumError extends RejectionError {
  override readonly name = "NoQuorumError";
  constructor() {
    super(
      "a voter would leave, and no majority of the remaining ones has answered within an election timeout: the cluster could " +
        "not continue. Bring them back, or first remove those that are down, or force the change",
    );
  }
}

/** The change would leave no voter that can lead. */
export class NoVoterError extends RejectionError {
  override readonly name = "NoVoterError";
  constructor() {
    super("the change would leave no voter that can lead: witnesses cannot");
  }
}

/** The configuration cannot follow the current one. */
export class BadChangeError extends RejectionError {
  override readonly name = "BadChangeError";
}

/** The configuration is invalid, or does not fit the capacity plan. */
export class BadConfigurationError extends RejectionError {
  override readonly name = "BadConfigurationError";
}

/** A snapshot could not be taken. The node continues with the ones it has. */
export class SnapshotError extends RejectionError {
  override readonly name = "SnapshotError";
}

/** This node's state differs from that of the other members, so it serves no reads. A replica takes no commands either. */
export class CorruptError extends RejectionError {
  override readonly name = "CorruptError";
  constructor() {
    super(
      "this node's state differs from that of the other members: use another one. " +
        "Repair a replica with metalraft resync, and replace any other node",
    );
  }
}

/** The node is not running. */
export class StoppedError extends RaftError {
  override readonly name = "StoppedError";
  constructor(
    message = "the node is not running",
    /** False if the node stopped while the request was in progress. */
    readonly definite = true,
  ) {
    super(message);
  }
}

/** The node cannot continue: its storage or state machine failed, or an invariant was broken. Remove the cause, and
 * restart the node from its storage. */
export class NodeFailedError extends Error {
  override readonly name = "NodeFailedError";
}
