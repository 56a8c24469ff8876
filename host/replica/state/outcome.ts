/**
 * The outcome of a command as its session stores it: CBOR of `[RETURNED, result]`, `[THREW, value]`, or an
 * Error's status from {@link ERROR_STATUSES} and its fields.
 *
 * A handler may throw any value, with fields from its caller, and with getters and conversions that throw in turn. Each has an outcome: an
 * exception here would stop all members, at every start.
 */

import { isError, isInstance } from "../../base/realms.js";
import { SlabAllocator } from "../../base/slab.js";
import { mainGlobals } from "../../base/system.js";
import { checkData, decodeData, encodeData, encodeTransient } from "../../machine/codec.js";
import { InputError } from "../../machine/inputs.js";
import { DataError, isScalar } from "../../machine/plain-data.js";
import { isDriverError } from "../../machine/store-errors.js";
import { OutcomeUnknownError, RaftError } from "../../node/errors.js";
import {
  CommandSkippedError,
  KeyLimitError,
  KeyReusedError,
  QuerySkippedError,
  SessionExpiredError,
} from "../errors.js";

const RETURNED = 0;
const THREW = 1;
/** The outcome `[REJECTED, class, message]`: the command did not run, because of its key or its client's session. */
const REJECTED = 3;
/**
 * The status of an Error, by its {@link Disclosure}. That is a status and no field, because all members must compute
 * the same size and checksum for an outcome. A member that does not know a status discloses nothing.
 */
const ERROR_STATUSES = { nothing: 2, everything: 4, message: 5 } satisfies Record<Disclosure, number>;
const OWN_CLASSES = [RaftError, InputError, DataError, CommandSkippedError, QuerySkippedError];
const REJECTIONS = { KeyLimitError, KeyReusedError, OutcomeUnknownError, SessionExpiredError };
type Rejection = keyof typeof REJECTIONS;
const ENGINE_CLASSES = ["TypeError", "RangeError", "SyntaxError", "ReferenceError"] as const;
const NOT_DATA = "an error that is not plain data";
const NO_RESULT = encodeData([RETURNED]);

/** The CBOR before a result that is a number: an array of two items, RETURNED, and the mark of a 64-bit float. */
const NUMBER_PREFIX = [0x82, RETURNED, 0xfb];
const NUMBER = Uint8Array.of(...NUMBER_PREFIX, 0, 0, 0, 0, 0, 0, 0, 0);
const NUMBER_VIEW = new DataView(NUMBER.buffer, NUMBER_PREFIX.length);

/** Allocates the encoded results, which every member stores until their callers have them. */
const results = new SlabAllocator();
const handlerErrors = new WeakSet<Error>();
/** The decoded errors that disclose only their message. They have lost the class that showed it. */
const messageOnlyErrors = new WeakSet<object>();

/** How much of a thrown value is meant for remote callers, besides its name and its code. */
export type Disclosure = "nothing" | "message" | "everything";

export type Outcome = { readonly result: unknown } | { readonly error: unknown };

/**
 * An outcome as a session keeps it. A result that is no object cannot change, so it is encoded only if it is saved, and
 * most are acknowledged before that.
 */
export type KeptResponse = Uint8Array | { readonly result: unknown };

/**
 * Checks a command's result, and makes its response.
 * @param canUndo whether the command is undone if this throws
 * @throws {DataError} if the result is not plain data
 */
export function responseOf(command: string, result: unknown, canUndo = false): KeptResponse {
  if (isScalar(result)) return { result };
  const effect = canUndo ? "was undone, because it" : "has taken effect, but";
  checkData(result, `command "${command}" ${effect} cannot return its result`, "result");
  return encodeResponse({ result });
}

/** @returns a view of a shared buffer: copy it to keep it for long */
export function encodeResponse(response: KeptResponse): Uint8Array {
  if (ArrayBuffer.isView(response)) return response;
  const { result } = response;
  if (result === undefined) return NO_RESULT;
  if (typeof result !== "number") return results.copy(encodeTransient([RETURNED, result]));
  NUMBER_VIEW.setFloat64(0, result);
  return results.copy(NUMBER);
}

