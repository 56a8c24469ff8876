/** Clusters of `metalraft pod` processes, with a stand-in for Kubernetes. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import type { MembersBody } from "../../../host/client/admin-body.js";
import { type Ended, eventually, jsonOf, QUICK } from "./harness.js";
import { freePort } from "./ports.js";
import { ProcessCluster } from "./process-cluster.js";
import { settledVoters } from "./voters.js";

/**
 * Starts and ends processes as the StatefulSet's controller and a kubelet would, with parallel start. A pod goes by its ordinal. Each has a
 * loopback address of its own, since all listen on the same ports.
 */
export class PodCluster extends ProcessCluster {
  #replicas = 0;

  private constructor(
    private readonly ports: readonly [number, number],
    private readonly kubernetes: string,
    private readonly asked: { replicas: number; isRefused: boolean },
  ) {
    super();
  }

  static async create(): Promise<PodCluster> {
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
    return new PodCluster([raft, raft + 1], `http://127.0.0.1:${port}`, asked);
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
    const ending = this.running.filter((ordinal) => ordinal >= replicas).map((one) => this.end(one));
    for (let ordinal = this.#replicas; ordinal < replicas; ordinal++) this.start(ordinal);
    this.#replicas = replicas;
    await Promise.all(ending);
  }

  /** Changes the number of pods that Kubernetes gives, and starts or ends none. */
  want(replicas: number): void {
    this.asked.replicas = replicas;
    this.#replicas = replicas;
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
    const own = ["--data", this.volume(ordinal), "--host", "127.0.1.1{n}", "--listen", this.host(ordinal)];
    const set = ["--pod", `metalraft-${ordinal}`, "--kubernetes", this.kubernetes];
    const args = ["pod", "--cluster", "pods", ...own, ...set, "--raft-port", `${raft}`, "--http-port", `${http}`];
    this.spawn(ordinal, [...args, ...more, ...QUICK]);
  }

  /** A pod that is asked to stop must do so in order. */
  override async end(ordinal: number, signal: NodeJS.Signals = "SIGTERM"): Promise<Ended> {
    const ended = await super.end(ordinal, signal);
    if (signal === "SIGTERM") expect(ended).toEqual({ code: 0, signal: null });
    return ended;
  }

  /** The voters' pods and ids, once there are so many and no change is in flight. */
  async voters(count: number): Promise<Map<string, number>> {
    return await eventually(`${count} voters`, async () => {
      const args = ["members", "--json", "--timeout", "5"];
      const run = await this.runAgainst((one) => this.http(one), args);
      if (run.code !== 0) return undefined;
      const voters = settledVoters(jsonOf<MembersBody>(args, run), count);
      return voters && new Map(voters.map(({ id, raft }) => [raft.split(":")[0] ?? "", id]));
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
