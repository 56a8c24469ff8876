/** The build's warnings of clocks, random numbers and files. */

import { expect, test } from "vitest";
import { buildBundle } from "../../../../host/machine/bundle/build.js";
import { Project } from "./project.js";

const PRELUDE = `import nodeCrypto, { randomUUID as newId } from "node:crypto";
  import fs, { readFileSync } from "node:fs";
  import { join, resolve } from "node:path";
  import dayjs from "dayjs"; import moment from "moment"; import { v4, v7 } from "uuid"; import * as ids from "nanoid"; import { shortId } from "./shared.ts";
  const PRICES = "prices.json";
  const here = import.meta.dirname;
  function unused() { return performance.now(); }`;

/** @param more further code of the module, in the line after the expression */
async function warningsOf(
  expression: string,
  more = "",
  uuid = "crypto.randomUUID()",
  field: "message" | "subject" = "message",
): Promise<string[]> {
  const project = new Project().write({
    "src/machine.ts": 'export * from "./my rules.ts";',
    "src/my rules.ts": `${PRELUDE}\nexport const run = (now, random, randomInt, directory) => (${expression});\n${more}`,
    "src/1.sql": "at DEFAULT (unixepoch())",
    "src/shared.ts": 'export { nanoid as shortId } from "nanoid";',
    "src/dice.ts": "export const dice = crypto.getRandomValues;",
    "src/rates.json": "",
    ...Object.fromEntries(
      ["nanoid", "dayjs", "moment", "uuid"].map((name) => [`node_modules/${name}/package.json`, "{}"]),
    ),
    "node_modules/ulid/index.js": "",
    "node_modules/@paralleldrive/cuid2/index.js": "",
    "node_modules/tokens/index.js": "exports.make = () => crypto.getRandomValues(new Uint8Array(8));",
    "node_modules/nanoid/index.js": "module.exports = {};",
    "node_modules/dayjs/index.js": "module.exports = (time = Date.now()) => time + Math.random();",
    "node_modules/uuid/index.js": `exports.v4 = () => ${uuid};`,
  });
  const options = { entry: project.path("src/machine.ts"), include: [project.path("src/1.sql")], external: ["moment"] };
  return (await buildBundle(options)).warnings.map((warning) => warning[field]);
}

test.each([
  ['["größer 😀", performance.now, performance.now()]', "performance.now()"],
  ["moment()", "moment()"],
  ["v7()", "uuid()"],
  ["() => { crypto.getRandomValues(now); }", "crypto.getRandomValues()"],
  ["self.crypto.getRandomValues(now)", "crypto.getRandomValues()"],
  ["window.performance.now()", "performance.now()"],
  ["nodeCrypto.randomBytes(8)", "crypto.randomBytes()"],
  ['() => { const { randomInt } = require("crypto"); return randomInt(6); }', "crypto.randomInt()"],
  ['async () => (await import("node:crypto"))?.["randomInt"](6)', "crypto.randomInt()"],
  ["() => { const clock = performance, { now: read } = clock; return read(); }", "performance.now()"],
  ['() => require("ulid").monotonicFactory()(now)', "ulid()"],
  ['() => require("@paralleldrive/cuid2").createId()', "createId()"],
  ["nodeCrypto.randomUUIDv7()", "crypto.randomUUIDv7()"],
  ["crypto.subtle.generateKey(now)", "crypto.generateKey()"],
  ["now.$defaultFn(shortId)", "nanoid()"],
  ['ids.customAlphabet("abc")(8)', "nanoid()"],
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
  "[new Date(), Date(), Date.now, Date.now(), Math.random(), newId(), crypto.randomUUID(), dayjs(), v4(), v4]",
  "[now.defaultNow(), now.sql`CURRENT_TIMESTAMP`, 'ORDER BY RANDOM()']",
  "{ inputs: { add: now.default(shortId), at: now.default(() => moment()) } }",
  '["performance.now()", /performance.now/]',
  '[readFileSync(join(here, "1.sql")), readFileSync(join(directory, "state")), Promise.resolve("a")]',
  "[now.string().nanoid(), now.crypto.randomUUID(), now.readFile('a'), now.performance.now()]",
  "({ performance }, moment) => { now = now.next; return [performance.now(), moment(), now()]; }",
])("is silent about %s", async (expression) => {
  expect(await warningsOf(expression)).toEqual([]);
});

test.each([
  ["export const started = Date.now();", "Date.now()"],
  ["export const column = { default: new Date(), defaultFn: () => Math.random(), id: v4 };", "new Date()"],
  ["export class Keys { static salt = newId(); own = Math.random(); }", "crypto.randomUUID()"],
  ["module.exports.salt = Math.random();", "Math.random()"],
])("warns of a call while the module loads: %s", async (code, name) => {
  const warnings = (await warningsOf("1", code)).filter((warning) => warning.includes(" uses "));
  expect(warnings).toEqual([expect.stringContaining(`:9 uses ${name}, which gives each member another value while`)]);
});

test("warns of a release of uuid that pools random bytes", async () => {
  expect(await warningsOf("v4()", "", "crypto.randomFillSync(pool)")).toEqual([expect.stringContaining("uses uuid()")]);
});

test("keeps the names for --allow, and reports an alias only where it is defined", async () => {
  const subjects = await warningsOf(
    "dice()",
    'import { dice } from "./dice.ts"; export const a = [new Date(), newId()];',
    undefined,
    "subject",
  );
  const inRules = ["Date", "crypto.randomUUID"].map((name) => `src/my rules.ts:${name}`);
  expect(subjects).toEqual(["src/dice.ts:crypto.getRandomValues", ...inRules]);
});

test("follows a variable to a file that is not included", async () => {
  expect(await warningsOf('join(here, "rates.json")')).toEqual([expect.stringMatching(/add --include .*rates\.json/)]);
});

test("warns of any package that draws random bytes", async () => {
  expect(await warningsOf('require("tokens").make()')).toEqual([
    expect.stringMatching(/^the package tokens uses getRandomValues\(\).*context\.uuid\(\).* --external tokens$/),
  ]);
});
