/** Wraps the paragraphs of Markdown. The usual formatters would also pad the tables, whose rows are long already. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import MarkdownIt from "markdown-it";
import { ROOT } from "../process.mjs";
import { markdownFiles } from "./files.mjs";

const WIDTH = 120;
const parser = new MarkdownIt({ html: true });

/** A piece of text that is never wrapped: a word, a span of code or a link. So a search finds each on one line. */
const WORD = /(?:(`+).+?\1|\[[^\]]*\]\([^)]*\)|[^ ])+/g;
/** A word that would begin a list, a heading or another block if it stood at the start of a line. */
const BEGINS_BLOCK = /^([-+*=_#]+$|\d+[.)]$|[>|<]|~~~|```)/;

const rendered = (/** @type {string} */ text) => parser.render(text).replace(/\s+/g, " ");

/**
 * Wraps one paragraph.
 * @param {string} prefix What stands before the paragraph in its first line, such as a list's marker.
 * @param {string} paragraph
 */
function fill(prefix, paragraph) {
  /** @type {string[]} */
  const words = [];
  for (const word of paragraph.replace(/\n */g, " ").match(WORD) ?? [])
    words.push(words.length > 0 && BEGINS_BLOCK.test(word) ? `${words.pop()} ${word}` : word);
  const lines = [prefix + words.shift()];
  for (const word of words) {
    const fits = `${lines.at(-1)} ${word}`.length <= WIDTH;
    lines.push(fits ? `${lines.pop()} ${word}` : prefix.replace(/[^>]/g, " ") + word);
  }
  return lines;
}

/**
 * Fills each paragraph that has too long a line, unless it would then render differently.
 * @param {string} text
 */
export function wrap(text) {
  const lines = text.split("\n");
  const paragraphs = parser.parse(text, {}).filter((_, at, tokens) => tokens[at - 1]?.type === "paragraph_open");
  for (const { content, map } of paragraphs.reverse()) {
    const [start, end] = map ?? [0, 0];
    if (lines.slice(start, end).every((line) => line.length <= WIDTH)) continue;
    if (rendered(fill("", content).join("\n")) !== rendered(content)) continue;
    const first = lines[start] ?? "";
    const prefix = first.slice(0, first.lastIndexOf(content.split("\n")[0] ?? ""));
    lines.splice(start, end - start, ...fill(prefix, content));
  }
  return lines.join("\n");
}

/**
 * Checks all pages, or rewrites them.
 * @param {{ write: boolean }} options
 * @returns {import("../process.mjs").Outcome}
 */
export function checkMarkdown({ write }) {
  let output = "";
  for (const file of markdownFiles()) {
    const text = readFileSync(join(ROOT, file), "utf8");
    const wrapped = wrap(text);
    if (wrapped === text) continue;
    if (write) writeFileSync(join(ROOT, file), wrapped);
    else output += `${file} has prose beyond ${WIDTH} columns: run \`npm run format\`\n`;
  }
  return { status: output === "" ? 0 : 1, output };
}
