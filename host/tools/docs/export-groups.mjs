/** The groups of the exports. The tables of one page of the manual decide them, for the API pages and the tests too. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../process.mjs";

export const GROUPS_PAGE = "docs/reference/stability.md";
export const ADVANCED = "Advanced";

/** @typedef {{ group: string, entry: string, name: string }} ListedExport */

/**
 * Reads the exports from the manual's page. Each group has a heading there, and each row of its table has a topic, an
 * entry point and names.
 * @returns {ListedExport[]}
 */
export function listedExports() {
  const [, ...sections] = readFileSync(join(ROOT, GROUPS_PAGE), "utf8").split(/^### /m);
  return sections.flatMap((section) => {
    const group = section.slice(0, section.indexOf("\n"));
    return [...section.matchAll(/\| `(metalraft[\w/]*)` \| (.+) \|$/gm)].flatMap(([, entry = "", names = ""]) =>
      (names.match(/\w+/g) ?? []).map((name) => ({ group, entry, name })),
    );
  });
}

/**
 * The group of an export. The page lists a name of `metalraft/replica` once, although `metalraft` and
 * `metalraft/client` may export it too.
 * @param {readonly ListedExport[]} listed
 * @param {string} entry
 * @param {string} name
 */
export function groupOf(listed, entry, name) {
  const entries = ["metalraft", "metalraft/client"].includes(entry) ? [entry, "metalraft/replica"] : [entry];
  return listed.find((each) => each.name === name && entries.includes(each.entry))?.group;
}
