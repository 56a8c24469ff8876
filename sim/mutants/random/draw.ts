/** Draws mutants at random. The commit decides which, so nobody can choose them. */

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { mutate, type Site, type StrykerMutant, sitesOf } from "./sites.js";

const DIRECTORIES = ["host/replica", "host/member", "host/machine/sqlite", "host/storage"];

/** Returns Stryker's mutants of a file. */
export type Stryker = (file: string, source: string) => Promise<readonly StrykerMutant[]>;

export interface Draw {
  /** The number of sites that could be drawn. */
  readonly pool: number;
  /** The number of mutants that were drawn, and left out because they do not compile. */
  readonly rejected: number;
  readonly sites: readonly Site[];
}

/** Returns a function that checks the types of a mutant's file. A name that the mutant leaves unused is no error. */
function typeChecker(root: string, files: readonly string[]): (site: Site) => boolean {
  const { config } = ts.readConfigFile(join(root, "tsconfig.json"), ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, root);
  let current: Site | undefined;
  const siteIn = (path: string) => (current !== undefined && join(root, current.file) === path ? current : undefined);
  const service = ts.createLanguageService({
    ...ts.sys,
    useCaseSensitiveFileNames: () => true,
    getCurrentDirectory: () => root,
    getCompilationSettings: () => ({ ...options, noUnusedLocals: false, noUnusedParameters: false }),
    getDefaultLibFileName: ts.getDefaultLibFilePath,
    getScriptFileNames: () => files.map((file) => join(root, file)),
    getScriptVersion: (path) => siteIn(path)?.name ?? "",
    getScriptSnapshot: (path) => {
      const source = ts.sys.readFile(path) ?? "";
      const site = siteIn(path);
      return ts.ScriptSnapshot.fromString(site === undefined ? source : mutate(source, site));
    },
  });
  return (site) => {
    current = site;
    const path = join(root, site.file);
    return service.getSyntacticDiagnostics(path).length + service.getSemanticDiagnostics(path).length === 0;
  };
}

/** Shuffles the sites by the hash of the commit and their name, so that each is equally likely to come first. */
export function shuffled(sites: readonly Site[], commit: string): Site[] {
  const keyed = sites.map((site) => ({ site, key: createHash("sha256").update(`${commit} ${site.name}`).digest() }));
  return keyed.sort((one, other) => one.key.compare(other.key)).map(({ site }) => site);
}

export async function draw(root: string, commit: string, count: number, stryker: Stryker): Promise<Draw> {
  const files = DIRECTORIES.flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true, encoding: "utf8" }).map((name) => `${directory}/${name}`),
  ).filter((file) => file.endsWith(".ts"));
  const pool: Site[] = [];
  for (const file of files) {
    const source = readFileSync(join(root, file), "utf8");
    pool.push(...sitesOf(file, source, await stryker(file, source)));
  }
  const compiles = typeChecker(root, files);
  const sites: Site[] = [];
  let rejected = 0;
  for (const site of shuffled(pool, commit)) {
    if (sites.length === count) break;
    if (compiles(site)) sites.push(site);
    else rejected++;
  }
  return { pool: pool.length, rejected, sites };
}
