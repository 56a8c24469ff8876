/**
 * Finds where the application's own modules read a clock, a random number or a file that the bundle does not pin.
 * It knows the usual functions, but cannot tell a command from a log line. So it only gives warnings.
 */

import { SourceMap } from "node:module";
import type { AnyNode } from "#included/javascript-parser";
import { COMMENT } from "../sqlite/sql-text.js";
import { SyntaxTree } from "./syntax.js";

const ADVICE = {
  clock: "which reads each member's own clock: take the time from the command's context, as in new Date(context.now)",
  random: "which gives each member another value: use context.random(), or pass the value in the input",
  file:
    "which leads to files that the bundle does not pin: " +
    "locate them from import.meta.dirname, and add them with --include",
};

/** A pattern that finds a risky read. The last word of `name` is part of the name for `--allow`: never change it. */
type Rule = readonly [kind: keyof typeof ADVICE, name: string, pattern: RegExp];

const CRYPTO = ["randomUUID", "randomBytes", "randomInt", "randomFill", "randomFillSync", "getRandomValues"];

/** The rules for qualified names in code. A pattern without parentheses also finds a function that is passed on. */
const CODE_RULES: readonly Rule[] = [
  ["clock", "new Date()", /^new Date\(\)$/],
  ["clock", "Date()", /^Date\(\.*\)$/],
  ["clock", "Date.now()", /^Date\.now$/],
  ["clock", "performance.now()", /^(perf_hooks\.)?performance\.now$/],
  ["clock", "process.hrtime()", /^process\.hrtime$/],
  ["clock", "process.uptime()", /^process\.uptime$/],
  ["clock", "Temporal.Now", /\bTemporal\.Now$/],
  ["clock", "DateTime.now()", /\.DateTime\.(now|local|utc)\(\)$/],
  ["clock", "dayjs()", /^dayjs(\/esm(\/index\.js)?)?(\.utc)?\(\)$/],
  ["clock", "moment()", /^moment(-timezone)?(\.utc)?\(\)$/],
  ["clock", "defaultNow()", /\.defaultNow\(\)$/],
  ["random", "Math.random()", /^Math\.random$/],
  ["random", "nanoid()", /^nanoid(\/[\w-]+)?\.(nanoid|customAlphabet\(\.*\)\(\.*\))$/],
  ["random", "uuid()", /^uuid\.v[1467]$/],
  ...CRYPTO.map((name): Rule => ["random", `crypto.${name}()`, new RegExp(`^crypto(\\.webcrypto)?\\.${name}$`)]),
  ["file", "process.cwd()", /^process\.cwd$/],
];
const FILE_READ = /^(?:graceful-)?fs(?:[./]promises|-extra)?\.((readFile|readdir)(Sync)?|createReadStream|existsSync)$/;

/** Patterns for the calls of SQLite's date functions, up to the time value. Without that value, they use 'now'. */
const DATE_CALL = String.raw`(date|time|datetime|julianday|unixepoch|timediff)\s*\(\s*`;
const STRFTIME = String.raw`strftime\s*\(\s*('[^']*'|"[^"]*"|[?:@$]\w*)\s*`;
const sql = (pattern: string, flags = "gi") => new RegExp(`(?<![\\w.:@$])(${pattern})`, flags);

const SQL_RULES: readonly Rule[] = [
  ["clock", "CURRENT_TIMESTAMP", sql(String.raw`current_timestamp\b`)],
  // In lower case and at the start of a string, these two are more likely names of fields.
  ["clock", "CURRENT_DATE", sql(String.raw`(CURRENT_DATE|(?!^)current_date)\b`, "g")],
  ["clock", "CURRENT_TIME", sql(String.raw`(CURRENT_TIME|(?!^)current_time)\b`, "g")],
  ["clock", "SQL's 'now'", sql(String.raw`(${DATE_CALL}|${STRFTIME},\s*)('subsec|([^)]|\([^()]*\))*['"]now['"])`)],
  ["clock", "strftime() with the implicit time 'now'", sql(String.raw`${STRFTIME}\)`)],
  ...["date", "time", "datetime", "julianday"].map((name): Rule => {
    const call = sql(String.raw`(${name}|${name.toUpperCase()})\s*\(\s*\)`, "g");
    return ["clock", `${name}() with the implicit time 'now'`, call];
  }),
  ["clock", "unixepoch()", sql(String.raw`unixepoch\s*\(\s*\)`)],
  ["random", "SQL's random()", sql(String.raw`random\s*\(\s*\)|randomblob\s*\(`)],
];
const QUOTED_OR_COMMENT = new RegExp(`'[^']*'|"[^"]*"|${COMMENT.source}`, "g");
/** The words that can stand before an expression in SQL. After any other, as in "Invalid date ()", it is prose. */
const BEFORE_EXPRESSION =
  "all|and|as|between|by|case|default|distinct|else|from|glob|having|in|is|like|limit|match|not|offset|on|or|regexp|" +
  "returning|select|then|when|where";