/** Encodes a thrown value as an outcome. Of an Error, it keeps the name, the message and the plain fields. */
export function encodeError(error: unknown): Uint8Array {
  try {
    if (!hasClass(error, "Error")) return encodeData([THREW, isData(error) ? error : NOT_DATA]);
    const fields = Object.keys(error).flatMap((name) => attempt(() => dataField(name, Reflect.get(error, name))) ?? []);
    const name = attempt(() => String(error.name)) ?? "Error";
    const message = attempt(() => String(error.message)) ?? "";
    return encodeData([ERROR_STATUSES[disclosureOf(error)], { ...Object.fromEntries(fields), name, message }]);
  } catch {
    return encodeData([THREW, NOT_DATA]);
  }
}

/**
 * Decides what remote callers may see of a thrown value. Its class may define `expose`. The package http-errors, whose
 * errors have both `status` and `statusCode`, sets `expose` by itself, and permits only the message with it.
 */
export function disclosureOf(error: unknown): Disclosure {
  const decide = (): Disclosure => {
    const marks: { expose?: unknown; status?: unknown; statusCode?: unknown } = Object(error);
    if (messageOnlyErrors.has(marks)) return "message";
    if (marks.expose !== true) return OWN_CLASSES.some((kind) => error instanceof kind) ? "everything" : "nothing";
    return marks.status !== undefined && marks.statusCode !== undefined ? "message" : "everything";
  };
  return attempt(decide) ?? "nothing";
}

/**
 * Whether an error is the program's or Node's, and has this class. So a command has the same outcome in a test runner
 * as outside it. An error from a `node:vm` context of the command's own does not count: existing logs have it as
 * a value that is not plain data.
 */
function hasClass(error: unknown, name: "Error" | (typeof ENGINE_CLASSES)[number]): error is Error {
  const kind = globalThis[name];
  if (error instanceof kind) return true;
  if (!isInstance<Error>(error, kind)) return false;
  const mainKind = mainGlobals()[name];
  // Jest gives each test file a context, but a native driver stays in that of the first file.
  return error instanceof mainKind || (kind !== mainKind && isDriverError(error));
}

function dataField(name: string, value: unknown): [string, unknown][] {
  return isData(value) ? [[name, value]] : [];
}

function attempt<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Whether an error has a class whose messages may change with the release of Node. */
export function hasEngineClass(error: unknown): boolean {
  return attempt(() => ENGINE_CLASSES.some((name) => hasClass(error, name))) === true;
}

export function encodeRejection(name: Rejection, message: string): Uint8Array {
  return encodeData([REJECTED, name, message]);
}

export function decodeOutcome(response: KeptResponse): Outcome {
  if (!ArrayBuffer.isView(response)) return response;
  const [status, value, message] = decodeData(response) as [number, unknown, string?];
  if (status === REJECTED) return { error: new REJECTIONS[value as Rejection](message) };
  if (status === RETURNED) return { result: value };
  if (status === THREW) return { error: value };
  // Assigning this field would change the error's class.
  const fields = Object.entries(value as object).filter(([name]) => name !== "__proto__");
  const error = Object.assign(new Error(), Object.fromEntries(fields));
  // A new property is not enumerable, so it stays out of the checksum.
  if (status === ERROR_STATUSES.everything || status === ERROR_STATUSES.message)
    Object.defineProperty(error, "expose", { value: true, writable: true });
  if (status === ERROR_STATUSES.message) messageOnlyErrors.add(error);
  return { error };
}

/** Prepares a thrown value for a local caller. An Error keeps its class and stack, but none of the state's objects. */
export function detachError(error: unknown): unknown {
  try {
    return detach(error);
  } catch {
    return (decodeOutcome(encodeError(error)) as { readonly error: unknown }).error;
  }
}

function detach(error: unknown): unknown {
  const copy = (value: unknown) => (typeof value === "object" && isData(value) ? decodeData(encodeData(value)) : value);
  if (!isError(error)) return copy(error);
  handlerErrors.add(error);
  for (const key of Object.getOwnPropertyNames(error)) {
    const value: unknown = key === "stack" ? undefined : Reflect.get(error, key);
    if (typeof value === "object") Reflect.set(error, key, copy(value));
  }
  return error;
}

/** Whether an error has passed {@link detachError}. Its class does not tell, because a handler may throw the library's own errors. */
export function isHandlerError(error: unknown): boolean {
  return handlerErrors.has(error as Error);
}

export function isData(value: unknown): boolean {
  try {
    checkData(value, "", "");
    return true;
  } catch {
    return false;
  }
}
