/** A client that reads and writes single keys through both APIs. Its history must be linearizable. */

import type { Call, Result } from "../../../checkers/history.js";
import { base64, fromBase64, revisionOf } from "../api-client.js";
import { Workload } from "./workload.js";

/** The most attempts of a write with an idempotency key. They take less time than the key is promised to be kept. */
const MAX_ATTEMPTS = 6;
/** One request in this many is given up early. */
const HASTY_ONE_IN = 12;
const MAX_HASTY_MS = 20;

type Outcome = { readonly result: Result } | "failed" | "unknown";

export function registerKeys(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `k${i}`);
}

export class RegisterClient extends Workload {
  #lastRead: string | null = null;

  protected async operate(): Promise<void> {
    const { random } = this;
    const key = `k${random.below(this.world.settings.keys)}`;
    const value = this.uniqueValue();
    const write = { kind: "write", argument: value } as const;
    const expected = this.#lastRead;
    const operations: readonly [Call, () => Promise<Outcome>][] = [
      [{ kind: "read" }, () => this.#get(key)],
      [{ kind: "read" }, () => this.#range(key)],
      [write, () => this.#write("PUT", key, value, 1)],
      [write, () => this.#write("PUT", key, value, MAX_ATTEMPTS)],
      [write, () => this.#put(key, value)],
      [{ kind: "delete" }, () => this.#write("DELETE", key, value, MAX_ATTEMPTS)],
      [{ kind: "cas", argument: { expected, value } }, () => this.#compareAndSet(key, expected, value)],
    ];
    const [call, perform] = operations[random.below(operations.length)] as (typeof operations)[number];
    const { history } = this.seen;
    const handle = history.begin(this.id, { key, ...call });
    const outcome = await perform();
    if (typeof outcome === "object") history.ok(handle, outcome.result);
    else history[outcome](handle);
    if (typeof outcome === "string") await this.api.backOff();
  }

  async #get(key: string): Promise<Outcome> {
    const consistency = this.random.oneIn(3) ? "lease" : "linearizable";
    const outcome = await this.api.request("GET", `/v1/kv/${key}?consistency=${consistency}`);
    if (outcome.kind !== "answer" || ![200, 404].includes(outcome.response.status)) return "failed";
    return this.#read(key, outcome.response.status === 200 ? outcome.response.body.toString() : null);
  }

  async #range(key: string): Promise<Outcome> {
    const response = await this.api.etcd("kv/range", { key: base64(key) });
    if (response === undefined) return "failed";
    const [found] = response.kvs ?? [];
    return this.#read(key, found === undefined ? null : fromBase64(found.value));
  }

  #read(key: string, value: string | null): Outcome {
    this.seen.sawValue(key, value);
    this.#lastRead = value;
    return { result: value };
  }

  /** Writes or deletes a key. With more than one attempt, the value is also the idempotency key. */
  async #write(method: "PUT" | "DELETE", key: string, value: string, attempts: number): Promise<Outcome> {
    const headers = attempts > 1 ? { "idempotency-key": value } : {};
    const body = method === "PUT" ? value : "";
    let isUncertain = false;
    for (let attempt = 0; attempt < attempts && !this.seen.isOver; attempt++) {
      const haste = this.random.oneIn(HASTY_ONE_IN) ? { timeout: 1 + this.random.below(MAX_HASTY_MS) } : {};
      const outcome = await this.api.request(method, `/v1/kv/${key}`, { headers, body, ...haste });
      const response = outcome.kind === "answer" ? outcome.response : undefined;
      if (response?.status === 200) {
        if (response.headers["metalraft-replayed"] === "true") this.world.probe("writes replayed");
        return { result: null };
      }
      isUncertain ||= outcome.kind !== "unreachable" && response?.headers["metalraft-definite"] !== "true";
      await this.api.backOff();
    }
    return isUncertain ? "unknown" : "failed";
  }

  async #put(key: string, value: string): Promise<Outcome> {
    const response = await this.api.etcd("kv/put", { key: base64(key), value: base64(value) });
    if (response === undefined) return "unknown";
    this.seen.sawChange(revisionOf(response), { key, value });
    return { result: null };
  }

  async #compareAndSet(key: string, expected: string | null, value: string): Promise<Outcome> {
    const target = expected === null ? { target: "VERSION", version: 0 } : { target: "VALUE", value: base64(expected) };
    const response = await this.api.etcd("kv/txn", {
      compare: [{ key: base64(key), result: "EQUAL", ...target }],
      success: [{ request_put: { key: base64(key), value: base64(value) } }],
    });
    if (response === undefined) return "unknown";
    if (response.succeeded === true) this.seen.sawChange(revisionOf(response), { key, value });
    return { result: response.succeeded === true };
  }
}
