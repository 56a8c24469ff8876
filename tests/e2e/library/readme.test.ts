/** The programs of the README and of the page on hosts do what their comments say, with the package as it is built. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { announced, EXAMPLE_TIMEOUT, ROOT, runExample } from "../../support/processes/example.js";

it.each(["README.md", "docs/internals/hosts.md"])(
  "the program of %s runs",
  { timeout: EXAMPLE_TIMEOUT },
  async (page) => {
    const block = /```js\n([\s\S]*?)```/.exec(readFileSync(join(ROOT, page), "utf8"))?.[1]?.trim();
    if (block === undefined) throw new Error(`${page} has no block of js`);
    expect(await runExample(new Map([["example.mjs", block]]), "example.mjs")).toBe(announced(block));
  },
);
