/**
 * Overrides SQLite's functions of time and randomness on one connection. While a handler has a {@link Pin}, they follow
 * it. No driver can remove a function, so queries pass through them too, and get the real values.
 */

import { createHash, randomFillSync } from "node:crypto";
import type { Pin } from "../../pin.js";
import { type Queryable, type SqliteDatabase, selectNumber, selectRows, selectValue, valuesOf } from "../driver.js";
import { computeCommon } from "./common-dates.js";
import { DATE_FUNCTIONS, HAS_READ, REFUSE } from "./stored-calls.js";
import type { Gap } from "./unpinned-calls.js";

const KEYWORDS = { current_date: "date", current_time: "time", current_timestamp: "datetime" };
const ALL_FUNCTIONS = [...DATE_FUNCTIONS.keys(), ...Object.keys(KEYWORDS), "random", "randomblob"];
/** The options with which the drivers keep integers apart from reals. */
const EXACT = { useBigIntArguments: true, safeIntegers: true };
/** SQLite's default limit of a blob. */
const MAX_BLOB_BYTES = 1_000_000_000;
/** A statement draws this many integers one by one. Each takes twenty times as long as in SQLite, so a pool follows. */
const SINGLE_DRAWS = 16;
const POOL_BYTES = 4096;
const LOWEST_INTEGER = -(2n ** 63n);
/** Matches the words for the clock and the time zone. SQLite reads a text only up to a NUL. */
const IMPURE_WORD = /^(now|subsec|subsecond|localtime|utc)(\0|$)/i;
const BUILT_IN = "(SELECT name FROM pragma_function_list GROUP BY name HAVING min(builtin) = 1)";

type SqlFunction = (...args: unknown[]) => unknown;
type Register = (name: string, options: object, run: SqlFunction) => unknown;

interface Original {
  get(...args: unknown[]): unknown;
  setReadBigInts?(isOn: boolean): void;
  safeIntegers?(isOn: boolean): void;
}

/** The values that SQL gets without a pin. `source` names the function that reads them. */
export interface Surroundings {
  now(source: string): number;
  bytes(source: string, length: number): Uint8Array;
  /** The modifier that stands for 'localtime' or 'utc'. */
  zone(word: string): string;
}

export class Overrides {
  /** Set by `simulate`, in place of the real ones. */
  surroundings: Surroundings | undefined;
  /** Whether the date functions refuse the clock and the time zone, as they must in a stored call. */
  isRefusing = false;
  #pin: Pin | undefined;
  /** Registers a function, unless the application has its own. Undefined unless the overrides are installed. */
  #override: Register | undefined;
  /** Whether the driver stores a function's whole result as an integer, as Bun does. */
  #lacksReals = false;
  #hasJulianDay = false;
  /** The functions that the application has not overridden. */
  #builtIn: ReadonlySet<string> | undefined;
  /** Whether the running handler has read the clock or the time zone through a date function. */
  #hasRead = false;
  /** The real time of the running statement, which must not change between its rows. */
  #realNow: number | undefined;
  /** The number of integers that the running statement has drawn, and the bytes for its next ones. */
  #draws = 0;
  #pool: DataView | undefined;
  #scratch: SqliteDatabase | undefined;
  /** By name and by the number of arguments, the statements that compute SQLite's own functions. */
  readonly #originals = new Map<string, Original[]>();

  /**
   * @param pinsDates false if the date functions need not follow the pin, so that SQLite's own can stay
   * @param plain a connection without overrides. Default: an empty database of the same driver
   */
  constructor(
    private readonly db: SqliteDatabase,
    readonly pinsDates: boolean,
    private readonly plain?: Queryable,
  ) {}

  get pin(): Pin | undefined {
    return this.#pin;
  }

  set pin(pin: Pin | undefined) {
    this.#pin = pin;
    this.#hasRead = false;
    this.#draws = 0;
  }

  beginStatement(): void {
    this.#realNow = undefined;
    this.isRefusing = false;
    this.#draws = 0;
  }

