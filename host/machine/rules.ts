/**
 * The rules under which an entry runs. Each of them changes an outcome or a state, so it begins at one index on all
 * members, and older entries keep the earlier behaviour. `rulesOf` in replica/state/cluster-version.ts says where.
 */
export interface Rules {
  /** Commands in memory are atomic by default, and their outcomes cover what they wrote. */
  readonly undoesInMemory: boolean;
  /** A command on SQLite is also undone if its result cannot be returned. */
  readonly undoesBadResults: boolean;
  /** A command fails if it sends another. */
  readonly refusesSends: boolean;
  /** A handler fails if it reads a clock or randomness that its pin cannot replace. */
  readonly refusesUnpinned: boolean;
  /** In a bundle, `Intl.DateTimeFormat` without a date formats the entry's time. */
  readonly pinsDateFormats: boolean;
  /** `context.random()` depends on the cluster's random key, and SQL's `random()` draws many values from a pool. */
  readonly hasKeyedRandom: boolean;
  /**
   * SQL's date functions keep their types and their use of indexes, and the rules for commands also reach Bun's
   * `run` and `query`, and the tag store of `node:sqlite`.
   */
  readonly hasFaithfulSql: boolean;
  /** On Bun, a script that has to run in parts binds its parameters and counts its changes as one script. */
  readonly joinsScripts: boolean;
}
