/** Writes one key after the other to whichever pod is ready, and remembers what was acknowledged. */

import type { Kubelet } from "./kubelet.js";

const PAUSE_MS = 20;
const TIMEOUT_MS = 5000;

export class Load {
  readonly #acknowledged: number[] = [];
  readonly #ended: Promise<void>;
  #isStopping = false;

  constructor(private readonly pods: Kubelet) {
    this.#ended = this.#run();
  }

  /**
   * Stops writing.
   * @returns the acknowledged writes that can no longer be read, and how many there were.
   */
  async stop(): Promise<{ readonly written: number; readonly lost: readonly number[] }> {
    this.#isStopping = true;
    await this.#ended;
    const lost: number[] = [];
    for (const number of this.#acknowledged) {
      const value = await this.#send("GET", number);
      if (value !== String(number)) lost.push(number);
    }
    return { written: this.#acknowledged.length, lost };
  }

  async #run(): Promise<void> {
    for (let number = 0; !this.#isStopping; number++) {
      if ((await this.#send("PUT", number)) !== undefined) this.#acknowledged.push(number);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  /** The response's text; undefined when there was none, or a rejection. */
  async #send(method: "GET" | "PUT", number: number): Promise<string | undefined> {
    const { ready } = this.pods;
    const pod = ready[number % Math.max(ready.length, 1)];
    if (pod === undefined) return undefined;
    const body = method === "PUT" ? { body: String(number) } : {};
    const request = { method, signal: AbortSignal.timeout(TIMEOUT_MS), ...body };
    try {
      const reply = await fetch(`http://${this.pods.http(pod)}/v1/kv/load-${number}`, request);
      const text = await reply.text();
      return reply.ok ? text : undefined;
    } catch {
      return undefined;
    }
  }
}
