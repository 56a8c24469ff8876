import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const read = (file: string) => readFileSync(new URL(`../../../../build/${file}`, import.meta.url), "utf8");

test.each([
  ["explorer", "preact"],
  ["explorer", "@noble/hashes"],
  ["packages", "sonic-boom"],
])("the bundle in build/%s lists %s, with its licence", (directory, name) => {
  expect(read(`${directory}/LICENCES.md`)).toContain(`## ${name} `);
  expect(JSON.parse(read(`${directory}/sbom.cdx.json`)).components).toContainEqual(expect.objectContaining({ name }));
});
