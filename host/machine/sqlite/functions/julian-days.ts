/**
 * Bun returns a function's whole result as an integer, so it must keep SQLite's own `julianday`. That function then
 * gets its time from one that is overridden: `julianday(…)` becomes `julianday(strftime('%J', …))`, which has the same
 * value to the millisecond. Any argument may turn out to be 'now', so all calls are rewritten, with two exceptions:
 *
 * - those in a definition, which the schema keeps (see stored-times.ts);
 * - those that an index has, which SQLite would no longer use. An index refuses 'now', so its table has none.
 */

import { type Queryable, type Statement, valuesOf } from "../driver.js";
import { allTokensOf, type Group, groupsOf, mapScript, outline, quoteName, tokensOf } from "../sql-text.js";
import { isCacheable, MAX_STATEMENTS } from "../statement-cache.js";

const INDEXES = "SELECT group_concat(sql, ';') FROM sqlite_master WHERE type = 'index' AND sql LIKE '%julianday%'";

export class JulianDays {
  #readIndexes: Statement | undefined;
  /** The definitions of the indexes for which the statements in `#rewritten` are right. */
  #indexes = "";
  readonly #rewritten = new Map<string, string>();

  /** @param db has the driver's own methods */
  constructor(private readonly db: Queryable) {}

  rewrite(script: string): string {
    if (!/julianday/i.test(script)) return script;
    this.#readIndexes ??= this.db.prepare(INDEXES);
    const indexes = String(valuesOf(this.#readIndexes.get())[0]);
    if (indexes !== this.#indexes || this.#rewritten.size >= MAX_STATEMENTS) this.#rewritten.clear();
    this.#indexes = indexes;
    return mapScript(script, (statement) => this.#rewritten.get(statement) ?? this.#rewriteStatement(statement));
  }

  #rewriteStatement(statement: string): string {
    if (callsIn(statement).length === 0 || /^(CREATE|ALTER) /i.test(outline(statement))) return statement;
    const names = this.#columnNamesOf(statement);
    // It may need a table that its script has yet to create.
    if (names === undefined) return this.#wrapCalls(statement);
    const wrapped = this.#wrapCalls(this.#withAliases(statement, names));
    const rewritten = this.#hasColumns(wrapped, names) ? wrapped : statement;
    if (isCacheable(statement)) this.#rewritten.set(statement, rewritten);
    return rewritten;
  }

  #wrapCalls(statement: string): string {
    const indexed = callsIn(this.#indexes).map(keyOf);
    return callsIn(statement)
      .filter((call) => !indexed.includes(keyOf(call)))
      .flatMap(({ index, text }) => [
        { at: index + 1, added: tokensOf(text).length > 2 ? "strftime('%J', " : "strftime('%J'" },
        { at: index + text.length, added: ")" },
      ])
      .sort((one, other) => other.at - one.at)
      .reduce((sql, { at, added }) => sql.slice(0, at) + added + sql.slice(at), statement);
  }

  /** A result column without an alias is named by its text, so it gets that as its alias. SQLite says where it fits. */
  #withAliases(statement: string, names: readonly string[]): string {
    const texts = names.filter((name) => callsIn(name).length > 0);
    let [done, rest] = ["", statement];
    for (const token of texts.length > 0 ? allTokensOf(statement) : []) {
      [done, rest] = [done + token, rest.slice(token.length)];
      const aliases = texts.filter((text) => done.endsWith(text)).map((text) => ` AS ${quoteName(text)} `);
      done += aliases.find((alias) => this.#hasColumns(done + alias + rest, names)) ?? "";
    }
    return done + rest;
  }

  #hasColumns(statement: string, names: readonly string[]): boolean {
    return JSON.stringify(this.#columnNamesOf(statement)) === JSON.stringify(names);
  }

  /** Undefined if the statement does not compile. */
  #columnNamesOf(statement: string): string[] | undefined {
    try {
      return Reflect.get(this.db.prepare(statement), "columnNames") ?? [];
    } catch {
      return undefined;
    }
  }
}

/** The arguments of each call. */
export function callsIn(sql: string): Group[] {
  return groupsOf(sql).filter(({ after }) => unquote(after) === "julianday");
}

/** The words of a text in lower case, and without the quotes of names. */
export function namesIn(sql: string): string[] {
  return tokensOf(sql.toLowerCase()).map(unquote);
}

/** Equal for two calls that differ only in spelling, or in the tables that they name before their columns. */
function keyOf({ text }: Group): string {
  const names = namesIn(text).filter((name, at, all) => name !== "." && all[at + 1] !== ".");
  return names.join(" ");
}

function unquote(name: string): string {
  return name.replace(/^["`[]|["`\]]$/g, "");
}
