/** Released exports and metrics stay, and the manual has every metric and standing. */

import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { STANDINGS } from "../../host/replica/standing.js";
import { MISSING_HINT, releasedNames, without } from "../../host/tools/release/released-names.mjs";
import { exportNames, metricNames } from "../../host/tools/release/runtime-names.js";

const metrics = await metricNames();

/** The names in the first column of a reference page's table. */
function documented(page: string, column: string): string[] {
  const blocks = readFileSync(`docs/reference/${page}.md`, "utf8").split("\n\n");
  const rows = blocks.filter((block) => block.startsWith(`| ${column} `)).flatMap((table) => table.split("\n"));
  return rows.flatMap((row) => row.split("|")[1]?.match(/(?<=`)[\w-]+/g) ?? []);
}

// tests/e2e/released/names.test.ts also checks the names that take seconds to list.
it("every released export and metric still exists", async () => {
  const released = releasedNames(".").filter((name) => /^(entry|export|browser|member|metric)\b/.test(name));
  expect(released).toContain("export metalraft/replica: startReplica");
  expect(without(released, [...(await exportNames(".")), ...metrics]), MISSING_HINT).toEqual([]);
});

it("the reference has every metric", () => {
  const listed = ["http", "replica-admin"].flatMap((page) => documented(page, "metric"));
  const names = metrics.map((name) => name.replace("metric: ", ""));
  expect(without(names, listed), "add each in full to docs/reference/replica-admin.md or http.md").toEqual([]);
});

it("docs/reference/replicas.md has every standing, in the order of precedence", () => {
  expect(documented("replicas", "standing")).toEqual(STANDINGS);
});
