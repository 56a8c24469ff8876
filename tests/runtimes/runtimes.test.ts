/** The library in other runtimes than the Node that runs these tests. */

import { spawn } from "node:child_process";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { type ClientRequest, get as getPlainly, Agent as PlainAgent } from "node:http";
import { Agent, get } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { build } from "esbuild";
import { chromium } from "playwright-core";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { chromiumPath } from "../../host/tools/pictures/chromium.mjs";
import { RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { TIER_VARIABLE } from "../../host/tools/testing/tiers.mjs";
import { issue } from "../../host/transport/tls/certificate.js";
import { TestAuthority } from "../host/transport/certificates.js";
import { exhaustiveTest } from "../support/extent.js";
import { ROOT } from "../support/processes/example.js";
import { freePort } from "../support/processes/ports.js";
import { IN_MEMORY, ON_DISK, projectWithPrograms, run, threePorts } from "./programs.js";

const COMMANDS = {
  "Node 22": [RUNTIMES["Node 22"]],
  "Node 24": [RUNTIMES["Node 24"]],
  "Node 26": [RUNTIMES["Node 26"]],
  Bun: [RUNTIMES.Bun, "--bun", "--no-install"],
  Deno: [RUNTIMES.Deno, "run", "--allow-all", "--no-lock", "--node-modules-dir=manual"],
} as const;

const SUITES = ["tests/host/replica", "tests/host/transport/requests", "tests/host/session/session.test.ts"];
/** For all suites together, in ms. It only ends a run that hangs: Bun needs over 40 minutes on a loaded machine. */
const SUITES_TIMEOUT = 5_400_000;

/** By runtime, a pattern for the titles of the tests that cannot run there. */
const LEFT_OUT: Readonly<Record<string, string>> = {
  Bun: `(${[
    // It lacks the cipher of encrypted datagrams.
    "udp with a key",
    "stays a learner, and serves calls",
    "cannot join says what to check",
    "machine serve (keeps its id|takes no deployment)",
    "machine deploy of a source",
    // It ignores --max-old-space-size.
    "a send that fills the heap",
  ].join("|")})`,
  // It refuses the flag of Node's permission model, with which the test forbids threads.
  Deno: "where no thread can be started",
};

async function statusOf(request: ClientRequest): Promise<number> {
  const [response] = await once(request, "response");
  await once(response.resume(), "end");
  return response.statusCode;
}

describe.each(Object.entries(COMMANDS))("%s", (name, [program, ...flags]) => {
  /** Serves a replica, and resolves with its URL. */
  async function serve(...args: string[]): Promise<string> {
    const server = spawn(program, [...flags, "tls-port.mjs", ...args], { cwd: projectWithPrograms() });
    onTestFinished(() => void server.kill());
    return (await once(createInterface(server.stdout), "line"))[0];
  }

  it("takes a key for UDP, or says that it lacks the cipher", async () => {
    const printed = await run(projectWithPrograms(), program, [...flags, "udp-key.mjs"]);
    expect(printed).toMatch(name === "Bun" ? /^TransportError: .*cipher.*run this member on Node$/ : /^accepted$/);
  });

  exhaustiveTest("passes the library's tests", { timeout: SUITES_TIMEOUT + 20_000 }, async () => {
    // The last tier's further seeds test logic, not the runtime, and would use up the time limit.
    vi.stubEnv(TIER_VARIABLE, "long");
    onTestFinished(() => void vi.unstubAllEnvs());
    const args = [
      ...flags,
      "node_modules/vitest/vitest.mjs",
      "run",
      "--maxWorkers=1",
      ...SUITES,
      ...(name in LEFT_OUT ? [`--testNamePattern=^(?!.*${LEFT_OUT[name]})`] : []),
    ];
    expect(await run(ROOT, program, args, SUITES_TIMEOUT)).toMatch(/Tests +\d{2,} passed/);
  });

  it.each(["a root", "an intermediate"])("runs a durable cluster under TLS, with %s as its CA", async (kind) => {
    const authority = new TestAuthority();
    if (kind === "an intermediate") authority.makeIntermediate();
    const args = [...flags, "on-disk.mjs", ...(await threePorts()), authority.directory];
    expect(await run(projectWithPrograms(), program, args)).toBe(ON_DISK);
  });

  it("runs a durable cluster with a secret, whose ports take plain text and TLS", async () => {
    const args = [...flags, "on-disk.mjs", ...(await threePorts()), "secret"];
    expect(await run(projectWithPrograms(), program, args)).toBe(ON_DISK);
  });

  it("answers each request of a client that reuses its connections", async () => {
    const [url, agent] = [await serve(), new PlainAgent({ keepAlive: true })];
    for (let i = 0; i < 10; i++) expect(await statusOf(getPlainly(`${url}/livez`, { agent }))).toBe(200);
  });

  it("trusts a client that resumes its TLS session only if it trusted it before", async () => {
    const [authority, stranger] = [new TestAuthority(), new TestAuthority()];
    const url = await serve(authority.directory);
    // An agent resumes the session of its previous connection.
    const agents = [authority, stranger].map((signer) => new Agent(signer.unchecked(1, authority).current.options));
    const ask = (agent: Agent) => statusOf(get(`${url}/v1/members`, { agent }));
    for (let i = 0; i < 3; i++) expect(await Promise.all(agents.map(ask))).toEqual([200, 401]);
  });

  it("responds to a client that goes on showing its expired certificate", async () => {
    const authority = new TestAuthority();
    const url = await serve(authority.directory);
    const ca = readFileSync(authority.files(1).ca);
    const caKey = createPrivateKey(readFileSync(join(authority.directory, "ca-key.pem")));
    const { certificate: cert, key } = issue(new X509Certificate(ca), caKey, { name: "root", days: 3 / 86_400 });
    const ask = (path: string, agent: Agent) => statusOf(get(url + path, { agent }));
    await ask("/livez", new Agent({ ca, cert, key }));
    await sleep(Date.parse(new X509Certificate(cert).validTo) + 1000 - Date.now());
    const agent = new Agent({ ca, cert, key });
    for (let i = 0; i < 3; i++)
      expect([await ask("/livez", agent), await ask("/v1/members", agent)]).toEqual([200, 401]);
  });

  it.each([
    ["TLSv1.3", "forgets"],
    ["TLSv1.3", "keeps"],
    ["TLSv1.2", "forgets"],
  ] as const)("takes the renewed certificate of a client of %s that %s a failed session", async (maxVersion, habit) => {
    const authority = new TestAuthority();
    const url = await serve(authority.directory);
    const ca = readFileSync(authority.files(1).ca);
    const caKey = createPrivateKey(readFileSync(join(authority.directory, "ca-key.pem")));
    const lasting = (seconds: number) =>
      issue(new X509Certificate(ca), caKey, { name: "root", days: seconds / 86_400 });
    const old = lasting(5);
    let own = old;
    let session: Buffer | undefined;
    const createConnection = () =>
      connect(Number(new URL(url).port), "127.0.0.1", { ca, cert: own.certificate, key: own.key, maxVersion, session })
        .on("session", (next) => (session = next))
        .on("error", () => (session = habit === "keeps" ? session : undefined));
    const ask = () => statusOf(get(`${url}/v1/members`, { createConnection }));
    await ask();
    expect(session).toBeDefined();
    own = lasting(3600);
    await sleep(Date.parse(new X509Certificate(old.certificate).validTo) + 1000 - Date.now());
    // Deno cannot decline a session, and so ends the connections that resume it.
    const failures = name !== "Deno" ? 0 : habit === "keeps" ? 2 : 1;
    for (let count = 0; count < failures; count++) await expect(ask()).rejects.toThrow();
    expect([await ask(), await ask(), await ask()]).toEqual([200, 200, 200]);
  });
});

it("a browser runs replicas in memory", async () => {
  const directory = projectWithPrograms();
  const outfile = join(directory, "page.js");
  await build({ entryPoints: [join(directory, "in-memory.mjs")], bundle: true, globalName: "program", outfile });
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.addScriptTag({ content: readFileSync(outfile, "utf8") });
  expect(await page.evaluate("program.inMemory()")).toBe(IN_MEMORY);
});

const WORKER = `
import { shippedCore } from "metalraft";
import wasm from "metalraft/metalraft.wasm";
import { inMemory } from "./in-memory.mjs";
export default { fetch: async () => new Response(await inMemory({ core: shippedCore(wasm) })) };`;

const WORKERD_CONFIG = (port: number) => `
using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = (
    compatibilityDate = "2025-01-01",
    modules = [(name = "worker.js", esModule = embed "worker.js"), (name = "metalraft/metalraft.wasm", wasm = embed "core.wasm")],
  ))],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);`;

it("workerd runs replicas in memory", async () => {
  const [directory, port] = [projectWithPrograms(), await freePort()];
  const stdin = { contents: WORKER, resolveDir: directory };
  await build({
    stdin,
    bundle: true,
    format: "esm",
    external: ["*.wasm"],
    conditions: ["workerd"],
    outfile: join(directory, "worker.js"),
  });
  copyFileSync(join(ROOT, "build/metalraft.wasm"), join(directory, "core.wasm"));
  writeFileSync(join(directory, "config.capnp"), WORKERD_CONFIG(port));
  const server = spawn(RUNTIMES.workerd, ["serve", "config.capnp"], { cwd: directory, stdio: "inherit" });
  onTestFinished(() => void server.kill());
  const response = await vi.waitFor(() => fetch(`http://127.0.0.1:${port}/`), { timeout: 120_000, interval: 200 });
  expect(await response.text()).toBe(IN_MEMORY);
});
