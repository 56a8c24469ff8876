/** `metalraft pod`: the members of a cluster follow the pods of a StatefulSet. The test plays Kubernetes. */

import { readdirSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { CliProcess, eventually, jsonOf, QUICK, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";

/** A bound on hanging, in ms. */
vi.setConfig({ testTimeout: 120_000 });

interface Members {
  readonly joint: boolean;
  readonly members: readonly { readonly id: number; readonly role: string; readonly raft: string }[];
}

/** Starts and ends processes as the StatefulSet's controller and a kubelet would, with parallel start. Each pod has a loopback
 * address of its own, since all listen on the same ports. */
class Pods {
  readonly directory = temporaryDirectory();
  readonly #running = new Map<number, CliProcess>();
  #replicas = 0;

  private constructor(
    private readonly ports: readonly [number, number],
    private readonly kubernetes: string,
    private readonly asked: { replicas: number; isRefused: boolean },
  ) {}

  static async create(): Promise<Pods> {
    const asked = { replicas: 0, isRefused: false };
    const server = createServer((request, response) => {
      const known = request.url === "/apis/apps/v1/namespaces/default/statefulsets/metalraft";
      response
        .writeHead(asked.isRefused ? 403 : known ? 200 : 404)
        .end(JSON.stringify({ spec: { replicas: asked.replicas } }));
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const raft = await freePort(2);
    return new Pods([raft, raft + 1], `http://127.0.0.1:${port}`, asked);
  }

  host(ordinal: number): string {
    return `127.0.1.1${ordinal}`;
  }

  volume(ordinal: number): string {
    return join(this.directory, `volume-${ordinal}`);
  }

  /** Scales to so many pods; resolves when the others have ended. */
  async scale(replicas: number): Promise<void> {
    this.asked.replicas = replicas;
    const ending = [...this.#running.keys()].filter((ordinal) => ordinal >= replicas).map((one) => this.end(one));
    for (let ordinal = this.#replicas; ordinal < replicas; ordinal++) this.start(ordinal);
    this.#replicas = replicas;
    await Promise.all(ending);
  }

  /** Changes the number of pods that Kubernetes gives, and starts or ends none. */
  want(replicas: number): void {
    this.asked.replicas = replicas;
    this.#replicas = replicas;
  }

  /** Resolves with the exit code of a pod that ends by itself. */
  async exited(ordinal: number): Promise<number | null | undefined> {
    const ended = await this.#running.get(ordinal)?.ended;
    this.#running.delete(ordinal);
    return ended?.code;
  }

  /** The Raft and HTTP addresses of a pod, as `--members` takes them. */
  addresses(ordinal: number): string {
    return `${this.host(ordinal)}:${this.ports[0]},http=${this.http(ordinal)}`;
  }

  /** From now on, Kubernetes does not say how many pods there should be. */
  refuse(): void {
    this.asked.isRefused = true;
  }

  start(ordinal: number, ...more: readonly string[]): void {
    const [raft, http] = this.ports;
    const log = join(this.directory, `pod-${ordinal}.log`);
    const place = ["--data", this.volume(ordinal), "--host", "127.0.1.1{n}", "--listen", this.host(ordinal)];
    const set = ["--pod", `metalraft-${ordinal}`, "--kubernetes", this.kubernetes];
    const args = ["pod", "--cluster", "pods", ...place, ...set, "--raft-port", `${raft}`, "--http-port", `${http}`];
    this.#running.set(ordinal, new CliProcess([...args, ...more, ...QUICK], { log }));
  }

  async end(ordinal: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const ending = this.#running.get(ordinal);
    this.#running.delete(ordinal);
    ending?.kill(signal);
    const ended = await ending?.ended;
    if (signal === "SIGTERM") expect(ended).toEqual({ code: 0, signal: null });
  }

  /** The voters' pods and ids, once there are so many and no change is in flight. */
  async voters(count: number): Promise<Map<string, number>> {
    return await eventually(`${count} voters`, async () => {
      const nodes = [...this.#running.keys()].flatMap((one) => ["--node", this.http(one)]);
      const args = ["members", "--json", "--timeout", "5", ...nodes];
      const run = await runCli(args);
      if (run.code !== 0) return undefined;
      const { joint, members } = jsonOf<Members>(args, run);
      if (joint || members.length !== count || members.some(({ role }) => role !== "voter")) return undefined;
      return new Map(members.map(({ id, raft }) => [raft.split(":")[0] ?? "", id]));
    });
  }

  async put(ordinal: number, key: string, value: string): Promise<void> {
    const { status } = await fetch(`http://${this.http(ordinal)}/v1/kv/${key}`, { method: "PUT", body: value });
    expect(status).toBe(200);
  }

  async get(ordinal: number, key: string): Promise<string> {
    return await this.ask(ordinal, `/v1/kv/${key}`);
  }

  async ask(ordinal: number, path: string): Promise<string> {
    // The pod may still be starting.
    const ask = () =>
      fetch(`http://${this.http(ordinal)}${path}`).then(
        (reply) => reply.text(),
        () => undefined,
      );
    return await eventually(`pod ${ordinal} to answer`, ask);
  }

  http(ordinal: number): string {
    return `${this.host(ordinal)}:${this.ports[1]}`;
  }
}

test("members follow the pods: scaled up and down, to nothing and back, with a volume lost on the way", async () => {
  const pods = await Pods.create();
  await pods.scale(3);
  const first = await pods.voters(3);
  await pods.put(2, "kept", "since the beginning");
  await pods.scale(1);
  expect([...(await pods.voters(1)).keys()]).toEqual([pods.host(0)]);

  await pods.scale(3);
  const again = await pods.voters(3);
  expect(again.get(pods.host(0))).toBe(first.get(pods.host(0)));
  expect(again.get(pods.host(2))).not.toBe(first.get(pods.host(2)));

  await pods.end(0, "SIGKILL");
  rmSync(pods.volume(0), { recursive: true });
  pods.start(0);
  const replaced = await eventually("the pod's new node", async () => {
    const voters = await pods.voters(3);
    return voters.get(pods.host(0)) === again.get(pods.host(0)) ? undefined : voters;
  });
  expect(replaced.get(pods.host(1))).toBe(again.get(pods.host(1)));

  await pods.scale(0);
  await pods.scale(3);
  expect(await pods.voters(3)).toEqual(replaced);
  expect(await pods.get(0, "kept")).toBe("since the beginning");
});

test("pods with data start without Kubernetes, and one without answers its probes", async () => {
  const pods = await Pods.create();
  await pods.scale(3);
  const before = await pods.voters(3);
  pods.refuse();
  for (const ordinal of [1, 2]) await pods.end(ordinal, "SIGKILL");
  for (const ordinal of [1, 2, 3]) pods.start(ordinal);
  expect(await pods.ask(3, "/healthz")).toBe("ok\n");
  await pods.end(3);
  expect(await pods.voters(3)).toEqual(before);
  // Pod 0 knew the members all the time, while this one may still be starting.
  await eventually(
    "pod 1 to be ready",
    async () => (await fetch(`http://${pods.http(1)}/readyz`).catch(() => undefined))?.ok || undefined,
  );
  await pods.put(1, "written", "without Kubernetes");
});

test("a pod that nobody has added yet ends at once", async () => {
  const pods = await Pods.create();
  pods.start(1, "--replicas", "2");
  await eventually("the node to wait", async () => (await pods.ask(1, "/readyz")).includes("no leader") || undefined);
  // By then it has asked in vain.
  await new Promise((resolve) => setTimeout(resolve, 2000));
  const asked = performance.now();
  await pods.end(1);
  expect(performance.now() - asked).toBeLessThan(5000);
});

test("a new cluster begins with the state of a backup", async () => {
  const [before, after] = [await Pods.create(), await Pods.create()];
  await before.scale(1);
  await before.voters(1);
  await before.put(0, "kept", "in the backup");
  const file = join(before.directory, "a.backup");
  expect((await runCli(["backup", file, "--node", before.http(0)])).code).toBe(0);
  await before.scale(0);
  after.start(0, "--replicas", "1", "--restore", file);
  await after.voters(1);
  expect(await after.get(0, "kept")).toBe("in the backup");
});

/** Three pods with the key "kept". */
async function threePods(): Promise<Pods> {
  const pods = await Pods.create();
  await pods.scale(3);
  await pods.voters(3);
  await pods.put(0, "kept", "all along");
  for (const ordinal of [1, 2]) await pods.get(ordinal, "kept");
  return pods;
}

test("a first pod that founded a cluster on a lost volume yields to the pods with the data", async () => {
  const pods = await threePods();
  await pods.scale(0);
  const before = [1, 2].map((ordinal) => readdirSync(pods.volume(ordinal)));
  rmSync(pods.volume(0), { recursive: true });
  await pods.scale(1);
  await pods.voters(1);
  await pods.scale(3);
  expect(await pods.exited(0)).toBe(1);
  expect([1, 2].map((ordinal) => readdirSync(pods.volume(ordinal)))).toEqual(before);
  // As the error says.
  rmSync(pods.volume(0), { recursive: true });
  pods.start(0);
  await eventually("the data", async () => (await pods.get(0, "kept")) === "all along" || undefined);
});

test("a scale-down keeps the majority when all pods end at once, and when the first one is down", async () => {
  const pods = await threePods();
  pods.want(1);
  await Promise.all([0, 1, 2].map((ordinal) => pods.end(ordinal)));
  pods.start(0);
  await pods.voters(1);

  await pods.scale(3);
  await pods.voters(3);
  await pods.end(0);
  const surplus = pods.scale(1);
  await new Promise((resolve) => setTimeout(resolve, 4000));
  pods.start(0);
  await surplus;
  await pods.voters(1);
  expect(await pods.get(0, "kept")).toBe("all along");
});

test("after two lost volumes, the third is recovered and the other pods join it", async () => {
  const pods = await threePods();
  await pods.scale(0);
  for (const ordinal of [0, 1]) rmSync(pods.volume(ordinal), { recursive: true });
  const [id = ""] = readdirSync(pods.volume(2));
  const recover = ["recover", "--data", join(pods.volume(2), id), "--members", `${id}=${pods.addresses(2)}`, "--yes"];
  expect((await runCli(recover)).code).toBe(0);
  await pods.scale(3);
  await pods.voters(3);
  expect(await pods.get(0, "kept")).toBe("all along");
});
