/** The example with Drizzle, from version 1 to version 2 by `previous`: with each mistake that `strict` guards against, and then correctly. */

import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { snippet } from "../e2e/guide/snippets.js";
import { ROOT } from "../support/processes/example.js";
import { eventually, runProcess } from "../support/processes/harness.js";
import { Auction } from "./auction.js";
import { run } from "./programs.js";

/** The flags of the reference's command. */
const FREEZE =
  /^npx esbuild (.*) &&/.exec(snippet("reference/changing/previous", "npx esbuild"))?.[1]?.split(" ") ?? [];

it("three processes gain a column one by one, after three mistakes have been stopped", async () => {
  const cluster = await Auction.create();
  const { directory } = cluster;
  cluster.edit("main.ts", ', bundle: "dist/machine"', "");
  cluster.edit("machine.ts", "initial: upgrade,", "strict: true,\ninitial: upgrade,");
  const addReserve = cluster.removeReserve();
  cluster.compile();
  cluster.launch(1, 2, 3);
  expect(await cluster.type(1, "open lamp")).toBe("1");
  await cluster.type(3, "lots");
  await run(directory, join(ROOT, "node_modules/.bin/esbuild"), FREEZE);
  cpSync(join(directory, "migrations"), join(directory, "v1/migrations"), { recursive: true });
  addReserve();
  cluster.edit("machine.ts", /^/, 'import { auction as previous } from "./v1/machine.js";\n');
  cluster.edit("machine.ts", "strict: true,", "previous,\nstrict: true,");
  cluster.compile();

  // In a process of its own, which imports the machine anew.
  const inspect = () => runProcess(["inspect", "data/auction-3", "--machine", "machine.mjs"], { cwd: directory });
  const roll = (...ids: number[]) => cluster.roll("SIGTERM", ...ids);

  // Version 1 runs the migrations of version 2.
  await cluster.end(3, "SIGTERM");
  let undo = cluster.edit("v1/machine.js", '"../migrations"', '"../../migrations"');
  expect(await inspect()).toMatchObject({ code: 1, stderr: expect.stringContaining("makes the column lots.reserve") });
  cluster.launch(3);
  await cluster.await(3, "ready", /the column lots.reserve/);
  await cluster.end(3, "SIGTERM");
  undo();

  // Version 1 has another default, which changes a row and no outcome.
  undo = cluster.edit("v1/machine.js", 'default("open")', 'default("draft")');
  expect(await cluster.type(1, "open clock")).toBe("2");
  cluster.launch(3);
  await cluster.await(3, "ready", /not the deployed program/);
  expect(cluster.log(3)).toContain("its state differs");
  await cluster.end(3, "SIGTERM");
  undo();
  await roll(3);

  // The migration leaves out the column.
  await cluster.end(3, "SIGTERM");
  undo = cluster.edit("machine.mjs", /migrate: .*/, "migrate() {},");
  const gap = expect.stringContaining("leaves out the column lots.reserve");
  expect(await inspect()).toMatchObject({ code: 1, stderr: gap });
  const restoreStrict = cluster.edit("machine.mjs", "strict: true,", "");
  expect(await inspect()).toMatchObject({ code: 1, stderr: gap });
  restoreStrict();
  await roll(3, 2, 1);
  const hasFailed = () => /migration-failed.*lots.reserve/.test(cluster.log(1, 2, 3)) || undefined;
  await eventually("the failed rehearsal", hasFailed, { timeout: 90_000 });
  await cluster.end(3, "SIGTERM");
  undo();

  expect(await inspect()).toMatchObject({ code: 0, stderr: "" });
  await roll(3);
  expect(await cluster.type(3, "open desk")).toBe("3");
  await roll(2, 1);
  await cluster.await(1, "lots", /reserve/);
  await cluster.type(1, "open vase");
  const rows = ["lamp", "clock", "desk", "vase"].map((title, at) => ({
    id: at + 1,
    title,
    status: "open",
    reserve: at < 3 ? 0 : 10,
  }));
  for (const id of [1, 2, 3]) {
    expect(JSON.parse(await cluster.type(id, "lots"))).toEqual(rows);
  }
  expect(cluster.log(1, 2)).not.toMatch(/schema-differs|digest-|previous-differs/);
});
