// Runs three members on this computer. It stands in for the service manager and the load balancer of production.
import { type ChildProcess, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { settings } from "../src/settings.ts";

const IDS = [1, 2, 3];
const HELP = `Open ${settings.url} and type here: "kill" kills the leader, and "deploy" rolls out a new build.`;
const address = (offset: number) => `127.0.0.1:${settings.http.port + offset}`;
const admin = (id: number) => address(10 + id);
const MEMBERS = IDS.map((id) => `${id}=${address(20 + id)}`).join();
const ask = (id: number, path: string) => fetch(`http://${admin(id)}${path}`, { signal: AbortSignal.timeout(2000) });
const members = new Map<number, ChildProcess>();

function start(id: number) {
  const env = { ...process.env, ID: `${id}`, MEMBERS, DATA: `data/cluster/${id}`, HTTP: address(id), ADMIN: admin(id) };
  const member = fork("dist/server.js", { env, execArgv: ["--enable-source-maps"] }).on("exit", (status) => {
    if (status !== 0) console.log(`member ${id} has died, and restarts in 5 s`);
    setTimeout(start, status === 0 ? 500 : 5000, id);
  });
  members.set(id, member);
}

async function ready(id: number) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(200))
    if ((await ask(id, "/readyz").catch(() => undefined))?.ok) return;
  throw new Error(`member ${id} is not ready after a minute: correct the cause above, and type "deploy"`);
}

async function run(command: string) {
  const [status] = await once(spawn(command, { shell: true, stdio: ["ignore", "inherit", "inherit"] }), "exit");
  if (status !== 0) throw new Error(`"${command}" has failed`);
}

async function kill() {
  const { leader } = await Promise.any(IDS.map(async (id) => (await ask(id, "/v1/status")).json()));
  if (!members.get(leader)?.kill("SIGKILL")) console.log("There is no leader at the moment.");
}

async function deploy() {
  await run("npm run build");
  for (const [id, member] of members) {
    console.log(`restarting member ${id}`);
    if (member.connected) await Promise.all([once(member, "exit"), member.disconnect()]);
    await ready(id);
  }
  await run(`metalraft rollout dist/machine --node ${admin(1)}`);
}

/** Connects a browser to the first of these members that is up. */
function forward(browser: Socket, [id, ...others]: number[]) {
  const tryNext = () => (others.length > 0 ? forward(browser, others) : browser.destroy());
  const member = connect(settings.http.port + id, "127.0.0.1").once("error", tryNext);
  member.once("connect", () => pipeline(browser, member.off("error", tryNext), browser, () => member.destroy()));
}

const report = (error: Error) => console.error(error.message);
const proxy = createServer((browser) => {
  browser.on("error", () => browser.destroy());
  forward(browser, IDS);
});
await once(proxy.listen(settings.http), "listening");
for (const id of IDS) start(id);
await Promise.all(IDS.map(ready)).catch(report);
console.log(`To see the members, run "npx metalraft status --node ${admin(1)}" in another terminal.`);
console.log(HELP);
for await (const line of createInterface({ input: process.stdin })) {
  if (line.trim() === "kill") await kill().catch(report);
  else if (line.trim() === "deploy") await deploy().catch(report);
  else console.log(HELP);
}
