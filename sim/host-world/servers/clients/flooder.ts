/** A client that asks one member for more memory than it has for clients: with large requests at once, or with many open calls. */

import { MAX_UNCHECKED_CALLS } from "../../../../host/server/api/etcd/services/memory-guard.js";
import { ApiClient, base64 } from "../api-client.js";
import type { Addressee, Endpoint } from "../context.js";
import { CLIENT_BYTES } from "../settings.js";
import { Workload, type WorkloadParts } from "./workload.js";

/** The body of a read request, padded with white space to make it large. */
const LARGE_READ = JSON.stringify({ key: base64("k0") }).padEnd(CLIENT_BYTES / 14);
/** The number of large reads in a flood. Together they exceed the server's memory for clients. */
const LARGE_READS = 16;
const WATCH = JSON.stringify({ create_request: { key: base64("k0") } });
/** One operation in this many is a flood, which costs as much time as many other requests. */
const FLOODS_ONE_IN = 40;

export class Flooder extends Workload {
  /** `enabledAt` is the index at which users were turned on, if ever. It then also opens calls without a login. */
  constructor(
    parts: WorkloadParts,
    private readonly members: () => readonly Addressee[],
    private readonly enabledAt: number | undefined,
  ) {
    super(parts);
  }

  protected async operate(): Promise<void> {
    const members = this.members();
    const host = members[this.random.below(Math.max(1, members.length))];
    const endpoint = host?.endpoint;
    if (host === undefined || endpoint === undefined || !this.random.oneIn(FLOODS_ONE_IN)) return;
    // A member that was cut off while users were turned on is open until it hears of them.
    const knowsUsers = this.enabledAt !== undefined && endpoint.server.status.applied >= this.enabledAt;
    if (knowsUsers && this.random.oneIn(3)) await this.#openCalls(host);
    else await this.#sendLargeReads(host, endpoint);
  }

  async #sendLargeReads(host: Addressee, { server }: Endpoint): Promise<void> {
    const read = async () => {
      const headers = { "content-length": LARGE_READ.length };
      const outcome = await this.api.request("POST", "/v3/kv/range", { host, headers, body: LARGE_READ });
      // A paused server gets the requests of several floods at once.
      const isRefused = outcome.kind === "answer" && outcome.response.body.includes("as much as is allowed");
      if (isRefused && !this.world.settings.faults.has("pause"))
        this.world.violate("memory", `node ${host.id} refuses a large request that could wait`);
      if (server.store.budget.waiting > 0) this.world.probe("large requests that waited for room");
    };
    await Promise.all(Array.from({ length: LARGE_READS }, read));
  }

  /** Opens watches without a login, and keeps them open. Only a limited number may be served unchecked. */
  async #openCalls(host: Addressee): Promise<void> {
    const stranger = new ApiClient(this.world, this.members, undefined);
    const staysOpen = async () => {
      let isServed = false;
      const onChunk = (chunk: Uint8Array) => {
        isServed ||= Buffer.from(chunk).includes('"canceled":true');
      };
      const outcome = await stranger.request("POST", "/v3/watch", { host, body: WATCH, onChunk });
      return isServed && outcome.kind === "unknown" && outcome.reason.startsWith("no answer");
    };
    const calls = await Promise.all(Array.from({ length: MAX_UNCHECKED_CALLS + 8 }, staysOpen));
    const open = calls.filter(Boolean).length;
    if (open > MAX_UNCHECKED_CALLS)
      this.world.violate("users", `node ${host.id} keeps ${open} calls without a login open`);
    if (open > 0) this.world.probe("calls without a login limited");
  }
}
