/** What scripts and cron jobs rely on. Each group lists the commands of one kind. */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { constants } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import { nodesOf } from "../../../host/cli/admin/flags.js";
import { certificateOf } from "../../../host/cli/certs/certs-directory.js";
import { listProcesses } from "../../../host/cli/process/process-table.js";
import { nodeAdvice } from "../../../host/client/addresses.js";
import { startServer } from "../../../host/server/start-server.js";
import { longTest } from "../../support/extent.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { CliProcess, eventually, MAIN, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { AS_ROOT, ServedUsers } from "../server/auth/served-users.js";
import { writtenBy } from "./complaint.js";

const isWindows = process.platform === "win32";

async function serverUrl(): Promise<string> {
  const server = await startServer();
  onTestFinished(() => server.stop());
  return server.url;
}

/** A further address of a server. Once frozen, it accepts connections and says nothing, like a stopped process. */
async function freezable(url: string) {
  const sockets: Socket[] = [];
  let isFrozen = false;
  const relay = createServer((client) => {
    const ends = isFrozen ? [client] : [client, connect(Number(new URL(url).port), "127.0.0.1")];
    for (const end of ends) sockets.push(end.on("error", () => undefined));
    ends[1]?.pipe(client).pipe(ends[1]);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    relay.close();
    for (const socket of sockets) socket.destroy();
  });
  const freeze = () => {
    isFrozen = true;
    for (const socket of sockets) socket.unpipe();
  };
  return { address: `127.0.0.1:${(relay.address() as AddressInfo).port}`, freeze };
}

const printed = (command: CliProcess, text: string) =>
  eventually(text, () => (command.stdout + command.stderr).includes(text) || undefined);

