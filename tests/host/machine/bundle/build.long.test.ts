/** `metalraft bundle`. */

import { execFileSync, execSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readBundle, writeBundle } from "../../../../host/machine/bundle/format.js";
import { snippet } from "../../../e2e/guide/snippets.js";
import { ROOT } from "../../../support/processes/example.js";
import { MAIN } from "../../../support/processes/harness.js";
import { listSource, Project } from "./project.js";

const APPLICATION = {
  "src/machine.ts": `import { rate } from "rates";
    import clock, { tick } from "clock";
    import { greeting } from "./texts/greeting.js";
    ${listSource("greeting + rate + clock.tick + tick")}`,
  "src/texts/greeting.ts": `import { readFile } from "node:fs/promises";
    export const greeting: string = await readFile(new URL("../../words/größe.txt", import.meta.url), "utf8");`,
  "words/größe.txt": "hello",
  "node_modules/rates/index.js": "exports.rate = 1;",
  "node_modules/rates/package.json": "{}",
  "node_modules/clock/index.js": "exports.tick = 2;",
  "node_modules/clock/package.json": '{ "gypfile": true }',
};

it("pins modules, packages and files, and leaves native packages to the application", async () => {
  const [project, other] = [new Project().write(APPLICATION), new Project().write(APPLICATION)];
  const { digest } = await project.build("dist/machine", "--include", "words");
  const { stdout } = await other.run("bundle", "src/machine.ts", "--out", "elsewhere", "--include", "./words/");
  expect(stdout).toContain(`bundle ${digest} in elsewhere`);
  expect(stdout).toContain("not pinned: Node, clock, metalraft\n");

  other.write({ "words/größe.txt": "hi", "node_modules/rates/index.js": "exports.rate = 3;" });
  const { machine } = await other.build("elsewhere", "--include", "words");
  const state = { items: [] };
  machine.commands["add"]?.(state, undefined, undefined as never);
  expect(state.items).toEqual(["hi322"]);
});

it.skipIf(process.platform === "win32")("follows the umask, while a member's copy is private", async () => {
  const project = new Project().write(APPLICATION);
  const modeOf = (name: string) => statSync(project.path(name)).mode & 0o777;
  const modesIn = (directory: string) => {
    const names = [".", ...readdirSync(project.path(directory), { recursive: true, encoding: "utf8" })];
    return new Set(names.map((name) => modeOf(join(directory, name))));
  };
  const { bundle } = await project.build("dist/machine", "--include", "words");
  expect(modesIn("dist")).toEqual(modesIn("words"));
  await writeBundle(project.path("kept"), await readBundle(bundle));
  expect([modeOf("kept"), modeOf("kept/machine.cjs")]).toEqual([0o700, 0o600]);
});

it.each([
  ["a syntax error", "export const = 1", /cannot be bundled:\nsrc\/machine.ts:1: Expected/],
  ["a missing package", 'import "absent"', /Could not resolve "absent".*--external NAME/s],
  ["no machine", "export const a = 1", /it exports no machine/],
  ["a file that is not included", APPLICATION["src/texts/greeting.ts"], /ENOENT.*--include/],
  ["a start of a replica", 'import { startReplica } from "metalraft"; startReplica()', /module of its own/],
  ["a module that ends its process", "process.exit(3)", /ends its process with status 3/],
  [
    "a worker thread that fails",
    `import { Worker } from "node:worker_threads";
    new Worker("throw new Error('late')", { eval: true, execArgv: [] }).unref(); ${listSource("1")}`,
    /does not run as a bundle: late/,
  ],
])("refuses %s, and keeps the earlier bundle", async (_, source, message) => {
  const project = new Project().write({ "src/machine.ts": listSource("1") });
  await project.build("dist/machine");
  const before = readFileSync(project.path("dist/machine/bundle.json"), "utf8");
  const ran = await project
    .write({ "src/machine.ts": source })
    .run("bundle", "src/machine.ts", "--out", "dist/machine");
  expect(ran).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
  expect(readFileSync(project.path("dist/machine/bundle.json"), "utf8")).toBe(before);
  expect(readdirSync(project.path("dist"))).toEqual(["machine"]);
});

it("replaces no other directory, keeps stray files, and survives Git's conversion of line ends", async () => {
  const project = new Project().write({ "src/machine.ts": listSource("1"), "out/.gitkeep": "" });
  const refused = await project.run("bundle", "src/machine.ts", "--out", "src");
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("no part of a bundle") });
  await project.build("out");
  const { digest } = await project.write({ "out/README.md": "", "out/files/stale": "" }).build("out");
  const names = [".gitattributes", ".gitkeep", "README.md", "bundle.json", "machine.cjs", "machine.cjs.map"];
  expect(readdirSync(project.path("out")).sort()).toEqual(names);

  const git = (...words: string[]) =>
    execFileSync("git", ["-c", "core.autocrlf=true", ...words], { cwd: project.directory, stdio: "pipe" });
  git("init");
  git("add", "out");
  git("checkout-index", "--all", "--prefix=clone/");
  expect(await readBundle(project.path("clone/out"))).toMatchObject({ digest });
  project.write({ "out/machine.cjs": readFileSync(project.path("out/machine.cjs"), "utf8").replaceAll("\n", "\r\n") });
  await expect(readBundle(project.path("out"))).rejects.toThrow(/line ends.*gitattributes/);
});

