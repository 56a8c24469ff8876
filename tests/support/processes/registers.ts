/** HTTP clients of a cluster with boards, whose history is checked for linearizability. */

import { expect, onTestFinished } from "vitest";
import { History, type Value } from "../../../sim/checkers/history.js";
import { checkLinearizable } from "../../../sim/checkers/linearizability/linearizability.js";
import type { ServeCluster } from "./cluster.js";
import { eventually } from "./harness.js";
import { path } from "./workload.js";

/** ms between two requests of a client. */
const PAUSE_MS = 5;
/** Keys that the clients write, again and again: few, because a board holds little. */
const REGISTERS = ["r0", "r1", "r2", "r3"];

/** Clients that write, read, and compare and swap a few keys through any server, until they are told to finish. */
export class Registers {
  readonly #history = new History();
  readonly #cluster: ServeCluster;
  readonly #clients: Promise<void>[] = [];
  /** Answers that no correct service gives. */
  readonly #surprises: string[] = [];
  #writes = 0;
  #finished = false;

  constructor(cluster: ServeCluster, clients: number) {
    this.#cluster = cluster;
    for (let client = 0; client < clients; client++) this.#clients.push(this.#run(client));
    onTestFinished(() => {
      this.#finished = true;
    });
  }

  /** Resolves when so many further writes have been acknowledged. */
  async progress(more: number): Promise<void> {
    const enough = this.#writes + more;
    await eventually(`${more} more writes`, () => (this.#writes >= enough ? true : undefined));
  }

  /** Ends the clients, and checks their history. */
  async finish(): Promise<void> {
    this.#finished = true;
    await Promise.all(this.#clients);
    expect(this.#surprises).toEqual([]);
    const verdict = checkLinearizable(this.#history.operations);
    const why = verdict.verdict === "not linearizable" ? verdict.explanation.text : verdict.verdict;
    expect(verdict.verdict, why).toBe("linearizable");
  }

  async #run(client: number): Promise<void> {
    for (let n = 0; !this.#finished; n++) {
      const key = REGISTERS[(client + n) % REGISTERS.length] ?? "";
      if (n % 3 === 0) await this.#write(client, key, `w${client}.${n}`);
      else if (n % 3 === 1) await this.#read(client, key, n);
      else await this.#swap(client, key, `s${client}.${n}`);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  async #write(client: number, key: string, value: string): Promise<void> {
    const operation = this.#history.begin(client, { kind: "write", key, argument: value });
    const outcome = await this.#request(client, "PUT", path(key), value);
    if (typeof outcome === "string") return this.#history[outcome](operation);
    this.#writes += 1;
    this.#history.ok(operation);
  }

  async #read(client: number, key: string, n: number): Promise<Value | undefined> {
    const operation = this.#history.begin(client, { kind: "read", key });
    const outcome = await this.#request(client + n, "GET", path(key));
    if (typeof outcome === "string") {
      this.#history[outcome](operation);
      return undefined;
    }
    const value = outcome.status === 404 ? null : outcome.body.toString("utf8");
    this.#history.ok(operation, value);
    return value;
  }

  async #swap(client: number, key: string, value: string): Promise<void> {
    const expected = await this.#read(client, key, 0);
    if (expected === undefined) return;
    const operation = this.#history.begin(client, { kind: "cas", key, argument: { expected, value } });
    const compare = [expected === null ? { key, absent: true } : { key, value: expected }];
    const outcome = await this.#request(
      client,
      "POST",
      "/v1/txn",
      JSON.stringify({ compare, then: [{ put: { key, value } }] }),
    );
    if (typeof outcome === "string") this.#history[outcome](operation);
    else this.#history.ok(operation, JSON.parse(outcome.body.toString("utf8")).succeeded);
  }

  async #request(choice: number, method: string, target: string, body?: string) {
    const { http, running: ids } = this.#cluster;
    if (ids.length === 0) return "failed";
    const reply = await http.send(this.#cluster.port(ids[choice % ids.length] ?? 0), method, target, body);
    if (reply.kind === "refused") return "failed";
    if (reply.kind === "lost") return "unknown";
    if (reply.status === 200 || (reply.status === 404 && method === "GET")) return reply;
    const { definite } = JSON.parse(reply.body.toString("utf8"));
    if (reply.status === 503 && definite === true) return "failed";
    if (reply.status !== 504 || definite !== false)
      this.#surprises.push(`${method} ${target}: ${reply.status} ${reply.body}`);
    return "unknown";
  }
}
