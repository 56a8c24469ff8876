/** Tells the errors that an engine raises from those that code throws on purpose, by their messages. In doubt, an error is deliberate. */

import { isInstance } from "../base/realms.js";
import { isOfClosedConnection } from "./store-errors.js";

const MESSAGES: Readonly<Record<string, RegExp>> = {
  ReferenceError: /is not defined|before initialization|super constructor/,
  TypeError: new RegExp(
    [
      "^Cannot (read|set|destructure|convert|mix|assign|add|create|delete|define|redefine|use)",
      "is not (a function|a constructor|(async )?iterable|an (entry )?object|callable|extensible)",
      "^(Assignment to constant|Reduce of empty|Converting circular|Do not know how|Invalid value used)",
      "incompatible receiver|called on (null|non-object)|(requires|without) 'new'|comparison function must",
      "^(Spread syntax|Right-hand side of|Found non-callable|Object prototype may only)|non-global RegExp|a global RegExp",
      "^This (database connection|statement) is busy",
      "^SQLite3 can only bind|cannot be bound to SQLite|^This statement does not return",
    ].join("|"),
  ),
  RangeError: new RegExp(
    [
      "^Invalid (time value|(typed )?array (buffer )?length|string length|count value|code point)",
      "^(Maximum call stack|Division by zero)|cannot be converted to a BigInt|argument must be between",
      "^[Oo]ffset is out|^Too (few|many) parameter values|^Missing named parameter",
      "^The supplied SQL string contains",
    ].join("|"),
  ),
};
/** Matches SQLite's errors for a statement that can never run, as opposed to a constraint that refuses an input. */
const BAD_SQL = new RegExp(
  [
    "^no such (table|column|function|index|collation)|has no column named|^ambiguous column",
    "^near .*: syntax error|^incomplete input|^unrecognized token|^misuse of|^ON CONFLICT clause does not match",
    "values were supplied|values for \\d+ columns|^wrong number of arguments|^sub-select returns|^row value misused",
  ].join("|"),
);

export const ENGINE_ERROR_CLASSES = Object.keys(MESSAGES);

const misuses = new WeakSet<object>();

/** The error for a handler that does what cannot be replicated. It counts as a bug, and not as a refusal on purpose. */
export function misuseError(message: string): TypeError {
  const error = new TypeError(message);
  misuses.add(error);
  return error;
}

/** Whether an error, or the one that an ORM has wrapped in it, is of {@link misuseError}. */
export function isMisuse(error: unknown): boolean {
  return misuses.has(error as object) || misuses.has(Object(error).cause);
}

function isBadSql(error: unknown): boolean {
  const { code, message } = Object(error) as Error & { readonly code?: unknown };
  return (code === "SQLITE_ERROR" || code === "ERR_SQLITE_ERROR") && BAD_SQL.test(message);
}

/** Whether an error looks like one of JavaScript, WebAssembly or SQLite about a bug. It never throws. */
export function hasEngineMessage(error: unknown): boolean {
  try {
    const { cause, code, constructor: kind, message } = error as Error & { readonly code?: unknown };
    if (isMisuse(error)) return true;
    if (isInstance(cause, WebAssembly.RuntimeError) || code === "ERR_INVALID_ARG_TYPE") return true;
    // An ORM wraps the driver's error.
    if ([error, cause].some((each) => isBadSql(each) || isOfClosedConnection(each))) return true;
    return MESSAGES[kind.name]?.test(message) === true;
  } catch {
    return false;
  }
}
