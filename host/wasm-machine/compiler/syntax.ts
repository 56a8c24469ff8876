/** Reads and changes the syntax trees of a source: the tags in its comments, its assertions, and its uses of `previous`. */

import type { Expression, Node, Parser, Source } from "assemblyscript";
import { MachineFileError } from "../layout.js";
import { keyOf } from "../schema.js";
import { type Compiler, LIBRARY_PATH } from "./assemblyscript.js";

/** The longest text of an assertion. A longer one would not fit a line of a board's console. */
const MAX_TEXT_LENGTH = 120;
/** The words between a declaration's comment and its name. */
const MODIFIERS = /(?:(?:\b(?:export|function|let|const|var|static|readonly|public|private)|@inline|@lazy)\s+)*$/;

export const placeOf = ({ range: { source, start } }: Node) => `${source.normalizedPath}:${source.lineAt(start)}`;

/** An error that names a place in the source. */
export function errorAt(node: Node, message: string): MachineFileError {
  return new MachineFileError(`${message} (${placeOf(node)})`);
}

/** The comments right before a declared name. */
function commentsBefore({ range: { source, start } }: Node): string {
  const before = source.text.slice(0, start).replace(MODIFIERS, "");
  for (let rest = before.trimEnd(); ; ) {
    const line = rest.lastIndexOf("\n") + 1;
    if (rest.slice(line).trimStart().startsWith("//")) rest = rest.slice(0, line).trimEnd();
    else if (rest.endsWith("*/")) rest = rest.slice(0, rest.lastIndexOf("/*")).trimEnd();
    else return before.slice(rest.length);
  }
}

/** The word after a tag such as `@due`, in the comment of a declared name; empty without a word, and undefined without the tag. */
export function tagOf(name: Node, tag: string): string | undefined {
  return new RegExp(String.raw`@${tag}\b[ \t]*(\w*)`, "i").exec(commentsBefore(name))?.[1];
}

/** Visits each syntax node below `parent` once. The visitor may return a replacement. */
function walk(
  compiler: Compiler,
  parent: object,
  visit: (node: Node) => Node | undefined,
  seen = new Set<object>(),
): void {
  for (const [key, child] of Object.entries(parent)) {
    const isNode = child instanceof compiler.frontend.Node;
    if (!(isNode || Array.isArray(child)) || seen.has(child)) continue;
    seen.add(child);
    const visited = (isNode && visit(child)) || child;
    Reflect.set(parent, key, visited);
    walk(compiler, visited, visit, seen);
  }
}

function walkUserFiles(compiler: Compiler, sources: readonly Source[], visit: (node: Node) => void): void {
  const files = sources.filter((source) => compiler.isUserFile(source));
  walk(compiler, files, (node) => void visit(node));
}

/**
 * Throws for a tag that is written as a decorator. The compiler would ignore it, so a timer would become a command that
 * nothing calls.
 */
export function refuseDecoratorTags(compiler: Compiler, sources: readonly Source[]): void {
  walkUserFiles(compiler, sources, (node) => {
    const name = node instanceof compiler.frontend.DecoratorNode ? node.name.range.toString() : "";
    if (/^@(query|due|maxBytes|constant)$/i.test(name))
      throw errorAt(node, `${name} belongs in a comment, as in /** @query */ and /** @due close */`);
  });
}

/** The names that follow `previous.` in the user's files. */
export function previousNames(compiler: Compiler, sources: readonly Source[]): Set<string> {
  const names = new Set<string>();
  walkUserFiles(compiler, sources, (node) => {
    if (node instanceof compiler.frontend.PropertyAccessExpression && node.expression.range.toString() === "previous")
      names.add(node.property.text);
  });
  return names;
}

/** Whether a name stands left of an operator anywhere in the user's files, as it does in an assignment. */
export function mayBeAssigned(compiler: Compiler, sources: readonly Source[], name: string): boolean {
  let isFound = false;
  walkUserFiles(compiler, sources, (node) => {
    isFound ||=
      node instanceof compiler.frontend.BinaryExpression && node.left.range.toString().split(".").at(-1) === name;
  });
  return isFound;
}

/** The value of a literal, or of a constant of its file. A text that is put together at run time stands as it is written. */
function textOf(compiler: Compiler, message: Expression): string {
  const { StringLiteralExpression, VariableStatement } = compiler.frontend;
  const written = message.range.toString();
  const declarations = message.range.source.statements.flatMap((each) =>
    each instanceof VariableStatement ? each.declarations : [],
  );
  const value = declarations.find(({ name }) => name.text === written)?.initializer ?? message;
  return value instanceof StringLiteralExpression ? value.value : written.replace(/^`(.*)`$/s, "$1");
}

/**
 * Makes each `assert` and `throw` leave the key of its text before it traps. The texts themselves stay out of the state.
 * @returns the texts
 */
export function explainAssertions(compiler: Compiler, parser: Parser): Set<string> {
  const { frontend } = compiler;
  const nodes = frontend.Node;
  const texts = new Set<string>();
  /** A call of runtime.ts, whose last argument is the text's key. */
  const callWith = (name: string, written: string, { range }: Node, ...before: Expression[]) => {
    const text = [...written.replace(/[\s\p{Cc}]+/gu, " ")].slice(0, MAX_TEXT_LENGTH).join("");
    texts.add(text);
    const source = new frontend.Source(compiler.enumValue("SourceKind", "User"), "key.ts", `${keyOf(text)}`);
    const key = Object.assign(parser.parseExpression(new frontend.Tokenizer(source)) as Expression, { range });
    return nodes.createCallExpression(nodes.createIdentifierExpression(name, range), null, [...before, key], range);
  };
  const refusal = (text: string, at: Node) => nodes.createExpressionStatement(callWith("__refuse", text, at));
  const isExplained = (source: Source) =>
    compiler.isUserFile(source) || ["runtime", "wrapper"].some((name) => source.internalPath === LIBRARY_PATH + name);
  const withOwnAssert = new Set<Source>();
  walkUserFiles(compiler, parser.sources, (node) => {
    if (node instanceof frontend.DeclarationStatement && node.name.text === "assert")
      withOwnAssert.add(node.range.source);
  });
  walk(compiler, parser.sources.filter(isExplained), (node) => {
    if (node instanceof frontend.ThrowStatement) {
      const [message = node.value] = node.value instanceof frontend.NewExpression ? node.value.args : [];
      return nodes.createBlockStatement([refusal(textOf(compiler, message), node), node], node.range);
    }
    const call = node instanceof frontend.ExpressionStatement ? node.expression : node;
    if (!(call instanceof frontend.CallExpression) || call.expression.range.toString() !== "assert") return undefined;
    const [condition, message] = call.args;
    if (condition === undefined || withOwnAssert.has(node.range.source)) return undefined;
    const text = message ? textOf(compiler, message) : `assertion failed: ${condition.range.toString()}`;
    if (call !== node)
      return nodes.createIfStatement(
        condition,
        nodes.createEmptyStatement(node.range),
        refusal(text, node),
        node.range,
      );
    call.args[0] = callWith("__explain", text, node, condition);
    return undefined;
  });
  return texts;
}
