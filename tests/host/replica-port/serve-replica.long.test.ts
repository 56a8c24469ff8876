import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished } from "vitest";
import { defineMachine, type ReplicaOptions, startReplica } from "../../../host/index.js";
import { type ServeReplicaOptions, serveReplica } from "../../../host/server/index.js";
import { ignorePauses, until } from "../../support/clocks.js";
import { longTest } from "../../support/extent.js";
import { eventually, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { journal } from "../replica/machines.js";

const directories = new WeakMap<object, string | undefined>();

async function start(options: ReplicaOptions = {}) {
  const replica = await startReplica(journal, { data: null, onNotice: () => undefined, ...options });
  onTestFinished(() => replica.stop());
  directories.set(replica, options.data ?? undefined);
  return replica;
}

async function serve(replica: Awaited<ReturnType<typeof start>>, options: Partial<ServeReplicaOptions> = {}) {
  const served = await serveReplica(replica, { listen: "127.0.0.1:0", ...options });
  onTestFinished(() => served.stop());
  const get = (path: string, headers = {}) =>
    new Promise((resolve, reject) => {
      const target = { host: "127.0.0.1", port: served.port, path, headers, agent: false };
      request(target, (response) => resolve(response.resume().statusCode))
        .on("error", reject)
        .end();
    });
  const cli = (...args: string[]) => runCli([...args, "--node", `127.0.0.1:${served.port}`, "--timeout", "15"]);
  const json = async (...args: string[]) => {
    const { code, stderr, stdout } = await cli(...args, "--json");
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout);
  };
  return { url: served.url, get, cli, json, metrics: async () => (await fetch(`${served.url}/metrics`)).text() };
}

/** The leader first. */
async function startThree() {
  ignorePauses();
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const one = (id: number) => start({ id, members, data: temporaryDirectory() });
  const replicas = await Promise.all([one(1), one(2), one(3)]);
  await until(() => replicas.every(({ isReady }) => isReady));
  return replicas.sort((a, b) => Number(b.isLeader) - Number(a.isLeader));
}

