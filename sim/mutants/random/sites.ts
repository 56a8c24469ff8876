/** Lists the slips that can be put into a source file: changed conditions, removed statements and dropped awaits. */

import ts from "typescript";

/** A mutant that replaces the characters from `start` to `end` of a file. */
export interface Site {
  /** Unique within a commit: the position, and what the text becomes. */
  readonly name: string;
  readonly file: string;
  readonly kind: "condition" | "statement" | "await";
  readonly start: number;
  readonly end: number;
  readonly instead: string;
}

/** What is used of a mutant of Stryker's instrumenter. Lines and columns count from 0. */
export interface StrykerMutant {
  readonly mutatorName: string;
  readonly replacement: string;
  readonly location: Readonly<Record<"start" | "end", { readonly line: number; readonly column: number }>>;
}

/** Stryker's mutators that change a condition. `BooleanLiteral` also drops a `!`. */
const CONDITIONS = ["ConditionalExpression", "EqualityOperator", "LogicalOperator", "BooleanLiteral"];

export const oneLine = (text: string) => text.replace(/\s+/g, " ");

export const mutate = (source: string, { end, instead, start }: Site) =>
  source.slice(0, start) + instead + source.slice(end);

/** Whether a node is a string with placeholders, or the message of an error. */
function isMessage(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isTemplateExpression(node)) return true;
  return ts.isNewExpression(parent) && parent.expression.getText().endsWith("Error") && parent.arguments?.[0] === node;
}

/** The sites of a file. Stryker supplies the conditions. It drops no `await`, and removes only some statements. */
export function sitesOf(file: string, source: string, fromStryker: readonly StrykerMutant[]): Site[] {
  const tree = ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true);
  const offsetOf = ({ column, line }: StrykerMutant["location"]["end"]) =>
    tree.getPositionOfLineAndCharacter(line, column);
  const conditions = fromStryker
    .filter(({ mutatorName }) => CONDITIONS.includes(mutatorName))
    .map(({ location, replacement }) => ({
      start: offsetOf(location.start),
      end: offsetOf(location.end),
      replacement,
    }));
  const sites: Site[] = [];
  const visit = (node: ts.Node) => {
    if (isMessage(node)) return;
    const { end } = node;
    const start = node.getStart();
    const add = (kind: Site["kind"], instead: string, change: string) => {
      const { character, line } = tree.getLineAndCharacterOfPosition(start);
      const name = `${file}:${line + 1}:${character + 1} \`${oneLine(node.getText())}\` ${change}`;
      sites.push({ name, file, kind, start, end, instead });
    };
    if (ts.isExpressionStatement(node)) add("statement", ";", "is removed");
    if (ts.isAwaitExpression(node)) add("await", `(${node.expression.getText()})`, "loses its await");
    const isLiteral = node.kind === ts.SyntaxKind.TrueKeyword || node.kind === ts.SyntaxKind.FalseKeyword;
    if (ts.isExpression(node) && !isLiteral) {
      for (const { replacement } of conditions.filter((one) => one.start === start && one.end === end)) {
        add("condition", `(${replacement})`, `becomes \`${oneLine(replacement)}\``);
      }
    }
    ts.forEachChild(node, visit);
  };
  ts.forEachChild(tree, visit);
  return sites;
}
