/** Parses a module, and traces its names through variables to the imports and globals that they stand for. */

import { type AnyNode, analyze, fullAncestor, parse, type Variable } from "#included/javascript-parser";

/** The depth to which a name is traced through variables, which may refer to each other in a cycle. */
export const MAX_DEPTH = 20;
/** Matches the names of `require` in built code, where esbuild renames it. */
const REQUIRE = /^(__)?require\d*$/;
const INTEROP = /^(__importDefault|__importStar|__toESM|_interopRequire)/;
const GLOBAL_OBJECTS = ["globalThis", "global", "self", "window"];

export type MemberExpression = Extract<AnyNode, { type: "MemberExpression" }>;

export class SyntaxTree {
  /** Every node with its parent. Destructuring, as in `const { now } = Date`, adds a node for `Date.now`. */
  readonly nodes = new Map<AnyNode, AnyNode | undefined>();
  /** The variable that each identifier refers to; null for a global. */
  readonly #variables: Map<object, Variable | null>;
  /** The last value that the code assigns to each variable. */
  readonly #values = new Map<Variable, AnyNode>();

  /** Parses a module. Throws a SyntaxError if it is malformed. */
  constructor(code: string) {
    const program = parse(code, { ecmaVersion: "latest", sourceType: "module", locations: true, ranges: true });
    const options = { ecmaVersion: 2022, sourceType: "module", ignoreEval: true } as const;
    const { scopes } = analyze(program as Parameters<typeof analyze>[0], options);
    const references = scopes.flatMap((scope) => scope.references);
    this.#variables = new Map(references.map(({ identifier, resolved }) => [identifier, resolved]));
    fullAncestor(program, (node, _state, ancestors) => {
      this.nodes.set(node, ancestors.at(-2));
      if (node.type === "VariableDeclarator" && node.init) this.#assign(node.id, node.init);
      if (node.type === "AssignmentExpression" && node.operator === "=") this.#assign(node.left, node.right);
    });
  }

  /** The expression that is assigned to a variable, or the function of that name. Any other node is its own value. */
  resolve(node: AnyNode): AnyNode {
    const variable = this.#variables.get(node);
    if (!variable) return node;
    const [definition] = variable.defs;
    return this.#values.get(variable) ?? (definition?.type === "FunctionName" ? (definition.node as AnyNode) : node);
  }

  /** The node that declares an identifier's variable; undefined for a global, and for any other expression. */
  declarationOf(node: AnyNode): AnyNode | undefined {
    return this.#variables.get(node)?.defs[0]?.node as AnyNode | undefined;
  }

  /** A node, and all nodes within it. */
  nodesIn(node: AnyNode): AnyNode[] {
    const nodes: AnyNode[] = [];
    fullAncestor(node, (inner) => void nodes.push(inner));
    return nodes;
  }

  /** The nodes that contain a node, from its parent outwards. */
  *ancestorsOf(node: AnyNode): Generator<AnyNode> {
    for (let each = this.nodes.get(node); each !== undefined; each = this.nodes.get(each)) yield each;
  }

  /**
   * The qualified name of an expression, such as "crypto.randomUUID", "new Date()" or "dayjs(...).add". It begins with
   * a global or a module's specifier, or with "?" for any other value.
   */
  nameOf(node: AnyNode | undefined, depth = 0): string {
    const nameOf = (inner: AnyNode | undefined) => (depth < MAX_DEPTH ? this.nameOf(inner, depth + 1) : "?");
    switch (node?.type) {
      case "Identifier": {
        const variable = this.#variables.get(node);
        if (!variable) return node.name;
        const [definition] = variable.defs;
        if (definition?.type !== "ImportBinding") return nameOf(this.#values.get(variable));
        const key = "imported" in definition.node ? keyOf(definition.node.imported) : "default";
        return qualify(specifierOf(definition.parent.source), key);
      }
      case "MemberExpression":
        return qualify(nameOf(node.object), keyOfMember(node));
      case "CallExpression":
      case "NewExpression": {
        const [first] = node.arguments;
        if (first && REQUIRE.test(keyOf(node.callee))) return specifierOf(first);
        if (INTEROP.test(keyOf(node.callee))) return nameOf(first);
        return `${node.type === "NewExpression" ? "new " : ""}${nameOf(node.callee)}(${first ? "..." : ""})`;
      }
      case "ImportExpression":
        return specifierOf(node.source);
      case "AwaitExpression":
        return nameOf(node.argument);
      case "ChainExpression":
        return nameOf(node.expression);
      case "LogicalExpression":
        return nameOf(node.left);
      case "SequenceExpression":
        return nameOf(node.expressions.at(-1));
      default:
        return "?";
    }
  }

  #assign(target: AnyNode, value: AnyNode): void {
    const variable = this.#variables.get(target);
    if (variable) this.#values.set(variable, value);
    for (const property of target.type === "ObjectPattern" ? target.properties : []) {
      if (property.type === "RestElement") continue;
      const member = { ...property, type: "MemberExpression", object: value, property: property.key, optional: false };
      this.nodes.set(member as AnyNode, target);
      this.#assign(property.value, member as AnyNode);
    }
  }
}

const literalOf = (node: object) => ("value" in node ? String(node.value) : "?");
const keyOf = (node: object) => ("name" in node ? String(node.name) : literalOf(node));
const specifierOf = (node: object) => literalOf(node).replace(/^node:/, "");

/** The name of the property that an expression reads; "?" if it is computed. */
export function keyOfMember({ computed, property }: MemberExpression): string {
  return computed ? literalOf(property) : keyOf(property);
}

function qualify(owner: string, key: string): string {
  if (GLOBAL_OBJECTS.includes(owner)) return key;
  return key === "default" ? owner : `${owner}.${key}`;
}
