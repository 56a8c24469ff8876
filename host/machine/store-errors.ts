/**
 * Tells the errors of one member's store from the errors of a command, which all members share. No function here throws.
 *
 * A command may copy its caller's fields into an error, such as `code` and `syscall`. So the fields only say which failure it is, and the
 * origin says whether it is one:
 *
 *   it came out of a call that `sqliteStore` has wrapped, or has a driver's class    a failure
 *   the command's input has its code                                                 none
 *   it has the message that Node or SQLite gives its code                            a failure
 */

import { isError } from "../base/realms.js";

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
/** SQLite's code for a full-text index that does not match its content, which statements alone can bring about. */
const CORRUPT_VTAB = 267;

/** Matches SQLite's messages for the codes in {@link SQLITE_FAILURES}. */
const SQLITE_TEXT = new RegExp(
  [
    "database (\\w+ )?is locked|out of memory|attempt to write a readonly database|interrupted|disk I/O error",
    "database disk image is malformed|malformed database schema|database or disk is full|unable to open database",
    "locking protocol|file is not a database|unsupported file format",
  ].join("|"),
);
const CODE = /^[A-Z][A-Z0-9_]+$/;
const DRIVER_CLASS = /^(Sqlite|SQLite|Libsql)Error$/;

interface CodedError {
  readonly code?: unknown;
  readonly errcode?: unknown;
  readonly syscall?: unknown;
  readonly message?: unknown;
}

const origins = new WeakMap<object, "store" | "caller">();

/** The application has called a connection that the store has closed. better-sqlite3 throws a `TypeError` for that too. */
export class ClosedConnectionError extends TypeError {
  constructor(options?: ErrorOptions) {
    super(
      "the program has used a SQLite connection that is closed, or one of its statements. A replica opens several connections, and " +
        "replaces them. Use the db that the handler receives, and keep no statement, transaction function or ORM of another call",
      options,
    );
  }
}

/** Records that an error has come out of a call of the store, and returns it. */
export function markStoreError<Thrown>(error: Thrown): Thrown {
  if (isObject(error)) origins.set(error, "store");
  return error;
}

/** Records that an error is the command's own, whatever its code says, and returns it. */
export function markCommandError<Thrown extends object>(error: Thrown): Thrown {
  origins.set(error, "caller");
  return error;
}

/**
 * Records that a handler's error is no failure of the store, if its code may come from the command's input.
 * @param input in CBOR, which has each text in one piece
 */
export function markIfFromInput(error: unknown, input: Uint8Array): void {
  if (!isObject(error) || origins.has(error) || !isStoreFailure(error) || hasDriverClass(error)) return;
  const text = new TextDecoder().decode(input);
  const isInInput = (field: unknown) => typeof field !== "string" || text.includes(field);
  const fields = ({ code, message, syscall }: CodedError) =>
    isOfClosedConnection(error) ? [message] : [code, syscall];
  if (attempt(error, (value) => fields(value).every(isInInput))) markCommandError(error);
}

/** Whether an error is SQLite's, by its code alone. The checksums of outcomes depend on this. */
export function isSqliteError(error: unknown): boolean {
  return attempt(error, ({ code }) => /^(ERR_)?SQLITE_/.test(String(code))) === true;
}

/** Whether an error has come out of SQLite or its driver. */
export function isDriverError(error: object): boolean {
  return origins.get(error) === "store" || hasDriverClass(error);
}

export function isStoreFailure(error: unknown): boolean {
  return hasOrigin(error, isOfSystemCall) || sqliteFailureOf(error) !== undefined || isOfClosedConnection(error);
}

export function isOfClosedConnection(error: unknown): boolean {
  return hasOrigin(error, (value) => value instanceof ClosedConnectionError) || isOfClosedDriver(error);
}

/** Whether a driver threw because its connection is closed, in a call that passes no wrapper of the store. */
export function isOfClosedDriver(error: unknown): boolean {
  return hasOrigin(error, ({ code, constructor: kind, message }) =>
    code === "ERR_INVALID_STATE"
      ? message === "database is not open" || message === "statement has been finalized"
      : kind.name === "TypeError" && message === "The database connection is not open",
  );
}

export function isMalformed(error: unknown): boolean {
  return ["CORRUPT", "NOTADB"].includes(sqliteFailureOf(error) ?? "");
}

/** The failure of SQLite that an error reports, as a name from {@link SQLITE_FAILURES}; otherwise undefined. */
export function sqliteFailureOf(error: unknown): string | undefined {
  const failure = attempt(error, failureByCode);
  const isOfStore = isObject(error) && origins.get(error) === "store";
  return failure !== undefined && (isOfStore || hasOrigin(error, isOfSqlite)) ? failure : undefined;
}

function failureByCode(error: CodedError): string | undefined {
  const { code, errcode = 0, message } = error;
  if (typeof code !== "string" || !CODE.test(code)) return undefined;
  if (code === "SQLITE_CORRUPT_VTAB" || errcode === CORRUPT_VTAB) return undefined;
  // A damaged header has no code of its own.
  if (message === "unsupported file format" && isSqliteError(error)) return "NOTADB";
  // This BUSY comes from the command's own statements, and not from another connection.
  if (String(message).includes("SQL statements in progress")) return undefined;
  if (code === "ERR_SQLITE_ERROR") return SQLITE_FAILURES[Number(errcode) & 0xff];
  return Object.values(SQLITE_FAILURES).find((name) => code.startsWith(`SQLITE_${name}`));
}

function hasOrigin(error: unknown, isReal: (error: CodedError) => boolean): boolean {
  return attempt(error, (value) => origins.get(value) !== "caller" && isError(value) && isReal(value)) === true;
}

/** Whether an error has the message that Node gives a failed system call, such as "EIO: i/o error, write". */
function isOfSystemCall({ code, message, syscall }: CodedError): boolean {
  if (typeof syscall !== "string" || typeof code !== "string" || !CODE.test(code)) return false;
  const has = (part: string) => String(message).includes(part);
  return (has(`${code}: `) && has(`, ${syscall}`)) || has(`${syscall} ${code}`) || has(`: ${syscall} returned E`);
}

function isOfSqlite(error: CodedError): boolean {
  return hasDriverClass(error) || SQLITE_TEXT.test(String(error.message));
}

function hasDriverClass(error: object): boolean {
  return attempt(error, () => DRIVER_CLASS.test(Object.getPrototypeOf(error).constructor.name)) === true;
}

/** Reads from an error safely; undefined if it is no object, or one of its getters or conversions throws. */
function attempt<Result>(error: unknown, read: (error: CodedError) => Result): Result | undefined {
  try {
    return isObject(error) ? read(error) : undefined;
  } catch {
    return undefined;
  }
}

function isObject(value: unknown): value is object {
  return Object(value) === value;
}
