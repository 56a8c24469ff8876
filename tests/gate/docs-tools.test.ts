/** The tools of the manual: the wrapping of prose, and the check of the site's links. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { checkLinks } from "../../host/tools/docs/links.mjs";
import { wrap } from "../../host/tools/docs/wrap.mjs";
import { temporaryDirectory } from "../support/processes/harness.js";

describe("wrapping", () => {
  const LONG = "x".repeat(115);

  it.each([
    ["a paragraph", `${LONG} one two\nthree`, `${LONG} one\ntwo three`],
    ["an item in a quote", `> - ${LONG} one`, `> - ${LONG}\n>   one`],
    ["before code", `${LONG} \`a b c\`.`, `${LONG}\n\`a b c\`.`],
    ["before a link", `${LONG} [a b](c)`, `${LONG}\n[a b](c)`],
    ["so that no list begins", `${LONG} node 1. Then`, `${LONG}\nnode 1. Then`],
  ])("breaks %s", (_, text, wrapped) => {
    expect([wrap(text), wrap(wrapped)]).toEqual([wrapped, wrapped]);
  });

  it("leaves tables, code, headings and hard breaks alone", () => {
    const line = `${LONG} one two`;
    const text = `# ${line}\n\n| a |\n|---|\n| ${line} |\n\n\`\`\`\n${line}\n\`\`\`\n\n${line}  \nthree\n`;
    expect(wrap(text)).toBe(text);
  });
});

it("the check of the site finds missing files and anchors, and resources of other hosts", () => {
  const directory = temporaryDirectory();
  const links = ["/base/#%C3%A4", "https://example.com/", "index.html#b", "main.ts", "/index.html"];
  const anchors = links.map((link) => `<a href="${link}">`).join("");
  writeFileSync(join(directory, "index.html"), `<h1 id="ä">${anchors}<script async src="//example.com/a.js">`);
  expect(checkLinks(directory, "/base/").errors).toEqual([
    "index.html: index.html#b: no such anchor",
    "index.html: main.ts: no such file",
    "index.html: /index.html: no such file",
    "index.html: //example.com/a.js: it is loaded from another host",
  ]);
});
