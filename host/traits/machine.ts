/** The machine trait, and the optional interfaces of a machine. */

/** The position of an entry in the log. */
export interface EntryPosition {
  readonly index: number;
  readonly term: number;
}

/**
 * The machine trait: the application's replicated state machine. Every node applies the same commands in the same
 * order, so `apply` must depend only on the state and the command: no clock, no randomness, no I/O.
 */
export interface StateMachine<Result> {
  /**
   * Applies one committed command and returns its result, with which `propose` resolves on the proposing node.
   * `command` is in the core's memory and valid only during the call: copy what you keep. If the machine does not
   * understand a command, it must return a result that says so. An exception stops the node, because the other nodes
   * would continue without it. Do not return a promise: the next command is applied without waiting for it.
   */
  apply(command: Uint8Array, position: EntryPosition): Result;
  /**
   * Returns the current state for {@link restore}, as bytes or in pieces. A machine without this method takes no
   * snapshots. The node reads the pieces one by one, over several ticks of the event loop, and applies further commands
   * meanwhile: every piece must show the state as of the call. A generator runs up to its first `yield` at once, so it
   * can copy the state there. Do not change bytes after you have returned them. An exception is reported, and the node
   * continues without this snapshot.
   */
  snapshot?(): Uint8Array | Iterable<Uint8Array>;
  /**
   * Replaces the state with that of a snapshot. Must not change the bytes. An exception stops the node, because it has
   * no other state to continue with. Do not return a promise: the next command is applied without waiting for it.
   */
  restore?(snapshot: Uint8Array): void;
}

/**
 * An optional interface for a machine with a large state. With it, a snapshot is never in memory as a whole, and the
 * node can do other work meanwhile.
 */
export interface RestoresInPieces {
  /** Like {@link StateMachine.restore}, but in pieces. Commands continue to be applied to the old state until `end`
   * replaces it. A restoration that never ends is abandoned. */
  restoring(): SnapshotSink;
}

/**
 * An optional interface for a machine that restores in pieces. With it, a follower that gets a snapshot from the leader
 * does not hold its old state and the new one at the same time.
 */
export interface MakesRoom extends RestoresInPieces {
  /** Whether the state is too large to be kept while another one is loaded. */
  readonly isLarge: boolean;
  /** Forgets the state. A restoration follows, and if that fails, the node stops. Until its end, the node applies no command, lets
   * `read` wait and takes no snapshot. A caller that looks at the machine without `read` has to check that it has a state. */
  vacate(): void;
}

/**
 * An optional interface for a machine whose commands may be much work. Then `apply` does only a part of it, and the
 * node can do other work before it asks for the next one. Until the command is complete, the node applies no other,
 * lets nobody read and takes no snapshot.
 */
export interface AppliesInSteps<Result> {
  /** Whether something is left to do for the latest command. The result of `apply` for it is ignored then. */
  readonly isBusy: boolean;
  /**
   * Continues the latest command for a fraction of a millisecond.
   * @returns the command's result once it is complete
   */
  proceed(): Result | undefined;
}

/**
 * The additional interface of a machine that works asynchronously. Its methods only add work to a queue of its own, in
 * order, and it delivers results and serves reads by itself. The machine of a replica is such a one.
 */
export interface QueuesWork extends RestoresInPieces {
  /** While the queue is full: a promise that resolves when it has room. The node takes no further entries until then. */
  readonly backlog: Promise<void> | undefined;
  /**
   * Takes a snapshot as a stream, in place of {@link StateMachine.snapshot}. The node reads it to its end or calls
   * `return`, even before the first piece.
   */
  snapshotStream(): AsyncIterableIterator<Uint8Array>;
}

/** Takes a snapshot in pieces of any size, in order. */
export interface SnapshotSink {
  /** Takes the next piece, whose bytes are valid only during the call. An exception stops the node. */
  write(piece: Uint8Array): void;
  /** All pieces have been written: from now on this is the state. If it throws, nothing has changed, and the node
   * stops. */
  end(): void;
  /** Backpressure: the next piece waits for this promise, which must not reject. */
  ready?(): Promise<void> | undefined;
  /** True if the machine needs no further pieces: `end` follows without them. */
  readonly isSatisfied?: boolean;
}