describe.skipIf(isWindows)("the job of a lock", () => {
  /** Prints its pid, and runs on. */
  const step = (setup = "") => `sh -c '${setup} echo step $$; exec sleep 600'`;
  const isRunning = (pid: number) => listProcesses().some((each) => each.pid === pid);

  async function hold(script: string, ttl = 9, wrapper: readonly string[] = []) {
    const url = await serverUrl();
    const flags = ["--ttl", `${ttl}`, "--node", url];
    const [program = "", ...args] = [...wrapper, process.execPath, MAIN, "lock", "job", ...flags];
    const lock = spawn(program, [...args, "--", "sh", "-c", script], { detached: true });
    onTestFinished(() => void lock.kill());
    const ended = once(lock, "exit");
    const [line] = await once(lock.stdout, "data");
    const pid = Number(String(line).split(" ")[1]);
    onTestFinished(() => void (isRunning(pid) && process.kill(pid, "SIGKILL")));
    const leases = async (): Promise<string[]> => (await (await fetch(`${url}/v1/leases`)).json()).leases;
    const revoke = async () => fetch(`${url}/v1/leases/${await leases()}`, { method: "DELETE" });
    return { ended, leases, lock, pid, revoke };
  }

  test.each([
    ["a step", "SIGTERM", 143, `${step()}; echo done`],
    ["a step", "SIGHUP", 129, `${step()}; echo done`],
    ["a step without the environment", "SIGTERM", 143, `env -i ${step()}; echo done`],
    ["a step without the environment", "SIGUSR2", 128 + constants.signals.SIGUSR2, `env -i ${step()}; echo done`],
    ["an orphan", "SIGTERM", 7, `trap 'exit 7' TERM; (${step()} &); sleep 60 & wait`],
  ] as const)("%s ends after %s, before the release", async (_, signal, status, script) => {
    const { ended, leases, lock, pid } = await hold(script);
    lock.kill(signal);
    await eventually("the release", async () => (await leases()).length === 0 || undefined);
    expect(isRunning(pid)).toBe(false);
    expect(await ended).toEqual([status, null]);
  });

  longTest.each(["SIGTERM", "the loss of the lock"])(
    "a step that ignores SIGTERM is killed after %s",
    async (cause) => {
      const { ended, lock, pid, revoke } = await hold(`${step('trap "" TERM;')}; echo done`, 6);
      await (cause === "SIGTERM" ? lock.kill() : revoke());
      expect(await ended).toEqual([cause === "SIGTERM" ? 143 : 1, null]);
      expect(isRunning(pid)).toBe(false);
    },
  );

  test("a service that it starts goes on after a normal end", async () => {
    const { ended, pid } = await hold(`${step()} &`);
    expect(await ended).toEqual([0, null]);
    expect(isRunning(pid)).toBe(true);
  });

  describe.runIf(process.platform === "linux")("with sessions", () => {
    test.each([
      ["a step", "SIGTERM", `setsid ${step()} & wait`],
      ["a step", "the loss of the lock", `setsid ${step()} & wait`],
      ["a step's worker", "SIGTERM", `setsid sh -c 'sleep 600 & echo worker $!; wait' & wait`],
      ["an orphan", "the loss of the lock", `(setsid ${step()} &); sleep 600`],
    ])("%s in a session of its own ends after %s", async (_, cause, script) => {
      const { ended, lock, pid, revoke } = await hold(script, 3);
      await (cause === "SIGTERM" ? lock.kill() : revoke());
      await ended;
      expect(isRunning(pid)).toBe(false);
    });

    longTest.each([
      ["a step", "lock", `${step()}; echo done`],
      ["a step that ignores SIGTERM", "lock", `${step('trap "" TERM;')}; echo done`],
      ["an orphan in a session of its own", "lock's process group", `(setsid ${step()} &); sleep 600`],
      ["a step as under su -", "lock's process group", `setsid env -i ${step("sleep 2;")} & wait`],
    ])("%s ends before the release if %s is killed", async (_, target, script) => {
      const { leases, lock, pid } = await hold(script, 6);
      process.kill(target === "lock" ? Number(lock.pid) : -Number(lock.pid), "SIGKILL");
      await eventually("the release", async () => (await leases()).length === 0 || undefined);
      expect(isRunning(pid)).toBe(false);
    });

    test("a script that has a session of its own is ended with its step", async () => {
      const { ended, lock, pid } = await hold(`exec setsid sh -c 'sleep 600 & echo step $!; wait'`, 3);
      lock.kill();
      await ended;
      expect(isRunning(pid)).toBe(false);
    });
  });

  const withoutRightToKill = ["--bounding-set", "-kill", "--inh-caps", "-kill"];
  const asNobody = ["setpriv", "--reuid", "65534"];
  const canChangeUser = spawnSync("setpriv", [...withoutRightToKill, ...asNobody, "true"]).status === 0;

  test.runIf(canChangeUser)("keeps the lock if it belongs to a user who cannot be signalled", async () => {
    const script = `exec ${asNobody.join(" ")} sh -c 'echo step $$; read line; exit 7'`;
    const { ended, leases, lock } = await hold(script, 9, ["setpriv", ...withoutRightToKill]);
    for (const signal of ["SIGTERM", "SIGHUP"] as const) {
      lock.kill(signal);
      expect(String(await once(lock.stderr, "data"))).toContain("cannot signal sh");
    }
    expect(await leases()).toHaveLength(1);
    lock.stdin.end();
    expect(await ended).toEqual([7, null]);
  });

  test.runIf(process.platform === "linux")("a signal does not make its input non-blocking", async () => {
    const { lock, pid } = await hold(`trap 'echo reloaded' USR2; echo script $$; while :; do sleep 0.1; done`);
    const inputFlags = () => /^flags:\s+(\d+)$/m.exec(readFileSync(`/proc/${pid}/fdinfo/0`, "utf8"))?.[1];
    const before = inputFlags();
    lock.kill("SIGUSR2");
    await once(lock.stdout, "data");
    expect(inputFlags()).toBe(String(before));
  });

  test("a step's cleanup gets no second signal after its whole group has had one", async () => {
    const cleanup = "process.once('SIGTERM', () => setTimeout(() => console.log('clean') ?? process.exit(), 500))";
    const program = `${cleanup}; console.log('step ' + process.pid); setInterval(() => {}, 1000)`;
    const { lock } = await hold(`'${process.execPath}' -e "${program}"; echo done`, 600);
    process.kill(-Number(lock.pid), "SIGTERM");
    expect(await text(lock.stdout)).toBe("clean\n");
  });

  longTest("a script that traps the signal gives its step all the time that it needs", async () => {
    const cleanup = "process.once('SIGTERM', () => setTimeout(() => console.log('clean') ?? process.exit(), 4000))";
    const program = `${cleanup}; console.log('step ' + process.pid); setInterval(() => {}, 1000)`;
    const { lock } = await hold(`trap : TERM; '${process.execPath}' -e "${program}"`);
    process.kill(-Number(lock.pid), "SIGTERM");
    expect(await text(lock.stdout)).toBe("clean\n");
  });

  test("a script that handles SIGHUP is not interrupted by it", async () => {
    const { ended, lock, pid } = await hold(`trap 'got=1' HUP; ${step()} & until [ "$got" ]; do sleep 0.1; done`);
    lock.kill("SIGHUP");
    expect(await ended).toEqual([0, null]);
    expect(isRunning(pid)).toBe(true);
  });

  test("other signals reach only the script", async () => {
    const { lock, pid } = await hold(`trap 'echo reloaded' USR2; ${step()} & wait; wait`);
    lock.kill("SIGUSR2");
    expect(String(await once(lock.stdout, "data"))).toBe("reloaded\n");
    expect(isRunning(pid)).toBe(true);
  });

  const hasPs = spawnSync("/bin/ps").status === 0;

  test.runIf(hasPs).each([false, true])("is also found with ps, as on macOS (detached: %s)", (detached) => {
    const child = spawn(process.execPath, ["-e", "setTimeout(() => {}, 60000)"], { detached, env: { MARK: "job/1" } });
    onTestFinished(() => void child.kill());
    const [self, found] = [process, child].map((each) => listProcesses("darwin").find(({ pid }) => pid === each.pid));
    expect(found).toMatchObject({ parent: process.pid });
    expect(found?.start).toBeGreaterThanOrEqual(Number(self?.start));
    expect(found?.environment()).toContain("MARK=job/1");
  });
});

