/** Users from the command line, on a node that is a process: made, used, backed up, and there again after a restart. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { TestAuthority } from "../../host/transport/certificates.js";
import { longTest } from "../../support/extent.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { CliProcess, eventually, runCli } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { freePort } from "../../support/processes/ports.js";

async function statusOf(port: number, path: string): Promise<number | undefined> {
  return await fetch(`http://${HOST}:${port}${path}`).then(
    ({ status }) => status,
    () => undefined,
  );
}

test("users are made, log in, and are still there in a restored cluster; metrics have a port of their own", async () => {
  const metrics = await freePort();
  const cluster = await ServeCluster.start(1, ["--metrics", `${HOST}:${metrics}`]);
  const [password, annsPassword] = [join(cluster.directory, "root.txt"), join(cluster.directory, "ann.txt")];
  writeFileSync(password, "toor\n");
  writeFileSync(annsPassword, "s3cret\n");
  const run = async (...args: string[]) => {
    const { code, stderr, stdout } = await runCli([...args, "--node", `${HOST}:${cluster.port(1)}`]);
    return code === 0 ? stdout : stderr;
  };
  const asRoot = (...args: string[]) => run(...args, "--user", "root", "--password-file", password);

  expect(await run("auth", "enable")).toContain("there is no user root yet: metalraft user add root");
  expect(await run("user", "add", "root", "--new-password-file", password)).toBe("user root is there\n");
  expect(await run("auth", "enable")).toBe("users have to log in now\n");
  expect(await run("user", "list")).toContain("this cluster has users: say who you are with --user NAME");
  expect(await asRoot("user", "add", "ann", "--new-password-file", annsPassword)).toBe("user ann is there\n");
  expect(await asRoot("role", "add", "app")).toBe("role app is there\n");
  expect(await asRoot("role", "grant-permission", "app", "readwrite", "app/", "--prefix")).toContain("read and write");
  expect(await asRoot("role", "get", "app")).toBe("readwrite  app/*\n");
  expect(await asRoot("user", "grant-role", "ann", "app")).toBe("user ann has the role app\n");
  expect(await run("put", "app/a", "1", "--user", "ann:s3cret")).toContain("OK");
  expect(await run("put", "b", "1", "--user", "ann:s3cret")).toContain('"ann" may not write the key "b"');
  expect(await asRoot("role", "grant-permission", "app", "write", "inbox")).toContain("role app allows to write");
  expect(await run("put", "inbox", "1", "--user", "ann:s3cret")).toBe("OK\n");
  expect(await run("get", "inbox", "--user", "ann:s3cret")).toContain('"ann" may not read the key "inbox"');
  expect(await asRoot("user", "delete", "root")).toContain("the user root stays as long as users have to log in");
  expect(await run("snapshot", "--user", "ann:s3cret")).toContain("that takes the role root");

  // Only what a monitor needs is open there.
  expect(await statusOf(cluster.port(1), "/metrics")).toBe(401);
  expect(await statusOf(metrics, "/metrics")).toBe(200);
  expect(await statusOf(metrics, "/readyz")).toBe(200);
  expect(await statusOf(metrics, "/v1/status")).toBe(404);

  const file = join(cluster.directory, "saved.backup");
  for (const command of [["backup", file], ["get", "a"], ["watch", "a"], ["members"]]) {
    expect(await run(...command)).toContain("this cluster has users: say who you are with --user NAME");
  }
  expect(await asRoot("backup", file)).toContain("has the state up to index");
  const authenticated = await fetch(`http://${HOST}:${cluster.port(1)}/v3/auth/authenticate`, {
    method: "POST",
    body: JSON.stringify({ name: "root", password: "toor" }),
  });
  const authorization = `Bearer ${(JSON.parse(await authenticated.text()) as { readonly token: string }).token}`;
  const statusWithToken = async () =>
    (await fetch(`http://${HOST}:${cluster.port(1)}/v1/status`, { headers: { authorization } })).status;
  expect(await statusWithToken()).toBe(200);
  await cluster.end(1, "SIGTERM");

  // By the directory alone.
  const again = new CliProcess(["serve", "--data", join(cluster.directory, "node-1")]);
  await eventually("the port for metrics", async () =>
    (await statusOf(metrics, "/readyz")) === 200 ? true : undefined,
  );
  expect(await run("get", "app/a", "--user", "ann:s3cret")).toBe("1");
  again.kill("SIGTERM");
  await again.ended;

  const data = join(cluster.directory, "restored");
  const member = `1=${HOST}:${await freePort()},http=${HOST}:${cluster.port(1)}`;
  const restore = (to: string, ...flags: readonly string[]) =>
    runCli(["restore", file, "--data", to, "--cluster", "new", "--members", member, ...flags]);
  expect(await restore(data)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("Start it with --secret-file or --certs"),
  });
  const restored = new CliProcess(["serve", "--data", data]);
  await eventually("a leader", async () => ((await statusOf(cluster.port(1), "/readyz")) === 200 ? true : undefined));
  expect(await run("get", "app/a", "--user", "ann:s3cret")).toBe("1");
  expect(await run("get", "app/a")).not.toBe("1");
  // The old cluster signs with another key.
  expect(await statusWithToken()).toBe(401);
  restored.kill("SIGTERM");
  await restored.ended;

  // Its directory alone has it speak TLS.
  const certs = new TestAuthority().directory;
  const encrypted = join(cluster.directory, "encrypted");
  expect((await restore(encrypted, "--certs", certs)).stderr).toBe("");
  const secured = new CliProcess(["serve", "--data", encrypted]);
  const address = ["--node", `${HOST}:${cluster.port(1)}`, "--user", "ann:s3cret"];
  const get = async () => (await runCli(["get", "app/a", "--certs", certs, ...address])).stdout;
  await eventually("an answer over TLS", async () => ((await get()) === "1" ? true : undefined));
  expect((await runCli(["get", "app/a", ...address])).stderr).toContain("TLS");
  secured.kill("SIGTERM");
  await secured.ended;
});

longTest.each(["with", "without"])("a node joins a cluster with users %s a user, if root adds it", async (kind) => {
  const cluster = await ServeCluster.start(1);
  const node = `${HOST}:${cluster.port(1)}`;
  const password = join(cluster.directory, "root.txt");
  writeFileSync(password, "toor\n");
  const login = ["--user", "root", "--password-file", password];
  const run = async (...args: string[]) => (await runCli([...args, "--node", node])).code;
  expect(await run("user", "add", "root", "--new-password-file", password)).toBe(0);
  expect(await run("auth", "enable")).toBe(0);
  const [raft, http] = [await freePort(), await freePort()];
  const where = ["--listen", `${HOST}:${raft}`, "--http", `${HOST}:${http}`, "--join", node];
  const data = join(cluster.directory, "node-2");
  const as = kind === "with" ? login : [];
  const second = new CliProcess(["serve", "--id", "2", "--cluster", "integration", "--data", data, ...where, ...as]);
  expect(await run("add", `2=${HOST}:${raft},http=${HOST}:${http}`, ...login)).toBe(0);
  // The first one leads, and the second one passes on who asks.
  const put = async (...as: string[]) => (await runCli(["put", "a", "1", "--node", `${HOST}:${http}`, ...as])).code;
  expect(await put(...login)).toBe(0);
  expect(await put()).toBe(1);
  second.kill("SIGTERM");
  await second.ended;
});
