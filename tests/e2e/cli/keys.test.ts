/** The commands for keys against real nodes: `metalraft get | put | del | watch | lease | txn | lock`. */

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { longTest } from "../../support/extent.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { CliProcess, eventually, jsonOf, MAIN, runCli } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { sharedByTests } from "../../support/processes/lifetime.js";

interface Entry {
  readonly key: string;
  readonly revision: number;
}

function commands(cluster: ServeCluster, ids = cluster.ids) {
  const nodes = cluster.members.flatMap(({ http, id }) => (ids.includes(id) ? ["--node", `${HOST}:${http}`] : []));
  const argumentsOf = ([name = "", ...rest]: readonly string[]) => [name, ...nodes, ...rest];
  const run = (...args: readonly string[]) => runCli(argumentsOf(args));
  return {
    run,
    start: (...args: readonly string[]) => new CliProcess(argumentsOf(args)),
    /** Standard output of a command that succeeds. */
    done: async (...args: readonly string[]) => {
      const { code, stderr, stdout } = await run(...args);
      expect(code, `metalraft ${args.join(" ")}\n${stderr}`).toBe(0);
      return stdout;
    },
    json: async <T>(...args: readonly string[]) => {
      const whole = [...args.slice(0, 1), "--json", ...args.slice(1)];
      return jsonOf<T>(whole, await run(...whole));
    },
    /** With standard input, and the bytes of standard output. */
    pipe: (input: Uint8Array, ...args: readonly string[]) =>
      execFileSync(process.execPath, [MAIN, ...argumentsOf(args)], { input, maxBuffer: 1 << 24 }),
  };
}

describe("one node", () => {
  const node = sharedByTests((lifetime) => ServeCluster.start(1, [], lifetime));

  test("keys and values are any text and any bytes, and conditions name what they found", async () => {
    const cluster = node();
    const { done, json, pipe, run } = commands(cluster);
    const bytes = randomBytes(200_000);
    const file = join(cluster.directory, "value");
    writeFileSync(file, bytes);
    const odd = "../a b?#%2F\u00fc\n/";
    expect(await done("put", odd, "--", "-5")).toBe("OK\n");
    expect(await done("get", odd)).toBe("-5");
    await done("put", "app/file", "--file", file);
    pipe(bytes, "put", "app/input");
    expect(pipe(new Uint8Array(0), "get", "app/file").equals(bytes)).toBe(true);
    expect(pipe(new Uint8Array(0), "get", "app/input", "--rev", "4").equals(bytes)).toBe(true);

    const { revision } = await json<Entry>("get", odd);
    expect(await run("put", odd, "x", "--if-absent")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`revision ${revision} set it`),
    });
    const refused = await run("put", odd, "x", "--if-revision", "77", "--json");
    expect(refused.code).toBe(1);
    expect(JSON.parse(refused.stdout)).toMatchObject({ error: "precondition failed" });
    await done("put", odd, "x", "--if-revision", String(revision));
    expect(await done("get", odd)).toBe("x");
    expect(await run("get", "nothing")).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringContaining("nothing"),
    });

    writeFileSync(file, Buffer.alloc(3_000_000));
    expect(await run("put", "long", "--file", file)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^metalraft: the value is longer than the limit of \d+ bytes$/m),
    });
    expect(await run("put", "k".repeat(600), "x")).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^metalraft: the key has 600 bytes/m),
    });
    expect(await run("import", "http://127.0.0.1:1", "--prefix", "none/")).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^metalraft: http:\/\/127\.0\.0\.1:1: .*ECONNREFUSED/m),
    });

    // More than a page.
    const put = (name: number) => ({ put: { key: `many/${String(name).padStart(4, "0")}`, value: "v" } });
    for (let first = 0; first < 1200; first += 100) {
      const transaction = { then: Array.from({ length: 100 }, (_, i) => put(first + i)) };
      const reply = await cluster.http.send(cluster.port(1), "POST", "/v1/txn", JSON.stringify(transaction));
      expect(reply).toMatchObject({ kind: "reply", status: 200 });
    }
    expect((await done("get", "--prefix", "many/", "--keys-only")).trimEnd().split("\n")).toHaveLength(1200);
    const listed = await json<{ keys: Entry[]; more: boolean }>("get", "--prefix", "many/", "--limit", "1001");
    expect([listed.keys.length, listed.keys.at(-1)?.key, listed.more]).toEqual([1001, "many/1000", true]);
    expect(await done("del", "--prefix", "many/")).toBe("1200\n");
    expect([await done("del", "app/file"), await done("del", "app/file")]).toEqual(["1\n", "0\n"]);

    const lease = (await done("lease", "grant", "60")).trim();
    await done("put", "leased", "v", "--lease", lease);
    expect(await done("lease", "list")).toBe(`${lease}\n`);
    expect(await done("lease", "show", lease)).toContain("leased");
    await done("lease", "keep-alive", lease, "--once");
    await done("lease", "revoke", lease);
    expect((await run("get", "leased")).code).toBe(1);
    expect(await run("lease", "show", lease)).toMatchObject({ code: 1, stderr: expect.stringContaining(lease) });

    const owned = join(cluster.directory, "txn.json");
    const take = { compare: [{ key: "owner", absent: true }], then: [{ put: { key: "owner", value: "a" } }], else: [] };
    writeFileSync(owned, JSON.stringify(take));
    expect([(await run("txn", owned)).code, (await run("txn", owned)).code]).toEqual([0, 2]);
    expect(await run("txn", join(cluster.directory, "none"))).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/none/),
    });
  });

  longTest(
    "a lock lets one command run at a time, passes signals on, and ends the command before it is lost",
    async () => {
      const cluster = node();
      const { done, run, start } = commands(cluster);
      const busy = join(cluster.directory, "busy");
      // Fails if another one runs.
      const alone = ["sh", "-c", `mkdir "${busy}" && sleep 0.2 && rmdir "${busy}"`];
      const ran = await Promise.all([1, 2, 3].map(() => run("lock", "job", "--", ...alone)));
      expect(ran.map(({ code }) => code)).toEqual([0, 0, 0]);
      expect(existsSync(busy)).toBe(false);

      const loop = (trap: string) => ["sh", "-c", `trap '${trap}' TERM; echo runs; while :; do sleep 0.05; done`];
      const stopped = start("lock", "job", "--", ...loop("exit 9"));
      await eventually("the command", () => stopped.stdout.includes("runs") || undefined);
      const waiting = start("lock", "job", "--", "true");
      await eventually(
        "a second in line",
        () => waiting.stderr.includes("waiting for the lock job: the key job/") || undefined,
      );
      waiting.kill("SIGTERM");
      expect(await waiting.ended).toMatchObject({ code: 143 });
      expect((await done("get", "--prefix", "job/", "--keys-only")).split("\n")).toHaveLength(2);
      stopped.kill("SIGTERM");
      expect(await stopped.ended).toMatchObject({ code: 9 });
      expect(await done("get", "--prefix", "job/")).toBe("");

      const lost = start("lock", "job", "--ttl", "2", "--", ...loop("echo ended; exit 0"));
      await eventually("the command", () => lost.stdout.includes("runs") || undefined);
      await cluster.end(1, "SIGKILL");
      expect(await lost.ended).toMatchObject({ code: 1 });
      expect(lost.stdout).toBe("runs\nended\n");
      expect(lost.stderr).toContain("the lock job was lost");
    },
  );
});

