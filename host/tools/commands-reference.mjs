/** The reference of commands and flags, made of the built command's own help. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "./process.mjs";

/** @import { Command } from "commander" */

const FILE = "docs/reference/commands.md";
const WIDTH = 140;

/**
 * @param {Command} command
 * @param {string} name
 * @returns {string[]} Its section, and those of the commands below it.
 */
function sectionsOf(command, name) {
  let text = "";
  const writeOut = (/** @type {string} */ piece) => {
    text += piece;
  };
  command
    .configureHelp({ helpWidth: WIDTH })
    .configureOutput({ writeOut, getOutHasColors: () => false })
    .outputHelp();
  const heading = name.includes(" ") ? "###" : "##";
  const below = command.commands.flatMap((each) => sectionsOf(each, `${name} ${each.name()}`));
  return [`${heading} ${name}\n\n\`\`\`text\n${text.trimEnd()}\n\`\`\`\n`, ...below];
}

/**
 * Needs the build.
 * @returns {Promise<[path: string, text: string]>}
 */
export async function commandsReference() {
  /** @type {{ program: (args: readonly string[]) => Promise<Command> }} */
  const { program } = await import(pathToFileURL(join(ROOT, "dist/host/cli/program.js")).href);
  const listed = (await program([])).commands;
  const rows = listed.map((command) => `| [\`${command.name()}\`](#${command.name()}) | ${command.description()} |`);
  const sections = [];
  for (const name of listed.map((command) => command.name())) {
    const loaded = (await program([name])).commands.filter((command) => command.name() === name);
    sections.push(...loaded.flatMap((command) => sectionsOf(command, name)));
  }
  const intro =
    "`metalraft help COMMAND` prints each of these. `npm run generate` writes this page from the commands' definitions.";
  return [
    FILE,
    ["# Commands and flags", "", intro, "", "| command | |", "|---|---|", ...rows, "", ...sections].join("\n"),
  ];
}
