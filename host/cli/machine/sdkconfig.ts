/**
 * Reads and changes the files that configure an ESP-IDF project. A *setting* is a text or a number of MetalRaft, named
 * without `CONFIG_METALRAFT_`. A *switch* is a bool of any component, named without `CONFIG_`.
 */

import { existsSync, writeFileSync } from "node:fs";
import { readTextFile } from "../../base/text-file.js";
import { UsageError } from "../process/output.js";

export type Settings = Readonly<Record<string, string | number>>;
export type Switches = Readonly<Record<string, boolean>>;

const PREFIX = "CONFIG_METALRAFT_";
/**
 * A line with one of MetalRaft's settings. Kconfig's numbers have at most ten digits, so a key without quotes does not
 * match.
 */
const SETTING = new RegExp(String.raw`^${PREFIX}(\w+)=(?:"((?:[^"\\]|\\.)*)"|(-?\d{0,10}|[yn])$)`);
/**
 * The parts of a text that would stop ESP-IDF's build: a control character, a malformed reference to a CMake variable,
 * or a C trigraph. ESP-IDF copies each text into a CMake file and a C header, and escapes only quotes and backslashes.
 */
const BREAKS_THE_BUILD = /[\p{Cc}\p{Zl}\p{Zp}]|\$\{(?![\w/.+-]*\})|\$[\w/.+-]+\{|\?\?[=/'()!<>-]/u;

/**
 * The first line of a file of presets. It is a comment, because ESP-IDF ignores that line if an editor saves the file
 * with a byte order mark.
 */
const HEADING = "# Once the file sdkconfig exists, it overrides these settings: make each change there too.";

export const textIfThere = (file: string) => (existsSync(file) ? readTextFile(file) : "");

/** @returns the part of a text that ESP-IDF cannot build into an image, if there is one */
export const unsupportedPartOf = (text: string) => BREAKS_THE_BUILD.exec(text)?.[0];

/**
 * Reads MetalRaft's settings from some files. Later files override earlier ones, and a missing file counts as empty.
 * @throws {UsageError} for a malformed setting, which ESP-IDF would replace with its default
 */
export function readSettings(...files: readonly string[]): Map<string, string> {
  const settings = new Map<string, string>();
  for (const file of files) {
    for (const [index, line] of textIfThere(file).split("\n").entries()) {
      const [, name, quoted, plain = ""] = SETTING.exec(line.trim()) ?? [];
      if (name !== undefined) settings.set(name, quoted?.replace(/\\(.)/g, "$1") ?? plain);
      else if (line.trim().startsWith(PREFIX))
        throw new UsageError(
          `${file}:${index + 1}: write NAME="text" or NAME=123, without a comment or spaces around the =`,
        );
    }
  }
  return settings;
}

/**
 * Matches the lines that set a symbol, with the comment that ESP-IDF 6 puts above a value which the user has not
 * chosen.
 */
const linesOf = (symbol: string) =>
  new RegExp(String.raw`^(# default:\r?\n)?[ \t]*(${symbol}=.*|# ${symbol} is not set)`, "gm");

function withLine(text: string, symbol: string, line: string): string {
  return linesOf(symbol).test(text) ? text.replace(linesOf(symbol), () => line) : `${text.trimEnd()}\n${line}\n`;
}

/** Reads a bool of Kconfig from the last of the files that has it. */
export function readSwitch(name: string, ...files: readonly string[]): boolean | undefined {
  const lines = files.flatMap((file) => textIfThere(file).match(linesOf(`CONFIG_${name}`)) ?? []);
  return lines.at(-1)?.includes("=y");
}

/** Sets bools of Kconfig in a file. Turning one off changes its existing lines, and adds none. */
export function writeSwitches(file: string, switches: Switches): void {
  let text = textIfThere(file);
  for (const [name, isOn] of Object.entries(switches)) {
    const symbol = `CONFIG_${name}`;
    text = isOn ? withLine(text, symbol, `${symbol}=y`) : text.replace(linesOf(symbol), `# ${symbol} is not set`);
  }
  writeFileSync(file, text, { flush: true });
}

/**
 * Sets some values, and keeps the file's other lines.
 * @param mode the permissions of a new file
 */
export function writeSettings(file: string, settings: Settings, mode?: number): void {
  if (Object.keys(settings).length === 0) return;
  let text = textIfThere(file) || HEADING;
  for (const [name, value] of Object.entries(settings)) {
    const line = `${PREFIX}${name}=${typeof value === "number" ? value : `"${value.replace(/["\\]/g, "\\$&")}"`}`;
    text = withLine(text, PREFIX + name, line);
  }
  writeFileSync(file, text, { mode, flush: true });
}
