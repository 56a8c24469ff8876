/**
 * Tells whether the code that runs belongs to a command's handler, which must not send commands: each member would
 * send them, and a replay would send them again.
 *
 * The refusal is an error, and so a part of the command's outcome. A handler that has asked which member leads may send
 * on one member alone, which an error would then make differ. So its commands are sent, and reported.
 *
 * It holds for all replicas of the process. So members in one process agree, whichever of them a handler calls.
 */

import { createAsyncSlot } from "../../base/system.js";
import { misuseError } from "../../machine/engine-errors.js";
import type { Machine } from "../../machine/machine.js";

interface RunningCommand {
  /** Cleared at the end of a handler that awaits, which its timers may outlast. */
  name: string | undefined;
  /** Whether the commands that it sends are refused. */
  isRefused: boolean;
}

/** The command whose handler is on the stack. */
let onStack: RunningCommand | undefined;
/** The command whose handler continues after an `await`. */
const awaiting = createAsyncSlot<RunningCommand>();

/**
 * Runs `call`, which calls the handler of a machine's command.
 * @param isRefused whether the entry's rules refuse the commands that it sends
 */
export function runCommand<Result>(machine: Machine, name: string, isRefused: boolean, call: () => Result): Result {
  const outer = onStack;
  const command: RunningCommand = { name, isRefused };
  onStack = command;
  try {
    // Before Node 24, following `await` slows down all promises of the process, so only an async function gets that.
    if (!isRefused || !isAsync(machine, name)) return call();
    return Promise.resolve(awaiting.run(command, call)).finally(() => {
      command.name = undefined;
    }) as Result;
  } finally {
    onStack = outer;
  }
}

/** Called when a program asks which member leads. */
export function noteLeaderCheck(): void {
  const command = onStack ?? awaiting.getStore();
  if (command !== undefined) command.isRefused = false;
}

/**
 * Called before the command `sent` is sent. The handler would ignore a rejected promise, so a refusal is thrown.
 * @returns the name of the command that sends it and is not refused; undefined outside a command
 */
export function checkSender(sent: string): string | undefined {
  const command = onStack ?? awaiting.getStore();
  if (command?.name === undefined || !command.isRefused) return command?.name;
  throw misuseError(
    `command "${command.name}" sends the command "${sent}", which every member and every replay would repeat: ` +
      "move the shared code into a function, and call that with the state",
  );
}

function isAsync({ commands, isDurable }: Machine, name: string): boolean {
  return isDurable === true && Object(commands[name])[Symbol.toStringTag] === "AsyncFunction";
}
