/** `metalraft backup` of a running cluster, and `metalraft restore` into a new one. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { runCli } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";

/** More than one block of a file, and of the connection's buffer. */
const LARGE = "x".repeat(300_000);
const KEYS = 20;

async function ask(cluster: ServeCluster, method: string, key: string, body = "") {
  const reply = await cluster.http.send(cluster.port(1), method, `/v1/kv/${key}`, body);
  return reply.kind === "reply" ? `${reply.status} ${reply.body.toString("utf8")}` : reply.kind;
}

test("a new cluster has what the old one had, and a file or a directory that cannot be used changes nothing", async () => {
  const cluster = await ServeCluster.growing();
  await cluster.start(1);
  await cluster.voters();
  for (let n = 0; n < KEYS; n++) expect(await ask(cluster, "PUT", `key-${n}`, `${n}${LARGE}`)).toMatch(/^200/);
  const file = join(cluster.directory, "monday.backup");
  // Somebody else's.
  writeFileSync(`${file}.new`, "stays");
  const saved = await cluster.done<{ bytes: number; index: number }>("backup", file);
  expect(readFileSync(`${file}.new`, "utf8")).toBe("stays");
  expect(saved.bytes).toBeGreaterThan(KEYS * LARGE.length);
  expect(await cluster.run("backup", file)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("is there already"),
  });
  if (process.platform !== "win32") {
    const cut = ["backup", join(cluster.directory, "no-room"), "--node", `${HOST}:${cluster.port(1)}`];
    expect(await runCli(cut, { fileBlocks: 64 })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/no-room.*Raise the limit on the size of files \(ulimit -f\), then try again\.$/m),
    });
    expect(readdirSync(cluster.directory).filter((name) => name.startsWith("no-room"))).toEqual([]);
  }
  expect(await ask(cluster, "PUT", "key-0", "after the backup")).toMatch(/^200/);
  await cluster.end(1, "SIGKILL");

  const restore = (from: string, to: string) => {
    const where = ["--data", to, "--cluster", "restored", "--members", cluster.member(1)];
    return runCli(["restore", from, ...where]);
  };
  const bytes = readFileSync(file);
  const damaged = Buffer.from(bytes);
  damaged.writeUInt8(damaged.readUInt8(bytes.length >> 1) ^ 1, bytes.length >> 1);
  const data = join(cluster.directory, "new");
  for (const [name, content, message] of [
    ["damaged", damaged, /damaged is damaged at byte \d+: the checksum of a block is wrong\. Nothing was written/],
    ["cut", bytes.subarray(0, bytes.length - 1), /cut is damaged at byte \d+: it has \d+ bytes but should have/],
    ["text", Buffer.from("{}\n"), /text is damaged at byte 3: it ends inside its header/],
  ] as const) {
    const bad = join(cluster.directory, name);
    writeFileSync(bad, content);
    expect(await restore(bad, data)).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
    expect(existsSync(data)).toBe(false);
  }
  const before = readdirSync(cluster.data(1));
  expect(await restore(file, cluster.data(1))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("is not empty"),
  });
  expect(readdirSync(cluster.data(1))).toEqual(before);

  expect(await restore(file, data)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("metalraft serve --data"),
  });
  cluster.startAgain(1, data);
  expect(await cluster.voters()).toEqual([1]);
  for (let n = 0; n < KEYS; n++) expect(await ask(cluster, "GET", `key-${n}`)).toBe(`200 ${n}${LARGE}`);
  expect(await ask(cluster, "PUT", "key-0", "again")).toMatch(/^200/);
});

test("a directory whose restoration was interrupted is not started", async () => {
  const cluster = await ServeCluster.growing();
  const data = cluster.directory;
  writeFileSync(join(data, "node.json"), '{"unfinished": "metalraft restore"}\n');
  const { code, stderr } = await runCli(["serve", "--data", data]);
  expect(stderr).toContain("was left incomplete by an interrupted metalraft restore: empty the directory");
  expect(code).toBe(1);
});
