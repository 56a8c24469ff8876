/** The rules that a connection applies to the calls of the application. */

/** A statement or a script, as the driver gets it. */
export interface Sql {
  readonly text: string;
  /** Whether the SQL may change the schema or the connection. A keyword in a text or a comment counts too. */
  readonly isStructural: boolean;
  /** Whether the SQL has a BEGIN that has become a savepoint. */
  readonly begins: boolean;
  /** Set if the SQL is known to be neither structural nor about transactions or savepoints. */
  readonly isOrdinary?: boolean;
}

/** A transaction or a query, as the rules that apply to the application's SQL while it runs. */
export interface Scope {
  /**
   * Runs a call that compiles or executes SQL. Some pragmas take effect when they are compiled.
   * @param mayEnd whether the call can end a transaction without throwing
   */
  run<Result>(sql: Sql, call: () => Result, mayEnd: boolean): Result;
}
