/** Checks inputs with the schemas of a machine. Any library that implements Standard Schema, version 1, provides such schemas. */

import { kindOf } from "../base/checks.js";
import { handlerOf, isPromise, type Machine, type MaybePromise } from "./machine.js";
import type { SchemaIssue, SchemaResult } from "./schema.js";

/** A long array can have an issue for each item. */
const MAX_ISSUES = 20;
const MAX_MESSAGE_LENGTH = 500;
const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;

export interface InputIssue {
  /** Such as `input.seats[2]`. */
  readonly path: string;
  readonly message: string;
}

/** An input does not fit its schema. The call had no effect. */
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

/**
 * Checks the input of a command or a query.
 * @returns the value for the handler, with the schema's defaults and transformations. It is a promise only if the schema is asynchronous
 * @throws {InputError}
 */
export function validateInput(machine: Pick<Machine, "inputs">, name: string, input: unknown): MaybePromise<unknown> {
  const schema = machine.inputs && handlerOf(machine.inputs, name);
  if (schema === undefined) return input;
  const unwrap = (result: SchemaResult) => {
    if (result.issues) throw inputError(name, result.issues);
    return result.value;
  };
  const fail = (error: unknown): never => {
    throw inputError(name, [{ message: error instanceof Error ? error.message : kindOf(error) }]);
  };
  let result: MaybePromise<SchemaResult>;
  try {
    result = schema["~standard"].validate(input);
  } catch (error) {
    return fail(error);
  }
  return isPromise(result) ? result.then(unwrap, fail) : unwrap(result);
}

function inputError(name: string, found: readonly SchemaIssue[]): InputError {
  // The lists of some libraries are subclasses of Array with constructors of their own.
  const issues = [...found].slice(0, MAX_ISSUES).map(({ message, path = [] }) => ({
    path: `input${[...path].map((step) => stepOf(typeof step === "object" ? step?.key : step)).join("")}`,
    message: message.slice(0, MAX_MESSAGE_LENGTH),
  }));
  const list = issues.map(({ message, path }) => `${path}: ${message}`).join("; ");
  return new InputError(`the input of "${name}" is not valid: ${list}`, issues);
}

function stepOf(key: unknown): string {
  if (typeof key !== "string") return `[${kindOf(key)}]`;
  return IDENTIFIER.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
