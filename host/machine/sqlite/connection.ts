/**
 * A connection that the application's code gets. Its methods and statements are wrapped, so that each call passes the rules of the present
 * {@link Scope}, and no iterator outlasts it.
 */

import { dirname, resolve, sep } from "node:path";
import { isPromise, type StoreNotice } from "../machine.js";
import { asOneScript, closeNow, type Execute, exposeScriptErrors, hasOwnQuery } from "./bun.js";
import { refuseClosedCall } from "./closed-calls.js";
import {
  type Executable,
  INDEX_TABLE,
  type Queryable,
  type SqliteDatabase,
  type Statement,
  valuesOf,
} from "./driver.js";
import { otherWriterError } from "./failures.js";
import { JulianDays } from "./functions/julian-days.js";
import { Overrides } from "./functions/overrides.js";
import { PinnedSql } from "./functions/pinned-sql.js";
import { lateStatements } from "./late-statements.js";
import { BEGIN, COMMIT, KEYWORD, nest, ROLLBACK, VACUUM_TABLE } from "./nesting.js";
import { observeOpening } from "./opening.js";
import { QueryScope } from "./query-scope.js";
import type { Scope, Sql } from "./scope.js";
import { outline, splitScript } from "./sql-text.js";
import { canCacheStatements, isCacheable, MAX_STATEMENTS, StatementCache } from "./statement-cache.js";
import { IGNORED_OPTIMIZE, statisticsNotice, withoutOptimize } from "./statistics.js";
import { findWrite, refuseStrayWrite } from "./stray-writes.js";

/** The key that marks a statement whose methods are already wrapped: a `prepare` with a cache returns it again. */
const WRAPPED = Symbol("wrapped");
const STRUCTURAL = /\b(PRAGMA|CREATE|ALTER|DROP|ATTACH|DETACH|VACUUM|ANALYZE)\b/i;
/**
 * The methods of a connection that cannot change how later statements are compiled. Any other may. Even `createSession`
 * does: without a session, `DELETE FROM t` is compiled to visit no rows.
 */
const NEUTRAL_METHODS = new Set([
  "constructor",
  "prepare",
  "exec",
  "pragma",
  "transaction",
  "createTagStore",
  "location",
  "close",
]);
const ROLLS_BACK = /\bROLLBACK\b(?!\s+TO\b)/i;
const READ_INDEX = `SELECT entry FROM ${INDEX_TABLE}`;

/** The result of `createTagStore` of `node:sqlite`. Its methods are tags for template literals. */
type TagStore = Record<"all" | "get" | "iterate" | "run", (texts: readonly string[], ...values: unknown[]) => unknown>;

export class Connection<Database extends SqliteDatabase> {
  /** The driver's own methods, for the store's statements. */
  readonly raw: Executable;
  /** The running transaction or query. Undefined between them, when a program may use a connection that it kept. */
  scope: Scope | undefined;
  /** Whether SQL reaches the driver unchanged. See `TransactionKind`. */
  isVerbatim = false;
  /** The number of the application's calls on this connection. */
  calls = 0;
  structuralCalls = 0;
  // These two stay set, because a prepared statement may run again.
  hasSeenVacuum = false;
  hasSeenRollback = false;
  /** Whether the statements that `connect` has prepared are wrapped too. */
  isTrackedFromStart = false;
  /** The database's directory, with a final separator. Empty unless the connection serves commands. */
  directory = "";
  /** The applied index that this connection found at first, or wrote last. A higher one is another process's. */
  ownIndex = Number.POSITIVE_INFINITY;
  /** Set for the connection of commands. */
  pinned: PinnedSql | undefined;
  readonly #prepared = new Map<string, Statement>();
  /** Recent SQL that has no keyword of transactions, so {@link nest} leaves it alone. */
  readonly #admitted = new Map<string, Sql>();
  readonly #iterators: Iterator<unknown>[] = [];
  /** The value of the pragma `query_only`; undefined if the application may have changed it. */
  #isReadOnly: boolean | undefined = false;
  #isClosed = false;
  /** Whether SQLite may have loaded statistics that a rollback has taken out of the file. */
  #hasAnalyzed = false;
  #canCache: boolean;
  /** Whether a SQL function can run statements of its own. better-sqlite3 refuses those. */
  readonly #allowsNesting: boolean;
  #cache: StatementCache | undefined;
  #julianDays: JulianDays | undefined;
  #refusesStrays = false;
  /** The notice about the function that has opened the file, until there is a listener. */
  #openingNotice: StoreNotice | undefined;
  /** The listener for the first `PRAGMA optimize`. */
  #onOptimize: ((notice: StoreNotice) => void) | undefined;

