/** The project's import graph, read from the import declarations in its sources. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** An import or export declaration with a relative path; a call of import() is none, because it is only made when needed. */
const DECLARATION = /^(?:import|export)\s(?:[^"';]*?\sfrom\s+)?["'](\.{1,2}\/[^"']+)["']/gm;

/** For each file, the files it imports, types too; paths are relative to the project's directory. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>;

/** The graph of all sources in a directory, and of what they import outside it. */
export function importGraph(directory: string): ImportGraph {
  const names = readdirSync(join(ROOT, directory), { recursive: true, encoding: "utf8" });
  const sources = names.filter((name) => /\.(ts|mjs)$/.test(name) && !name.endsWith(".d.ts"));
  return new Map(sources.map((name) => join(directory, name)).map((file) => [file, importsOf(file)]));
}

/** The files that a file imports, each once. */
function importsOf(file: string): string[] {
  const text = readFileSync(join(ROOT, file), "utf8");
  const found = [...text.matchAll(DECLARATION)].map(([, path = ""]) => sourceOf(resolve(ROOT, dirname(file), path)));
  return [...new Set(found.filter((path) => path !== undefined).map((path) => relative(ROOT, path)))];
}

/** The source that an import's path stands for; undefined if it is not in the project. */
function sourceOf(path: string): string | undefined {
  const candidates = [path.replace(/\.js$/, ".ts"), `${path}.ts`, join(path, "index.ts"), path];
  return candidates.find((candidate) => /\.(ts|mjs)$/.test(candidate) && existsSync(candidate));
}

/** Every file that is loaded when one is, itself among them. */
export function loadedWith(file: string): ReadonlySet<string> {
  const loaded = new Set([file]);
  for (const one of loaded) for (const next of importsOf(one)) loaded.add(next);
  return loaded;
}

/** Groups of files that import each other in a circle, each sorted; Tarjan's strongly connected components. */
export function circles(graph: ImportGraph): string[][] {
  const order = new Map<string, number>();
  const lowest = new Map<string, number>();
  const path: string[] = [];
  const found: string[][] = [];
  const visit = (file: string): number => {
    const number = order.size;
    order.set(file, number);
    lowest.set(file, number);
    path.push(file);
    for (const next of graph.get(file) ?? []) {
      const reached = order.has(next) ? (path.includes(next) ? order.get(next) : undefined) : visit(next);
      lowest.set(file, Math.min(lowest.get(file) ?? number, reached ?? number));
    }
    const low = lowest.get(file) ?? number;
    if (low === number) {
      const group = path.splice(path.indexOf(file));
      if (group.length > 1 || graph.get(file)?.includes(file)) found.push(group.sort());
    }
    return low;
  };
  for (const file of graph.keys()) if (!order.has(file)) visit(file);
  return found;
}
