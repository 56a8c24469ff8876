/**
 * A connection that the application's code gets. Its methods and statements are wrapped, so that each call passes the rules of the present
 * {@link Scope}, and no iterator outlasts it.
 */

import { isPromise, type StoreNotice } from "../machine.js";
import type { Executable, SqliteDatabase, Statement } from "./driver.js";
import { lateStatements, strayWriteNotice } from "./late-statements.js";
import { BEGIN, COMMIT, nest, ROLLBACK, VACUUM_TABLE } from "./nesting.js";
import { QueryScope } from "./query-scope.js";
import type { Scope, Sql } from "./scope.js";
import { outline, splitScript } from "./sql-text.js";

/** Marks a statement whose methods are wrapped. A `prepare` with a cache returns it again. */
const WRAPPED = Symbol("wrapped");
const STRUCTURAL = /\b(PRAGMA|CREATE|ALTER|DROP|ATTACH|DETACH|VACUUM)\b/i;
const ROLLS_BACK = /\bROLLBACK\b(?!\s+TO\b)/i;

export class Connection<Database extends SqliteDatabase> {
  /** The driver's own methods, for the store's statements. */
  readonly raw: Executable;
  /** Undefined between transactions and queries, when a program may use a connection that it has kept. */
  scope: Scope | undefined;
  /** Whether SQL reaches the driver unchanged, as in 0.2.0. */
  isVerbatim = false;
  /** Hears of the first write outside of a scope. */
  onStrayWrite: ((notice: StoreNotice) => void) | undefined;
  /** The number of the application's calls, and of those with structural SQL. */
  calls = 0;
  structuralCalls = 0;
  // These two stay set, because a prepared statement may run again.
  hasSeenVacuum = false;
  hasSeenRollback = false;
  /** Whether the statements that `connect` has prepared are wrapped too. */
  isTrackedFromStart = false;
  readonly #prepared = new Map<string, Statement>();
  readonly #iterators: Iterator<unknown>[] = [];
  /** Undefined if the application may have changed the pragma. */
  #isReadOnly: boolean | undefined = false;