  constructor(readonly db: Database) {
    const splitsScripts = exposeScriptErrors(db);
    const prepare: (sql: string, ...rest: unknown[]) => Statement = db.prepare.bind(db);
    const exec: (sql: string, ...rest: unknown[]) => unknown = db.exec.bind(db);
    this.raw = { exec, prepare };
    this.#canCache = canCacheStatements(db);
    this.#allowsNesting = !(this.#canCache && "unsafeMode" in db);
    db.exec = (text, ...rest) => this.#exec(this.#adapt(text), this.#bind(exec, rest));
    db.prepare = (given, ...rest) => {
      const text = this.#adapt(given);
      // Also in a query: a command may take the statement from a cache.
      const sql = this.#admit(text);
      const cache = this.#isStray || sql.isStructural || rest.length > 0 ? undefined : this.#cache;
      return this.#compile(text, sql, () => cache?.prepare(sql.text) ?? prepare(sql.text, ...rest));
    };
    // The methods below use neither `exec` nor `prepare`. This one is of better-sqlite3.
    this.#wrapSql("pragma", (text, call) => {
      const pragma = this.#withoutOptimize(`PRAGMA ${text}`);
      return this.#guard(this.#describe(pragma), () => call(pragma.slice("PRAGMA ".length)));
    });
    // These are of Bun.
    this.#wrapSql("run", (text, call, parameters) => {
      if (parameters.length > 0) this.pinned?.check(text, parameters);
      // An older Bun hides the error of a script's BEGIN, so programs that rely on it need a savepoint in its place.
      if (!this.#isEarlierEntry || (splitsScripts && text.includes(";"))) return this.#exec(text, call);
      return this.#guardScript(this.#describe(text), text, call);
    });
    if (hasOwnQuery(db))
      this.#wrapSql("query", (text, call) => {
        const sql = this.#admitUnlessEarlier(text);
        return this.#compile(text, sql, () => call(sql.text) as Statement);
      });
    // These are of `node:sqlite`.
    this.#wrap("createTagStore", (args, call) => this.#trackTags(call(...args) as TagStore));
    for (const method of ["applyChangeset", "deserialize"])
      this.#wrap(method, (args, call) => (this.#isStray ? refuseStrayWrite(`${method}()`) : call(...args)));
  }

  get isClosed(): boolean {
    return this.#isClosed;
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

  /** Opens another connection of the same driver, and also tracks the statements that `connect` prepares. */
  openSibling(connect: () => Database): Connection<Database> {
    const prototype: Partial<SqliteDatabase> = Object.getPrototypeOf(this.db) ?? {};
    if (prototype.prepare === undefined) return new Connection(connect());
    const [db, calls] = observeOpening(prototype, connect);
    const sibling = new Connection(db);
    for (const { method, result, text } of calls) {
      const isCompiled = method === "prepare" || method === "query";
      if (method === "setAuthorizer") sibling.#canCache = false;
      else if (method === "createTagStore") sibling.#trackTags(result as TagStore);
      else sibling.#openingNotice ??= statisticsNotice(text, isCompiled);
      if (isCompiled) sibling.#track(result as Statement, sibling.#describe(text));
    }
    sibling.isTrackedFromStart = true;
    return sibling;
  }

  /**
   * Makes this the connection of commands and queries. Only this one sees each change of the schema, so only it may cache statements.
   * @param notice undefined in a simulation, whose invariants run outside of any scope. Their statements are cached too
   */
  serve(path: string, notice: ((notice: StoreNotice) => void) | undefined): void {
    this.directory = resolve(dirname(path)) + sep;
    this.#refusesStrays = notice !== undefined;
    this.#onOptimize = notice;
    if (this.#openingNotice !== undefined) notice?.(this.#openingNotice);
    if (!this.#canCache || !this.isTrackedFromStart) return;
    this.#cache = new StatementCache((text) => this.#runInScope(this.#describe(text), () => this.raw.prepare(text)));
    this.#watchSettings();
  }

  /** Lets the SQL of handlers follow a pin. See {@link Overrides} for the parameters. */
  allowPins(pinsDates: boolean, plain: Queryable | undefined): void {
    this.pinned = new PinnedSql(this.db, this.raw, new Overrides(this.db, pinsDates, plain));
    if (pinsDates && "bun" in process.versions && "function" in this.db) this.#julianDays = new JulianDays(this.raw);
  }

  /** Stops caching statements until the transaction or the query has ended. */
  suspendCache(): void {
    this.#cache?.suspend();
  }

  /** Sets the pragma `query_only`, but only if it differs, because SQLite then compiles all statements again. */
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

  /**
   * Begins the transaction of one or more entries. A process that has lost its data directory may not know that yet.
   * @throws if another process has applied entries, which would then be applied twice
   */
  begin(): void {
    this.pinned?.settle();
    this.run("BEGIN IMMEDIATE");
    const stored = Number(valuesOf(this.#statementOf(READ_INDEX).get())[0] ?? 0);
    if (stored <= Math.max(0, this.ownIndex)) return;
    this.run("ROLLBACK");
    throw otherWriterError(this.directory, stored);
  }

  readSchemaVersion(): number {
    return Number(valuesOf(this.#statementOf("PRAGMA schema_version").get())[0]);
  }

  /** Ends the iterators and the transaction that are still open. */
  reset(): void {
    this.closeIterators();
    if (this.isInTransaction) this.raw.exec("ROLLBACK");
    // This reloads the schema with its statistics.
    if (this.#hasAnalyzed) this.raw.exec("PRAGMA writable_schema = RESET");
    this.#hasAnalyzed = false;
    this.#cache?.resume();
  }

  closeIterators(): void {
    while (this.hasIterators) this.#iterators.pop()?.return?.();
  }

  close(): void {
    this.closeIterators();
    // A statement of `node:sqlite` holds its connection from native code, so the garbage collector frees no such cycle.
    this.#prepared.clear();
    this.#cache = undefined;
    this.#julianDays = undefined;
    this.pinned?.overrides.close();
    try {
      closeNow(this.db);
    } finally {
      // Not earlier, because the application may have wrapped `close` with a last statement.
      this.#isClosed = true;
    }
  }

  get #isWriting(): boolean {
    return this.scope !== undefined && !(this.scope instanceof QueryScope);
  }

  /** Whether an entry is running without `Rules.hasFaithfulSql`. */
  get #isEarlierEntry(): boolean {
    return this.#isWriting && this.pinned?.overrides.pin?.rules.hasFaithfulSql !== true;
  }

  /** Whether the application is using a connection that it has kept, outside of any handler. */
  get #isStray(): boolean {
    return this.scope === undefined && this.#refusesStrays;
  }

  /** Watches the methods that change settings: a cached statement must not outlive those it was compiled with. */
  #watchSettings(): void {
    for (const method of Object.getOwnPropertyNames(Object.getPrototypeOf(this.db))) {
      if (NEUTRAL_METHODS.has(method)) continue;
      this.#wrap(method, (args, call) => {
        if (method === "setAuthorizer") this.#cache?.disable();
        else this.suspendCache();
        return call(...args);
      });
    }
  }

  #statementOf(sql: string): Statement {
    let statement = this.#prepared.get(sql);
    if (statement === undefined) {
      statement = this.raw.prepare(sql);
      // Every `run` returns the last inserted rowid, which may be the application's. In Node 26, it throws if that is too large for a number.
      statement.setReadBigInts?.(true);
      this.#prepared.set(sql, statement);
    }
    return statement;
  }

  #wrap(method: string, wrapper: (args: unknown[], call: (...args: unknown[]) => unknown) => unknown): void {
    const original: unknown = Reflect.get(this.db, method);
    if (typeof original === "function")
      Reflect.set(this.db, method, (...args: unknown[]) => wrapper(args, original.bind(this.db)));
  }

  #wrapSql(method: string, wrapper: (text: string, call: (text: string) => unknown, rest: unknown[]) => unknown): void {
    this.#wrap(method, ([first, ...rest], call) =>
      typeof first === "string" ? wrapper(this.#adapt(first), this.#bind(call, rest), rest) : call(first, ...rest),
    );
  }

  /** Gives a method of the driver its other arguments. The result is called for each part of a script that is split. */
  #bind(method: (text: string, ...rest: unknown[]) => unknown, rest: readonly unknown[]): (text: string) => unknown {
    const joinsScripts = !this.#isWriting || this.pinned?.overrides.pin?.rules.joinsScripts;
    return joinsScripts ? asOneScript(method as Execute, rest) : (text) => method(text, ...rest);
  }

  #refuse(): never {
    return refuseClosedCall(this.scope === undefined ? this.directory : "");
  }

  /** Replaces SQL whose effect would differ between members with SQL that means the same. */
  #adapt(text: string): string {
    const adapted = this.#withoutOptimize(text);
    return this.#julianDays?.rewrite(adapted) ?? adapted;
  }

  #withoutOptimize(text: string): string {
    const adapted = withoutOptimize(text);
    if (adapted === text) return text;
    this.#onOptimize?.(IGNORED_OPTIMIZE);
    this.#onOptimize = undefined;
    return adapted;
  }

  /** Like {@link #admit}, for the methods whose SQL reaches the driver unchanged in earlier entries. */
  #admitUnlessEarlier(text: string): Sql {
    return this.#isEarlierEntry ? this.#describe(text) : this.#admit(text);
  }

  #admit(text: string): Sql {
    const known = this.#admitted.get(text);
    if (known !== undefined) return known;
    if (isCacheable(text) && !KEYWORD.test(text)) {
      if (this.#admitted.size === MAX_STATEMENTS) this.#admitted.clear();
      const described = this.#describe(text);
      const sql = { ...described, isOrdinary: !described.isStructural && !/\bRELEASE\b/i.test(text) };
      this.#admitted.set(text, sql);
      return sql;
    }
    const nested = this.isVerbatim ? text : nest(text);
    if (nested === text) return this.#describe(text);
    this.hasSeenVacuum ||= nested.includes(VACUUM_TABLE);
    return this.#describe(nested, nested.includes(BEGIN));
  }

  #describe(text: string, begins = false): Sql {
    this.hasSeenRollback ||= ROLLS_BACK.test(text);
    return { text, isStructural: STRUCTURAL.test(text), begins };
  }

  /** Runs a script of the application. In a command, its own transactions become savepoints. */
  #exec(text: string, exec: (text: string) => unknown): unknown {
    if (!this.#isWriting) return this.#runScript(text, exec);
    const sql = this.#admit(text);
    const script = sql.text === text ? text : sql.text.replaceAll(ROLLBACK, `${ROLLBACK}; ${COMMIT}`);
    return this.#guardScript(sql, script, exec);
  }

  /** Runs a script. Outside of a transaction, each of its statements is checked by itself. */
  #runScript(script: string, exec: (text: string) => unknown): unknown {
    const parts = script.includes(";") ? splitScript(script).filter((part) => outline(part) !== "") : [];
    let result: unknown;
    for (const text of parts.length > 1 ? parts : [script])
      result = this.#guard({ text, isStructural: STRUCTURAL.test(text), begins: false }, () => exec(text));
    return result;
  }

  /** Runs a call of the application that executes one statement. */
  #guard<Result>(sql: Sql, call: () => Result, parameters?: readonly unknown[]): Result {
    const { pinned } = this;
    this.#begin(sql, parameters);
    return this.#runInScope(sql, sql.isStructural && pinned ? () => pinned.runStatement(sql.text, call) : call);
  }

  /** Like {@link #guard}, for a script in a handler. */
  #guardScript(sql: Sql, script: string, exec: (text: string) => unknown): unknown {
    const { pinned } = this;
    this.#note(sql);
    return this.#runInScope(sql, () => (pinned ? pinned.runScript(sql, script, exec) : exec(script)));
  }

  /** Throws if the application must not execute a statement now. */
  #begin(sql: Sql, parameters: readonly unknown[] | undefined): void {
    this.#note(sql);
    const write = this.#isStray ? findWrite(sql.text) : undefined;
    if (write !== undefined) refuseStrayWrite(write);
    this.pinned?.check(sql.text, parameters);
  }

  #note(sql: Sql): void {
    if (this.#isClosed) this.#refuse();
    this.pinned?.note(sql);
    this.#hasAnalyzed ||= sql.isStructural && /\bANALYZE\b/i.test(sql.text);
  }

  /** Runs a call of the application that compiles or executes SQL. */
  #runInScope<Result>(sql: Sql, call: () => Result): Result {
    if (this.#isClosed) this.#refuse();
    this.calls++;
    if (sql.isStructural) {
      this.suspendCache();
      this.structuralCalls++;
      if (/query_only/i.test(sql.text)) this.#isReadOnly = undefined;
      // It only reads this database, and `query_only` refuses it all the same.
      if (!this.#isWriting && /^VACUUM( [^ ]+)? INTO\b/i.test(outline(sql.text))) return this.allowingWrites(call);
    }
    return this.scope === undefined ? call() : this.scope.run(sql, call, !sql.isOrdinary || this.#allowsNesting);
  }

  /** Runs a call of the application that compiles `text`, which the driver gets as `sql`. */
  #compile(text: string, sql: Sql, call: () => Statement): Statement {
    const { pinned } = this;
    const statement = this.#runInScope(sql, sql.isStructural && pinned ? () => pinned.compile(sql.text, call) : call);
    if (WRAPPED in statement) return statement;
    this.#track(statement, sql);
    return sql.text === text ? statement : this.#trackSavepoint(statement, sql.text);
  }

  #track(statement: Statement & { [WRAPPED]?: true }, sql: Sql): void {
    if (WRAPPED in statement) return;
    statement[WRAPPED] = true;
    const { all, get, iterate, raw, run, values } = statement;
    // Bun leaves an EXPLAIN running, except after `get`. Then no savepoint can end, and no function be overridden.
    const needsReset = values !== undefined && /^\s*EXPLAIN\b/i.test(sql.text);
    const guarded =
      (method: (...parameters: unknown[]) => unknown) =>
      (...parameters: unknown[]) => {
        const result = this.#guard(sql, () => method.apply(statement, parameters), parameters);
        if (needsReset) get.call(statement);
        return result;
      };
    statement.get = guarded(get);
    if (all) statement.all = guarded(all);
    if (run) statement.run = guarded(run);
    if (values) statement.values = guarded(values);
    if (values && raw) statement.raw = guarded(raw);
    if (iterate)
      statement.iterate = (...parameters) => this.#iterate(sql, () => iterate.apply(statement, parameters), parameters);
    if (values && iterate) statement[Symbol.iterator] = () => statement.iterate?.();
  }

  #trackTags(store: TagStore): TagStore {
    for (const method of ["all", "get", "iterate", "run"] as const) {
      const tag = store[method].bind(store);
      store[method] = (texts, ...values) => {
        const call = () => tag(texts, ...values);
        if (!Array.isArray(texts)) return call();
        const text = texts.join("?");
        const sql = this.#admitUnlessEarlier(this.#adapt(text));
        // The store can only run the text that it is given.
        if (sql.text !== text) return (this.db.prepare(text) as Statement)[method]?.(...values);
        return method === "iterate" ? this.#iterate(sql, call, values) : this.#guard(sql, call, values);
      };
    }
    return store;
  }

  #iterate(sql: Sql, call: () => unknown, parameters: readonly unknown[]): IterableIterator<unknown> {
    this.#begin(sql, parameters);
    const iterator = this.#runInScope(sql, call) as IterableIterator<unknown>;
    const next = iterator.next.bind(iterator);
    if (this.#isWriting) Reflect.set(iterator, "next", () => this.#guard(sql, next));
    this.#iterators.push(iterator);
    return iterator;
  }

  /** Wraps a BEGIN, COMMIT or ROLLBACK that was rewritten to use a savepoint. A ROLLBACK must also release it. */
  #trackSavepoint(statement: Statement, text: string): Statement {
    for (const name of ["run", "get", "all", "values"] as const) {
      const call = statement[name];
      if (call === undefined) continue;
      statement[name] = () => {
        const result = call();
        if (text.startsWith(ROLLBACK)) this.raw.exec(COMMIT);
        return result;
      };
    }
    return statement;
  }
}
