/** Node for Windows under Wine, below a path with spaces and accents. */

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WINDOWS_NODE, WINE_PREFIX } from "../../../host/tools/testing/systems.mjs";
import { snippet } from "../guide/snippets.js";
import { ALL, ListCluster } from "./list-cluster.js";

/** Wine shows the whole file system as drive Z. */
const onWindows = (path: string) => `Z:${path.replaceAll("/", "\\")}`;
const env = {
  WINEPREFIX: WINE_PREFIX,
  WINEDEBUG: "-all",
  // No downloads of .NET or a browser, and no entries in the desktop's menu.
  WINEDLLOVERRIDES: "mscoree,mshtml=;winemenubuilder.exe=d",
  LC_ALL: "C.UTF-8",
  WINEPATH: onWindows(dirname(WINDOWS_NODE)),
  NODE_PATH: "",
  NODE_EXTRA_CA_CERTS: "",
};
/** Wine 8 lacks TCP_KEEPALIVE, so that a connection with keep-alive fails. */
const WITHOUT_KEEP_ALIVE =
  "data:text/javascript,import{Socket}from'node:net';Socket.prototype.setKeepAlive=function(){return this}";
/** Node under Wine cannot write to a pipe, so all its output goes to the log file. */
const ON_WINDOWS = {
  node: ["sh", "-c", 'exec wine "$@" >&2', "sh", WINDOWS_NODE, "--import", WITHOUT_KEEP_ALIVE],
  env,
};
const METALRAFT = "node_modules\\metalraft\\dist\\host\\cli\\main.js";

/** Runs a line in cmd.exe, and expects it to succeed. */
function cmd({ project }: ListCluster, line: string): string {
  writeFileSync(join(project, "line.cmd"), `@${line}\r\n`);
  const options = { cwd: project, env: { ...process.env, ...env }, stdio: "ignore" } as const;
  const { status } = spawnSync("sh", ["-c", "wine cmd /c line.cmd >line.log 2>&1"], options);
  const output = readFileSync(join(project, "line.log"), "utf8");
  expect(status, output).toBe(0);
  return output;
}

function control(program: string, ...args: string[]): number | null {
  return spawnSync(program, args, { env: { ...process.env, ...env }, stdio: "ignore" }).status;
}

beforeAll(() => expect(control("wine", "winecfg", "-v", "win10")).toBe(0));
afterAll(() => void control("wineserver", "--kill"));

test("the README's program runs twice, and its machine is simulated", async () => {
  const cluster = await ListCluster.plan();
  const simulation = `import { simulate } from "metalraft/sim";
    await simulate(counter, { generate: { add: () => 1 }, invariants: { positive: ({ count }) => count >= 0 } });`;
  writeFileSync(join(cluster.project, "counter.mjs"), snippet("README", "// counter.mjs") + simulation);
  expect(cmd(cluster, "node counter.mjs")).toMatch(/^5$/m);
  expect(cmd(cluster, "node counter.mjs")).toMatch(/^10$/m);
});

test("a printed command with a path works in cmd.exe", async () => {
  const cluster = await ListCluster.plan();
  const printed = cmd(cluster, `node ${METALRAFT} sim --seed 1 --steps 100 --record ".\\Tom & Ann's run.trace"`);
  expect(cmd(cluster, `node ${METALRAFT} ${/written: metalraft (.*)/.exec(printed)?.[1]}`)).toContain("digest");
});

test("a durable cluster outlives a kill, and its last member is recovered", async () => {
  const cluster = await ListCluster.plan();
  const systems = await Promise.all(ALL.map((id) => cluster.start(id, ON_WINDOWS)));
  expect(systems).toEqual(ALL.map(() => "win32 x64"));
  await cluster.write(1, 20);
  await cluster.end(1, "SIGKILL");
  await cluster.write(2, 60);
  await cluster.start(1, ON_WINDOWS);
  await cluster.expectNothingLost();

  await Promise.all(ALL.map((id) => cluster.end(id, "SIGKILL")));
  cmd(cluster, `node ${METALRAFT} recover --data data\\1 --members 1=${cluster.address(1)} --yes`);
  const data = join(cluster.project, "data");
  const copy = readdirSync(data).find((name) => name.startsWith("1.backup-")) ?? "no copy";
  expect(readdirSync(join(data, copy))).toContain("replica.json");
  await cluster.start(1, ON_WINDOWS);
  await cluster.write(1, 1);
  await cluster.expectNothingLost();
});
