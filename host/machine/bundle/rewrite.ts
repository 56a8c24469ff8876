/**
 * Leads a bundle's uses of the clock and of randomness to its loader (stand-ins.ts). No global changes, and `Date` stays
 * the real class, because libraries compare it with `constructor`. Only the object of such a use is wrapped:
 *
 *   clock.now                 stand(clock).now       also random and randomUUID
 *   const { now } = clock     ... = stand(clock)
 *   new Kind()                new (stand(Kind))()    also with spread arguments
 *   Date(), extends Date      stand(Date)            also Date[key], Math[key] and Reflect.construct(Date, ...)
 *   source.randomBytes        stand(source).randomBytes    also the others of unpinned.ts, and `format` of a date
 *   if (pool is used up)      if ((checkPool(), pool is used up))
 *
 * `stand` returns all other objects unchanged. So it also serves a `Date` that has come through a parameter.
 */

import type { AnyNode } from "#included/javascript-parser";
import { reasonOf } from "../../base/fs-errors.js";
import { BundleError } from "./format.js";
import { findPoolChecks } from "./pools.js";
import { PINNED_NAMES } from "./stand-ins.js";
import { keyOfMember, type MemberExpression, SyntaxTree } from "./syntax.js";
import { ALWAYS_RANDOM } from "./unpinned.js";

const STAND = "__metalraftStandIn";
const CHECK_POOL = "__metalraftCheckPool";
const PRELUDE = ` const { standIn: ${STAND}, checkPool: ${CHECK_POOL} } = __outside;`;
/** Matches each mention that can lead to a pinned function, unlike `new Date(time)`, `Date.UTC` or `Math.max`. */
const MAY_NEED_PIN =
  /(?<!instanceof |new )\bDate\b(?!\.(UTC|parse|prototype)\b)|\bnew Date\b(?!\([^.)])|\bMath\b(?!\.(?!random\b))|\brandomUUID\b/;
/** The methods that need a guard in code which matches a pattern. In other code, their names mean something else. */
const GUARDED: readonly (readonly [pattern: RegExp, names: readonly string[]])[] = [
  [/crypto/i, [...ALWAYS_RANDOM, "createDiffieHellman", "generateKeys", "sign", "encrypt", "wrapKey"]],
  [/\bBun\b/, ["randomUUIDv7", "hash", "hashSync"]],
  [/\bDateTimeFormat\b/, ["format", "formatToParts"]],
];

/**
 * Rewrites the code of a bundle. Its first line must open the bundle's function, and all lines keep their numbers.
 * @returns undefined if the code needs no pin, which spares its commands the cost of following `await`
 * @throws {BundleError | SyntaxError}
 */
export function rewriteForPins(code: string): string | undefined {
  const guarded = GUARDED.flatMap(([pattern, names]) => (pattern.test(code) ? names : []));
  if (guarded.length === 0 && !MAY_NEED_PIN.test(code)) return undefined;
  const tree = parse(code);
  const nodes = [...tree.nodes.keys()];
  const around = (found: (AnyNode | undefined)[], before: string, after: string) =>
    [...new Set(found)].flatMap((node) => (node === undefined ? [] : { node, before, after }));
  const pinned = nodes.map((node) => objectToPin(tree, node));
  const refused = nodes.map((node) => objectToGuard(tree, node, guarded));
  // The inner parentheses keep a sequence together, and the outer ones keep `new` from taking the call.
  const wrappers = [
    ...around(guarded.length === 0 ? [] : findPoolChecks(tree, code), `(${CHECK_POOL}(), (`, "))"),
    ...around([...pinned, ...refused], `(${STAND}((`, ")))"),
  ];
  // Of two expressions that begin at one place, the longer one contains the other.
  wrappers.sort((a, b) => b.node.end - a.node.end);
  const insertions = [
    ...wrappers.map(({ after, node }) => ({ at: node.end, text: after })).reverse(),
    ...wrappers.map(({ before, node }) => ({ at: node.start, text: before })),
    { at: code.indexOf("\n"), text: PRELUDE },
  ];
  insertions.sort((a, b) => a.at - b.at);
  return (
    code.slice(0, insertions[0]?.at) +
    insertions.map(({ at, text }, n) => text + code.slice(at, insertions[n + 1]?.at)).join("")
  );
}

function parse(code: string): SyntaxTree {
  try {
    return new SyntaxTree(code);
  } catch (cause) {
    // The parser has a message of its own for an exhausted stack.
    if (!/stack s(ize|pace)/.test(reasonOf(cause))) throw cause;
    const hint = "split an expression with thousands of terms, or leave its package out with --external";
    throw new BundleError(`the code is nested too deeply to pin its clock and randomness: ${hint}`, { cause });
  }
}

function objectToPin(tree: SyntaxTree, node: AnyNode): AnyNode | undefined {
  const ifDate = (value: AnyNode | null | undefined) => (value && tree.nameOf(value) === "Date" ? value : undefined);
  switch (node.type) {
    case "MemberExpression":
      if (node.computed && /^(Date|Math)$/.test(tree.nameOf(node.object))) return node.object;
      return PINNED_NAMES.includes(keyOfMember(node)) ? objectOf(tree, node) : undefined;
    case "NewExpression": {
      const mayBeEmpty = node.arguments.every(({ type }) => type === "SpreadElement");
      return mayBeEmpty && /^\?|Date$|\.constructor$/.test(tree.nameOf(node.callee)) ? node.callee : undefined;
    }
    case "CallExpression":
      return ifDate(tree.nameOf(node.callee) === "Reflect.construct" ? node.arguments[0] : node.callee);
    case "ClassDeclaration":
    case "ClassExpression":
      return ifDate(node.superClass);
    default:
      return undefined;
  }
}

function objectToGuard(tree: SyntaxTree, node: AnyNode, names: readonly string[]): AnyNode | undefined {
  if (node.type !== "MemberExpression") return undefined;
  const mayDraw = node.computed ? /(^|\.)(web)?crypto$/.test(tree.nameOf(node.object)) : false;
  return mayDraw || names.includes(keyOfMember(node)) ? objectOf(tree, node) : undefined;
}

/** The object of a member, if it can be wrapped. */
function objectOf(tree: SyntaxTree, { object, optional }: MemberExpression): AnyNode | undefined {
  // The object of a nested pattern is no expression.
  if (object.type === "Super" || "key" in object) return undefined;
  // Parentheses end an optional chain, which is harmless only if the object exists.
  const exists = /^(Date|Math|Bun|crypto(\.webcrypto)?(\.subtle)?)$/.test(tree.nameOf(object));
  return optional || exists || !isOptional(object) ? object : undefined;
}

/** Whether a link of a chain, or one before it, has `?.`. */
function isOptional(link: AnyNode): boolean {
  if (link.type === "MemberExpression") return link.optional || isOptional(link.object);
  return link.type === "CallExpression" && (link.optional || isOptional(link.callee));
}
