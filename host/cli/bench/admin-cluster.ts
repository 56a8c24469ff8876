/** Four processes on loopback for the benchmark of administration: three members, and one that will be added. */

import { Agent, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { LOOPBACK, logFile, storageDirectory } from "../cluster/cluster-directory.js";
import { ClusterNode } from "../cluster/cluster-node.js";
import { UsageError } from "../process/output.js";
import { findFreePorts } from "../process/ports.js";
import { makeTemporaryDirectory, removeTemporary } from "../process/temporary-directory.js";

export const MEMBERS = [1, 2, 3];
/** The node that will be added. */
export const SPARE = 4;
const FIRST_PORT = 8301;
const START_TIMEOUT_MS = 30_000;
const STOP_TIMEOUT_MS = 10_000;
const POLL_MS = 10;
/** The HTTP statuses that are worth a retry: a node has not caught up, or no member is suitable to lead. */
const PASSING = [409, 404];
const MAX_ATTEMPTS = 1000;

interface Ports {
  readonly raft: number;
  readonly http: number;
}

export class AdminCluster {
  readonly #directory = makeTemporaryDirectory("bench-admin");
  readonly #agent = new Agent({ keepAlive: true });
  readonly #ports = new Map<number, Ports>();
  readonly #nodes = new Map<number, ClusterNode>();

  /** Starts the four processes, and resolves when the members have a leader. */
  async start(): Promise<void> {
    const ids = [...MEMBERS, SPARE];
    const ports = await findFreePorts(LOOPBACK, FIRST_PORT, 2 * ids.length);
    for (const [at, id] of ids.entries())
      this.#ports.set(id, { raft: ports[2 * at] ?? 0, http: ports[2 * at + 1] ?? 0 });
    for (const id of ids) this.startNode(id);
    await this.leader();
  }

  startNode(id: number): void {
    const args = ["serve", "--id", String(id), "--cluster", "bench", "--data", storageDirectory(this.#directory, id)];
    const onReport = () => undefined;
    const options = { id, logFile: logFile(this.#directory, id), onReport, onEnd: onReport };
    this.#nodes.set(id, new ClusterNode({ ...options, args: [...args, ...this.#wayIn(id)] }));
  }

  /** Sends SIGTERM. Resolves when the process has ended. */
  async terminate(id: number): Promise<void> {
    const node = this.#node(id);
    process.kill(node.pid ?? 0, "SIGTERM");
    await until(`node ${id} to end`, () => (node.running ? undefined : true));
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    await Promise.all([...this.#nodes.values()].map((node) => node.stop(STOP_TIMEOUT_MS)));
    removeTemporary(this.#directory);
  }

  member(id: number): { readonly id: number; readonly raft: string; readonly http: string } {
    const { http, raft } = this.#portsOf(id);
    return { id, raft: `${LOOPBACK}:${raft}`, http: `${LOOPBACK}:${http}` };
  }

  /** The leader, once the running members agree on it. */
  leader(): Promise<number> {
    return until("a leader", () => {
      const running = MEMBERS.map((id) => this.#node(id)).filter((node) => node.running);
      const [first] = running;
      const agreed =
        first !== undefined && first.leader !== 0 && running.every(({ leader }) => leader === first.leader);
      const serve = [...this.#nodes.values()].every((node) => !node.running || node.serving);
      return agreed && serve && this.#nodes.get(first.leader)?.running === true ? first.leader : undefined;
    });
  }

  /** Sends a request to a node, and resolves with the JSON response. It repeats a request that is refused only for the
   * moment, because the leader has not heard from a follower yet; any other error rejects. */
  async ask<T>(id: number, method: string, path: string, body?: unknown): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      const { status, text } = await this.#send(id, method, path, body === undefined ? "" : JSON.stringify(body));
      if (status === 200) return JSON.parse(text);
      if (!PASSING.includes(status) || attempt === MAX_ATTEMPTS) {
        throw new UsageError(`${method} ${path} was answered with HTTP status ${status}: ${text}`);
      }
      await sleep(1);
    }
  }

  /**
   * Writes a value.
   * @returns whether it was acknowledged.
   */
  async write(id: number, key: string): Promise<boolean> {
    const response = await this.#send(id, "PUT", `/v1/kv/${key}`, "x").catch(() => undefined);
    return response?.status === 200;
  }

  #send(id: number, method: string, path: string, body: string): Promise<{ status: number; text: string }> {
    return new Promise((resolve, reject) => {
      const port = this.#portsOf(id).http;
      const headers = { "content-length": Buffer.byteLength(body) };
      const asked = request({ agent: this.#agent, host: LOOPBACK, port, method, path, headers }, (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (part: string) => {
          text += part;
        });
        response.once("error", reject);
        response.once("end", () => resolve({ status: response.statusCode ?? 0, text }));
      });
      asked.once("error", reject);
      asked.end(body);
    });
  }

  #wayIn(id: number): string[] {
    if (id !== SPARE) {
      return MEMBERS.flatMap((other) => {
        const { http, raft } = this.member(other);
        return ["--member", `${other}=${raft},http=${http}`];
      });
    }
    const { http, raft } = this.member(id);
    return ["--listen", raft, "--http", http, "--join", this.member(1).http];
  }

  #portsOf(id: number): Ports {
    const portsOf = this.#ports.get(id);
    if (portsOf === undefined) throw new RangeError(`there is no node ${id}`);
    return portsOf;
  }

  #node(id: number): ClusterNode {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new RangeError(`node ${id} was never started`);
    return node;
  }
}

async function until<T>(what: string, look: () => T | undefined): Promise<T> {
  const deadline = performance.now() + START_TIMEOUT_MS;
  for (;;) {
    const found = look();
    if (found !== undefined) return found;
    if (performance.now() > deadline)
      throw new UsageError(`gave up after waiting ${START_TIMEOUT_MS / 1000} s for ${what}`);
    await sleep(POLL_MS);
  }
}
