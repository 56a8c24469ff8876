/**
 * Finds where the application's own modules read a clock, a random number or a file that the bundle does not pin.
 * It knows the usual functions, but cannot tell a command from a log line. So it only gives warnings.
 */

import { SourceMap } from "node:module";
import type { AnyNode } from "#included/javascript-parser";
import { SyntaxTree } from "./syntax.js";
import { ALWAYS_RANDOM } from "./unpinned.js";

export const RANDOM_HINT = "use context.uuid() or context.random() in the command, or pass the value in the input";
const ADVICE = {
  clock: "which reads each member's own clock: use Date.now() or new Date() in the command",
  random: `which gives each member another value: ${RANDOM_HINT}`,
  loading: "which gives each member another value while the module loads: move the call into a command",
  file:
    "which leads to files that the bundle does not pin: " +
    "locate them from import.meta.dirname, and add them with --include",
};

/** A pattern for qualified names in code. The last word of `name` is part of the name for `--allow`: never change it. */
type Rule = readonly [kind: keyof typeof ADVICE, name: string, pattern: RegExp];

/** Matches the packages whose functions the rules below tell apart. */
export const KNOWN_PACKAGES = /^(nanoid|uuid|uuidv7|ulidx?|@paralleldrive\/cuid2)$/;
const CRYPTO = /^crypto(\.webcrypto)?(\.subtle)?\./.source;

/** The reads that differ between members. A pattern without parentheses also finds a function that is passed on. */
const UNPINNED: readonly Rule[] = [
  ["clock", "performance.now()", /^(perf_hooks\.)?performance\.now$/],
  ["clock", "process.hrtime()", /^process\.hrtime$/],
  ["clock", "process.uptime()", /^process\.uptime$/],
  ["clock", "Temporal.Now", /\bTemporal\.Now$/],
  ["random", "nanoid()", /^nanoid(\/[\w-]+)?\.(nanoid|customAlphabet\(\.*\)\(\.*\))$/],
  ["random", "createId()", /^@paralleldrive\/cuid2\.(createId|init\(\.*\)\(\))$/],
  ["random", "ulid()", /^ulidx?\.(ulid|monotonicFactory\(\)\(\.*\))$/],
  ["random", "uuidv7()", /^uuidv7\.uuidv[47](obj)?$/],
  ["random", "Bun.randomUUIDv7()", /^Bun\.randomUUIDv7$/],
  ["random", "Bun.password.hash()", /^Bun\.password\.hash(Sync)?$/],
  ["random", "generateKeys()", /^crypto\.\w+\(\.*\)\.generateKeys$/],
  ["random", "uuid()", /^uuid\.v[167]$/],
  ...ALWAYS_RANDOM.map((name): Rule => ["random", `crypto.${name}()`, new RegExp(`${CRYPTO}${name}$`)]),
  ["file", "process.cwd()", /^process\.cwd$/],
];
/** The reads that are pinned in a command, unless they happen in a package that the bundle cannot pin. */
const PINNED: readonly Rule[] = [
  ["clock", "new Date()", /^new Date\(\)$/],
  ["clock", "Date()", /^Date\(\.*\)$/],
  ["clock", "Date.now()", /^Date\.now\(\)$/],
  ["clock", "format()", /^(new )?Intl\.DateTimeFormat\(\.*\)\.format(ToParts)?\(\)$/],
  ["clock", "DateTime.now()", /\.DateTime\.(now|local|utc)\(\)$/],
  ["clock", "dayjs()", /^dayjs(\/esm(\/index\.js)?)?(\.utc)?\(\)$/],
  ["clock", "moment()", /^moment(-timezone)?(\.utc)?\(\)$/],
  ["random", "Math.random()", /^Math\.random\(\)$/],
  ["random", "crypto.randomUUID()", /^crypto(\.webcrypto)?\.randomUUID\(\)$/],
  ["random", "uuid()", /^uuid\.v4(\(\))?$/],
];
/** Matches the functions with which esbuild wraps a whole module. */
const MODULE_WRAPPER = /^__(commonJS|esm)$/;
const FILE_READ = /^(?:graceful-)?fs(?:[./]promises|-extra)?\.((readFile|readdir)(Sync)?|createReadStream|existsSync)$/;

export interface Read {
  readonly name: string;
  readonly advice: string;
  /** The module that has the read. */
  readonly path: string;
  /** The line of the read in the source file, from 1 on. */
  readonly line: number | undefined;
}

