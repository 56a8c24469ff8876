/** The package has every file that the manual tells its users to open. */

import { execSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";
import { markdownFiles } from "../../host/tools/docs/files.mjs";
import { temporaryDirectory } from "../support/processes/harness.js";

/** The readers of these pages work in a clone, except where a path begins with node_modules. */
const FOR_CLONES = /\/(abi|boards|firmware|kubernetes|performance|pods|porting|raft|simulators)\.md$/;
/** The manual cites these as evidence, or as the place where something is defined. */
const SOURCES = /^tests\/|^(host|sim)\/.*(\.ts|\/)$/;
const SITE_FILE = "docs/site/package.json";
const PATH = /(?<![\w./-])(node_modules\/metalraft\/|(?=(?:assembly|docs|firmware|host|sim|tests)\/))([\w./-]*[\w/])/g;

function pathsOn(page: string): string[] {
  const text = readFileSync(page, "utf8");
  const links = [...text.matchAll(/\]\(([\w./-]+)[#)]/g)].map(([, link = ""]) => posix.join(page, "..", link));
  // A block is a paragraph, an item of a list, or a row of a table.
  const named = text.split(/\n(?=[\n|-])/).flatMap((block) => {
    const needsClone = FOR_CLONES.test(page) || /\b(clone|repository)\b/.test(block);
    return [...block.matchAll(PATH)].flatMap(([, prefix, path = ""]) =>
      prefix === "" && (needsClone || SOURCES.test(path)) ? [] : path,
    );
  });
  return [...links, ...named].map((path) => path.replace(/\/$/, ""));
}

/** Asks npm about a copy without scripts, because some releases of npm would build the package first. */
function packedAmong(paths: readonly string[]): string[] {
  const cwd = temporaryDirectory();
  const { files, name, version } = JSON.parse(readFileSync("package.json", "utf8"));
  for (const path of new Set(paths)) if (existsSync(path)) cpSync(path, join(cwd, path), { recursive: true });
  writeFileSync(join(cwd, "package.json"), JSON.stringify({ name, version, files }));
  const listing = execSync("npm pack --dry-run --json --offline", { cwd, encoding: "utf8" });
  const [packed] = Object.values<{ files: { path: string }[] }>(JSON.parse(listing));
  return packed?.files.map(({ path }) => path) ?? [];
}

test("the paths and links of the guides and references are in the package", { timeout: 120_000 }, () => {
  const named = markdownFiles()
    .filter((page) => /^docs\/(guide|reference)\/.*\.md$/.test(page))
    .flatMap((page) => pathsOn(page).map((path) => ({ page, path })));
  const packed = packedAmong([...named.map(({ path }) => path), SITE_FILE]);
  expect(packed).not.toContain(SITE_FILE);
  expect(packed).toContain("host/deploy/chart/files/alerts.yaml");
  expect(named.filter(({ path }) => !packed.some((file) => `${file}/`.startsWith(`${path}/`)))).toEqual([]);
});
