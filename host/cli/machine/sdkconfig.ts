/** Reads and changes MetalRaft's settings in the files that configure an ESP-IDF project. Names are given without `CONFIG_METALRAFT_`. */

import { existsSync, writeFileSync } from "node:fs";
import { readTextFile } from "../../base/text-file.js";

export type Settings = Readonly<Record<string, string | number>>;

const PREFIX = "CONFIG_METALRAFT_";
const SETTING = new RegExp(String.raw`^[ \t]*${PREFIX}(\w+)=(?:"((?:[^"\\\n]|\\.)*)"|(\S*))`, "gm");
/**
 * ESP-IDF copies each text into a CMake file and a C header, and escapes only quotes and backslashes. A control character, a malformed
 * reference to a CMake variable, or a C trigraph would stop its build.
 */
const BREAKS_THE_BUILD = /[\p{Cc}\p{Zl}\p{Zp}]|\$\{(?![\w/.+-]*\})|\$[\w/.+-]+\{|\?\?[=/'()!<>-]/u;

export const textIfThere = (file: string) => (existsSync(file) ? readTextFile(file) : "");

/** @returns the part of a text that ESP-IDF cannot build into an image, if there is one */
export const unsupportedPartOf = (text: string) => BREAKS_THE_BUILD.exec(text)?.[0];

/** Later files override earlier ones. A missing file counts as empty. */
export function readSettings(...files: readonly string[]): Map<string, string> {
  const matches = files.flatMap((file) => [...textIfThere(file).matchAll(SETTING)]);
  return new Map(matches.map(([, name = "", quoted, plain = ""]) => [name, quoted?.replace(/\\(.)/g, "$1") ?? plain]));
}

/**
 * Sets some values, and keeps the file's other lines.
 * @param mode the permissions of a new file
 */
export function writeSettings(file: string, settings: Settings, mode?: number): void {
  if (Object.keys(settings).length === 0) return;
  let text = textIfThere(file);
  for (const [name, value] of Object.entries(settings)) {
    const line = `${PREFIX}${name}=${typeof value === "number" ? value : `"${value.replace(/["\\]/g, "\\$&")}"`}`;
    // ESP-IDF 6 puts this comment above a value that the user has not chosen.
    const earlier = new RegExp(String.raw`^(# default:\n)?[ \t]*${PREFIX}${name}=.*`, "gm");
    text = earlier.test(text) ? text.replace(earlier, () => line) : `${text.trimEnd()}\n${line}\n`.trimStart();
  }
  writeFileSync(file, text, { mode, flush: true });
}