/**
 * Finds the reads of clocks, random numbers and files in the application's code.
 * @param code the application's own modules as one ES module, which imports the packages
 * @param paths the module that each line of the code comes from
 * @param unpinned the packages whose clock and randomness stay real
 * @throws {SyntaxError}
 */
export function readsInCode(
  code: string,
  sourceMap: string,
  paths: readonly string[],
  unpinned: readonly string[],
): Read[] {
  const tree = new SyntaxTree(code);
  const map = new SourceMap(JSON.parse(sourceMap));
  const locate = (node: AnyNode): Pick<Read, "line" | "path"> => {
    // A chain of calls may begin many lines earlier.
    if (node.type === "CallExpression") return locate(node.callee);
    if (node.type === "MemberExpression") return locate(node.property);
    const { column = 0, line = 1 } = node.loc?.start ?? {};
    const path = paths[line - 1] ?? "";
    const entry = map.findEntry(line - 1, column);
    // A compiled module may have a source map of its own, which leads to another file.
    const isMapped = "originalLine" in entry && [path, encodeURI(path)].includes(entry.originalSource);
    return { path, line: isMapped ? entry.originalLine + 1 : undefined };
  };
  return [...tree.nodes.keys()].flatMap((node) =>
    rulesAt(tree, node, unpinned).map(([kind, name]) => ({ name, advice: ADVICE[kind], ...locate(node) })),
  );
}

/** The rules that an expression breaks. */
function rulesAt(tree: SyntaxTree, node: AnyNode, unpinned: readonly string[]): Rule[] {
  // A variable is reported where it gets its value, and not at each use.
  if (!/^(Identifier|(Member|Call|New)Expression)$/.test(node.type) || tree.resolve(node) !== node) return [];
  if (node.type === "CallExpression") {
    const callee = tree.nameOf(node.callee);
    const path = fixedPathOf(tree, node.arguments[0]);
    const name = callee === "path.resolve" && !path.startsWith("/") ? callee : FILE_READ.exec(callee)?.[1];
    if (name !== undefined && path !== "") return [["file", `${name}()`, FILE_READ]];
  }
  const [qualified, parent] = [tree.nameOf(node), tree.nodes.get(node)];
  const hasArguments = parent?.type === "CallExpression" && parent.callee === node && parent.arguments.length > 0;
  // The options of uuid can supply the time and the random bytes.
  if (hasArguments && qualified.startsWith("uuid.")) return [];
  const matches = ([, , pattern]: Rule) => pattern.test(qualified);
  const [always, pinned] = [UNPINNED.filter(matches), PINNED.filter(matches)];
  if (always.length + pinned.length === 0) return [];
  const ancestors = [...tree.ancestorsOf(node)];
  // Only the member that receives a call runs its schema, and the log has the result.
  if (ancestors.some((each) => each.type === "Property" && "name" in each.key && each.key.name === "inputs"))
    return always.filter(([kind]) => kind === "file");
  if (always.length > 0 || unpinned.includes(/^@?[\w-]*/.exec(qualified)?.[0] ?? "")) return [...always, ...pinned];
  const isCalledAtLoad = qualified.endsWith(")") && !ancestors.some((each, at) => defersCode(each, ancestors[at + 3]));
  return isCalledAtLoad ? pinned.map(([, name, pattern]) => ["loading", name, pattern]) : [];
}

/** Whether the code in a node runs later than its module. `outer` is the call that a module's wrapper would be in. */
function defersCode(node: AnyNode, outer: AnyNode | undefined): boolean {
  if (node.type === "PropertyDefinition") return !node.static;
  const isModule = outer?.type === "CallExpression" && "name" in outer.callee && MODULE_WRAPPER.test(outer.callee.name);
  return node.type.includes("Function") && !isModule;
}

/** The text with which a path or a `join` begins, or "". A store's own files begin with its directory instead. */
function fixedPathOf(tree: SyntaxTree, argument: AnyNode | undefined): string {
  let path = argument && tree.resolve(argument);
  if (path?.type === "CallExpression" && tree.nameOf(path.callee) === "path.join") path = path.arguments[0];
  return (path && textOf(tree.resolve(firstPartOf(path)))) ?? "";
}

function firstPartOf(node: AnyNode): AnyNode {
  if (node.type === "BinaryExpression" && node.operator === "+") return firstPartOf(node.left);
  return node.type === "TemplateLiteral" ? (node.quasis[0] ?? node) : node;
}

function textOf(node: AnyNode): string | undefined {
  if (node.type === "TemplateElement") return node.value.cooked ?? node.value.raw;
  return node.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}