  /** Whether `julianday` alone keeps SQLite's clock under `Rules.hasFaithfulSql`. */
  get sparesJulianDay(): boolean {
    return this.#lacksReals && this.pinsDates;
  }

  /** Whether `julianday` returns integers for good, as earlier entries need it. No driver can remove a function. */
  get roundsJulianDays(): boolean {
    return this.#lacksReals && this.#hasJulianDay;
  }

  /**
   * Overrides the functions that the application has not.
   * @param raw runs statements on the same connection
   * @returns those that do not follow the pin
   */
  install(raw: Queryable): Gap | undefined {
    // `simulate` may install them a second time, with its surroundings.
    this.#builtIn ??= new Set(selectRows<{ name: string }>(raw, ["name"], BUILT_IN).map(({ name }) => name));
    const builtIn = this.#builtIn;
    const gapOf = (names: Iterable<string>, reason: string) => {
      const functions = [...names].filter((name) => builtIn.has(name));
      return functions.length === 0 ? undefined : { functions, reason };
    };
    const register: Register | undefined = Reflect.get(this.db, "function")?.bind(this.db);
    if (register === undefined) return gapOf(ALL_FUNCTIONS, "the SQLite driver has no method function()");
    // No driver can mark a function as innocuous, so defaults, triggers and indexes could not call it.
    if (selectNumber(raw, "PRAGMA trusted_schema") === 0)
      return gapOf(ALL_FUNCTIONS, "the connection has turned trusted_schema off");
    const override: Register = (name, options, run) =>
      builtIn.has(name) && register(name, { ...EXACT, ...options }, run);
    this.#override = override;
    register(HAS_READ, {}, () => Number(this.#hasRead));
    this.#lacksReals = selectValue(raw, `SELECT typeof(${HAS_READ}())`) === "integer";
    for (const name of this.pinsDates || this.surroundings ? DATE_FUNCTIONS.keys() : [])
      if (name !== "julianday" || !this.#lacksReals) this.#overrideDate(name);
    this.overrideKeywords(false);
    override("random", {}, () => {
      const value = this.#drawInteger();
      // As in SQLite, the result is never the lowest integer, whose abs() overflows.
      return value === LOWEST_INTEGER ? 0n : value;
    });
    override("randomblob", {}, (given) => {
      const length = Math.max(1, Number.parseInt(String(given), 10) || 1);
      if (length > MAX_BLOB_BYTES) throw new RangeError("string or blob too big");
      return Buffer.from(this.#bytes("randomblob()", length).buffer);
    });
    register(REFUSE, {}, (isOn) => {
      this.isRefusing = Number(isOn) === 1;
      return null;
    });
    if (!this.pinsDates) return gapOf(DATE_FUNCTIONS.keys(), "sqliteStore has the option nativeDates");
    return gapOf(
      this.#lacksReals ? ["julianday"] : [],
      "this driver cannot override it, unlike in julianday(datetime('now'))",
    );
  }

  /**
   * Registers CURRENT_DATE and its like. That fails while a statement is running.
   * @param areConstant whether SQLite computes them once for a statement, as it does with its own. It then also accepts
   * them in an index or a generated column, and no other connection could read that schema
   */
  overrideKeywords(areConstant: boolean): void {
    for (const [keyword, name] of Object.entries(KEYWORDS))
      this.#override?.(keyword, { deterministic: areConstant }, () =>
        this.#compute(name, [this.#now(keyword.toUpperCase(), this.#pin)]),
      );
  }

  /** Overrides `julianday` even if the driver spoils its results, as entries without `Rules.hasFaithfulSql` need. */
  overrideJulianDay(): void {
    if (this.pinsDates && !this.#hasJulianDay) this.#overrideDate("julianday");
  }

  get isInstalled(): boolean {
    return this.#override !== undefined;
  }

  close(): void {
    this.#originals.clear();
    this.#scratch?.close();
    this.#scratch = undefined;
  }

  #overrideDate(name: string): void {
    const times = DATE_FUNCTIONS.get(name) ?? [];
    const run: SqlFunction = (...args) =>
      computeCommon(name, args) ?? this.#compute(name, this.#resolve(name, times, args));
    if (name === "timediff") this.#override?.(name, { deterministic: true }, (one, other) => run(one, other));
    else this.#override?.(name, { deterministic: true, varargs: true }, run);
    this.#hasJulianDay ||= name === "julianday";
  }

  #now(source: string, pin: Pin | undefined): string {
    return new Date(pin?.now ?? this.surroundings?.now(source) ?? this.#readClock()).toISOString();
  }

  #readClock(): number {
    if (this.#realNow !== undefined) return this.#realNow;
    this.#realNow = Date.now();
    // Some statements pass no wrapper, and so never call `beginStatement`.
    void Promise.resolve().then(() => {
      this.#realNow = undefined;
    });
    return this.#realNow;
  }

  /** With a pin, these values are a format, like the pin's own. */
  #drawInteger(): bigint {
    const pooled = this.#pin?.rules.hasKeyedRandom === false ? -1 : this.#draws++ - SINGLE_DRAWS;
    if (pooled < 0) return new DataView(this.#bytes("random()", 8).buffer).getBigInt64(0);
    const at = (8 * pooled) % POOL_BYTES;
    if (at === 0) {
      const bytes = createHash("shake256", { outputLength: POOL_BYTES }).update(this.#bytes("random()", 32)).digest();
      this.#pool = new DataView(bytes.buffer, bytes.byteOffset);
    }
    return (this.#pool as DataView).getBigInt64(at);
  }

  #bytes(source: string, length: number): Uint8Array {
    return (
      this.#pin?.bytes("sql", length) ??
      this.surroundings?.bytes(source, length) ??
      randomFillSync(new Uint8Array(length))
    );
  }

  /** Replaces the clock in the arguments of a date function with its value. */
  #resolve(name: string, times: readonly number[], given: unknown[]): unknown[] {
    const [first = 0] = times;
    return (given.length === first ? [...given, "now"] : given).flatMap((arg, at) => {
      const word = at < first ? undefined : impureWordOf(arg);
      const isZone = word === "localtime" || word === "utc";
      // A zone is only a modifier, and the clock is only a time.
      if (word === undefined || isZone === times.includes(at)) return [arg];
      if (this.isRefusing)
        throw new RangeError(
          `non-deterministic use of ${name}() in an index, a CHECK constraint or a generated column`,
        );
      this.#hasRead = true;
      if (isZone) return [this.surroundings?.zone(word) ?? arg];
      const now = this.#now(`${name}()`, this.pinsDates ? this.#pin : undefined);
      return word === "now" || name === "timediff" ? [now] : [now, word];
    });
  }

  /** Computes SQLite's own function. */
  #compute(name: string, args: readonly unknown[]): unknown {
    const common = computeCommon(name, args);
    if (common !== undefined) return common;
    const statements = this.#originals.get(name) ?? [];
    statements[args.length] ??= this.#prepare(`SELECT ${name}(${args.map(() => "?")})`);
    this.#originals.set(name, statements);
    return valuesOf(statements[args.length]?.get(...args))[0];
  }

  #prepare(sql: string): Original {
    if (this.plain === undefined) this.#scratch ??= Reflect.construct(this.db.constructor, [":memory:"]);
    const statement = (this.plain ?? this.#scratch)?.prepare(sql) as Original;
    statement.setReadBigInts?.(true);
    statement.safeIntegers?.(true);
    return statement;
  }
}

/** The word for the clock or the time zone that a value is. SQLite also reads a blob as text. */
function impureWordOf(value: unknown): string | undefined {
  const text = ArrayBuffer.isView(value) ? String.fromCharCode(...(value as Uint8Array).subarray(0, 10)) : value;
  return typeof text === "string" ? IMPURE_WORD.exec(text)?.[1]?.toLowerCase() : undefined;
}
