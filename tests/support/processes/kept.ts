/** Writes that were acknowledged, and that every member has to have. */

import { expect } from "vitest";
import type { ServeCluster } from "./cluster.js";
import { eventually } from "./harness.js";
import { path } from "./workload.js";

/** Keys that are written once, and looked for on every member at the end. */
export class Kept {
  readonly #values = new Map<string, string>();

  constructor(private readonly cluster: ServeCluster) {}

  /**
   * Writes until it is acknowledged, through the servers in turn.
   * @param ids the nodes that run. If none is a server, it writes on the console of their leader
   */
  async write(key: string, value: string, ids: readonly number[] = this.cluster.ids): Promise<void> {
    await (this.cluster.running.length === 0
      ? this.cluster.onConsole(ids, `put ${key} ${value}`)
      : this.#put(key, value));
    this.#values.set(key, value);
  }

  async #put(key: string, value: string): Promise<void> {
    const { http } = this.cluster;
    let attempt = 0;
    await eventually(`${key} to be acknowledged`, async () => {
      const ids = this.cluster.running;
      const reply = await http.send(this.cluster.port(ids[attempt++ % ids.length] ?? 0), "PUT", path(key), value);
      return reply.kind === "reply" && reply.status === 200 ? true : undefined;
    });
  }

  /** All of these nodes have applied the same, and have all of it. */
  async expectOn(ids: readonly number[]): Promise<void> {
    const statuses = await this.cluster.settled(ids);
    expect(new Set(statuses.map(({ keys }) => keys)).size).toBe(1);
    for (const id of ids) {
      const found = new Map<string, string | null>();
      for (const key of this.#values.keys()) found.set(key, await this.cluster.local(id, key));
      expect(found, `on node ${id}`).toEqual(this.#values);
    }
  }
}