it("warns of what a digest cannot pin, and each warning can be silenced", async () => {
  const project = new Project().write({
    "src/machine.ts": `import { createRequire } from "node:module";
      import { inWords } from "dates";
      import { font } from "fonts";
      import { one } from "harmless";
      // process.env.IN_A_COMMENT
      export class SoldOut extends Error {}
      export const load = createRequire(import.meta.url);
      export const options = { migrationsFolder: "./drizzle" };
      ${listSource('inWords() + font() + one + process.env.PRICE + new URL("prices", import.meta.url)')}`,
    "src/prices": "",
    "scripts/1.mjs": 'import "dates";',
    "node_modules/dates/index.js": 'exports.inWords = require("locales").load;',
    "node_modules/locales/index.js": "exports.load = (name) => require(name);",
    "node_modules/fonts/index.js": "exports.font = () => __dirname;",
    "node_modules/harmless/index.js": `try { require("optional"); } catch {}
      exports.one = typeof require + process.env.NODE_ENV + require("node:os").EOL;`,
  });
  for (const name of ["dates", "locales", "fonts", "harmless"])
    project.write({ [`node_modules/${name}/package.json`]: "{}" });
  mkdirSync(project.path("empty"));
  const build = (...flags: string[]) =>
    project.run("bundle", "src/machine.ts", "--out", "out", "--include", "scripts", "--include", "empty", ...flags);
  const { code, stderr } = await build();
  expect(code).toBe(0);
  expect(stderr.trim().split("\n")).toEqual(
    [
      /empty is empty/,
      /error class SoldOut/,
      /add --include src.prices/,
      /migrations from the working directory/,
      /reads process.env.PRICE/,
      /through createRequire/,
      /dates loads modules by computed names.*--external dates/,
      /fonts uses files in its own directory.*--external fonts/,
      /scripts.1.mjs imports "dates"/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
  const allowed = [...stderr.matchAll(/--allow \S+$/gm)].flatMap(([flag]) => flag.split(" "));
  expect(await build(...allowed)).toMatchObject({ code: 0, stderr: "" });
});

it("leaves pino outside if its transport fails inside, and says so", async () => {
  const source = `import pino from "pino"; pino({ transport: { target: "pino/file" } }); ${listSource("1")}`;
  const project = new Project().write({ "src/machine.ts": source });
  symlinkSync(join(ROOT, "node_modules/pino"), project.path("node_modules/pino"));
  expect(await project.run("bundle", "src/machine.ts", "--out", "out")).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^metalraft: warning: the check passed only .* --external pino\..*\n$/),
    stdout: expect.stringContaining("not pinned: Node, metalraft, pino\n"),
  });
});

it("computes what the sources compute, with a data directory outside the project", async () => {
  const exports = { ".": { import: "./index.mjs", require: "./index.cjs" }, "./*": { import: "./parts/*.mjs" } };
  const project = new Project().write({
    "package.json": JSON.stringify({ type: "module", imports: { "#zones": "zones", "#own/*": "./src/*.js" } }),
    "node_modules/zones/package.json": JSON.stringify({ exports }),
    "node_modules/zones/index.mjs": 'export const settings = { zone: "unset" };',
    "node_modules/zones/index.cjs": 'exports.settings = { zone: "required" };',
    "node_modules/zones/parts/late.mjs": 'export default await "awaited";',
    "shared/1.txt": "linked",
    "src/texts.js": `import { readFileSync } from "node:fs";
      import { createRequire } from "node:module";
      import { settings } from "#zones";
      import late from "zones/late";
      export const texts = () => [
        settings.zone,
        late,
        createRequire(import.meta.url)("zones").settings.zone,
        readFileSync(\`\${import.meta.dirname}/../words/1.txt\`, "utf8"),
        readFileSync(new URL(import.meta.resolve("../words/1.txt")), "utf8"),
        import.meta.resolve("zones").split("/").pop(),
      ];`,
    "src/machine.js": `import { texts } from "#own/texts"; ${listSource("...texts()")}`,
    "main.js": `import { startReplica } from "metalraft/replica";
      import { settings } from "zones";
      import { list } from "./src/machine.js";
      settings.zone = "set";
      const replica = await startReplica(list, JSON.parse(process.argv[2]));
      await replica.commands.add();
      console.log(await replica.queries.all());
      await replica.stop();`,
  });
  symlinkSync(project.path("shared"), project.path("words"));
  const built = await project.run(
    "bundle",
    "src/machine.js",
    "--out",
    "out",
    "--include",
    "words",
    "--external",
    "zones",
  );
  expect(built).toMatchObject({ code: 0 });
  for (const options of [{}, { bundle: "out", data: new Project().path("data") }])
    expect(project.node("main.js", JSON.stringify(options))).toBe("set,awaited,required,linked,linked,index.mjs");
});

