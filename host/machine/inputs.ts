/** Checks inputs and callers with the schemas of a machine. Any library that implements Standard Schema, version 1, provides such schemas. */

import { kindOf } from "../base/checks.js";
import { codeOf, reasonOf } from "../base/fs-errors.js";
import { isError } from "../base/realms.js";
import { hasEngineMessage } from "./engine-errors.js";
import { handlerOf, isPromise, type Machine, type MaybePromise } from "./machine.js";
import type { InputSchema, SchemaIssue, SchemaResult } from "./schema.js";
import { validateWithZod } from "./zod.js";

/** The most issues that an InputError lists, because a long array can have one for each item. */
const MAX_ISSUES = 20;
const MAX_MESSAGE_LENGTH = 500;
const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;
/** The codes with which Node refuses an argument, as `new URL` does. */
const BAD_ARGUMENT = /^ERR_(INVALID_(?!STATE)|OUT_OF_RANGE|ENCODING_)/;
/** The message of better-sqlite3 for a closed connection. That error has no code. */
const CLOSED_DATABASE = "The database connection is not open";

/** One reason why a schema has refused an input. */
export interface InputIssue {
  /** The place of the issue, such as `input.seats[2]`. */
  readonly path: string;
  readonly message: string;
}

/** An input or a caller does not fit its schema. The call had no effect. */
export class InputError extends TypeError {
  override readonly name = "InputError";
  readonly definite = true;
  /** The path of the first issue. */
  readonly path: string;

  constructor(
    message: string,
    readonly issues: readonly InputIssue[],
  ) {
    super(message);
    this.path = issues[0]?.path ?? "input";
  }
}

const ofAsyncSchemas = new WeakSet<InputError>();

/** Whether an asynchronous schema has refused the input. It may read the state, so its verdict may change. */
export function isOfAsyncSchema(error: InputError): boolean {
  return ofAsyncSchemas.has(error);
}

/** A schema has failed by itself, as when its database is down. Only the cause has the internal text. */
export class SchemaError extends Error {
  override readonly name = "SchemaError";
}

/** Called for a schema's bug, such as "x is not defined". The caller gets an {@link InputError}: no retry helps. */
type BugListener = (description: string, error: unknown) => void;

/**
 * Checks the input of a command or a query.
 * @returns the value for the handler, with the schema's defaults and transformations. It is a promise only if the schema is asynchronous
 * @throws {InputError | SchemaError}
 */
export function validateInput(
  machine: Pick<Machine, "inputs">,
  name: string,
  input: unknown,
  onBug?: BugListener,
): MaybePromise<unknown> {
  const schema = machine.inputs && handlerOf(machine.inputs, name);
  return schema === undefined ? input : validate(schema, input, name, onBug);
}

/** Like {@link validateInput}, for the option `caller`. A call need not have one. */
export function validateCaller(
  { caller: schema }: Pick<Machine, "caller">,
  caller: unknown,
  onBug?: BugListener,
): MaybePromise<unknown> {
  return schema === undefined || caller === undefined ? undefined : validate(schema, caller, undefined, onBug);
}

/** Runs a schema. This is the only safe way: zod's standard entry loses the rejections of asynchronous checks. */
export function runSchema(schema: InputSchema<unknown, unknown>, value: unknown): MaybePromise<SchemaResult> {
  const standard = schema["~standard"];
  return standard.vendor === "zod" ? validateWithZod(schema, value) : standard.validate(value);
}

/** Checks a value with a schema. `name` is that of the command or query; undefined if the value is a caller. */
function validate(
  schema: InputSchema<unknown, unknown>,
  value: unknown,
  name: string | undefined,
  onBug: BugListener | undefined,
): MaybePromise<unknown> {
  const unwrap = (outcome: SchemaResult) => {
    if (!outcome.issues) return outcome.value;
    const error = inputError(name, outcome.issues);
    if (isPromise(result)) ofAsyncSchemas.add(error);
    throw error;
  };
  const fail = (cause: unknown): never => {
    throw new SchemaError(`the schema of ${subjectOf(name)} has failed`, { cause });
  };
  let result: MaybePromise<SchemaResult>;
  try {
    result = runSchema(schema, value);
  } catch (error) {
    const message = refusalIn(error) ?? fail(error);
    if (hasEngineMessage(error)) onBug?.(`the schema of ${subjectOf(name)} has a bug`, error);
    throw inputError(name, [{ message }]);
  }
  return isPromise(result) ? result.then(unwrap, fail) : unwrap(result);
}

/**
 * Tells whether a schema threw because of its input, as `BigInt(text)` does. System and driver errors have codes.
 * @returns the message for the caller; undefined if the schema has failed by itself
 */
function refusalIn(error: unknown): string | undefined {
  try {
    // An ORM wraps the driver's error.
    if (isOwnFailure(error) || (isError(error) && isOwnFailure(error.cause))) return undefined;
    return isError(error) ? reasonOf(error) : kindOf(error);
  } catch {
    return undefined;
  }
}

function isOwnFailure(error: unknown): boolean {
  const code = codeOf(error);
  return code === undefined ? isError(error) && error.message === CLOSED_DATABASE : !BAD_ARGUMENT.test(code);
}

function subjectOf(name: string | undefined): string {
  return name === undefined ? "the caller" : `the input of "${name}"`;
}

function inputError(name: string | undefined, found: readonly SchemaIssue[]): InputError {
  const root = name === undefined ? "caller" : "input";
  // The lists of some libraries are subclasses of Array with constructors of their own.
  const issues = [...found].slice(0, MAX_ISSUES).map(({ message, path = [] }) => ({
    path: `${root}${[...path].map((step) => stepOf(typeof step === "object" ? step?.key : step)).join("")}`,
    message: message.slice(0, MAX_MESSAGE_LENGTH),
  }));
  const list = issues.map(({ message, path }) => `${path}: ${message}`).join("; ");
  return new InputError(`${subjectOf(name)} is not valid: ${list}`, issues);
}

function stepOf(key: unknown): string {
  if (typeof key !== "string") return `[${kindOf(key)}]`;
  return IDENTIFIER.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
