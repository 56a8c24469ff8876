/**
 * Finds the commands whose own text reads the clock or draws random values. Without a bundle, nothing makes those equal
 * on all members or in a replay, and a random id that a caller has got cannot be brought back later.
 *
 * Functions outside the command are not searched. So a harmless use, such as the time in a log line, can move there.
 */

import type { AnyNode } from "#included/javascript-parser";
import { keyOfMember, SyntaxTree } from "./bundle/syntax.js";
import { ALWAYS_RANDOM } from "./bundle/unpinned.js";
import type { Machine } from "./machine.js";

/** The usual names of functions that make ids. A command's text does not show where they come from. */
const ID_MAKERS = ["randomUUID", "nanoid", "ulid", "uuidv4", "uuidv7", "cuid"];
const RANDOM_NAMES = [...ID_MAKERS, ...ALWAYS_RANDOM.filter((name) => /random|^generateKeyPair|Sync$/i.test(name))];

/** Patterns for the qualified name of a call, each with what the command can use instead. */
const READS: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/^(new Date\(\)|Date\(\.*\)|Date\.now\(\))$/, "context.now"],
  [
    /(^|\.)(performance\.now|process\.(uptime|hrtime(\.bigint)?)|Temporal\.Now\.(instant|\w+ISO))\(\.*\)$/,
    "context.now",
  ],
  [/^(new )?Intl\.DateTimeFormat\(\.*\)\.format(ToParts)?\(\)$/, "context.now"],
  [/(^|\.)(dayjs|moment|DateTime\.now)\(\)$/, "context.now"],
  [/^Math\.random\(\)$/, "context.random()"],
  [new RegExp(`(^|\\.)(${RANDOM_NAMES.join("|")})\\(\\.*\\)$`), "context.uuid() or context.random()"],
];
/** The fields of a context from which nothing is drawn: `ulid(now)` still has a random part. */
const FIXED_FIELDS = ["now", "caller"];
/** Matches the calls that a bundle pins. It refuses the others. */
const PINNED_IN_BUNDLES = /Date|Math|randomUUID|dayjs|moment|uuidv4/;

/** Says why a machine must not run without a bundle; undefined if its commands' texts show no reason. */
export function findUnpinnedCommand({ commands, name: machine }: Machine): string | undefined {
  for (const [name, handler] of Object.entries(commands)) {
    const tree = parseFunction(Function.prototype.toString.call(handler));
    for (const call of tree === undefined ? [] : outsideCalls(tree)) {
      const [, instead] = READS.find(([pattern]) => pattern.test(call)) ?? [];
      if (instead === undefined) continue;
      const bundle = PINNED_IN_BUNDLES.test(call) ? ", or build a bundle and give the option bundle" : "";
      // Vite reaches an import through a variable of its own.
      const shown = call.replace(/^__\w+__\./, "");
      const rename = RANDOM_NAMES.includes(call.replace(/\(.*/, ""))
        ? ". If it is your own deterministic function, rename it"
        : "";
      return (
        `command "${name}" of machine "${machine}" calls ${shown}, which gives another value on ` +
        `each member and after a restart: use ${instead}${bundle}. If the value reaches neither the state nor the ` +
        `result, as in a log line, move the call into a function outside the command${rename}`
      );
    }
  }
  return undefined;
}

/** Parses the text of a function or a method. That of a bound or a native function is no code. */
function parseFunction(text: string): SyntaxTree | undefined {
  for (const code of [`(${text})`, `({${text}})`]) {
    try {
      return new SyntaxTree(code);
    } catch {
      // The text is of the other kind.
    }
  }
  return undefined;
}

/** The qualified names of the calls that leave a command, except those that it gives a source of random values. */
function outsideCalls(tree: SyntaxTree): string[] {
  const nodes = [...tree.nodes.keys()];
  // The walk reaches the outermost function last.
  const [state, , context] = nodes.filter((node) => "params" in node).at(-1)?.params ?? [];
  const names = (context ? tree.nodesIn(context) : []).flatMap((node) => ("name" in node ? node.name : []));
  const sources = names.filter((name) => !FIXED_FIELDS.includes(name));
  // The state may hold a seed. A field of it could also be a mere bound or length.
  const isState = (node: AnyNode) =>
    node.type === "Identifier" && state?.type === "Identifier" && node.name === state.name;
  return nodes
    .filter((node) => node.type === "CallExpression" || node.type === "NewExpression")
    .filter((call) => !call.arguments.some(isState) && !dependsOn(tree, call, sources))
    .map((call) => tree.nameOf(call))
    .filter((name) => !name.startsWith("?"));
}

/** Whether an expression uses one of these variables, also through others. Reading a fixed field does not count. */
function dependsOn(tree: SyntaxTree, expression: AnyNode, names: readonly string[]): boolean {
  const expressions = new Set([expression]);
  for (const each of expressions) {
    const nodes = tree.nodesIn(each);
    const fixed = nodes.flatMap((node): AnyNode[] =>
      node.type === "MemberExpression" && FIXED_FIELDS.includes(keyOfMember(node)) ? [node.object] : [],
    );
    for (const node of nodes) {
      if (node.type !== "Identifier" || fixed.includes(node)) continue;
      if (names.includes(node.name)) return true;
      expressions.add(tree.resolve(node));
    }
  }
  return false;
}
