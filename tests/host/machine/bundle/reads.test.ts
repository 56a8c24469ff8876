/** The build's warnings of clocks, random numbers and files. */

import { expect, test } from "vitest";
import { buildBundle } from "../../../../host/machine/bundle/build.js";
import { Project } from "./project.js";

const PRELUDE = `import nodeCrypto, { randomUUID as newId } from "node:crypto";
  import fs, { readFileSync } from "node:fs";
  import { join, resolve } from "node:path";
  import dayjs from "dayjs";
  const PRICES = "prices.json";
  const here = import.meta.dirname;
  function unused() { return Date.now(); }`;

async function warningsOf(expression: string, sql = ""): Promise<string[]> {
  const project = new Project().write({
    "src/machine.ts": 'export * from "./my rules.ts";',
    "src/my rules.ts": `${PRELUDE}\nexport const run = (now, random, randomInt, directory) => (${expression});`,
    "src/1.sql": sql,
    "src/rates.json": "",
    "node_modules/dayjs/package.json": "{}",
    "node_modules/dayjs/index.js": "module.exports = (time = Date.now()) => time + Math.random();",
  });
  const options = { entry: project.path("src/machine.ts"), include: [project.path("src/1.sql")], external: [] };
  return (await buildBundle(options)).warnings.map(({ message }) => message);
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
  ["nodeCrypto.randomBytes(8)", "crypto.randomBytes()"],
  ['() => { const { randomInt } = require("crypto"); return randomInt(6); }', "crypto.randomInt()"],
  ["now.sql`CURRENT_TIMESTAMP`", "CURRENT_TIMESTAMP"],
  [`"SELECT strftime('%s', 'now')"`, "SQL's 'now'"],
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
])("is silent about %s", async (expression) => {
  expect(await warningsOf(expression)).toEqual([]);
});

test("looks at included SQL, and follows a variable to a file that is not included", async () => {
  expect(await warningsOf('join(here, "rates.json")', "-- no random()\nat DEFAULT (unixepoch())")).toEqual([
    expect.stringMatching(/add --include .*rates\.json/),
    expect.stringContaining("src/1.sql:2 uses unixepoch()"),
  ]);
});
