/** Makes the faults of the application's code visible: its bugs, its failing schemas, and calls that block the member. */

import { describeError, reasonOf } from "../../base/fs-errors.js";
import { hasEngineMessage } from "../../machine/engine-errors.js";
import { DataError } from "../../machine/plain-data.js";
import type { UndoLog } from "../../machine/undo/undo-log.js";
import type { KnownNotice, Notices } from "../notices.js";
import { checkSender } from "../state/running-command.js";

const MAX_TEXT_LENGTH = 500;
const MAX_FRAMES = 10;
/** Freezing this many views takes milliseconds, where a small command takes microseconds. */
const MANY_FROZEN = 1000;

export type HandlerKind = "command" | "query" | "due" | "schema";

export interface HandlerMonitorOptions {
  readonly runtime: { now(): number };
  readonly electionTimeout: number;
  readonly notices: Notices;
  /** The undo log, if handlers get views of the state. Those are slower than the state itself. */
  undoLog(): Pick<UndoLog, "countFrozen"> | undefined;
  /** Called with every error of a command or a query. */
  onThrow?(error: unknown): void;
}

export class HandlerMonitor {
  constructor(private readonly options: HandlerMonitorOptions) {}

  now(): number {
    return this.options.runtime.now();
  }

  /** Reports a handler that has just blocked the member for too long, or for much longer than it had to. */
  took(kind: HandlerKind, name: string, ms: number): void {
    const { electionTimeout } = this.options;
    const undoLog = kind === "schema" ? undefined : this.options.undoLog();
    const frozen = undoLog?.countFrozen() ?? 0;
    if (ms <= electionTimeout && frozen < MANY_FROZEN) return;
    const subject = subjectOf(kind, name);
    this.#report("slow-call", subject, () => {
      const blocked = `${subject} blocked this member for ${Math.round(ms)} ms`;
      if (frozen >= MANY_FROZEN) {
        const hint = "with Immer or Redux Toolkit, call Immer's setAutoFreeze(false), or else set atomic: false";
        return `${blocked}, and froze ${frozen} objects of the state, which lasts only for one call: ${hint}`;
      }
      const hint = "do less in one call, or raise capacity.electionTimeout";
      const scans = undoLog === undefined ? "" : ". Scans are faster with atomic: false";
      return `${blocked}, longer than the election timeout of ${electionTimeout} ms: ${hint}${scans}`;
    });
  }

  /** Reports a handler's error if it looks like a bug. An error that was thrown on purpose gives no notice. */
  threw(kind: "command" | "query", name: string, error: unknown): void {
    this.options.onThrow?.(error);
    if (!isBug(error)) return;
    const subject = `${kind} "${name}"`;
    this.#report(`${kind}-failed`, subject, () => `${subject} has a bug: ${textOf(error)}`, error);
  }

  /** Called before a command is sent. If another command sends it, that is refused or reported. */
  sending(name: string): void {
    const sender = checkSender(name);
    if (sender === undefined) return;
    const subject = `command "${sender}"`;
    const effect = `it sends the command "${name}", which other members and a replay may repeat`;
    const hint = "Move the shared code into a function, and call that with the state";
    const describe = () => `${subject} has a bug: ${effect}. ${hint}`;
    this.#report("command-failed", `${subject} sends`, describe, new Error(effect));
  }

  /** Reports a query or a timer's function that has written to a state in memory. */
  wrote(kind: "query" | "due", name: string): void {
    const subject = subjectOf(kind, name);
    const hint = "change it only in commands, and sort only copies";
    this.#report("stray-write", subject, () => `${subject} has changed the state, which was undone: ${hint}`);
  }

  schemaFailed(failure: string, cause: unknown): void {
    this.#report("schema-failed", failure, () => `${failure}: ${textOf(cause)}`, cause);
  }

  tagsFailed(name: string, cause: unknown): void {
    const describe = () => `tags.${name} has failed, so live queries rerun as if it were missing: ${textOf(cause)}`;
    this.#report("tags-failed", name, describe, cause);
  }

  #report(kind: KnownNotice["kind"], subject: string, describe: () => string, error?: unknown): void {
    const notice = () => ({ kind, message: describe(), frames: framesOf(error) });
    this.options.notices.throttled(`${kind} ${subject}`, this.now(), notice);
  }
}

function subjectOf(kind: HandlerKind, name: string): string {
  return kind === "due" ? `due.${name}` : `${kind === "schema" ? "the schema of" : kind} "${name}"`;
}

/** Whether an error is one that `simulate` reports: an engine's error, or a result that is not plain data. */
function isBug(error: unknown): boolean {
  try {
    return hasEngineMessage(error) || error instanceof DataError;
  } catch {
    return false;
  }
}

/** An error's text with its causes, for a notice. It may come from a caller, and have any length. */
export function textOf(error: unknown): string {
  return describeError(error, MAX_TEXT_LENGTH);
}

/** The lines of a stack after its message, whose own lines may look like frames. */
export function framesOf(error: unknown): string[] {
  try {
    const [stack, message] = [String((error as Error).stack), reasonOf(error)];
    if (!stack.includes(message)) return [];
    const lines = stack.slice(stack.indexOf(message) + message.length).split("\n", MAX_FRAMES + 1);
    return lines.slice(1).map((line) => textOf(line.trim()));
  } catch {
    return [];
  }
}
