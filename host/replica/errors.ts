/** The errors of calls that did not run. */

import { isError } from "../base/realms.js";
import { RaftError } from "../node/errors.js";

/** The idempotency key belongs to another command or another input. This call had no effect. */
export class KeyReusedError extends RaftError {
  override readonly name = "KeyReusedError";
  readonly definite = true;
}

/** The memory limit for idempotency keys is reached. This call had no effect, and its key was not stored. */
export class KeyLimitError extends RaftError {
  override readonly name = "KeyLimitError";
  readonly definite = true;
}

/** The cluster has dropped a client's session. This attempt had no effect, and earlier attempts can no longer be looked up. */
export class SessionExpiredError extends RaftError {
  override readonly name = "SessionExpiredError";
  readonly definite = true;
}

/**
 * The outcome of a command that an operator has skipped, with METALRAFT_SKIP or `metalraft skip`. Clients treat it like
 * an error thrown by the command, and do not retry.
 */
export class CommandSkippedError extends Error {
  override readonly name = "CommandSkippedError";
  readonly code = "COMMAND_SKIPPED";
  constructor(command: string, index: number) {
    super(`command "${command}" at index ${index} had no effect, because an operator has skipped it`);
  }

  /** Makes `instanceof` match a copy from another member or a stored outcome, which has only the name. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isError(value) && value.name === "CommandSkippedError";
  }
}

/**
 * The outcome of a query that METALRAFT_SKIP has disabled. Clients treat it like an error thrown by the query, and do
 * not try another member.
 */
export class QuerySkippedError extends Error {
  override readonly name = "QuerySkippedError";
  readonly code = "QUERY_SKIPPED";
  constructor(query: string) {
    super(`query "${query}" has no result, because an operator has turned it off`);
  }

  /** Makes `instanceof` match a copy from another member or a stored outcome, which has only the name. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isError(value) && value.name === "QuerySkippedError";
  }
}
