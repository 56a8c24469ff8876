/** The reference of commands and flags, made of the built command's own help. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "./process.mjs";

/** @import { Command, Option } from "commander" */

const FILE = "docs/reference/commands.md";
const WIDTH = 140;

const INTRO = `# Commands and flags

\`metalraft COMMAND --help\` prints each of these, and examples. \`npm run generate\` writes this page from the commands'
definitions.
`;

/** A paragraph of examples in a help text. The page leaves those to the guides. */
const EXAMPLES = /^Examples?(, .+)?:\n(.+\n)+\n?/gm;

const block = (/** @type {string} */ text) => `\`\`\`text\n${text.trimEnd()}\n\`\`\`\n`;

/**
 * A flag's line in the help, with its default and its variable.
 * @param {Command} command
 * @param {Option} option
 */
const lineOf = (command, option) => `${option.flags.padEnd(24)}  ${command.createHelp().optionDescription(option)}`;

/**
 * @typedef {object} FlagSet Flags that several commands share. A command that has all of them gets a link instead.
 * @property {string} title
 * @property {string} intro
 * @property {readonly string[]} lines
 */

/**
 * Formats a command for the reference.
 * @param {Command} command
 * @param {string} name
 * @param {readonly FlagSet[]} sets
 * @returns {string[]} Its section, and those of the commands below it.
 */
function sectionsOf(command, name, sets) {
  const all = command.options.filter(({ hidden }) => !hidden);
  const shared = sets.filter(({ lines }) => lines.every((line) => all.some((each) => lineOf(command, each) === line)));
  const own = all.filter((option) => !shared.some(({ lines }) => lines.includes(lineOf(command, option))));
  let text = "";
  const writeOut = (/** @type {string} */ piece) => {
    text += piece;
  };
  command
    .configureHelp({ helpWidth: WIDTH, visibleOptions: () => own })
    .configureOutput({ writeOut, getOutHasColors: () => false })
    .outputHelp();
  return [
    `${name.includes(" ") ? "###" : "##"} ${name}\n`,
    block(text.replace(EXAMPLES, "")),
    ...shared.map(({ title }) => `It also takes the [${title.toLowerCase()} flags](#${title.toLowerCase()}-flags).\n`),
    ...command.commands.flatMap((each) => sectionsOf(each, `${name} ${each.name()}`, sets)),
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
  const linesOf = async (/** @type {string} */ name) =>
    (await load(name)).flatMap((command) =>
      command.options.filter(({ hidden }) => !hidden).map((each) => lineOf(command, each)),
    );
  const ofServe = await linesOf("serve");
  const sets = [
    { title: "Connection", intro: "Commands that call a running cluster", lines: await linesOf("status") },
    {
      title: "Server",
      intro: "Commands that run key-value servers",
      lines: (await linesOf("cluster")).filter((line) => ofServe.includes(line)),
    },
  ];
  const listed = (await program([])).commands;
  const rows = [...new Set(listed.map((command) => command.helpGroup()))].map((group) => {
    const names = listed.filter((command) => command.helpGroup() === group).map((command) => command.name());
    return `| ${group.replace(/:$/, "") || "Other"} | ${names.map((name) => `[\`${name}\`](#${name})`).join(", ")} |`;
  });
  const sections = sets.flatMap(({ intro, lines, title }) => [
    `## ${title} flags\n\n${intro} share these flags:\n`,
    block(lines.join("\n")),
  ]);
  for (const name of listed.map((command) => command.name()))
    sections.push(...(await load(name)).flatMap((command) => sectionsOf(command, name, sets)));
  return [FILE, [INTRO, "| purpose | commands |", "|---|---|", ...rows, "", ...sections].join("\n")];
}
