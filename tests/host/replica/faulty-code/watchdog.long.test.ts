/** The watchdog, in a real process. Each handler blocks until the test has read its name, so nothing depends on the computer's speed. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { EXAMPLE_TIMEOUT, makeProject } from "../../../support/processes/example.js";
import { CliProcess, eventually } from "../../../support/processes/harness.js";

const PROGRAM = `
  import { readSync } from "node:fs";
  import { setImmediate } from "node:timers/promises";
  import { defineDurableMachine, defineMachine, startReplica } from "metalraft/replica";
  const released = new Set(process.argv.slice(2));
  function block(name) {
    if (!released.has(name)) readSync(0, Buffer.alloc(1));
    released.add(name);
    return name;
  }
  // Node's permission model also forbids fdatasync.
  const data = process.permission ? null : "data";
  const onNotice = ({ kind, message }) => kind === "handler-interrupted" && console.error(message);
  const start = (machine, data = null) => startReplica(machine, { data, stallTimeout: 100, timeout: Infinity, onNotice });
  const shop = {
    name: "shop",
    initial: () => ({ isArmed: false }),
    inputs: { arm: { "~standard": { version: 1, vendor: "test", validate: () => ({ value: block("schema") }) } } },
    commands: { arm: (state) => ((state.isArmed = true), block("command")), expire() {} },
    queries: { search: () => block("query") },
    due: { expire: (state) => void (state.isArmed && block("due")) },
  };
  const first = await start(defineMachine(shop), data);
  const results = [await first.queries.search(), await first.commands.arm()];
  while (!released.has("due")) await setImmediate();
  await first.stop();

  const second = await start(defineMachine({ ...shop, version: 2, migrate: (state) => (block("migrate"), state) }), data);
  await second.commands.expire();
  await second.stop();

  const durable = await start(defineDurableMachine({
    name: "durable",
    open: () => ({ index: 0 }),
    initial: () => void block("initial"),
    appliedIndex: ({ index }) => index,
    transaction: async (store, index, apply) => void (await apply(), (store.index = index)),
    snapshot: () => [],
    restore() {},
    commands: { late: () => Promise.resolve().then(() => block("late")) },
  }));
  console.log(...results, await durable.commands.late());
  await durable.stop();`;

const HANDLERS = ["initial", "query", "schema", "command", "due", "migrate", "late"];
const RESTART = "correct it, and restart the member";
const REPORTS = [
  ['query "search"', RESTART],
  ['the schema of "arm"', RESTART],
  ['command "arm" at index (\\d+)', "stop each member .*: metalraft skip \\1 --data .+data"],
  ["due.expire", RESTART],
  ["migrate\\(\\) of version 2", RESTART],
  ["initial\\(\\) of version 1", RESTART],
  ['command "late" at index \\d+', RESTART],
];

function startProgram(args: readonly string[], flags: readonly string[] = [], cwd = makeProject()): CliProcess {
  writeFileSync(join(cwd, "main.mjs"), PROGRAM);
  return new CliProcess(args, { cwd, input: true, node: [process.execPath, ...flags], script: "main.mjs" });
}

it("names each kind of handler that blocks, aborts none, and keeps no process alive", {
  timeout: EXAMPLE_TIMEOUT,
}, async () => {
  const program = startProgram([]);
  for (const [handler, remedy] of REPORTS) {
    const blocked = "has blocked this process for 0.1 s, unless a debugger has paused it";
    const report = `metalraft: ${handler} ${blocked}.\nIf it does not finish, ${remedy}`;
    await eventually(report, () => program.stderr.match(report) ?? undefined);
    program.type("");
  }
  expect([await program.ended, program.stdout]).toEqual([{ code: 0, signal: null }, "query command late\n"]);
});

it.for([
  ["query", 'query "search"'],
  ["due", "due.expire"],
] as const)("the next start names the %s that was running", { timeout: EXAMPLE_TIMEOUT }, async ([kind, name]) => {
  const cwd = makeProject();
  const note = join(cwd, "data/blocked");
  const first = startProgram(
    HANDLERS.filter((each) => each !== kind),
    [],
    cwd,
  );
  await eventually("a note", () => (existsSync(note) && readFileSync(note, "utf8").includes(name)) || undefined);
  first.kill("SIGKILL");
  await first.ended;
  const second = startProgram(HANDLERS, [], cwd);
  await second.ended;
  expect(second.stderr).toMatch(new RegExp(`the last run ended during ${name}.*${RESTART}`));
  expect(existsSync(note)).toBe(false);
});

it("leaves a replica working where no thread can be started", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const model = process.allowedNodeEnvironmentFlags.has("--permission") ? "--permission" : "--experimental-permission";
  const program = startProgram(HANDLERS, [model, "--allow-fs-read=*"]);
  expect([await program.ended, program.stdout]).toEqual([{ code: 0, signal: null }, "query command late\n"]);
});