const AFTER_OTHER_WORD = new RegExp(String.raw`(?<=\b(?!(${BEFORE_EXPRESSION})\b)[a-z]\w*\s+)`, "iy");
/** Matches a SQL call with a space before its parenthesis. It may be prose, so it counts only beside a keyword. */
const SPACED_CALL = /^(date|time|random)\s+\((?!\s*['"])/i;
const SQL_KEYWORD = /\b(select|insert|update|default|values|where|order\s+by)\b/i;

export interface Read {
  readonly name: string;
  readonly advice: string;
  /** The line of the read in the source file, from 1 on. */
  readonly line: number | undefined;
}

/**
 * Finds the reads of clocks, random numbers and files in the application's code.
 * @param code the application's own modules as one ES module, which imports the packages
 * @param paths the module that each line of the code comes from
 * @throws {SyntaxError}
 */
export function readsInCode(code: string, sourceMap: string, paths: readonly string[]): (Read & { path: string })[] {
  const tree = new SyntaxTree(code);
  const map = new SourceMap(JSON.parse(sourceMap));
  const locate = (node: AnyNode, linesBelow = 0): { path: string; line: number | undefined } => {
    // A chain of calls may begin many lines earlier.
    if (node.type === "CallExpression") return locate(node.callee);
    if (node.type === "MemberExpression") return locate(node.property);
    const { column = 0, line = 1 } = node.loc?.start ?? {};
    const path = paths[line - 1] ?? "";
    const entry = map.findEntry(line - 1, column);
    // A compiled module may have a source map of its own, which leads to another file.
    const isMapped = "originalLine" in entry && [path, encodeURI(path)].includes(entry.originalSource);
    return { path, line: isMapped ? entry.originalLine + 1 + linesBelow : undefined };
  };
  return [...tree.nodes].flatMap(([node, parent]) => [
    ...readsAt(tree, node, parent).map((read) => ({ ...read, ...locate(node) })),
    ...readsInString(node, parent).map(({ linesBelow, part, ...read }) => ({ ...read, ...locate(part, linesBelow) })),
  ]);
}

export function readsInSql(text: string): Read[] {
  const breaks = lineBreaksOf(text);
  return matchSql(text).map(({ advice, index, name }) => ({ advice, name, line: countBelow(breaks, index) + 1 }));
}

function readsAt(tree: SyntaxTree, node: AnyNode, parent: AnyNode | undefined): Omit<Read, "line">[] {
  // A variable is reported where it gets its value, and not at each use.
  if (!/^(Identifier|(Member|Call|New)Expression)$/.test(node.type) || tree.resolve(node) !== node) return [];
  if (node.type === "CallExpression") {
    const callee = tree.nameOf(node.callee);
    const path = fixedPathOf(tree, node.arguments[0]);
    const name = callee === "path.resolve" && !path.startsWith("/") ? callee : FILE_READ.exec(callee)?.[1];
    if (name !== undefined && path !== "") return [{ name: `${name}()`, advice: ADVICE.file }];
  }
  const qualified = tree.nameOf(node);
  const hasArguments = parent?.type === "CallExpression" && parent.callee === node && parent.arguments.length > 0;
  // The options of uuid can supply the time and the random bytes.
  if (hasArguments && qualified.startsWith("uuid.")) return [];
  return CODE_RULES.flatMap(([kind, name, pattern]) => (pattern.test(qualified) ? { name, advice: ADVICE[kind] } : []));
}

/** The text with which a path or a `join` begins, or "". A store's own files begin with its directory instead. */
function fixedPathOf(tree: SyntaxTree, argument: AnyNode | undefined): string {
  let path = argument && tree.resolve(argument);
  if (path?.type === "CallExpression" && tree.nameOf(path.callee) === "path.join") path = path.arguments[0];
  const [first] = path === undefined ? [] : partsOf(path);
  return (first && textOf(tree.resolve(first))) ?? "";
}

/** Finds reads in a string, which may be SQL. A template or a concatenation is searched whole, with "?" for gaps. */
function readsInString(node: AnyNode, parent: AnyNode | undefined) {
  if (parent?.type === "TemplateLiteral" || (parent?.type === "BinaryExpression" && parent.operator === "+")) return [];
  let text = "";
  const parts = partsOf(node);
  const starts = parts.map((part) => {
    const start = text.length;
    text += textOf(part) ?? "?";
    return start;
  });
  if (text === "?") return [];
  const [breaks, hasKeyword] = [lineBreaksOf(text), SQL_KEYWORD.test(text)];
  return matchSql(text).flatMap(({ advice, index, isSpaced, name }) => {
    if (isSpaced && !hasKeyword) return [];
    const at = countBelow(starts, index + 1) - 1;
    const part = parts[at] ?? node;
    const linesBelow = part.type === "Literal" ? 0 : countBelow(breaks, index) - countBelow(breaks, starts[at] ?? 0);
    return { advice, name, part, linesBelow };
  });
}

function partsOf(node: AnyNode): AnyNode[] {
  if (node.type === "BinaryExpression" && node.operator === "+") return [node.left, node.right].flatMap(partsOf);
  if (node.type !== "TemplateLiteral") return [node];
  return [...node.quasis, ...node.expressions].sort((a, b) => a.start - b.start).flatMap(partsOf);
}

function textOf(node: AnyNode): string | undefined {
  if (node.type === "TemplateElement") return node.value.cooked ?? node.value.raw;
  return node.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}

function matchSql(text: string) {
  const unquoted = text.replace(QUOTED_OR_COMMENT, (match) => " ".repeat(match.length));
  return SQL_RULES.flatMap(([kind, name, pattern]) =>
    [...text.matchAll(pattern)].flatMap(({ 0: match, index }) => {
      AFTER_OTHER_WORD.lastIndex = index;
      if (unquoted[index] === " " || AFTER_OTHER_WORD.test(unquoted)) return [];
      return { name, advice: ADVICE[kind], index, isSpaced: SPACED_CALL.test(match) };
    }),
  );
}

function lineBreaksOf(text: string): number[] {
  return Array.from(text.matchAll(/\n/g), ({ index }) => index);
}

/** How many of the ascending positions lie below a limit. A seed file may have a read in each of its rows. */
function countBelow(positions: readonly number[], limit: number): number {
  let [low, high] = [0, positions.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((positions[middle] as number) < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}
