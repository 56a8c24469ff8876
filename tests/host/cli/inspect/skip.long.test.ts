/** Commands that end the process at every start, and `metalraft skip`, with real processes. */

import { spawnSync } from "node:child_process";
import { readFileSync, unlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { defineMachine, startReplica } from "../../../../host/index.js";
import { snippet } from "../../../e2e/guide/snippets.js";
import { EXAMPLE_TIMEOUT, makeProject } from "../../../support/processes/example.js";
import { runCli, runProcess } from "../../../support/processes/harness.js";

const MACHINES = `
  import { existsSync, readFileSync, writeFileSync } from "node:fs";
  import { defineDurableMachine, defineMachine } from "metalraft";
  const faults = {
    // A supervisor ends an endless loop in the same way.
    kill: () => process.kill(process.pid, "SIGKILL"),
    reject: () => void Promise.reject(new Error("forgotten")),
    late: () => void setImmediate(() => setImmediate(() => setImmediate(faults.kill))),
    hang: () => new Promise(() => {}),
  };
  const commands = { add: (state, line) => (state.lines.push(line), faults[line]?.() ?? state.lines.length) };
  const common = { name: "list", commands, queries: { count: ({ lines }) => lines.length } };
  const memory = () => defineMachine({ ...common, initial: () => ({ lines: [] }) });
  const durable = () => defineDurableMachine({
    ...common,
    open({ directory }) {
      const file = directory + "/list.json";
      return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : { file, index: 0, lines: [] };
    },
    appliedIndex: ({ index }) => index,
    async transaction(store, index, apply) {
      await apply();
      writeFileSync(store.file, JSON.stringify(Object.assign(store, { index })));
    },
    snapshot: (store) => [Buffer.from(JSON.stringify(store))],
    restore() {},
  });`;

/** Sends its arguments as commands, all at once, and ends without a clean stop. */
const PROGRAM = `
  import { startReplica } from "metalraft";
  import machine from "./machine.mjs";
  const replica = await startReplica(machine, { data: "data/1", onNotice: ({ message }) => console.log(message) });
  const lines = process.argv.slice(2);
  const calls = lines.map((line, at) => replica.commands.add(line, { key: line + at }).catch((error) => error.code));
  if (lines.includes("hang")) await new Promise((done) => replica.on("notice", done));
  else console.log(...(await Promise.all(calls)), "count", await replica.queries.count());
  if (lines.includes("hang")) await replica.stop();
  else setTimeout(process.exit, 100);`;

function project(kind: "memory" | "durable") {
  const cwd = makeProject();
  writeFileSync(join(cwd, "machine.mjs"), `${MACHINES} export default ${kind}();`);
  writeFileSync(join(cwd, "main.mjs"), PROGRAM);
  const options = { cwd, encoding: "utf8", timeout: EXAMPLE_TIMEOUT } as const;
  return {
    cwd,
    start: (...lines: string[]) => spawnSync(process.execPath, ["main.mjs", ...lines], options).stdout,
    startWith: (env: NodeJS.ProcessEnv) => spawnSync(process.execPath, ["main.mjs"], { ...options, env }).stdout,
    type: (line: string) => runCli(line.split(" ").slice(1), { cwd }),
    record: () => JSON.parse(readFileSync(join(cwd, "data/1/replica.json"), "utf8")),
  };
}

/** The line that a notice prints, and its index. */
function lineIn(output: string): [string, number] {
  expect(output).toMatch(/command "add" at index (\d+).*metalraft skip \1 --data .+data\/1$/m);
  const [line = "", index] = /metalraft skip (\d+).*/.exec(output) ?? [];
  return [line, Number(index)];
}

describe("metalraft skip", { timeout: EXAMPLE_TIMEOUT }, () => {
  it.each(["memory", "durable"] as const)("gets a replica (%s) past a command that ends its process", async (kind) => {
    const { record, start, type } = project(kind);
    start("a", "kill", "b");
    expect(start()).not.toContain("count");
    const [line, index] = lineIn(start());
    expect((await type("metalraft inspect data/1")).stderr).toContain(`"add" at index ${index}`);
    for (const wrong of [index - 1, index + 1, index + 1000, 1])
      expect((await type(`metalraft skip ${wrong} --data data/1`)).code).toBe(1);
    expect(Object.keys(record().facts.skipped ?? {})).toEqual([]);

    const skipped = await type(line);
    expect(skipped.stdout).toContain("add('kill')");
    expect(skipped.stderr).toContain(`skipped too: ${index + 1}`);
    expect(Object.keys(record().facts.skipped)).toEqual([String(index)]);
    for (const _ of ["first run", "replay"]) expect(start("a", "kill", "b")).toBe("1 COMMAND_SKIPPED 2 count 2\n");
    expect((await type(line)).stdout).toContain("already");
    const inspected = await type("metalraft inspect data/1 --machine machine.mjs");
    expect([inspected.code, inspected.stdout]).toEqual([0, expect.stringContaining("throws 'CommandSkippedError")]);
  });

  it("gets a replica past a command that hangs, as the reference shows it", async () => {
    const { cwd, start, type } = project("durable");
    const [, index] = lineIn(start("a", "hang"));
    // Only in a process of its own can the event loop run empty.
    const inspected = await runProcess(["inspect", "data/1", "--machine", "machine.mjs"], { cwd });
    expect([inspected.code, inspected.stderr]).toEqual([1, expect.stringContaining(`index ${index} never finishes`)]);
    const line = snippet("reference/changing/faulty-code", "metalraft skip").trim().replace("42", `${index}`);
    expect((await type(line)).code).toBe(0);
    expect(start("a")).toBe("1 count 1\n");
  });

  it("is not advised for a command that has finished, and whose rejection many commands have followed", () => {
    const { start, startWith } = project("memory");
    start("reject", ...Array.from({ length: 600 }, () => "b"));
    const output = [start(), start(), start()].join("");
    expect(output).toMatch(/command "add" at index \d+.*It has finished before/);
    expect(output).not.toContain("metalraft skip");
    const [, NODE_OPTIONS = ""] = /NODE_OPTIONS=(\S+)/.exec(output) ?? [];
    expect(startWith({ NODE_OPTIONS })).toMatch(/count \d+/);
  });

  it("refuses a command that was applied, unless it is forced on a machine in memory", async () => {
    for (const kind of ["memory", "durable"] as const) {
      const { start, type } = project(kind);
      start("a", kind === "memory" ? "late" : "b");
      const { commands } = JSON.parse((await type("metalraft inspect data/1 --json")).stdout);
      const line = `metalraft skip ${commands.at(-1).index} --data data/1`;
      expect((await type(line)).stderr).toMatch(/has already applied.*metalraft resync/);
      expect((await type(`${line} --force`)).code).toBe(kind === "memory" ? 0 : 1);
      expect(start()).toBe(`count ${kind === "memory" ? 1 : 2}\n`);
    }
  });

  it("is dropped at the start if only the store knows that the command was applied", async () => {
    const { cwd, record, start, type } = project("durable");
    start("a");
    unlinkSync(join(cwd, "data/1/outcomes"));
    const { commands } = JSON.parse((await type("metalraft inspect data/1 --json")).stdout);
    expect((await type(`metalraft skip ${commands[0].index} --data data/1`)).code).toBe(0);
    expect(start()).toMatch(/cannot skip index \d+, .*metalraft resync.*\ncount 1\n$/);
    expect(Object.keys(record().facts.skipped ?? {})).toEqual([]);
  });

  it("refuses a running replica, and any other directory", async () => {
    const data = join(makeProject(), "data");
    const skip = async () => (await runCli(["skip", "5", "--data", data])).stderr;
    expect(await skip()).toContain("not the directory of a replica");
    const replica = await startReplica(defineMachine({ name: "idle", initial: () => ({}), commands: {} }), { data });
    expect(await skip().finally(() => replica.stop())).toContain("is in use");
  });
});
