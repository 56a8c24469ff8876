/** The manual's table of tools, and the run that shows that each row works. A run takes its settings from its row. */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { expect, onTestFinished } from "vitest";
import { ROOT } from "../../support/processes/example.js";
import { type CliProcess, eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { APPLICATION, resultsAfter } from "./application.js";
import { installed, NODE_24, Project } from "./project.js";

export interface Row {
  readonly tool: string;
  /** The code spans of the row's last column. */
  readonly settings: readonly string[];
}

type Run = (project: Project, settings: readonly string[]) => Promise<void>;

const PAGE = readFileSync(join(ROOT, "docs/reference/replicas.md"), "utf8");
const [, TABLE = ""] = /^\| tool \| works \|.*\n.*\n((?:\|.*\n)+)/m.exec(PAGE) ?? [];

/** All rows except those that say "no". */
export const ROWS: readonly Row[] = TABLE.trimEnd()
  .split("\n")
  .map((line) => line.split("|").map((cell) => cell.trim()))
  .filter(([, , works]) => works !== "no")
  .map(([, tool = "", , how = ""]) => ({ tool, settings: how.split("`").filter((_, at) => at % 2 === 1) }));

export const isForCi = ({ tool }: Row) => /^(Jest|webpack)/.test(tool);

const MAIN = 'import { run } from "./app.js"; run();';
/** It stays up with its directory open, and stops as the guide shows. nodemon sends its signal twice. */
const SERVICE = `import { run, start } from "./app.js";
  await run();
  const replica = await start();
  const { writeSync } = await import("node:fs");
  for (const signal of ["SIGINT", "SIGTERM"])
    process.on(signal, () => replica.stop().then(() => (writeSync(1, "stopped\\n"), process.exit())));
  setInterval(() => {}, 1000);
  console.log("serving");`;
/** It compiles only if each entry has its types: an untyped module would have any export. */
const TYPED_MAIN = `${["", "/replica", "/client", "/server", "/sim"]
  .map((entry) => `// @ts-expect-error\nimport type { Missing${entry.slice(1)} } from "metalraft${entry}";`)
  .join("\n")}
  import type { shippedCore } from "metalraft";
  import type { connect } from "metalraft/client";
  import type { startServer } from "metalraft/server";
  import type { simulate } from "metalraft/sim";
  import { defineMachine } from "metalraft/replica";
  defineMachine({ name: "typed", initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } });
  ${MAIN}`;
const SLOW = { timeout: 300_000 };

/** Two tests that run the application: with the real clock, and under fake timers. */
function tests(imports: string, fake: string, restore: string): string {
  return `${imports}
    import { run } from "./app.js";
    it("runs", run);
    it("runs under fake timers", async () => { ${fake}; await run(); ${restore}; });`;
}

function commonJs(source: string): string {
  return transformSync(source, { format: "cjs" }).code;
}

const JEST_TESTS = tests("", "jest.useFakeTimers({ advanceTimers: true })", "jest.useRealTimers()");

/** Both rows of Jest have the settings of the first. */
async function runJest(project: Project, node: string, runs = 2): Promise<void> {
  const [variable = "", option] = ROWS.find(({ tool }) => tool.startsWith("Jest"))?.settings ?? [];
  const [name = "", value = ""] = variable.split("=");
  const config = `module.exports = { ${option}, transform: {}, testTimeout: ${SLOW.timeout}, watchman: false };`;
  writeFileSync(join(project.directory, "jest.config.cjs"), config);
  await project.run([installed("jest/bin/jest.js")], { node, env: { [name]: value } });
  expect(project.results).toBe(resultsAfter(runs));
}

/** Runs Vitest once for each value of a flag. */
function vitestWith(flag: string): Run {
  return async (project, settings) => {
    const values = settings.filter((setting) => /^[\w-]+$/.test(setting));
    const fakes = tests(
      'import { it, vi } from "vitest";',
      'vi.useFakeTimers({ toFake: ["Date"] })',
      "vi.useRealTimers()",
    );
    project.write({
      "app.test.js": fakes,
      "vitest.config.js": `export default { test: { testTimeout: ${SLOW.timeout} } };`,
    });
    expect(values.length).toBeGreaterThan(1);
    for (const value of values) await project.run([installed("vitest/vitest.mjs"), "run", flag, value]);
    expect(project.results).toBe(resultsAfter(2 * values.length));
  };
}

/** Runs a bundle from the project's directory `out`, where no package is installed. */
async function runBundle(project: Project, file: string): Promise<void> {
  const elsewhere = new Project(temporaryDirectory());
  cpSync(join(project.directory, "out"), elsewhere.directory, { recursive: true });
  await elsewhere.run([file], { node: process.execPath });
  expect(elsewhere.results).toBe(resultsAfter(1));
}

/** Compiles and runs the application with each `"module": "..."` among the settings. */
function typeScriptAs(type: string): Run {
  return async (project, settings) => {
    const options = settings.map((setting) => JSON.parse(`{ ${setting} }`));
    const modules = options.filter((option) => "module" in option);
    const common = {
      strict: true,
      skipLibCheck: true,
      allowJs: true,
      target: "es2022",
      outDir: "out",
      types: ["node"],
    };
    expect(modules).not.toEqual([]);
    for (const module of modules) {
      const tsconfig = JSON.stringify({
        compilerOptions: Object.assign({}, common, ...options, module),
        files: ["main.ts"],
      });
      project.write({ "package.json": JSON.stringify({ type }), "main.ts": TYPED_MAIN, "tsconfig.json": tsconfig });
      await project.run([installed("typescript/bin/tsc")]);
      await project.run(["out/main.js"]);
    }
    expect(project.results).toBe(resultsAfter(modules.length));
  };
}

/** Expects that a tool starts the service, and on request stops it cleanly and starts it again. */
async function expectRestart(project: Project, tool: CliProcess, restart: () => unknown): Promise<void> {
  // A kill would leave the service running.
  onTestFinished(async () => {
    tool.kill("SIGINT");
    await tool.ended;
  });
  const events = (): string[] => tool.stdout.match(/^(serving|stopped)$/gm) ?? [];
  await eventually("the start", () => events()[0], SLOW);
  await restart();
  await eventually("the restart", () => events().lastIndexOf("serving") || undefined, SLOW);
  expect([events(), project.results]).toEqual([["serving", "stopped", "serving"], resultsAfter(2)]);
}

export const RUNS: Readonly<Record<string, Run>> = {
  "Jest with ES modules": (project) => {
    project.write({ "app.test.js": `import { jest } from "@jest/globals"; ${JEST_TESTS}` });
    return runJest(project, process.execPath);
  },
  "Jest with CommonJS": async (project) => {
    project.write({ "package.json": "{}", "app.js": commonJs(APPLICATION), "app.test.js": commonJs(JEST_TESTS) });
    await runJest(project, NODE_24);
    const test = 'it("runs", async () => (await import("./app.mjs")).run());';
    project.write({ "package.json": "{}", "app.mjs": APPLICATION, "app.test.js": test });
    await runJest(project, process.execPath, 3);
  },
  "Vitest's pools": vitestWith("--pool"),
  "Vitest's environments": vitestWith("--environment"),
  "`node --test`": async (project) => {
    const imports = 'import { it, mock } from "node:test";';
    project.write({ "app.test.js": tests(imports, 'mock.timers.enable({ apis: ["Date"] })', "mock.timers.reset()") });
    await project.run(["--test"]);
    expect(project.results).toBe(resultsAfter(2));
  },
  Mocha: async (project, [fake = ""]) => {
    project.write({ "app.test.js": tests('import sinon from "sinon";', fake, "sinon.restore()") });
    await project.run([installed("mocha/bin/mocha.js"), "--timeout", `${SLOW.timeout}`, "app.test.js"]);
    expect(project.results).toBe(resultsAfter(2));
  },
  esbuild: async (project, [line = ""]) => {
    project.write({ "main.js": MAIN });
    const args = JSON.stringify([...line.split(" ").slice(1), "main.js", "--outfile=out/main.cjs"]);
    const program = JSON.stringify(installed(`@esbuild/${process.platform}-${process.arch}/bin/esbuild`));
    await project.run(["--eval", `require("node:child_process").execFileSync(${program}, ${args})`]);
    await runBundle(project, "main.cjs");
  },
  Vite: async (project, [line = "", setting]) => {
    const build = 'build: { outDir: "out", rolldownOptions: { output: { entryFileNames: "main.mjs" } } }';
    project.write({ "main.js": MAIN, "vite.config.js": `export default { ${setting}, ${build} };` });
    await project.run([installed("vite/bin/vite.js"), ...line.split(" ").slice(1), "main.js"]);
    await runBundle(project, "main.mjs");
  },
  Rollup: async (project, [plugin, call]) => {
    const config = `import { nodeResolve } from "${plugin}";
      export default { input: "main.js", output: { dir: "out", entryFileNames: "main.mjs" }, plugins: [${call}] };`;
    project.write({ "main.js": MAIN, "rollup.config.js": config });
    await project.run([installed("rollup/dist/bin/rollup"), "--config"]);
    await runBundle(project, "main.mjs");
  },
  webpack: async (project, [setting]) => {
    const build = `import webpack from "webpack";
      const output = { path: process.cwd() + "/out", filename: "main.cjs", chunkFilename: "[id].cjs" };
      webpack({ ${setting}, mode: "none", entry: "./main.js", output }, (error, stats) => {
        console.log(error ?? stats.toString("errors-warnings"));
      });`;
    project.write({ "main.js": MAIN, "build.js": build });
    expect(await project.run(["build.js"], { node: process.execPath })).toBe("webpack compiled successfully\n");
    await runBundle(project, "main.cjs");
  },
  "TypeScript with ES modules": typeScriptAs("module"),
  "TypeScript with CommonJS": typeScriptAs("commonjs"),
  nodemon: async (project, [line = ""]) => {
    project.write({ "main.js": SERVICE });
    const args = [installed("nodemon/bin/nodemon.js"), ...line.split(" ").slice(1), "--no-update-notifier", "main.js"];
    const nodemon = project.start(args);
    await expectRestart(project, nodemon, () => writeFileSync(join(project.directory, "edited.js"), ""));
  },
  pm2: async (project) => {
    project.write({ "main.js": SERVICE });
    // It would look for its latest release on the network.
    const offline = { PM2_DISABLE_VERSION_CHECK: "1", PM2_DISCRETE_MODE: "1" };
    const options = { env: { ...offline, PM2_HOME: temporaryDirectory(), PM2_KILL_TIMEOUT: `${SLOW.timeout}` } };
    const pm2 = project.start([installed("pm2/bin/pm2-runtime"), "main.js"], options);
    await expectRestart(project, pm2, () => project.run([installed("pm2/bin/pm2"), "restart", "main"], options));
  },
  "Node's permission model": async (project, flags) => {
    const main = `import { defineMachine, startReplica } from "metalraft/replica";
      const echo = defineMachine({ name: "echo", initial: () => ({}), commands: { echo: (_, input) => input } });
      const replica = await startReplica(echo);
      console.log(await replica.commands.echo("in memory"));
      await replica.stop();
      await startReplica(echo, { data: "data" }).catch((error) => console.log(error.message));`;
    project.write({ "main.js": main });
    const allowed = flags.filter((flag) => flag.startsWith("--"));
    const output = await project.run([
      "--permission",
      "--allow-fs-read=*",
      "--allow-fs-write=*",
      ...allowed,
      "main.js",
    ]);
    expect(output).toMatch(/^in memory\n.*ERR_ACCESS_DENIED/);
  },
};
