/** The configuration file of `--config`: a YAML or JSON mapping from the names of flags to their values. Every value stays text. */

import { isMap, isScalar, isSeq, LineCounter, parseDocument } from "#included/yaml";
import { readTextFile } from "../../base/text-file.js";
import { UsageError } from "../process/output.js";

/**
 * The words that mean "no value" in YAML and JSON when unquoted. They must not become a directory's or a cluster's
 * name.
 */
const NULL = /^(null|Null|NULL|~)$/;
const JS_COMMENT = /(?<=^|[\s,{])\/[/*]/;
const FORM = 'write a line for each flag, such as "data: data/1"';

/**
 * Reads the file of `--config`.
 * @param names of all flags, without dashes
 * @param repeatable the flags that take a list
 * @returns by flag, its values and the line in which they stand
 * @throws {UsageError} that names the line, for anything but known flags with values
 */
export function readConfigFile(file: string, names: readonly string[], repeatable: readonly string[]) {
  const lineCounter = new LineCounter();
  const at = (offset = 0) => `${file}, line ${lineCounter.linePos(offset).line}`;
  // The failsafe schema makes no numbers: a cluster may be called 007.
  const options = { schema: "failsafe", lineCounter, prettyErrors: false, uniqueKeys: false } as const;
  const text = withPlainSpaces(readTextFile(file));
  const { contents, errors } = parseDocument(text, options);
  // Only a file that fails is searched, because a value may look like a comment.
  const blameComment = () => {
    const offset = text.search(JS_COMMENT);
    if (offset >= 0) throw new UsageError(`${at(offset)}: remove this comment, or begin it with # as in YAML`);
  };
  if (errors.length > 0) blameComment();
  for (const { message, pos } of errors) throw new UsageError(`${at(pos[0])}: ${message}; ${FORM}`);
  const settings = new Map<string, { readonly values: readonly string[]; readonly source: string }>();
  if (contents === null) return settings;
  if (!isMap(contents)) throw new UsageError(`${at(contents.range[0])}: ${FORM}`);
  for (const { key, value } of contents.items) {
    const source = at(key.range[0]);
    const name = names.find((known) => plain(known) === plain(String(key)));
    if (JS_COMMENT.test(String(key))) blameComment();
    if (name === undefined) throw new UsageError(`${source}: there is no flag --${key}; ${hintFor(String(key))}`);
    if (settings.has(name))
      throw new UsageError(`${source}: ${name} is set twice; keep one line, with a list if it has several values`);
    const values = (isSeq(value) && repeatable.includes(name) ? value.items : [value]).map((item) => {
      if (isScalar(item) && item.value !== "" && !(item.type === "PLAIN" && NULL.test(String(item.value))))
        return String(item.value);
      throw new UsageError(`${source}: give ${name} one value, as on the command line; put an IPv6 address in quotes`);
    });
    if (values.length > 0) settings.set(name, { source, values });
  }
  return settings;
}

/** Replaces the no-break spaces that text from a web page has in its indentation, and after colons and dashes. */
function withPlainSpaces(text: string): string {
  return text.replace(/^[ \u00a0]*(?:-|"?[\w-]+"?:)?[ \u00a0]*/gm, (start) => start.replaceAll("\u00a0", " "));
}

/** Normalizes a flag's name, so that `election-timeout`, `election_timeout` and `electionTimeout` are equal. */
function plain(name: string): string {
  return name.replace(/[-_]/g, "").toLowerCase();
}

function hintFor(key: string): string {
  return key.startsWith("no-") ? `write "${key.slice("no-".length)}: false"` : "metalraft help serve lists them";
}
