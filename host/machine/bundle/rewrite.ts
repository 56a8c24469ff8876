/**
 * Leads a bundle's uses of the clock and of randomness to its loader (stand-ins.ts). No global changes, and `Date` stays
 * the real class, because libraries compare it with `constructor`. Only the object of such a use is wrapped:
 *
 *   clock.now                 stand(clock).now       also random and randomUUID
 *   const { now } = clock     ... = stand(clock)
 *   new Kind()                new (stand(Kind))()    also with spread arguments
 *   Date(), extends Date      stand(Date)            also Date[key], Math[key] and Reflect.construct(Date, ...)
 *
 * `stand` returns all other objects unchanged. So it also serves a `Date` that has come through a parameter.
 */

import type { AnyNode } from "#included/javascript-parser";
import { reasonOf } from "../../base/fs-errors.js";
import { BundleError } from "./format.js";
import { PINNED_NAMES } from "./stand-ins.js";
import { keyOfMember, SyntaxTree } from "./syntax.js";

const STAND = "__metalraftStandIn";
/** A loader without stand-ins belongs to a cluster that pins nothing yet, so all its members use the real functions. */
const PRELUDE = ` const ${STAND} = __outside.standIn ?? ((value) => value);`;
/** Matches each mention that can lead to a pinned function, unlike `new Date(time)`, `Date.UTC` or `Math.max`. */
const MAY_NEED_PIN =
  /(?<!instanceof |new )\bDate\b(?!\.(UTC|parse|prototype)\b)|\bnew Date\b(?!\([^.)])|\bMath\b(?!\.(?!random\b))|\brandomUUID\b/;

/**
 * Rewrites the code of a bundle. Its first line must open the bundle's function, and all lines keep their numbers.
 * @returns undefined if the code needs no pin, which spares its commands the cost of following `await`
 * @throws {BundleError | SyntaxError}
 */
export function rewriteForPins(code: string): string | undefined {
  if (!MAY_NEED_PIN.test(code)) return undefined;
  const tree = parse(code);
  const objects = new Set([...tree.nodes.keys()].flatMap((node) => objectToWrap(tree, node) ?? []));
  // The inner parentheses keep a sequence together, and the outer ones keep `new` from taking the call.
  const insertions = [...objects].flatMap(({ end, start }) => [
    { at: start, text: `(${STAND}((` },
    { at: end, text: ")))" },
  ]);
  insertions.push({ at: code.indexOf("\n"), text: PRELUDE });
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

function objectToWrap(tree: SyntaxTree, node: AnyNode): AnyNode | undefined {
  const ifDate = (value: AnyNode | null | undefined) => (value && tree.nameOf(value) === "Date" ? value : undefined);
  switch (node.type) {
    case "MemberExpression": {
      const { object, optional } = node;
      if (node.computed && /^(Date|Math)$/.test(tree.nameOf(object))) return object;
      // The object of a nested pattern is no expression.
      if (!PINNED_NAMES.includes(keyOfMember(node)) || object.type === "Super" || "key" in object) return undefined;
      // Parentheses end an optional chain, which is harmless only if the object exists.
      const exists = /^(Date|Math|crypto(\.webcrypto)?)$/.test(tree.nameOf(object));
      return optional || exists || !isOptional(object) ? object : undefined;
    }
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

/** Whether a link of a chain, or one before it, has `?.`. */
function isOptional(link: AnyNode): boolean {
  if (link.type === "MemberExpression") return link.optional || isOptional(link.object);
  return link.type === "CallExpression" && (link.optional || isOptional(link.callee));
}
