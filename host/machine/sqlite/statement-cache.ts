/**
 * Saves compiling the same SQL in every call. Members have different caches, so the application must not be able to tell a hit from a miss.
 *
 * Each `prepare` returns a new handle, which has the methods of the driver's statement. Handles with the same text share one statement, as
 * long as they leave no trace in it:
 *
 *   the handle's call                             its statement afterwards
 *   run, get, all; reading a constant             the same
 *   a first mode, such as pluck()                 the one that handles with this text and this mode share
 *   anything else, such as bind() or iterate()    one of its own, for good
 *
 * Before the schema changes, the latest handles of the running handler get their own statements too. A handle that the application has
 * kept for longer may be compiled later, against the new schema, as it would be after a restart.
 */

import type { SqliteDatabase, Statement } from "./driver.js";

/** The most statements in the cache. A compiled statement takes a few kilobytes, or some tens of times its text. */
export const MAX_STATEMENTS = 256;
const MAX_TEXT_LENGTH = 4096;

const EXECUTIONS = new Set<PropertyKey>(["run", "get", "all"]);
const CONSTANTS = new Set<PropertyKey>(["database", "reader", "readonly", "source", "sourceSQL"]);
const MODES = new Set<PropertyKey>(["pluck", "raw", "expand", "safeIntegers", "setReadBigInts", "setReturnArrays"]);
/** The prefix of the cache key of a statement with a mode, such as `pluck()`. Any other key is the SQL text. */
const WITH_MODE = "\0";
const LOAN = Symbol("loan");

interface Shared {
  readonly key: string;
  readonly statement: Statement;
  /** The number of handles that have ever used this statement. A sole handle may take it out of the cache. */
  borrowers: number;
  /** Whether the statement is executing. A SQL function may run the same text again meanwhile. */
  isRunning: boolean;
}

/** The state of a handle that `prepare` has returned: the cached statement that it borrows, or its own. */
interface Loan {
  readonly text: string;
  statement: Statement;
  /** The cached statement that the handle borrows; undefined once it has a statement of its own. */
  shared: Shared | undefined;
  mode?: readonly [method: PropertyKey, args: unknown[]];
  /** The parameters of the last execution, which `expandedSQL` shows. */
  parameters?: unknown[];
}

type Handle = Statement & { [LOAN]: Loan };

/**
 * Whether this is a plain connection of `better-sqlite3` or `node:sqlite`, which forget a statement's parameters after each call. Bun keeps
 * them for the next one. A `prepare` of the application's own must see every call.
 */
export function canCacheStatements(db: SqliteDatabase): boolean {
  const parent: object | null = Object.getPrototypeOf(Object.getPrototypeOf(db) ?? {});
  if (Object.hasOwn(db, "prepare") || (parent !== null && "prepare" in parent)) return false;
  const statement = db.prepare("SELECT 1");
  return "sourceSQL" in statement || ("source" in statement && "expand" in statement);
}

export function isCacheable(text: unknown): boolean {
  return typeof text === "string" && text.length <= MAX_TEXT_LENGTH && text[0] !== WITH_MODE;
}

export class StatementCache {
  /** The cached statements, in the order of their last use. To save work, a use counts only while the cache is full. */
  readonly #entries = new Map<string, Shared>();
  /** A ring of the latest handles that have borrowed a cached statement since {@link resume}. */
  #loans: Loan[] = [];
  #loanCount = 0;
  #prototype: object | undefined;
  #isSuspended = false;
  #isDisabled = false;

  constructor(private readonly compile: (text: string) => Statement) {}

