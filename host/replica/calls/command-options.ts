/** The options of a command, at a replica and at a client. */

import { kindOf } from "../../base/checks.js";
import { checkIdempotencyKey } from "../../session/envelope.js";
import { type CallOptions, checkCallOptions } from "./limits.js";

const OPTIONS = ["timeout", "signal", "key"];

/** The options of one command, as the second argument of its call. */
export interface CommandOptions extends CallOptions {
  /**
   * An idempotency key. The command takes effect once per key, whichever member receives it; a retry returns the first
   * outcome.
   */
  readonly key?: string | undefined;
}

/** Checks the options of a command. Throws a TypeError or RangeError for a bad one. */
export function checkCommandOptions(subject: string, options: CommandOptions): void {
  checkCallOptions(subject, options, OPTIONS);
  const { key } = options;
  if (key === undefined) return;
  const problem = typeof key === "string" ? checkIdempotencyKey(key) : "give a string";
  if (problem !== undefined) throw new TypeError(`the key of ${subject} is ${kindOf(key)}: ${problem}`);
}
