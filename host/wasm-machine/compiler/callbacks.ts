/** Finds the functions of a source that call through a value. The optimized module no longer has their names. */

import type { Compiled, Compiler } from "./assemblyscript.js";
import { placeOf } from "./syntax.js";
import { START_EXPORT } from "./top-level.js";

/** A function's name in WebAssembly's text format. */
const NAME = String.raw`\$(?:"[^"]*"|[^\s()]+)`;
const namesAfter = (start: string, text: string) => text.match(new RegExp(`(?<=${start} )${NAME}`, "g")) ?? [];

/**
 * The user's functions that call through a value, by themselves or within the standard library, each with its place.
 * Top-level code may do that, because it runs at build time.
 */
export function findCallbacks(compiler: Compiler, { functionNames, module, program }: Compiled): string[] {
  const [head = "", ...bodies] = module.emitText().split(/^(?= \(func )/m);
  // The text has the functions in the module's order, but may escape their names.
  const names = functionNames();
  const functions = new Map(bodies.map((body, at) => [namesAfter("func", body)[0], { body, name: names[at] ?? "" }]));
  const places = new Set<string>();
  const visited = new Set<string>();
  const visit = (id: string, callerPlace: string | undefined): void => {
    const { body = "", name = "" } = functions.get(id) ?? {};
    const element = program.instancesByName.get(name);
    const node = element instanceof compiler.frontend.Function ? element.identifierNode : undefined;
    const place = node && compiler.isUserFile(node.range.source) ? `${node.text} (${placeOf(node)})` : callerPlace;
    if (visited.has(`${id} ${place}`)) return;
    visited.add(`${id} ${place}`);
    if (place !== undefined && body.includes("(call_indirect ")) places.add(place);
    for (const callee of namesAfter(String.raw`\(call`, body)) visit(callee, place);
  };
  for (const id of namesAfter(String.raw`\(export "(?!${START_EXPORT}")[^"]*" \(func`, head)) visit(id, undefined);
  return [...places];
}
