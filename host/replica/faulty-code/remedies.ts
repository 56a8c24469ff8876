/** The way past a handler that does not finish, or that ends the process. The watchdog and the notices all print it from here. */

import { shellWord } from "../../base/text.js";
import { SKIP_VARIABLE, skipValueOf } from "../state/skip-rules.js";
import type { Handler } from "../state/stall-monitor.js";

export interface RemedyOptions {
  /** Those of the variable. They stay in it. */
  readonly values: readonly string[];
  /** Undefined without a data directory. */
  readonly directory: string | undefined;
  /** They replace the index and the seed of a command. */
  readonly index?: string;
  readonly seed?: string;
}

/** A clause that follows "If it does not finish, ". The variable comes last, so that it can be copied to the end of the line. */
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

/** Whether a text ends with a variable whose newest value is among these. */
export function isRemedyApplied(text: string, values: readonly string[]): boolean {
  return values.includes(text.split(/[=,]/).at(-1) ?? "");
}

/** The log names the faulty bundle, so every start would run its migration again, whatever release it has. */
function undoActivation(index: number, directory: string): string {
  return (
    `and no other member has got past its activation at index ${index}, kill all members. Then run this command, ` +
    "where BUNDLE is the previous or a corrected bundle, and start all members with that bundle, empty directories " +
    `and the option restore: metalraft inspect ${shellWord(directory)} --machine BUNDLE --until ${index - 1} ` +
    "--backup before.backup"
  );
}
