/** Lists the repository's files without git, which a downloaded archive lacks. */

import { readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { ROOT } from "../process.mjs";

const NOT_SOURCES = /^(\..*|node_modules|build\w*|dist|coverage|managed_components|target|__pycache__)$/;

/**
 * The source files in a directory and below it.
 * @param {string} directory From the root, as are the results.
 * @returns {string[]}
 */
export function filesBelow(directory) {
  return readdirSync(join(ROOT, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(directory, entry.name);
    if (!entry.isDirectory()) return path;
    return NOT_SOURCES.test(entry.name) ? [] : filesBelow(path);
  });
}

export const markdownFiles = () => filesBelow(".").filter((file) => file.endsWith(".md"));
