/** Everything that is generated from other sources of the project, in one go. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { abiSources, generatedFiles } from "./abi/generate.mjs";
import { buildOrThrow } from "./build.mjs";
import { commandsReference } from "./commands-reference.mjs";
import { progress, ROOT } from "./process.mjs";
import { generatedMessages } from "./proto/generate.mjs";

/**
 * @param {string} path
 * @returns {string | undefined}
 */
function contentOf(path) {
  try {
    return readFileSync(join(ROOT, path), "utf8");
  } catch {
    return undefined;
  }
}

/**
 * Writes the generated files, or compares them with what is there.
 * @param {boolean} check Compare only.
 * @returns {Promise<boolean>} False when a file compared is stale or missing.
 */
export async function generate(check) {
  if (!update([...generatedFiles(abiSources(ROOT)), ...generatedMessages(ROOT)], check)) return false;
  await buildOrThrow();
  return update([await commandsReference()], check);
}

/**
 * @param {readonly (readonly [path: string, text: string])[]} files
 * @param {boolean} check
 */
function update(files, check) {
  const stale = files.filter(([path, text]) => contentOf(path) !== text);
  for (const [path, text] of stale) {
    if (check) progress(`${path} does not agree with its sources: run \`npm run generate\``);
    else {
      mkdirSync(dirname(join(ROOT, path)), { recursive: true });
      writeFileSync(join(ROOT, path), text);
      progress(`wrote ${path}`);
    }
  }
  return !check || stale.length === 0;
}
