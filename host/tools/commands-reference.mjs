/** The reference of commands and flags, made of the built command's own help. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "./process.mjs";

/** @import { Command, Option } from "commander" */

const FILE = "docs/reference/commands.md";
const WIDTH = 140;

const INTRO = `# Commands and flags

\`metalraft COMMAND --help\` prints each of these. \`npm run generate\` writes this page from the commands' definitions.
`;

const block = (/** @type {string} */ text) => `\`\`\`text\n${text.trimEnd()}\n\`\`\`\n`;

/**
 * A flag's line in the help, with its default and its variable.
 * @param {Command} command
 * @param {Option} option
 */
const lineOf = (command, option) => `${option.flags.padEnd(24)}  ${command.createHelp().optionDescription(option)}`;

/**
 * Formats a command for the reference.
 * @param {Command} command
 * @param {string} name
 * @param {readonly string[]} connectionFlags Their lines. A command that has all of them gets a link instead.
 * @returns {string[]} Its section, and those of the commands below it.
 */
function sectionsOf(command, name, connectionFlags) {
  const all = command.options.filter(({ hidden }) => !hidden);
  const own = all.filter((option) => !connectionFlags.includes(lineOf(command, option)));
  const connects = all.length - own.length === connectionFlags.length;
  let text = "";
  const writeOut = (/** @type {string} */ piece) => {
    text += piece;
  };
  command
    .configureHelp({ helpWidth: WIDTH, visibleOptions: () => (connects ? own : all) })
    .configureOutput({ writeOut, getOutHasColors: () => false })
    .outputHelp();
  return [
    `${name.includes(" ") ? "###" : "##"} ${name}\n`,
    block(text),
    ...(connects ? ["It also takes the [connection flags](#connection-flags).\n"] : []),
    ...command.commands.flatMap((each) => sectionsOf(each, `${name} ${each.name()}`, connectionFlags)),
  ];
}

/**
 * The text of the reference of commands. It needs a build.
 * @returns {Promise<[path: string, text: string]>}
 */
export async function commandsReference() {
  /** @type {{ program: (args: readonly string[]) => Promise<Command> }} */
  const { program } = await import(pathToFileURL(join(ROOT, "dist/host/cli/program.js")).href);
  const load = async (/** @type {string} */ name) =>
    (await program([name])).commands.filter((command) => command.name() === name);
  const connectionFlags = (await load("status")).flatMap((status) =>
    status.options.filter(({ hidden, long }) => !hidden && long !== "--json").map((option) => lineOf(status, option)),
  );
  const listed = (await program([])).commands;
  const rows = listed.map((command) => `| [\`${command.name()}\`](#${command.name()}) | ${command.description()} |`);
  const sections = [
    "## Connection flags\n\nCommands that call a running cluster share these flags:\n",
    block(connectionFlags.join("\n")),
  ];
  for (const name of listed.map((command) => command.name()))
    sections.push(...(await load(name)).flatMap((command) => sectionsOf(command, name, connectionFlags)));
  return [FILE, [INTRO, "| command | |", "|---|---|", ...rows, "", ...sections].join("\n")];
}