describe("certs changes only what it names", () => {
  test.each([
    ["--client intern --days 7", "intern", ""],
    ["--client client --days 7", "client", "client.pem was issued for 365 days, and is renewed for 7"],
    ["--node 2=b --days 7", "node-2", "node-2.pem was issued for 365 days, and is renewed for 7"],
    ["--nodes 1 --days 730", "node-1", "client.pem is not renewed, because it is not named"],
    ["--nodes 2 --days 365", "client node-1 node-2", ""],
    ["--days 730", "client node-1 node-2", "node-1.pem was issued for 365 days, and is renewed for 730"],
    ["--client intern", "intern node-1 node-2", ""],
    ["--node 2=b", "client node-2", ""],
  ])("%s renews %s", async (line, renewed, warning) => {
    const directory = temporaryDirectory();
    const certs = (flags: string) => writtenBy(["certs", "--directory", directory, ...flags.split(" ")], 0);
    const serial = (holder: string) => certificateOf(directory, holder)?.serialNumber;
    await certs("--nodes 2");
    const before = new Map(["client", "intern", "node-1", "node-2"].map((holder) => [holder, serial(holder)]));
    const { stderr } = await certs(line);
    expect([...before.keys()].filter((holder) => serial(holder) !== before.get(holder)).join(" ")).toBe(renewed);
    expect(stderr).toEqual(warning === "" ? "" : expect.stringContaining(warning));
  });

  test("a new authority renews all certificates", async () => {
    const directory = temporaryDirectory();
    await writtenBy(["certs", "--directory", directory], 0);
    rmSync(join(directory, "ca.pem"));
    rmSync(join(directory, "ca-key.pem"));
    const { stdout } = await writtenBy(["certs", "--directory", directory, "--nodes", "3", "--days", "7"], 0);
    expect(stdout).toContain("client.pem");
  });

  test.each([
    ["added", "--nodes 2 --days 90", "client"],
    ["added", "--client intern --days 7", "client node-1 node-2"],
    ["added", "--node 1=a", "node-2"],
    ["added", "--days 90", ""],
    ["substituted", "--nodes 2 --days 90", "client"],
  ])("after another authority was %s, %s warns of: %s", async (how, line, left) => {
    const [directory, next] = [temporaryDirectory(), temporaryDirectory()];
    for (const each of [directory, next]) await writtenBy(["certs", "--directory", each, "--nodes", "2"], 0);
    (how === "added" ? appendFileSync : writeFileSync)(join(directory, "ca.pem"), readFileSync(join(next, "ca.pem")));
    copyFileSync(join(next, "ca-key.pem"), join(directory, "ca-key.pem"));
    const { stderr } = await writtenBy(["certs", "--directory", directory, ...line.split(" ")], 0);
    const named = [...stderr.matchAll(/(\S+)\.pem is still signed by another authority/g)].map(([, holder]) => holder);
    expect(named.sort().join(" ")).toBe(left);
  });

  test("a new directory gets all certificates, and a renewal without --days warns", async () => {
    const certs = ["certs", "--directory", temporaryDirectory()];
    expect((await writtenBy([...certs, "--client", "ann", "--days", "7"], 0)).stdout).toContain("node-3.pem");
    expect((await writtenBy(certs, 0)).stderr).toContain("ann.pem was issued for 7 days, and is renewed for 365");
  });
});

