/** Tells the errors of one member's store from the errors of a command, which all members share. */

/** SQLite's primary result codes that are about the file or the process. `node:sqlite` reports numbers, other drivers report names. */
const SQLITE_FAILURES: Readonly<Record<number, string>> = {
  5: "BUSY",
  7: "NOMEM",
  8: "READONLY",
  9: "INTERRUPT",
  10: "IOERR",
  11: "CORRUPT",
  13: "FULL",
  14: "CANTOPEN",
  15: "PROTOCOL",
  26: "NOTADB",
};
/** A full-text index does not match its content, which statements alone can bring about. */
const CORRUPT_VTAB = 267;

interface CodedError {
  readonly code?: unknown;
  readonly errcode?: number;
  readonly syscall?: unknown;
  readonly message?: unknown;
}

export function isSqliteError(error: unknown): boolean {
  return /^(ERR_)?SQLITE_/.test(String((Object(error) as CodedError).code));
}

export function isStoreFailure(error: unknown): boolean {
  return typeof (Object(error) as CodedError).syscall === "string" || sqliteFailureOf(error) !== undefined;
}

export function isMalformed(error: unknown): boolean {
  return ["CORRUPT", "NOTADB"].includes(sqliteFailureOf(error) ?? "");
}

/** A name from {@link SQLITE_FAILURES}. */
export function sqliteFailureOf(error: unknown): string | undefined {
  const { code, errcode = 0, message } = Object(error) as CodedError;
  if (code === "SQLITE_CORRUPT_VTAB" || errcode === CORRUPT_VTAB) return undefined;
  // A damaged header has no code of its own.
  if (message === "unsupported file format" && isSqliteError(error)) return "NOTADB";
  // This BUSY comes from the command's own statements, and not from another connection.
  if (String(message).includes("SQL statements in progress")) return undefined;
  if (code === "ERR_SQLITE_ERROR") return SQLITE_FAILURES[errcode & 0xff];
  return Object.values(SQLITE_FAILURES).find((name) => String(code).startsWith(`SQLITE_${name}`));
}
