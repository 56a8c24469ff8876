/** Packs this package again, from a clone or from an installation. A project cannot get it from a registry. */

import { exec } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { copyTree } from "../../base/file-tree.js";
import { reasonOf } from "../../base/fs-errors.js";
import { makeTemporaryDirectory, removeTemporary } from "../process/temporary-directory.js";

/** npm packs these although `files` does not list them. */
const ALWAYS_PACKED = ["README.md", "LICENSE"];

/**
 * Packs a copy without `scripts`, because npm 10 runs `prepare` in spite of `--ignore-scripts`.
 * @returns the archive. Its name has a hash, or npm could install another build of this version from its cache.
 */
export async function packCopy(root: string): Promise<{ name: string; bytes: Uint8Array }> {
  const manifest: { version: string; files: string[] } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const copy = makeTemporaryDirectory("init");
  try {
    for (const path of pathsOf([...ALWAYS_PACKED, ...manifest.files]).filter((each) => existsSync(join(root, each))))
      copyTree(join(root, path), join(copy, path), (each) => basename(each) !== "node_modules");
    writeFileSync(join(copy, "package.json"), JSON.stringify({ ...manifest, scripts: undefined }, undefined, 2));
    // On Windows, npm is a script that only a shell can start.
    const command = "npm pack . --pack-destination . --loglevel=error --no-update-notifier";
    await promisify(exec)(command, { cwd: copy }).catch((error: unknown) => {
      throw new Error(`cannot pack MetalRaft: check that npm is installed and works. ${reasonOf(error).trim()}`);
    });
    const bytes = readFileSync(join(copy, `metalraft-${manifest.version}.tgz`));
    const hash = createHash("sha256").update(bytes).digest("hex").slice(0, 8);
    return { name: `metalraft-${manifest.version}-${hash}.tgz`, bytes };
  } finally {
    removeTemporary(copy);
  }
}

/** The files and directories that hold everything which the patterns can match. npm then applies the patterns. */
function pathsOf(patterns: readonly string[]): string[] {
  const paths = patterns.filter((each) => !each.startsWith("!")).map((each) => each.replace(/\/[^/]*[*{].*/, ""));
  return [...new Set(paths)].filter((path) => !paths.some((other) => path.startsWith(`${other}/`)));
}
