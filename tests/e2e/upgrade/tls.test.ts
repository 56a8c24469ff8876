/** A plain cluster of the previous release is upgraded, and then turns TLS on node by node, under traffic. */

import { randomBytes } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import * as present from "../../../host/index.js";
import { TLS_MODES } from "../../../host/transport/tls/mode.js";
import { clientOf, ServeCluster } from "../../support/processes/cluster.js";
import { eventually, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { HttpClient } from "../../support/processes/http-client.js";
import { freePort } from "../../support/processes/ports.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
const SECRET = randomBytes(32).toString("hex");
/** The restart changes nothing, and so gives the pause to compare with. */
const STEPS = ["upgrade", "restart", ...TLS_MODES] as const;

/** A writer for each member that never stops, and the ledger of their acknowledged writes. */
class Traffic {
  readonly acknowledged: string[] = [];
  readonly #counts = new Map<number, number>();
  /** The longest time without an acknowledgement in each step, in ms. */
  readonly #pauses = new Map<string, number>();
  readonly #writers: Promise<void>[];
  #step = "start";
  #lastAt = performance.now();
  #isRunning = true;

  /** @param write sends an item through a member, and resolves to whether it was acknowledged */
  constructor(write: (id: number, item: string) => Promise<boolean>) {
    this.#writers = ALL.map(async (id) => {
      for (let n = 0; this.#isRunning; n++, await sleep(10)) if (await write(id, `${id}-${n}`)) this.#note(id, n);
    });
    onTestFinished(() => this.stop());
  }

  /** Restarts one member after the other. In between, each of them has to acknowledge writes. */
  async roll(step: string, restart: (id: number) => Promise<void>): Promise<void> {
    await this.#flows();
    this.#step = step;
    for (const id of ALL) await restart(id).then(() => this.#flows());
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
  }

  expectAmong(kind: string, items: readonly string[]): void {
    const found = new Set(items);
    const lost = this.acknowledged.filter((item) => !found.has(item));
    const pauses = STEPS.map((step) => `${step} ${Math.round(this.#pauses.get(step) ?? 0)}`).join(", ");
    console.info(`${kind}: ${lost.length} of ${this.acknowledged.length} writes lost; longest pause in ms: ${pauses}`);
    expect(lost).toEqual([]);
  }

  async #flows(): Promise<void> {
    this.#counts.clear();
    await eventually("writes through all", () => ALL.every((id) => (this.#counts.get(id) ?? 0) >= 10) || undefined);
  }

  #note(id: number, n: number): void {
    const now = performance.now();
    this.#pauses.set(this.#step, Math.max(this.#pauses.get(this.#step) ?? 0, now - this.#lastAt));
    this.#lastAt = now;
    this.#counts.set(id, (this.#counts.get(id) ?? 0) + 1);
    this.acknowledged.push(`${id}-${n}`);
  }
}

test.each(RELEASES)("servers of $name move to TLS, and keep every write", async ({ older }) => {
  const cluster = await ServeCluster.growing();
  const [secretFile, certs] = [join(cluster.directory, "secret"), join(cluster.directory, "certs")];
  writeFileSync(secretFile, SECRET);
  expect(await runCli(["certs", "--secret-file", secretFile, "--directory", certs])).toMatchObject({ code: 0 });
  const secure = new HttpClient(clientOf(certs));
  onTestFinished(() => secure.close());
  const flagsOf = (step: string) =>
    TLS_MODES.some((mode) => mode === step) ? ["--secret-file", secretFile, "--tls-mode", step] : [];

  await Promise.all(ALL.map((id) => cluster.start(id, { first: ALL, ...older })));
  let client = cluster.http;
  const traffic = new Traffic(async (id, item) => {
    const reply = await client.send(cluster.port(id), "PUT", `/v1/kv/${item}`, "1");
    return reply.kind === "reply" && reply.status === 200;
  });
  for (const step of STEPS) {
    if (step === "require") client = secure;
    await traffic.roll(step, async (id) => {
      await cluster.end(id, "SIGTERM");
      await cluster.start(id, { first: ALL, flags: flagsOf(step) });
    });
  }
  await traffic.stop();

  const get = ["get", "", "--prefix", "--keys-only", "--secret-file", secretFile];
  traffic.expectAmong("servers", (await cluster.run(...get)).stdout.split("\n"));
  for (const id of ALL) {
    expect(await cluster.http.send(cluster.port(id), "GET", "/v1/status")).toMatchObject({ status: 400 });
    expect(cluster.process(id).stderr).not.toContain(SECRET);
  }
});

test("a server joins a cluster that is one step ahead of it or behind it", async () => {
  const cluster = await ServeCluster.growing();
  const start = (id: number, mode: string) =>
    cluster.start(id, { flags: ["--tls-mode", mode], env: { METALRAFT_SECRET: SECRET } });
  await start(1, "dial");
  for (const [id, mode] of [[2, "accept"] as const, [3, "require"] as const]) {
    await start(id, mode);
    const add = ["add", cluster.member(id), "--node", `127.0.0.1:${cluster.port(1)}`];
    expect(await runCli(add, { env: { METALRAFT_SECRET: SECRET } })).toMatchObject({ code: 0 });
    // No node may be two steps away from another.
    if (id === 2) await cluster.end(2, "SIGTERM").then(() => start(2, "dial"));
  }
  expect(await cluster.leader([1, 2])).toBeGreaterThan(0);
  await cluster.end(3, "SIGTERM");
  const withoutSecret = await runCli(["serve", "--data", cluster.data(3)]);
  expect(withoutSecret).toMatchObject({ code: 1, stderr: expect.stringContaining("set METALRAFT_SECRET again") });
});

test("a server turns TLS off only with --tls-mode off, and remembers that", async () => {
  const cluster = await ServeCluster.growing();
  const env = { METALRAFT_SECRET: SECRET };
  await cluster.start(1, { flags: ["--tls-mode", "accept"], env });
  await cluster.end(1, "SIGTERM");
  const serve = ["serve", "--data", cluster.data(1)];
  expect((await runCli([...serve, "--insecure"])).stderr).toContain("set METALRAFT_SECRET again");
  expect((await runCli([...serve, "--tls-mode", "off"], { env })).stderr).toContain("remove --secret-file");
  for (const flags of [["--tls-mode", "off"], []]) {
    await cluster.start(1, { flags });
    expect(await cluster.http.send(cluster.port(1), "GET", "/v1/status")).toMatchObject({ status: 200 });
    await cluster.end(1, "SIGTERM");
  }
});

function startList({ defineMachine, startReplica }: typeof present, options: present.ReplicaOptions) {
  const list = defineMachine({
    name: "list",
    initial: (): string[] => [],
    commands: { add: (items, item: string) => items.push(item) },
    queries: { items: (items) => items },
  });
  return startReplica(list, { ...options, onNotice: () => undefined });
}

test.each(RELEASES)("replicas of $name move to TLS, and keep every command", async ({ load }) => {
  const directory = temporaryDirectory();
  const members: Record<number, string> = {};
  for (const id of ALL) members[id] = `127.0.0.1:${await freePort()}`;
  const running = new Map<number, Awaited<ReturnType<typeof startList>>>();
  onTestFinished(async () => void (await Promise.all([...running.values()].map((replica) => replica.stop()))));
  const start = async (id: number, release: typeof present, more = {}) =>
    void running.set(id, await startList(release, { id, members, data: join(directory, `${id}`), ...more }));

  const previous: typeof present = await load("");
  await Promise.all(ALL.map((id) => start(id, previous)));
  const traffic = new Traffic(async (id, item) =>
    Boolean(
      await running
        .get(id)
        ?.commands.add(item)
        .catch(() => 0),
    ),
  );
  for (const step of STEPS) {
    const tlsMode = TLS_MODES.find((mode) => mode === step);
    await traffic.roll(step, async (id) => {
      await running.get(id)?.stop();
      await start(id, present, tlsMode && { secret: SECRET, tlsMode });
    });
  }
  await traffic.stop();

  const [items = [], ...others] = await Promise.all([...running.values()].map(({ queries }) => queries.items()));
  expect(others).toEqual([items, items]);
  traffic.expectAmong("replicas", items);
  const joiner = (secret?: string) => ({ id: 4, join: members[1], data: mkdtempSync(join(directory, "4-")), secret });
  await expect(startList(present, joiner())).rejects.toThrow("cannot join");
  await expect(startList(present, joiner(`another ${SECRET}`))).rejects.toThrow("the same secret");
  running.set(4, await startList(present, joiner(SECRET)));
  expect(await running.get(4)?.queries.items()).toEqual(items);
});