it("the reference's machine builds without a warning, and its server logs and sets the price", async () => {
  const block = (phrase: string) => snippet("reference/changing/bundles", phrase);
  const start = `import { startReplica } from "metalraft/replica";
    import { library } from "./machine.js";
    const replica = await startReplica(library, { bundle: "out" });
    const log = console;`;
  const end = "await replica.commands.setDailyCents(120); await replica.commands.lend(2); await replica.stop();";
  const project = new Project().write({
    "machine.js": block("MAX_DAYS"),
    "main.js": `${start}\n${block('on("change"')}\n${end}`,
  });
  expect(await project.run("bundle", "machine.js", "--out", "out")).toMatchObject({ code: 0, stderr: "" });
  expect(project.node("main.js")).toMatch(/command: 'lend', result: 240/);
});

it.each([
  ['throw new Error("no driver", { cause: "Could not locate the bindings file" })', 0, "opened here (no driver: Could"],
  ['require("node:fs").statSync("key")', 0, "opened here (ENOENT"],
  ['if (!process.env.DB_KEY) throw new Error("DB_KEY is not set")', 0, "opened here (DB_KEY"],
  ['const { DB_KEY } = process.env; if (!DB_KEY) throw new Error("no key")', 0, "(no key; unset: DB_KEY)"],
  ['Buffer.from(env["db_" + "key"], "hex")', 0, "Received undefined; unset: db_key)"],
  ['if (!("DB_KEY" in process.env)) throw new Error("no key")', 0, "unset: DB_KEY)"],
  ['if (!{ ...process.env }.DB_KEY) throw new Error("set DB_KEY")', 0, "unset: DB_KEY)"],
  ['if (!structuredClone(process.env).DB_KEY) throw new Error("set DB_KEY")', 0, "unset: DB_KEY)"],
  ['process.env.DB_KEY = "a"; if (process.env.DB_KEY) throw new Error("DB_KEY is short")', 1, "fails: DB_KEY is"],
  ["process.env.DB_KEY ?? Math.rnd()", 1, "fails: Math.rnd is not a function"],
  ['if (process.env.DB_KEY?.length !== 64) throw new Error("bad key")', 0, "(bad key; unset: DB_KEY)"],
  ["new URL(process.env.DB_KEY)", 0, "unset: DB_KEY)"],
  ['if (process.env.DB_KEY?.length !== 64) throw new Error("bad settings")', 0, "(bad settings; unset: DB_KEY)"],
  ['({ production: "a" })[process.env.NODE_ENV].trim()', 0, "unset: NODE_ENV)"],
  ['if (!process.env.NODE_ENV) Buffer.alloc(1); Buffer.alloc("5")', 1, 'fails: The "size" argument'],
  ["process.exit(7)", 0, "opened here (the process ends"],
  ["new Databse()", 1, "opening the database fails: Databse is not defined"],
  [`throw new Error('near "PRAGM": syntax error')`, 1, "opening the database fails: near"],
])("forgives only a missing driver, file or variable when it opens the database: %s", async (open, code, message) => {
  vi.stubEnv("NODE_ENV", undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  const project = new Project().write({
    "src/machine.ts": `import { defineDurableMachine, sqliteStore } from "metalraft/replica";
      import { env } from "node:process";
      const store = sqliteStore(() => { ${open}; });
      export const jobs = defineDurableMachine({ name: "jobs", ...store, initial() {}, commands: { run() {} } });`,
  });
  const build = (...flags: string[]) => project.run("bundle", "src/machine.ts", "--out", "out", ...flags);
  expect(await build()).toMatchObject({ code, stderr: expect.stringContaining(message) });
  expect(
    await build(
      "--no-initial",
      ...["DB_KEY", "db_key", "NODE_ENV", "src/machine.ts"].flatMap((name) => ["--allow", name]),
    ),
  ).toMatchObject({ code: 0, stderr: "" });
});

it("builds with piped output and an esbuild that is a symbolic link, as under pnpm", () => {
  const project = new Project().write({
    "src/machine.ts": listSource("1"),
    "store/node_modules/esbuild/index.js": 'module.exports = require("beside");',
    "store/node_modules/beside/index.js": `module.exports = require(${JSON.stringify(join(ROOT, "node_modules/esbuild"))});`,
  });
  symlinkSync(project.path("store/node_modules/esbuild"), project.path("node_modules/esbuild"));
  const line = `"${process.execPath}" "${MAIN}" bundle src/machine.ts --out out 2>&1 | cat`;
  expect(execSync(line, { cwd: project.directory, encoding: "utf8" })).toContain('of machine "list"');
});