describe.skipIf(isWindows)("output that is cut is a failure", () => {
  test.each([
    ...["get a", "get --prefix --json", "watch a --rev 1", "put b 1", "del b", "lease grant 60", "status", "members"],
    ...["auth status", "inspect", "sim --steps 10 --json", "completion bash", "--help"],
  ])("%s", async (line) => {
    const [cwd, url] = [temporaryDirectory(), await serverUrl()];
    await fetch(`${url}/v1/kv/a`, { method: "PUT", body: "value" });
    // The file has room for one more byte, so the first write is short but does not fail.
    writeFileSync(join(cwd, "out"), "x".repeat(511));
    const node = ["sh", "-c", 'exec "$0" "$@" >> out', process.execPath];
    const options = { cwd, node, fileBlocks: 1, env: { METALRAFT_NODE: url } };
    const { code, stderr } = await runCli(line.split(" "), options);
    expect(stderr).toMatch(/^metalraft: cannot write the output: .*\(EFBIG\)\. Raise the limit.*\n$/m);
    expect(code).toBe(1);
  });
});

describe("a command that runs for long leaves a frozen node", () => {
  async function twoNodes() {
    const served = await ServedUsers.start();
    await served.add("ann", ["READWRITE", "a", "b"]);
    const { address, freeze } = await freezable(served.url);
    const flags = ["--user", "ann:ann", "--node", `${address},${served.url}`];
    const start = (name: string, ...args: string[]) => new CliProcess([name, ...flags, ...args]);
    const grant = async () => JSON.parse((await served.ask("POST", "/v1/leases", AS_ROOT, '{"ttl":8}')).slice(4)).id;
    return { freeze, grant, served, start };
  }

  longTest.each(["before its start", "while it runs"])("lease keep-alive, %s", async (when) => {
    const { freeze, grant, start } = await twoNodes();
    if (when === "before its start") freeze();
    const command = start("lease", "keep-alive", await grant());
    await printed(command, "lives for");
    freeze();
    await Promise.race([printed(command, "8 s\nlease"), command.ended]);
    expect(command.stdout).toContain("8 s\nlease");
  });

  test("lease keep-alive --once", async () => {
    const { freeze, grant, start } = await twoNodes();
    freeze();
    expect(await start("lease", "keep-alive", await grant(), "--once").ended).toMatchObject({ code: 0 });
  });

  longTest("lock", async () => {
    const { freeze, start } = await twoNodes();
    freeze();
    const command = start("lock", "a", "--ttl", "8", "--", process.execPath, "-e", "setTimeout(() => {}, 3000)");
    expect(await command.ended).toMatchObject({ code: 0 });
  });

  longTest("watch, and the wait for a lock", async () => {
    const { freeze, served, start } = await twoNodes();
    await served.ask("PUT", "/v1/kv/a%2Fholder", AS_ROOT, "");
    const watch = start("watch", "a/holder", "--rev", "1", "--limit", "2");
    const lock = start("lock", "a", "--timeout", "40", "--ttl", "600", "--", process.execPath, "--version");
    await Promise.all([printed(watch, "PUT"), printed(lock, "waiting for the lock")]);
    freeze();
    await served.ask("DELETE", "/v1/kv/a%2Fholder", AS_ROOT);
    expect(await Promise.all([watch.ended, lock.ended])).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(watch.stdout).toContain("DELETE");
  });
});

