/** Reads the fenced blocks of the README and the guide. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/processes/example.js";

/** A line of a console block, and the output that the page shows below it. */
export interface Command {
  readonly line: string;
  readonly shown: readonly string[];
}

/**
 * @param page the name of a page of the guide, "reference/NAME", or "README"
 * @param phrase occurs in exactly one block of the page
 */
export function snippet(page: string, phrase: string): string {
  const file = page === "README" ? "README.md" : `docs/${page.includes("/") ? "" : "guide/"}${page}.md`;
  const blocks = [...readFileSync(join(ROOT, file), "utf8").matchAll(/^( *)```\w*\n(.*?)^\1```/gms)]
    .map(([, indent, text = ""]) => text.replace(new RegExp(`^${indent}`, "gm"), ""))
    .filter((text) => text.includes(phrase));
  const [block] = blocks;
  if (block === undefined || blocks.length > 1) throw new Error(`${file} has ${blocks.length} blocks with "${phrase}"`);
  return block;
}

/** The commands of a console block. */
export function commands(page: string, phrase: string): Command[] {
  const parts = snippet(page, phrase).replaceAll("\\\n", "").split(/^\$ /m).slice(1);
  return parts.map((part) => {
    const [line = "", ...shown] = part.trimEnd().split("\n");
    return { line, shown };
  });
}

/** Output without the parts that differ from run to run: numbers, and the widths of columns. */
export function shapeOf(output: string): string {
  return output.replace(/\d+/g, "0").replace(/ +/g, " ").replace(/ $/gm, "");
}
