/**
 * Tells whether the code that runs belongs to a command's handler, which must not send commands: each member would
 * send them, and a replay would send them again.
 *
 * It holds for all replicas of the process. So members in one process agree, whichever of them a handler calls.
 */

import { createAsyncSlot } from "../../base/system.js";
import { misuseError } from "../../machine/engine-errors.js";
import type { Machine } from "../../machine/machine.js";

/** The name of the command whose handler is on the stack. */
let onStack: string | undefined;
/** The command whose handler continues after an `await`. It is cleared at its end, which its timers may outlast. */
const awaiting = createAsyncSlot<{ name: string | undefined }>();

/** Runs `call`, which calls the handler of a machine's command, and refuses the commands that it sends. */
export function runCommand<Result>({ commands, isDurable }: Machine, name: string, call: () => Result): Result {
  const outer = onStack;
  onStack = name;
  try {
    // Before Node 24, following `await` slows down all promises of the process, so only an async function gets that.
    if (isDurable !== true || Object(commands[name])[Symbol.toStringTag] !== "AsyncFunction") return call();
    const command: { name: string | undefined } = { name };
    return Promise.resolve(awaiting.run(command, call)).finally(() => {
      command.name = undefined;
    }) as Result;
  } finally {
    onStack = outer;
  }
}

/** Throws if a command is about to send the command `sent`. The handler would ignore a rejected promise. */
export function expectOutsideCommand(sent: string): void {
  const name = onStack ?? awaiting.getStore()?.name;
  if (name === undefined) return;
  throw misuseError(
    `command "${name}" sends the command "${sent}", which every member and every replay would repeat: ` +
      "move the shared code into a function, and call that with the state",
  );
}
