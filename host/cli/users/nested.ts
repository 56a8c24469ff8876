/** A command with commands below it, which all have the flags for a running cluster. */

import { Command } from "#included/commander";
import { escapeControls } from "../../base/text.js";
import { type AdminFlags, addAdminFlags } from "../admin/flags.js";
import { say, sayJson } from "../process/output.js";

/** A command with subcommands. The flags for a running cluster may stand before and after a subcommand's name. */
export function nestedCommand(name: string, examples: string, commands: readonly Command[]): Command {
  const parent = addAdminFlags(new Command(name)).addHelpText("after", examples);
  for (const command of commands) parent.addCommand(command.configureHelp({ showGlobalOptions: true }));
  return parent;
}

/** An action that gets the arguments as texts, and all flags. */
export function withFlags<Flags extends AdminFlags>(act: (flags: Flags, ...texts: string[]) => Promise<void>) {
  return (...given: unknown[]): Promise<void> => {
    const command = given.at(-1);
    if (!(command instanceof Command)) throw new TypeError("the last argument of an action is its command");
    return act(command.optsWithGlobals(), ...command.args);
  };
}

/** Prints the result. */
export function sayDone({ json }: AdminFlags, done: Readonly<Record<string, unknown>>, text: string): void {
  if (json === true) sayJson(done);
  else say(escapeControls(text));
}