  prepare(text: string): Statement {
    if (this.#isSuspended || !isCacheable(text)) return this.compile(text);
    const shared = this.#borrow(text, () => this.compile(text));
    this.#prototype ??= this.#prototypeFor(shared.statement);
    const handle: Handle = Object.create(this.#prototype);
    handle[LOAN] = { text, statement: shared.statement, shared };
    this.#loans[this.#loanCount++ % MAX_STATEMENTS] = handle[LOAN];
    return handle;
  }

  /** Empties the cache, and keeps it empty. A statement that compiles after a change of the schema may not compile after its rollback. */
  suspend(): void {
    this.#isSuspended = true;
    this.#entries.clear();
    for (const loan of this.#loans.splice(0)) this.#own(loan);
  }

  /** Suspends the cache for good. SQLite asks an authorizer only while it compiles, and the next caller may get another answer. */
  disable(): void {
    this.#isDisabled = true;
    this.suspend();
  }

  /** Caches statements again, unless the cache is disabled. Call this outside of a transaction. */
  resume(): void {
    this.#isSuspended = this.#isDisabled;
    this.#loans = [];
    this.#loanCount = 0;
  }

  #borrow(key: string, create: () => Statement): Shared {
    const cached = this.#entries.get(key);
    const shared = cached ?? { key, statement: create(), borrowers: 0, isRunning: false };
    shared.borrowers++;
    if (cached !== undefined && this.#entries.size < MAX_STATEMENTS) return shared;
    this.#entries.delete(key);
    this.#entries.set(key, shared);
    if (this.#entries.size > MAX_STATEMENTS) this.#entries.delete(this.#entries.keys().next().value as string);
    return shared;
  }

  #prototypeFor(sample: Statement): object {
    const cache = this;
    const parent: object = Object.getPrototypeOf(sample);
    const prototype: object = Object.create(parent);
    for (const key of [...Reflect.ownKeys(parent), ...Reflect.ownKeys(sample)]) {
      if (key === "constructor") continue;
      const member: PropertyDescriptor & ThisType<Handle> =
        typeof Reflect.get(sample, key) === "function"
          ? {
              writable: true,
              value(...args: unknown[]) {
                const result = cache.#call(this[LOAN], key, args);
                return result === this[LOAN].statement ? this : result;
              },
            }
          : {
              get() {
                return Reflect.get(CONSTANTS.has(key) ? this[LOAN].statement : cache.#own(this[LOAN]), key);
              },
            };
      Object.defineProperty(prototype, key, { ...member, configurable: true });
    }
    return prototype;
  }

  #call(loan: Loan, method: PropertyKey, args: unknown[]): unknown {
    const { shared } = loan;
    if (shared !== undefined && !shared.isRunning && !this.#isDisabled && EXECUTIONS.has(method)) {
      loan.parameters = args;
      shared.isRunning = true;
      try {
        return invoke(loan.statement, method, args);
      } finally {
        shared.isRunning = false;
      }
    }
    const isFirstMode = MODES.has(method) && loan.mode === undefined && args.every((arg) => typeof arg === "boolean");
    if (!isFirstMode || !this.#isCached(shared)) return invoke(this.#own(loan), method, args);
    loan.shared = this.#borrow(`${WITH_MODE}${String(method)}(${args}) ${loan.text}`, () => {
      invoke(this.#own(loan), method, args);
      return loan.statement;
    });
    loan.statement = loan.shared.statement;
    loan.mode = [method, args];
    // Only the modes of better-sqlite3 return their statement.
    return "source" in loan.statement ? loan.statement : undefined;
  }

  #isCached(shared: Shared | undefined): shared is Shared {
    return shared !== undefined && this.#entries.get(shared.key) === shared;
  }

  #own(loan: Loan): Statement {
    const { mode, parameters, shared } = loan;
    if (shared === undefined) return loan.statement;
    if (shared.borrowers > 1) {
      loan.statement = this.compile(loan.text);
      if (mode !== undefined) invoke(loan.statement, ...mode);
      if (parameters !== undefined && "expandedSQL" in loan.statement) showParameters(loan.statement, parameters);
    } else if (this.#isCached(shared)) this.#entries.delete(shared.key);
    loan.shared = undefined;
    return loan.statement;
  }
}

function invoke(statement: Statement, method: PropertyKey, args: unknown[]): unknown {
  return Reflect.apply(Object(statement)[method], statement, args);
}

/** Binds parameters for `expandedSQL` to show. An iterator of `node:sqlite` binds at once, and runs nothing yet. */
function showParameters(statement: Statement, parameters: unknown[]): void {
  try {
    statement.iterate?.(...parameters).return?.();
  } catch {
    // The execution has failed on these parameters too.
  }
}
