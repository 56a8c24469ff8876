/** The exports of the built package, as the compiler and editors see them. */

import { join } from "node:path";
import ts from "typescript";
import { entryPoints } from "./runtime-names.js";

export function declaredExports(root: string) {
  const entries = new Map<string, string>();
  for (const { entry, files } of entryPoints(root)) if (files["types"]) entries.set(entry, join(root, files["types"]));
  const options = { module: ts.ModuleKind.NodeNext, lib: ["lib.es2022.d.ts"], types: [] };
  const declarations = ts.createProgram([...entries.values()], options);
  const checker = declarations.getTypeChecker();
  const symbols = [...entries].flatMap(([entry, file]) => {
    const source = declarations.getSourceFile(file);
    const module = source && checker.getSymbolAtLocation(source);
    if (module === undefined) throw new Error(`${file} is missing: run \`npm run build\``);
    return checker.getExportsOfModule(module).map((symbol) => ({ entry, symbol }));
  });
  return { checker, symbols };
}
