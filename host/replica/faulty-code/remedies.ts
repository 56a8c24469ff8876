/** The way past a handler that does not finish, or that ends the process. The watchdog and the notices all print it from here. */

import { shellWord } from "../../base/text.js";
import { SKIP_VARIABLE, skipValueOf } from "../state/skip-rules.js";
import type { Handler } from "../state/stall-monitor.js";

export interface RemedyOptions {
  /** The values that METALRAFT_SKIP has now. The remedy keeps them in the variable, and adds its own. */
  readonly values: readonly string[];
  /** The member's data directory; undefined if it has none. */
  readonly directory: string | undefined;
  /** A text that stands for the command's index in the remedy. */
  readonly index?: string;
  readonly seed?: string;
}

/** The remedy for a handler, as a clause after "If it does not finish, ". The variable comes last, for copying. */
export function remedyFor(handler: Handler, options: RemedyOptions): string {
  const restart = "correct it, and restart the member";
  if ("version" in handler)
    return handler.activation === undefined || options.directory === undefined
      ? restart
      : undoActivation(handler.activation, options.directory);
  if (handler.kind === "schema") return restart;
  const { bundle, name } = handler;
  const kind = handler.kind === "send" ? "query" : handler.kind;
  const turnOff = (place: string) => {
    const values = new Set([...options.values, skipValueOf(kind, name, place)]);
    return `kill all members and start them with ${SKIP_VARIABLE}=${[...values].join()}`;
  };
  // A corrected `send` is part of the server, so it leaves the bundle's digest as it is.
  if (handler.kind === "send")
    return bundle === undefined
      ? "correct send(), and then kill and restart all members"
      : `turn the outbox off, and remove the variable once send() is corrected: ${turnOff(bundle)}`;
  if (handler.kind !== "command") return bundle === undefined ? restart : turnOff(bundle);
  if (handler.seed === undefined)
    return "restart the member. The command has finished before, and its caller may have the result";
  const { directory, index = handler.index, seed = handler.seed } = options;
  if (bundle !== undefined) return turnOff(`${index}.${seed}`);
  if (directory === undefined) return restart;
  return `stop each member and run this with its directory: metalraft skip ${index} --data ${shellWord(directory)}`;
}

/** Whether a remedy is applied already: its text ends with a value of METALRAFT_SKIP that is among these. */
export function isRemedyApplied(text: string, values: readonly string[]): boolean {
  return values.includes(text.split(/[=,]/).at(-1) ?? "");
}

/** The remedy for an activation that never ends. Every start would run its migration again, whatever its release. */
function undoActivation(index: number, directory: string): string {
  return (
    `and no other member has got past its activation at index ${index}, kill all members. Then run this command, ` +
    "where BUNDLE is the previous or a corrected bundle, and start all members with that bundle, empty directories " +
    `and the option restore: metalraft inspect ${shellWord(directory)} --machine BUNDLE --until ${index - 1} ` +
    "--backup before.backup"
  );
}