  constructor(readonly db: Database) {
    const prepare: (sql: string, ...rest: unknown[]) => Statement = db.prepare.bind(db);
    const exec: (sql: string, ...rest: unknown[]) => unknown = db.exec.bind(db);
    this.raw = { exec, prepare };
    db.exec = (text, ...rest) => {
      if (!this.#isWriting) return this.#runScript(text, (part) => exec(part, ...rest));
      const sql = this.#admit(text);
      return this.#guard(sql, () =>
        exec(sql.text === text ? text : sql.text.replaceAll(ROLLBACK, `${ROLLBACK}; ${COMMIT}`), ...rest),
      );
    };
    db.prepare = (text, ...rest) => {
      // Also in a query: a command may take the statement from a cache.
      const sql = this.#admit(text);
      const statement = this.#runInScope(sql, () => prepare(sql.text, ...rest));
      if (WRAPPED in statement) return statement;
      this.#track(statement, sql);
      return sql.text === text ? statement : this.#trackSavepoint(statement, sql.text);
    };
    // These use neither `exec` nor `prepare`: the first is of better-sqlite3, the second of Bun.
    this.#wrap("pragma", (text, call) => this.#guard(this.#describe(`PRAGMA ${text}`), () => call(text)));
    this.#wrap("run", (text, call) =>
      this.#isWriting ? this.#guard(this.#describe(text), () => call(text)) : this.#runScript(text, call),
    );
  }

  get hasIterators(): boolean {
    return this.#iterators.length > 0;
  }

  get isInTransaction(): boolean {
    const reported = this.db.inTransaction ?? this.db.isTransaction;
    if (reported !== undefined) return reported;
    try {
      this.raw.exec("BEGIN; ROLLBACK");
      return false;
    } catch {
      return true;
    }
  }

  /**
   * Opens another connection of the same driver, and also tracks the statements that `connect` prepares. No driver lists its statements,
   * so the `prepare` of its class is wrapped during this synchronous call.
   */
  openSibling(connect: () => Database): Connection<Database> {
    const prototype: Partial<SqliteDatabase> = Object.getPrototypeOf(this.db) ?? {};
    const { prepare } = prototype;
    if (prepare === undefined) return new Connection(connect());
    let prepared: [unknown, Statement, string][] | undefined = [];
    Reflect.set(prototype, "prepare", function (this: unknown, ...args: [string]) {
      const statement = prepare.apply(this, args);
      prepared?.push([this, statement, args[0]]);
      return statement;
    });
    try {
      const sibling = new Connection(connect());
      for (const [db, statement, text] of prepared)
        if (db === sibling.db) sibling.#track(statement, sibling.#describe(text));
      sibling.isTrackedFromStart = true;
      return sibling;
    } finally {
      // The sibling has bound the wrapper, which must collect no more.
      prepared = undefined;
      Reflect.set(prototype, "prepare", prepare);
    }
  }

  /** Changes the pragma only if necessary, because SQLite then compiles all statements again. */
  setReadOnly(isReadOnly: boolean): void {
    if (isReadOnly !== this.#isReadOnly) this.raw.exec(`PRAGMA query_only = ${Number(isReadOnly)}`);
    this.#isReadOnly = isReadOnly;
  }

  /** Lifts `query_only` for one call. */
  allowingWrites<Result>(call: () => Result): Result {
    if (this.#isReadOnly !== true) return call();
    this.setReadOnly(false);
    try {
      return call();
    } finally {
      this.setReadOnly(true);
    }
  }

  /** Runs a query, together with the statements that it has not awaited. */
  async read(query: () => unknown): Promise<unknown> {
    this.closeIterators();
    this.setReadOnly(true);
    const scope = new QueryScope(this);
    this.scope = scope;
    let result: unknown;
    try {
      result = query();
      return await result;
    } finally {
      await lateStatements(this, isPromise(result));
      this.scope = undefined;
      this.reset();
      scope.end();
    }
  }

  /** Runs a statement of the store, which stays prepared. */
  run(sql: string, ...parameters: number[]): void {
    const statement = this.#statementOf(sql);
    if (statement.run === undefined) this.raw.exec(sql.replace("?", parameters.join()));
    else statement.run(...parameters);
  }

  /** Like {@link run}, for a pragma that gives a number. */
  readPragma(name: string): number {
    return Number(Reflect.get(Object(this.#statementOf(`PRAGMA ${name}`).get()), name));
  }

  /** Ends the iterators and the transaction that are still open. */
  reset(): void {
    this.closeIterators();
    if (this.isInTransaction) this.raw.exec("ROLLBACK");
  }

  closeIterators(): void {
    while (this.hasIterators) this.#iterators.pop()?.return?.();
  }

  close(): void {
    this.closeIterators();
    this.db.close();
  }

  get #isWriting(): boolean {
    return this.scope !== undefined && !(this.scope instanceof QueryScope);
  }

  #statementOf(sql: string): Statement {
    let statement = this.#prepared.get(sql);
    if (statement === undefined) {
      statement = this.raw.prepare(sql);
      this.#prepared.set(sql, statement);
    }
    return statement;
  }

  #wrap(method: string, wrapper: (text: string, call: (text: string) => unknown) => unknown): void {
    const original: unknown = Reflect.get(this.db, method);
    if (typeof original !== "function") return;
    Reflect.set(this.db, method, (first: unknown, ...rest: unknown[]) => {
      const call = (text: unknown) => original.call(this.db, text, ...rest);
      return typeof first === "string" ? wrapper(first, call) : call(first);
    });
  }

  #admit(text: string): Sql {
    const nested = this.isVerbatim ? text : nest(text);
    if (nested === text) return this.#describe(text);
    this.hasSeenVacuum ||= nested.includes(VACUUM_TABLE);
    return this.#describe(nested, nested.includes(BEGIN));
  }

  #describe(text: string, begins = false): Sql {
    this.hasSeenRollback ||= ROLLS_BACK.test(text);
    return { text, isStructural: STRUCTURAL.test(text), begins };
  }

  /** Outside of a transaction, each statement of a script is checked by itself. */
  #runScript(script: string, exec: (text: string) => unknown): unknown {
    const parts = script.includes(";") ? splitScript(script).filter((part) => outline(part) !== "") : [];
    let result: unknown;
    for (const text of parts.length > 1 ? parts : [script])
      result = this.#guard({ text, isStructural: STRUCTURAL.test(text), begins: false }, () => exec(text));
    return result;
  }

  /** Runs a call of the application that executes SQL. */
  #guard<Result>(sql: Sql, call: () => Result): Result {
    const notice = this.scope === undefined && this.onStrayWrite && strayWriteNotice(sql.text);
    if (notice) {
      this.onStrayWrite?.(notice);
      this.onStrayWrite = undefined;
    }
    return this.#runInScope(sql, call);
  }

  /** Runs a call of the application that compiles or executes SQL. */
  #runInScope<Result>(sql: Sql, call: () => Result): Result {
    this.calls++;
    if (sql.isStructural) {
      this.structuralCalls++;
      if (/query_only/i.test(sql.text)) this.#isReadOnly = undefined;
      // It only reads this database, and `query_only` refuses it all the same.
      if (!this.#isWriting && /^VACUUM( [^ ]+)? INTO\b/i.test(outline(sql.text))) return this.allowingWrites(call);
    }
    return this.scope === undefined ? call() : this.scope.run(sql, call);
  }

  #track(statement: Statement & { [WRAPPED]?: true }, sql: Sql): void {
    statement[WRAPPED] = true;
    const { all, get, iterate, run, values } = statement;
    statement.get = (...parameters) => this.#guard(sql, () => get.apply(statement, parameters));
    if (all) statement.all = (...parameters) => this.#guard(sql, () => all.apply(statement, parameters));
    if (run) statement.run = (...parameters) => this.#guard(sql, () => run.apply(statement, parameters));
    if (values) statement.values = (...parameters) => this.#guard(sql, () => values.apply(statement, parameters));
    if (iterate) statement.iterate = (...parameters) => this.#trackIterator(iterate.apply(statement, parameters), sql);
  }

  #trackIterator(iterator: IterableIterator<unknown>, sql: Sql): IterableIterator<unknown> {
    const next = iterator.next.bind(iterator);
    if (this.#isWriting) Reflect.set(iterator, "next", () => this.#guard(sql, next));
    this.#iterators.push(iterator);
    return iterator;
  }

  /** Drivers bind no parameters to these, and a ROLLBACK must also end its savepoint. */
  #trackSavepoint(statement: Statement, text: string): Statement {
    for (const name of ["run", "get", "all"] as const) {
      const call = statement[name];
      statement[name] = () => {
        const result = call?.();
        if (text.startsWith(ROLLBACK)) this.raw.exec(COMMIT);
        return result;
      };
    }
    return statement;
  }
}
