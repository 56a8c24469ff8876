/**
 * Finds the pools of random values in a bundle's code. A pool that a query or a schema has filled on one member serves
 * a command without a call of `crypto`, so the command must be refused where it consults the pool:
 *
 *   if (offset + size > pool.length) { crypto.getRandomValues(pool); offset = 0; }
 *
 * That is a branch which decides whether its function draws, by a variable that the function changes and that outlasts
 * the call. A branch that depends only on arguments, such as an optional salt, is the same on all members.
 */

import type { AnyNode } from "#included/javascript-parser";
import { keyOfMember, MAX_DEPTH, type MemberExpression, type SyntaxTree } from "./syntax.js";
import { ALWAYS_RANDOM } from "./unpinned.js";

/** The methods with which code takes a value out of an array. */
const TAKERS = ["pop", "shift", "splice"];

/** Returns the expressions that decide whether a pool is refilled. */
export function findPoolChecks(tree: SyntaxTree, code: string): AnyNode[] {
  const textOf = ({ end, start }: AnyNode) => code.slice(start, end);
  const checks = new Set<AnyNode>();
  for (const draw of findDraws(tree)) {
    const owner = functionOf(tree, draw);
    if (owner === undefined) continue;
    const changed = tree.nodesIn(owner).flatMap((node) => targetOf(tree, node) ?? []);
    const kept = new Set(changed.filter((target) => outlasts(tree, target, owner)).map(textOf));
    for (const { branch, test } of branchesBefore(tree, draw, owner)) {
      // A local variable may stand for the kept one.
      const read = tree.nodesIn(test).flatMap((node) => [node, ...initializerOf(tree, node, owner)]);
      if (read.some((node) => kept.has(textOf(node)))) checks.add(branch);
    }
  }
  return [...checks];
}

/** The calls that draw unpinned values: directly, through other functions, or through one that they pass on. */
function findDraws(tree: SyntaxTree): Set<AnyNode> {
  const drawing = new Set<AnyNode | undefined>();
  const factories = new Set<AnyNode | undefined>();
  const isDrawing = (given: AnyNode | null | undefined, depth = 0): boolean => {
    if (!given || depth > MAX_DEPTH) return false;
    const node = tree.resolve(given);
    const inner = (each: AnyNode | undefined) => isDrawing(each, depth + 1);
    if (node !== given) return inner(node);
    if (node.type === "MemberExpression") return isSource(node) || drawing.has(methodOf(tree, node));
    if (node.type === "LogicalExpression") return inner(node.left) || inner(node.right);
    if (node.type === "SequenceExpression") return inner(node.expressions.at(-1));
    return node.type === "CallExpression" ? factories.has(tree.resolve(node.callee)) : drawing.has(node);
  };
  const draws = new Set<AnyNode>();
  const uses = [...tree.nodes.keys()].filter(({ type }) => type === "CallExpression" || type === "ReturnStatement");
  for (let known = -1; known < draws.size + factories.size; ) {
    known = draws.size + factories.size;
    for (const node of uses) {
      if (node.type === "ReturnStatement" && isDrawing(node.argument)) factories.add(functionOf(tree, node));
      if (node.type !== "CallExpression" || !(isDrawing(node.callee) || node.arguments.some(isDrawingName))) continue;
      const owner = functionOf(tree, node);
      draws.add(node);
      if (owner !== undefined) drawing.add(owner);
    }
  }
  return draws;

  // A function that is written in the call is a callback or a module's body, and has draws of its own.
  function isDrawingName(argument: AnyNode): boolean {
    return argument.type === "Identifier" && isDrawing(argument);
  }
}

/** Other libraries use the names of the deprecated aliases for generators with a seed. */
function isSource(member: MemberExpression): boolean {
  const key = keyOfMember(member);
  return ALWAYS_RANDOM.includes(key) && !key.endsWith("rng");
}

/** The method of the enclosing class that `this.name` refers to. */
function methodOf(tree: SyntaxTree, member: MemberExpression): AnyNode | undefined {
  if (member.object.type !== "ThisExpression") return undefined;
  const body = [...tree.ancestorsOf(member)].find((each) => each.type === "ClassBody");
  const methods = body?.body.filter((each) => each.type === "MethodDefinition");
  return methods?.find(({ key }) => "name" in key && key.name === keyOfMember(member))?.value;
}

function functionOf(tree: SyntaxTree, node: AnyNode): AnyNode | undefined {
  for (const each of tree.ancestorsOf(node)) if (each.type.includes("Function")) return each;
  return undefined;
}

/** What an expression changes. An instance's property counts only as a cursor: `this.id ??= draw()` is a default. */
function targetOf(tree: SyntaxTree, node: AnyNode): AnyNode | undefined {
  if (node.type === "UpdateExpression") return node.argument;
  if (node.type === "AssignmentExpression") {
    // Code that turns a setting off has filled nothing.
    if (node.right.type === "Literal" && node.right.value === false) return undefined;
    const isDefault = node.left.type === "MemberExpression" && !isClass(tree, node.left.object);
    return isDefault && !/^[+-]=$/.test(node.operator) ? undefined : node.left;
  }
  if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return undefined;
  return TAKERS.includes(keyOfMember(node.callee)) ? node.callee.object : undefined;
}

function isClass(tree: SyntaxTree, node: AnyNode): boolean {
  if (node.type !== "ThisExpression") return (tree.declarationOf(node) ?? node).type.startsWith("Class");
  return [...tree.ancestorsOf(node)].find((each) => each.type === "MethodDefinition")?.static === true;
}

/** Whether a variable, or the object of a property, comes from outside a function. */
function outlasts(tree: SyntaxTree, target: AnyNode, owner: AnyNode): boolean {
  if (target.type === "MemberExpression") return outlasts(tree, target.object, owner);
  const declared = tree.declarationOf(target);
  if (declared === undefined) return target.type === "ThisExpression";
  // The arguments of an enclosing function, such as a command's state, are no pool.
  return /^(Variable|Class)/.test(declared.type) && (declared.start < owner.start || declared.end > owner.end);
}

/** The nodes of the expression that initializes a local variable of a function. */
function initializerOf(tree: SyntaxTree, node: AnyNode, owner: AnyNode): AnyNode[] {
  const declared = tree.declarationOf(node);
  const isLocal = declared?.type === "VariableDeclarator" && !outlasts(tree, node, owner);
  return isLocal && declared.init ? tree.nodesIn(declared.init) : [];
}

/** The conditions that decide whether a function reaches a node, each with the expression that evaluates it. */
function* branchesBefore(tree: SyntaxTree, node: AnyNode, owner: AnyNode) {
  for (const each of tree.ancestorsOf(node)) {
    if (each === owner) return;
    if (each.type === "LogicalExpression" || (each.type === "AssignmentExpression" && /\W\W=/.test(each.operator)))
      yield { branch: each, test: each.left };
    const earlier = each.type === "BlockStatement" ? each.body.filter(({ end }) => end <= node.start) : [];
    const exits = earlier.filter((statement) => statement.type === "IfStatement" && returns(tree, statement));
    for (const branch of [each, ...exits])
      if ("test" in branch && branch.test && branch.type !== "SwitchCase")
        yield { branch: branch.test, test: branch.test };
  }
}

function returns(tree: SyntaxTree, statement: AnyNode): boolean {
  return tree.nodesIn(statement).some(({ type }) => type === "ReturnStatement");
}
