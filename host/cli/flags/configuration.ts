/**
 * Flags from the environment and from a configuration file. The command line wins over the environment, and the environment over
 * the file. `--election-timeout` is `METALRAFT_ELECTION_TIMEOUT` and the key `election-timeout`.
 */

import { type Command, InvalidArgumentError, type Option } from "#included/commander";
import { variable } from "../process/environment.js";
import { UsageError } from "../process/output.js";

/** The values of a flag, one for each time that it is given. */
interface Setting {
  readonly values: readonly string[];
  /** The variable or file that the values came from, for errors. */
  readonly source: string;
}

/** The settings that did not come from the command line, by the name of their flag. */
export type Settings = ReadonlyMap<string, Setting>;

const CONFIG = "config";
/** Flags that may be given several times. In the environment, white space separates their values. */
const REPEATABLE = ["member", "join"];
/** The flag whose variable applies only to the user in METALRAFT_USER (user-flags.ts). */
const PASSWORD_FILE = "password-file";
const SWITCH = new Map([
  ...["true", "yes", "on", "1"].map((text) => [text, true] as const),
  ...["false", "no", "off", "0"].map((text) => [text, false] as const),
]);

const HELP = `
Every flag can also come from the environment or from the file of --config. The command line wins, then the environment:
  METALRAFT_DATA=data/1 METALRAFT_ELECTION_TIMEOUT=2s METALRAFT_EXPLORER=false metalraft serve
  metalraft serve --config node-1.yaml       a line for each flag, such as "election-timeout: 2s"`;

export function addConfigFlag(command: Command): Command {
  return command.option(`--${CONFIG} <file>`, "read flags from this YAML or JSON file").addHelpText("after", HELP);
}

/** The variable of a flag, which is named without its dashes. */
function variableOf(name: string): string {
  return `METALRAFT_${name.toUpperCase().replaceAll("-", "_")}`;
}

/**
 * Sets the flags that the arguments lack, if the command has `--config`.
 * @returns the settings that it applied
 * @throws {UsageError} that names the variable, or the file and line, of a bad value
 */
export async function configure(command: Command, args: readonly string[]): Promise<Settings> {
  const applied = new Map<string, Setting>();
  const flags = new Map<string, Option[]>();
  for (const option of command.options) flags.set(nameOf(option), [...(flags.get(nameOf(option)) ?? []), option]);
  if (!flags.delete(CONFIG) || args.some((word) => ["--help", "-h"].includes(word)) || args[0] === "help")
    return applied;
  const file = valueIn(args, `--${CONFIG}`) ?? variable(variableOf(CONFIG));
  const inFile = file === undefined ? undefined : await settingsIn(file, [...flags.keys()]);
  for (const [name, options] of flags) {
    if (options.some(({ long }) => valueIn(args, long) !== undefined)) continue;
    const setting = fromEnvironment(name) ?? inFile?.get(name);
    if (setting === undefined) continue;
    apply(command, options[0] as Option, setting);
    applied.set(name, setting);
  }
  return applied;
}

/** The settings that a command, or one below it, has taken from variables without {@link configure}. */
export function variableSettings(command: Command, args: readonly string[]): [string, Setting][] {
  const own = command.options.flatMap((option): [string, Setting][] => {
    const name = nameOf(option);
    const source = option.envVar ?? ([CONFIG, PASSWORD_FILE].includes(name) ? variableOf(name) : undefined);
    const value = source === undefined ? undefined : variable(source);
    if (source === undefined || value === undefined || valueIn(args, option.long) !== undefined) return [];
    return [[name, { source, values: [value] }]];
  });
  return [...own, ...command.commands.flatMap((below) => variableSettings(below, args))];
}

/** An error's message, with the source of each setting whose flag or value it mentions. */
export function withSources(message: string, settings: Settings): string {
  const words = new Set(message.split(/[\s"'(),;=]+/).map((word) => word.replace(/[.:]$/, "")));
  const roots = new Set([...words].map((word) => word.split(/[/\\]/)[0]));
  const isMentioned = (value: string) => roots.has(value) || (/[/\\:]/.test(value) && message.includes(value));
  const sources = [...settings]
    .filter(([name, { values }]) => words.has(`--${name}`) || values.flatMap(textsIn).some(isMentioned))
    .filter(([, { source }]) => !words.has(source))
    .map(([name, { source }]) => `--${name} comes from ${source}`);
  return sources.length === 0 ? message : message.replace(/\n?$/, (end) => ` (${sources.join("; ")})${end}`);
}

/** The names, paths and addresses in a value. A number in a message may mean anything. */
function textsIn(value: string): string[] {
  return value.split(/[=,]/).filter((part) => /\D/.test(part) && !SWITCH.has(part));
}

async function settingsIn(file: string, names: readonly string[]): Promise<Settings> {
  const { readConfigFile } = await import("./config-file.js");
  return readConfigFile(file, names, REPEATABLE);
}

/** The name of an option's setting, which `--explorer` and `--no-explorer` share. */
function nameOf(option: Option): string {
  return option.negate ? option.name().replace(/^no-/, "") : option.name();
}

/** The word after a flag, "" if there is none; undefined if the flag is not given. */
function valueIn(args: readonly string[], flag: string | undefined): string | undefined {
  const at = args.findLastIndex((word) => word === flag || word.startsWith(`${flag}=`));
  const word = args[at];
  if (word === undefined) return undefined;
  return word === flag ? (args[at + 1] ?? "") : word.slice(word.indexOf("=") + 1);
}

function fromEnvironment(name: string): Setting | undefined {
  const source = variableOf(name);
  const text = name === PASSWORD_FILE ? undefined : variable(source);
  if (text === undefined) return undefined;
  return { source, values: REPEATABLE.includes(name) ? text.trim().split(/\s+/) : [text] };
}

function apply(command: Command, option: Option, { source, values }: Setting): void {
  try {
    const isNegatable = command.options.some((other) => other.negate && nameOf(other) === nameOf(option));
    const isOff = isNegatable && SWITCH.get(values.join().toLowerCase()) === false;
    const value = isOff ? false : values.reduce<unknown>((earlier, text) => parse(option, text, earlier), undefined);
    // `join: false` is like no `--join`.
    if (value !== false || isOff) command.setOptionValueWithSource(option.attributeName(), value, "config");
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new UsageError(`${source}: "${values.join(" ")}" is no value for --${nameOf(option)}. ${error.message}`);
  }
}

function parse(option: Option, text: string, earlier: unknown): unknown {
  const state = option.required ? undefined : SWITCH.get(text.toLowerCase());
  if (state !== undefined) return state;
  if (!option.required && !option.optional) throw new InvalidArgumentError("Write true or false.");
  return option.parseArg === undefined ? text : option.parseArg(text, earlier);
}