longTest("a node that was removed leads to the others", async () => {
  const cluster = await ServeCluster.start(3, ["--request-timeout", "500"]);
  const leader = await cluster.leader();
  const [removed = 0] = cluster.ids.filter((id) => id !== leader);
  const { done } = commands(cluster, [leader]);
  await done("remove", `${removed}`);
  await eventually("a node without a leader", async () =>
    (await cluster.status(removed))?.leader === 0 ? true : undefined,
  );
  const { run } = commands(cluster, [removed]);
  expect(await run("put", "a", "1")).toMatchObject({
    code: 0,
    stdout: "OK\n",
    // The node may have learned of its removal by now.
    stderr: expect.stringMatching(/leader|was removed from the cluster/),
  });
  expect(await run("get", "a")).toMatchObject({ code: 0, stdout: "1" });
});

longTest("a watch goes on at another node, and neither misses nor repeats a change", async () => {
  const cluster = await ServeCluster.start(3);
  const leader = await cluster.leader();
  const { start } = commands(cluster, [leader]);
  const { done, pipe } = commands(
    cluster,
    cluster.ids.filter((id) => id !== leader),
  );
  const names = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `w/${from + i}`);
  const put = (keys: readonly string[]) => {
    const transaction = { then: keys.map((key) => ({ put: { key, value: "v" } })), else: [] };
    pipe(Buffer.from(JSON.stringify(transaction)), "txn");
  };
  const watch = start("watch", "--prefix", "w/", "--rev", "1", "--json", "--limit", "20");
  put(names(0, 3));
  for (const key of names(3, 5)) await done("put", key, "v");
  await eventually("the first changes", () => watch.stdout.split("\n").length > 5 || undefined);
  await cluster.end(leader, "SIGKILL");
  put(names(5, 8));
  for (const key of names(8, 10)) await done("put", key, "v");
  await done("del", "--prefix", "w/");
  expect(await watch.ended).toMatchObject({ code: 0 });
  const changes = watch.stdout.trimEnd().split("\n");
  const told = changes.map((line) => JSON.parse(line) as { event: string; key: string });
  expect(told.map(({ event, key }) => `${event} ${key}`)).toEqual([
    ...names(0, 10).map((key) => `put ${key}`),
    ...names(0, 10).map((key) => `delete ${key}`),
  ]);
});
