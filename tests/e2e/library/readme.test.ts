/** The programs of the README do what their comments say, with the package as it is built. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { announced, EXAMPLE_TIMEOUT, ROOT, runExample } from "../../support/processes/example.js";

it("the programs of the README run", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const blocks = [...readFileSync(join(ROOT, "README.md"), "utf8").matchAll(/```js\n(.*?)\n```/gs)];
  expect(blocks).not.toEqual([]);
  for (const [, block = ""] of blocks)
    expect(await runExample(new Map([["example.mjs", block]]), "example.mjs")).toBe(announced(block));
});