describe("serveReplica", () => {
  it("lets the commands administer the cluster through one follower", async () => {
    const [leader, stopped, other] = await startThree();
    await stopped.commands.add("one");
    // After a restart, it knows its configuration by the index of its snapshot.
    await stopped.stop();
    const members = Object.fromEntries(leader.members.map(({ address, id }) => [id, address]));
    const follower = await start({ id: stopped.id, members, data: directories.get(stopped) });
    await until(() => follower.isReady);
    const { cli, json } = await serve(follower);
    const status = await json("status");
    expect(status).toMatchObject({ leader: leader.id, members: [1, 2, 3].map((id) => ({ status: { id } })) });
    expect((await json("members")).members).toMatchObject(Array(3).fill({ match: expect.any(Number) }));
    expect(await json("snapshot")).toMatchObject({ id: follower.id });
    expect((await json("backup", join(temporaryDirectory(), "b"))).index).toBeGreaterThan(2);
    expect(await json("transfer", `${other.id}`)).toMatchObject({ leader: other.id });
    await leader.stop();
    expect((await cli("status")).stdout).toContain("it does not answer");
    expect((await json("remove", `${leader.id}`)).members).toHaveLength(2);
    expect(await follower.commands.add("two")).toBe(2);
  });

  longTest("tells when previous can go", async () => {
    const data = temporaryDirectory();
    const definition = { name: "counter", initial: () => ({ count: 0 }), commands: { touch: () => undefined } };
    const first = defineMachine(definition);
    await (await startReplica(first, { data })).stop();
    const replica = await startReplica(defineMachine({ ...definition, version: 2, previous: first }), { data });
    onTestFinished(() => replica.stop());
    const { cli } = await serve(replica as never);
    const snapshot = () => replica.commands.touch().then(() => replica.node.snapshot());
    await snapshot();
    expect((await cli("status")).stdout).toMatch(/version 2 is active: keep previous, because .* on node 1\n/);
    await snapshot();
    expect((await cli("status")).stdout).toContain("version 2 is active: previous and migrate can go");
  });

  longTest.each([0, 1] as const)("removes a member through its own port (%i: 0 is the leader)", async (at) => {
    const replicas = await startThree();
    const { json } = await serve(replicas[at]);
    expect((await json("remove", `${replicas[at].id}`)).members).toHaveLength(2);
    await replicas[at].stopped;
    expect(await replicas[2].commands.add("one")).toBe(1);
  });

  it("has every metric of the panels and alerts but the store's, and counts calls", async () => {
    const [leader] = await startThree();
    const { get, metrics } = await serve(leader);
    await leader.commands.add("one");
    await expect(leader.commands.refuse()).rejects.toThrow("not today");
    await get("/nothing");
    const text = await eventually("the cluster's identity", async () => {
      const samples = await metrics();
      return samples.includes("\nmetalraft_cluster_identity") ? samples : undefined;
    });
    const files = readdirSync("host/deploy", { recursive: true, encoding: "utf8" }).filter((name) =>
      /\.(json|yaml)$/.test(name),
    );
    // Only a replica with an outbox or with TLS has samples of those. The next test and tls.test.ts check them.
    const used = files.flatMap(
      (name) => readFileSync(`host/deploy/${name}`, "utf8").match(/metalraft_(?!store|outbox|certificate)\w+/g) ?? [],
    );
    expect(used.length).toBeGreaterThan(15);
    expect(used.filter((name) => !text.includes(`\n${name}`))).toEqual([]);
    expect(text).not.toContain("metalraft_store");
    expect(text).toMatch(/wal_sync_duration_seconds_count [1-9]/);
    expect(text).toContain('metalraft_calls_total{kind="command",name="add"} 1');
    expect(text).toContain('metalraft_call_errors_total{kind="command",name="refuse",outcome="rejected"} 1');
    expect(text).toContain('metalraft_call_duration_seconds_count{kind="command",name="add"} 1');
  });

  it("counts the items of an outbox, and shows one that is stuck", async () => {
    const remove = (items: { id: number }[]) => void items.shift();
    const machine = defineMachine({
      name: "mail",
      initial: () => [{ id: 1 }, { id: 2 }, { id: 3 }],
      commands: { remove },
      queries: { first: (items) => items.slice(0, 1), broken: () => [{ id: null }] },
    });
    const replica = await startReplica(machine, { onNotice: () => undefined });
    onTestFinished(() => replica.stop());
    const served = await serveReplica(replica, { listen: "127.0.0.1:0" });
    onTestFinished(() => served.stop());
    const send = ({ id }: { id: unknown }) => (id === 2 ? Promise.reject(new Error("refused")) : "sent");
    replica.outbox({ pending: "first", send, done: "remove", failed: "remove" });
    replica.outbox({ pending: "broken", send, done: "remove", failed: "remove" });
    const samples = async () =>
      (await (await fetch(`${served.url}/metrics`)).text()).match(/^metalraft_outbox.*[1-9]$/gm);
    await expect
      .poll(samples)
      .toEqual([
        'metalraft_outbox_stuck{name="broken"} 1',
        'metalraft_outbox_sent_total{name="first"} 2',
        'metalraft_outbox_failed_total{name="first"} 1',
      ]);
  });

  it("fails its probes when the replica has stopped", async () => {
    const replica = await start();
    expect(replica.isReady).toBe(true);
    const { get } = await serve(replica);
    expect([await get("/livez"), await get("/readyz")]).toEqual([200, 200]);
    await replica.stop();
    expect([await get("/livez"), await get("/readyz")]).toEqual([503, 503]);
    expect(replica.unreadyReason).toBe("the replica has stopped");
  });

  it("refuses foreign names and pages on loopback", async () => {
    const { get } = await serve(await start(), { allowedHosts: ["proxy.example"] });
    for (const path of ["/v1/backup", "/metrics", "/readyz"]) {
      expect(await get(path, { host: "other.example" })).toBe(403);
      expect(await get(path, { origin: "http://other.example" })).toBe(403);
      const allowed = await get(path, { host: "proxy.example", origin: "http://proxy.example" });
      expect(allowed).toBe(path === "/v1/backup" ? 403 : 200);
    }
  });

  it.each([true, false])("lets no proxy's request administer without credentials, with calls: %s", async (calls) => {
    const replica = await start();
    const { get, url } = await serve(replica, { calls, admin: true, allowedHosts: ["shop.example"] });
    const guarded = await serve(replica, { calls, allowedHosts: ["shop.example"], adminToken: "secret" });
    expect(await get("/v1/status")).toBe(200);
    const signs = [{ "x-forwarded-for": "::2" }, { forwarded: "for=a" }, { via: "1.1 a" }, { host: "shop.example" }];
    for (const sign of signs) {
      expect([await get("/v1/backup", sign), await get("/livez", sign)]).toEqual([403, 200]);
      expect(await guarded.get("/v1/status", { ...sign, authorization: "Bearer secret" })).toBe(200);
    }
    const socket = connect(Number(new URL(url).port), "127.0.0.1");
    socket.write("GET /v1/backup HTTP/1.0\r\n\r\n");
    expect(await text(socket)).toMatch(/^HTTP\/1.1 403.*through a proxy/s);
  });

  it("counts timers, the memory of keys and live queries", async () => {
    const machine = defineMachine({
      name: "alarm",
      initial: () => ({ hasRung: false }),
      commands: { ring: (state) => (state.hasRung = true) },
      queries: { hasRung: (state) => state.hasRung },
      due: { ring: (state) => (state.hasRung ? undefined : 1) },
    });
    const replica = await startReplica(machine);
    onTestFinished(() => replica.stop());
    const { metrics } = await serve(replica as never);
    const live = replica.watch.hasRung();
    while ((await live.next()).value !== true);
    await replica.commands.ring(undefined, { key: "k" });
    expect((await metrics()).match(/^metalraft_(timer|idem|live).*/gm)).toEqual([
      "metalraft_timers_overdue 0",
      expect.stringMatching(/^metalraft_idempotency_key_bytes 5\d\d$/),
      "metalraft_idempotency_key_limit_bytes 134217728",
      "metalraft_live_queries 1",
      'metalraft_timer_runs_total{name="ring"} 1',
      'metalraft_timer_errors_total{name="ring"} 0',
    ]);
  });

  it("has only probes and metrics with admin: false", async () => {
    const { get } = await serve(await start(), { admin: false });
    const paths = ["/livez", "/metrics", "/v1/status", "/v1/members", "/v1/backup"];
    expect(await Promise.all(paths.map((path) => get(path)))).toEqual([200, 200, 404, 404, 404]);
  });

  it("gives a download the file of a backup, and the restore names a saved stream of metalraft backup", async () => {
    const directory = temporaryDirectory();
    const [file, written] = [join(directory, "downloaded"), join(directory, "written")];
    const replica = await start({ data: join(directory, "old") });
    const { url } = await serve(replica);
    const download = async (headers = {}) =>
      writeFileSync(file, Buffer.from(await (await fetch(`${url}/v1/backup`, { headers })).arrayBuffer()));
    await replica.commands.add("x".repeat(300_000));
    await download({ "metalraft-timeout": "60000" });
    await expect(start({ data: join(directory, "a"), restore: file })).rejects.toThrow(
      /v1.backup.*metalraft backup FILE/,
    );
    await download();
    await (await start({ data: join(directory, "b"), restore: file })).backup(written);
    expect(readFileSync(written).includes("x".repeat(60_000))).toBe(true);
  });

  it("opens only probes and metrics beyond loopback", async () => {
    const replica = await start();
    const closed = await serve(replica, { listen: "0.0.0.0:0" });
    for (const login of [
      { adminToken: "secret" },
      { calls: true, token: "secret" },
      { calls: true, authorize: () => true },
    ])
      await expect(serve(replica, { listen: "0.0.0.0:0", ...login })).rejects.toThrow(
        /to serveReplica.*insecure: true/,
      );
    const guarded = await serve(replica, { listen: "0.0.0.0:0", adminToken: "secret", insecure: true });
    const both = async (path: string) => [await closed.get(path), await guarded.get(path)];
    for (const path of ["/livez", "/readyz", "/metrics"]) expect(await both(path)).toEqual([200, 200]);
    for (const path of ["/v1/status", "/v1/status/1", "/v1/members", "/v1/backup"])
      expect(await both(path)).toEqual([403, 401]);
    expect((await guarded.cli("snapshot", "--token", "wrong")).stderr).toContain("needs the adminToken");
    expect(await guarded.json("snapshot", "--token", "secret")).toMatchObject({ id: 1 });
  });

  it("takes the certificate of root in place of the token, but not a caller's", async () => {
    const tls = temporaryDirectory();
    expect(await runCli(["certs", "--directory", tls, "--client", "client", "--client", "root"])).toMatchObject({
      code: 0,
    });
    const { cli, json } = await serve(await start(), { tls });
    const guarded = await serve(await start(), { tls, adminToken: "secret" });
    for (const run of [cli, guarded.cli])
      expect((await run("status", "--certs", tls)).stderr).toMatch(/only for calls.*--cert DIR\/root.pem/);
    const root = ["--cert", join(tls, "root.pem"), "--key", join(tls, "root-key.pem")];
    expect(await json("status", "--certs", tls, ...root)).toMatchObject({ leader: 1 });
    expect((await cli("status", "--ca", join(tls, "ca.pem"))).stderr).toContain("needs a certificate");
    rmSync(join(tls, "client.pem"));
    expect(await json("status", "--certs", tls)).toMatchObject({ leader: 1 });
  });

  it.each([
    [{ admintoken: "x" }, "no field admintoken"],
    [{ adminToken: "" }, "adminToken"],
    [{ adminToken: "secret\n" }, "trim"],
    [{ listen: "8201" }, "not an address"],
  ])("refuses the options %j", async (options, message) => {
    await expect(serve(await start(), options as object)).rejects.toThrow(message);
  });
});