test("with a login, stored data is decoded, secrets are hidden, and names are escaped", async () => {
  const cluster = await ServeCluster.start(1);
  const [name, escaped] = ["a\n\u001b[2J\u009b", "a\\u000a\\u001b[2J\\u009b"];
  const password = join(cluster.directory, "password");
  writeFileSync(password, "toor");
  const run = async (...args: string[]) => {
    const { code, stderr, stdout } = await cluster.run(...args, "--user", "root:toor");
    expect(code, stderr).toBe(0);
    return stdout;
  };
  await run("user", "add", "root", "--new-password-file", password);
  await run("auth", "enable");
  const lease = (await run("lease", "grant", "600")).trim();
  await run("put", name, "its value", "--lease", lease);
  await run("role", "add", name);
  await run("role", "grant-permission", name, "read", name);
  for (const args of [
    ["user", "add", name, "--new-password-file", password],
    ["user", "grant-role", name, name],
    ["user", "list"],
    ["user", "get", name],
    ["role", "list"],
    ["role", "get", name],
    ["lease", "show", lease],
  ])
    expect(await run(...args)).toContain(escaped);
  expect(JSON.parse(await run("user", "list", "--json")).users).toContain(name);
  expect(await run("get", "--prefix", "--keys-only")).toBe(`${name}\n`);

  await cluster.end(1, "SIGTERM");
  const data = cluster.data(1);
  const inspect = async (...flags: string[]) => (await runCli(["inspect", data, ...flags])).stdout;
  const changes = async () => {
    const { commands }: { commands: { name: string; input: { change?: object } }[] } = JSON.parse(
      await inspect("--json"),
    );
    return commands.flatMap(({ input }) => input.change ?? []);
  };
  const withoutSecrets = expect.arrayContaining([{ kind: "enable" }, { kind: "addUser", user: name }]);
  expect(await inspect()).toContain("value: 'its value'");
  expect(await inspect()).not.toMatch(/bytes\(|password|secret|[^\P{Cc}\n]/u);
  expect(await changes()).toEqual(withoutSecrets);
  for (const file of readdirSync(data).filter((each) => each.endsWith(".json"))) rmSync(join(data, file));
  expect(await changes()).toEqual(withoutSecrets);
});

describe("sim --machine says what to write instead of", () => {
  test.each([
    ["lamp.wasm", 'export const machine = await loadMachine("lamp.wasm");'],
    ["lamp.bin", 'export const machine = await loadMachine("lamp.bin");'],
    ["bundle", "give a module that exports the machine, such as the source of a bundle"],
    ["notes.txt", "give a module that exports the machine"],
  ])("%s", async (file, hint) => {
    const cwd = temporaryDirectory();
    if (file === "bundle") mkdirSync(join(cwd, file));
    else writeFileSync(join(cwd, file), file.startsWith("lamp") ? "\0asm\x01\0\0\0" : "notes");
    const ran = await runCli(["sim", "--machine", file, "--jobs", "1"], { cwd });
    expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining(hint) });
  });
});

test("only the error for the default address names that of the starter", () => {
  const [address] = /127\.0\.0\.1:\d+/.exec(readFileSync("docs/examples/starter/src/settings.ts", "utf8")) ?? [];
  expect(nodeAdvice(nodesOf({ timeout: 1 }))).toContain(`--node ${address} for npm start`);
  expect(nodeAdvice([{ host: "a", port: 1 }])).toBe("name one that runs with --node");
});

test("the error for a misspelled operation of a transaction lists get", async () => {
  const response = await fetch(`${await serverUrl()}/v1/txn`, {
    method: "POST",
    body: '{"then":[{"gett":{"key":"a"}}]}',
  });
  expect((await response.json()).message).toContain('an operation is {"get"');
});
