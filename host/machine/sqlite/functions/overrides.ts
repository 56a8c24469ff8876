/**
 * Overrides SQLite's functions of time and randomness on one connection. While a handler has a {@link Pin}, they follow
 * it. No driver can remove a function, so queries pass through them too, and get the real values.
 */

import { randomFillSync } from "node:crypto";
import type { Pin } from "../../pin.js";
import { type Queryable, type SqliteDatabase, selectNumber, selectRows } from "../driver.js";
import { computeCommon } from "./common-dates.js";
import { DATE_FUNCTIONS, HAS_READ, REFUSE } from "./stored-calls.js";

const KEYWORDS = { current_date: "date", current_time: "time", current_timestamp: "datetime" };
/** The options with which the drivers keep integers apart from reals. */
const EXACT = { useBigIntArguments: true, safeIntegers: true };
/** SQLite's default limit of a blob. */
const MAX_BLOB_BYTES = 1_000_000_000;
/** Matches the words for the clock and the time zone. SQLite reads a text only up to a NUL. */
const IMPURE_WORD = /^(now|subsec|subsecond|localtime|utc)(\0|$)/i;
const BUILT_IN = "(SELECT name FROM pragma_function_list GROUP BY name HAVING min(builtin) = 1)";

type SqlFunction = (...args: unknown[]) => unknown;
type Register = (name: string, options: object, run: SqlFunction) => unknown;

interface Original {
  get(...args: unknown[]): { v: unknown };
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
  /** Whether the running handler has read the clock or the time zone through a date function. */
  #hasRead = false;
  /** The real time of the running statement, which must not change between its rows. */
  #realNow: number | undefined;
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
  }

  beginStatement(): void {
    this.#realNow = undefined;
    this.isRefusing = false;
  }

  /**
   * Overrides the functions that the application has not.
   * @param raw runs statements on the same connection
   * @returns the reason if that is impossible
   */
  install(raw: Queryable): string | undefined {
    const register: Register | undefined = Reflect.get(this.db, "function")?.bind(this.db);
    if (register === undefined) return "the SQLite driver has no method function()";
    // No driver can mark a function as innocuous, so defaults, triggers and indexes could not call it.
    if (selectNumber(raw, "PRAGMA trusted_schema") === 0) return "the connection has turned trusted_schema off";
    const builtIn = new Set(selectRows<{ name: string }>(raw, ["name"], BUILT_IN).map(({ name }) => name));
    const override: Register = (name, options, run) =>
      builtIn.has(name) && register(name, { ...EXACT, ...options }, run);
    for (const [name, times] of this.pinsDates || this.surroundings ? DATE_FUNCTIONS : []) {
      const run: SqlFunction = (...args) =>
        computeCommon(name, args) ?? this.#compute(name, this.#resolve(name, times, args));
      if (name === "timediff") override(name, { deterministic: true }, (one, other) => run(one, other));
      else override(name, { deterministic: true, varargs: true }, run);
    }
    for (const [keyword, name] of Object.entries(KEYWORDS))
      override(keyword, {}, () => this.#compute(name, [this.#now(keyword.toUpperCase(), this.#pin)]));
    override("random", {}, () => {
      const value = new DataView(this.#bytes("random()", 8).buffer).getBigInt64(0);
      // As in SQLite, the result is never the lowest integer, whose abs() overflows.
      return value === -(2n ** 63n) ? 0n : value;
    });
    override("randomblob", {}, (given) => {
      const length = Math.max(1, Number.parseInt(String(given), 10) || 1);
      if (length > MAX_BLOB_BYTES) throw new RangeError("string or blob too big");
      return Buffer.from(this.#bytes("randomblob()", length).buffer);
    });
    register(HAS_READ, {}, () => Number(this.#hasRead));
    register(REFUSE, {}, (isOn) => {
      this.isRefusing = Number(isOn) === 1;
      return null;
    });
    return undefined;
  }

  close(): void {
    this.#originals.clear();
    this.#scratch?.close();
    this.#scratch = undefined;
  }

  #now(source: string, pin: Pin | undefined): string {
    const given = pin?.now ?? this.surroundings?.now(source);
    if (given === undefined) this.#realNow ??= Date.now();
    return new Date(given ?? (this.#realNow as number)).toISOString();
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
    statements[args.length] ??= this.#prepare(`SELECT ${name}(${args.map(() => "?")}) AS v`);
    this.#originals.set(name, statements);
    return statements[args.length]?.get(...args).v;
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
