/** The build's warnings of clocks, random numbers and files. */

import { expect, test } from "vitest";
import { buildBundle } from "../../../../host/machine/bundle/build.js";
import { readsInSql } from "../../../../host/machine/bundle/reads.js";
import { Project } from "./project.js";

const PRELUDE = `import nodeCrypto, { randomUUID as newId } from "node:crypto";
  import fs, { readFileSync } from "node:fs";
  import { join, resolve } from "node:path";
  import dayjs from "dayjs"; import * as ids from "nanoid"; import { dice, shortId } from "./shared.ts";
  const PRICES = "prices.json";
  const here = import.meta.dirname;
  function unused() { return Date.now(); }`;

async function warningsOf(expression: string, sql = "", field: "message" | "subject" = "message"): Promise<string[]> {
  const project = new Project().write({
    "src/machine.ts": 'export * from "./my rules.ts";',
    "src/my rules.ts": `${PRELUDE}\nexport const run = (now, random, randomInt, directory) => (${expression});`,
    "src/1.sql": sql,
    "src/shared.ts": 'export { nanoid as shortId } from "nanoid"; export const dice = Math.random;',
    "node_modules/nanoid/package.json": "{}",
    "node_modules/nanoid/index.js": "module.exports = {};",
    "src/rates.json": "",
    "node_modules/dayjs/package.json": "{}",
    "node_modules/dayjs/index.js": "module.exports = (time = Date.now()) => time + Math.random();",
  });
  const options = { entry: project.path("src/machine.ts"), include: [project.path("src/1.sql")], external: [] };
  return (await buildBundle(options)).warnings.map((warning) => warning[field]);
}

test.each([
  ["now.$onUpdate(() => new Date)", "new Date()"],
  ['["größer 😀", Date.now, Date.now()]', "Date.now()"],
  ["globalThis.Math.random()", "Math.random()"],
  ["performance.now()", "performance.now()"],
  ["dayjs()", "dayjs()"],
  ["now.integer().defaultNow()", "defaultNow()"],
  ["newId()", "crypto.randomUUID()"],
  ["() => { newId().split(now); }", "crypto.randomUUID()"],
  ["() => { crypto.getRandomValues(now); }", "crypto.getRandomValues()"],
  ["({ at: (Date.now() / 1000) | 0 })", "Date.now()"],
  ["crypto.randomUUID()", "crypto.randomUUID()"],
  ["self.crypto.getRandomValues(now)", "crypto.getRandomValues()"],
  ["window.performance.now()", "performance.now()"],
  ['"select date ()"', "date() with the implicit time 'now'"],
  ["now.sql`date ('now')`", "SQL's 'now'"],
  ["nodeCrypto.randomBytes(8)", "crypto.randomBytes()"],
  ['() => { const { randomInt } = require("crypto"); return randomInt(6); }', "crypto.randomInt()"],
  ['async () => (await import("node:crypto"))?.["randomInt"](6)', "crypto.randomInt()"],
  ["() => { const Clock = Date, { now: read } = Clock; return read(); }", "Date.now()"],
  ["now.$defaultFn(shortId)", "nanoid()"],
  ['ids.customAlphabet("abc")(8)', "nanoid()"],
  ['"SELECT datetime( )"', "datetime() with the implicit time 'now'"],
  [`"SELECT strftime('%s')"`, "strftime() with the implicit time 'now'"],
  [`"VALUES ('" + now + "', current_date, '')"`, "CURRENT_DATE"],
  ["now.sql`CURRENT_TIMESTAMP`", "CURRENT_TIMESTAMP"],
  [`"SELECT strftime('%s', 'now')"`, "SQL's 'now'"],
  [`"SELECT datetime(coalesce(max(due), 'now'))"`, "SQL's 'now'"],
  ['"ORDER BY RANDOM()"', "SQL's random()"],
  ['readFileSync("prices.json")', "readFileSync()"],
  ["fs.promises.readFile(PRICES)", "readFile()"],
  ['fs.readdirSync(join("/etc", now))', "readdirSync()"],
  ['readFileSync(join(process.cwd(), "a"))', "process.cwd()"],
  ['resolve("drizzle")', "path.resolve()"],
])("warns of %s", async (expression, name) => {
  expect(await warningsOf(expression)).toEqual([expect.stringContaining(`src/my rules.ts:8 uses ${name}, which`)]);
});

test.each([
  "[new Date(now), new Date(now).getUTCDate(), Date.UTC(2030), dayjs(now), random(), now.random(), randomInt(6)]",
  "() => { random(); (random() + 1).toFixed(); return [\nrandom(),\n(random() * 6) | 0, -random()]; }",
  '["new Date()", `not Math.random()`, /Date.now/]',
  "{\n// Date.now() or CURRENT_TIMESTAMP\na: 1,\n/** random() */\nb: 2 }",
  '[readFileSync(join(here, "1.sql")), readFileSync(join(directory, "state")), Promise.resolve("a")]',
  "[now.string().nanoid(), now.crypto.randomUUID(), now.readFile('a'), now.performance.now()]",
  "(Date, { Math }, newId, dayjs) => { now = now.next; return [new Date(), Math.random(), newId(), dayjs(), now()]; }",
  `\`SELECT datetime(\${now}), strftime('%s', at), 'random()', :current_time -- CURRENT_TIMESTAMP\``,
  `["Invalid date ()", "Select a time (or 'now')", "Error: date ()", "date and time ()", "never call random()"]`,
  '"the field current_time is missing"',
])("is silent about %s", async (expression) => {
  expect(await warningsOf(expression)).toEqual([]);
});

test("gives the lines within a template", async () => {
  expect(await warningsOf(`\`SELECT\nCURRENT_TIMESTAMP, \${\nnow},\n  date(\n'now')\``)).toEqual([
    expect.stringContaining("rules.ts:9 uses CURRENT_TIMESTAMP"),
    expect.stringContaining("rules.ts:11 uses SQL's 'now'"),
  ]);
});

test("finds the line of each read in a seed file with 100,000 rows", () => {
  const reads = readsInSql("INSERT INTO days VALUES (CURRENT_TIMESTAMP);\n".repeat(100_000));
  expect([reads.length, reads.every(({ line }, at) => line === at + 1)]).toEqual([100_000, true]);
});

test("keeps the names for --allow, and reports an alias only where it is defined", async () => {
  const subjects = await warningsOf(`[dice(), new Date(), newId(), "date('now'), time()"]`, "", "subject");
  const inRules = ["Date", "crypto.randomUUID", "now", "now"].map((name) => `src/my rules.ts:${name}`);
  expect(subjects).toEqual(["src/shared.ts:Math.random", ...inRules]);
});

test("looks at included SQL, and follows a variable to a file that is not included", async () => {
  expect(await warningsOf('join(here, "rates.json")', "-- no random()\nat DEFAULT (unixepoch())")).toEqual([
    expect.stringMatching(/add --include .*rates\.json/),
    expect.stringContaining("src/1.sql:2 uses unixepoch()"),
  ]);
});
