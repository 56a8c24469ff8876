/**
 * Refuses the statements that would read the clock or randomness through a function that is not overridden. The texts
 * of the statement and of the schema say which calls are suspect. The statement's bytecode says which of them it has,
 * so a default, a view or a trigger counts only for the statements that use it.
 */

import { misuseError } from "../../engine-errors.js";
import { isStoreFailure } from "../../store-errors.js";
import { type Queryable, type Statement, selectValue, valuesOf } from "../driver.js";
import { outline, tokensOf, withoutParameters } from "../sql-text.js";
import { isCacheable, MAX_STATEMENTS } from "../statement-cache.js";
import { DATE_FUNCTIONS } from "./stored-calls.js";

const SCHEMA =
  "SELECT group_concat(sql, ';') FROM (SELECT sql FROM sqlite_master UNION ALL SELECT sql FROM sqlite_temp_master)";
/** Matches the outline of a statement that evaluates expressions. Some others take effect when they are compiled. */
const EVALUATES = /^(WITH|SELECT|VALUES|INSERT|REPLACE|UPDATE|DELETE|CREATE)\b/i;
const CLOCK = /^(now|subsec|subsecond)$/i;

/** The functions that keep SQLite's own clock and randomness on a connection. */
export interface Gap {
  readonly functions: readonly string[];
  readonly reason: string;
}

interface Call {
  readonly name: string;
  /** The text with which a date function asks for the clock. A call without one always reads its source. */
  readonly word?: string;
  /** Whether the time is a parameter, so that its value decides. */
  readonly isBound?: boolean;
}

interface Instruction {
  readonly opcode: unknown;
  /** The register that gets a text, or that has the first argument of a function. 0 without arguments. */
  readonly register: number;
  /** The text, or the function's name and arity, in lower case. */
  readonly text: string;
}

export class UnpinnedCalls {
  readonly #mentions: RegExp;
  #inSchema: Call[] | undefined;
  readonly #inScripts = new Map<string, Call[]>();

  constructor(
    private readonly db: Queryable,
    private readonly gap: Gap,
  ) {
    this.#mentions = new RegExp(gap.functions.join("|"), "i");
  }

  /** Whether a script needs {@link check} for each of its statements. */
  concerns(script: string): boolean {
    return this.#mentions.test(script) || this.#schemaCalls().length > 0;
  }

  /** @throws if a statement would give each member another value */
  check(statement: string, parameters: readonly unknown[] = []): void {
    const calls = this.#inScripts.get(statement) ?? this.#findCalls(statement);
    if (this.#inScripts.size === MAX_STATEMENTS) this.#inScripts.clear();
    if (isCacheable(statement)) this.#inScripts.set(statement, calls);
    const call = calls.find(({ isBound }) => !isBound || parameters.some(asksForClock));
    if (call === undefined) return;
    const shown = call.name.startsWith("current_") ? call.name.toUpperCase() : `${call.name}()`;
    throw misuseError(
      `${shown} in this statement, or in a default, a view or a trigger that it uses, would give each member another ` +
        `value, because ${this.gap.reason}. Pass context.now or context.uuid() as a parameter instead`,
    );
  }

  /** Call this when the schema may have changed. */
  forget(): void {
    this.#inSchema = undefined;
    this.#inScripts.clear();
  }

  #schemaCalls(): Call[] {
    this.#inSchema ??= this.#callsIn(String(selectValue(this.db, SCHEMA)));
    return this.#inSchema;
  }

  #findCalls(statement: string): Call[] {
    const [own, inSchema] = [this.#callsIn(statement), this.#schemaCalls()];
    if (own.length + inSchema.length === 0 || !EVALUATES.test(outline(statement))) return [];
    const program = explain(this.db, statement);
    const callsOf = ({ name }: Call) =>
      program.filter(({ opcode, text }) => opcode === "Function" && text.startsWith(`${name}(`));
    // The statement may call the same function as the schema, but with a time of its own.
    const hasArguments = ({ name, word }: Call, first: number) => {
      if (word === undefined) return name === "strftime" || name === "randomblob" || first === 0;
      const times = DATE_FUNCTIONS.get(name) ?? [];
      return program.some(({ register, text }) => text === word && times.includes(register - first));
    };
    return [
      ...own.filter((call) => callsOf(call).length > 0),
      ...inSchema.filter((call) => callsOf(call).some(({ register }) => hasArguments(call, register))),
    ];
  }

  #callsIn(sql: string): Call[] {
    if (!this.#mentions.test(sql)) return [];
    const tokens = tokensOf(sql.toLowerCase());
    const bare = tokens.map((token) => token.replace(/^['"`[]|['"`\]]$/g, ""));
    const calls: Call[] = [];
    /** For each open parenthesis, the innermost date function around it. */
    const open: (string | undefined)[] = [];
    for (const [at, token] of tokens.entries()) {
      const name = open.at(-1);
      if (token === "(") {
        const callee = bare[at - 1] ?? "";
        const [first] = DATE_FUNCTIONS.get(callee) ?? [];
        open.push(first === undefined ? name : callee);
        const time = bare[at + 1 + 2 * (first ?? 0)] ?? "";
        if (first === undefined ? callee.startsWith("random") : tokens[at + 1 + first] === ")")
          calls.push({ name: callee });
        else if (first !== undefined && CLOCK.test(time)) calls.push({ name: callee, word: time });
      } else if (token === ")") open.pop();
      else if (token.startsWith("current_")) calls.push({ name: token });
      else if (name !== undefined && token === "'now'") calls.push({ name, word: "now" });
      else if (name !== undefined && /^[?:@$]/.test(token)) calls.push({ name, isBound: true });
    }
    return calls.filter(({ name }) => this.gap.functions.includes(name));
  }
}

/** The bytecode of a statement and of its triggers. */
function explain(db: Queryable, statement: string): Instruction[] {
  try {
    const explained: Statement = db.prepare(`EXPLAIN ${withoutParameters(statement)}`);
    const rows = (explained.all?.() ?? []) as object[];
    // Bun leaves an EXPLAIN running, and then no savepoint can end.
    explained.finalize?.();
    return rows
      .map(valuesOf)
      .map(([, opcode, , p2, , p4]) => ({ opcode, register: Number(p2), text: String(p4).toLowerCase() }));
  } catch (error) {
    if (isStoreFailure(error)) throw error;
    // The statement itself will fail in the same way.
    return [];
  }
}

/** Whether a parameter, or a list or a record of them, has a word for the clock. */
function asksForClock(parameter: unknown): boolean {
  const isGroup = typeof parameter === "object" && !ArrayBuffer.isView(parameter);
  return (isGroup ? valuesOf(parameter) : [parameter]).some((value) => typeof value === "string" && CLOCK.test(value));
}
