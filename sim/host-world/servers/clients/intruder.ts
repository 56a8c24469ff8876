/** A client without a login, in a cluster that has users. Members must refuse it, also those that have just joined. */

import { base64 } from "../api-client.js";
import type { Addressee, Endpoint } from "../context.js";
import { Workload, type WorkloadParts } from "./workload.js";

/** Requests that only the cluster as a whole can answer. */
const AGREED: readonly [string, string, string?][] = [
  ["GET", "/v1/kv/k0"],
  ["PUT", "/v1/kv/intruded", "intruder"],
  ["POST", "/v3/kv/range", JSON.stringify({ key: base64("k0") })],
  ["GET", "/v1/backup"],
  ["POST", "/v3/maintenance/snapshot", "{}"],
  [
    "POST",
    "/v3/cluster/member/add",
    JSON.stringify({ peerURLs: ["http://intruder:1", "http://intruder:2"], isLearner: true }),
  ],
  ["POST", "/v1/transfer", "{}"],
];
/** Requests that a member answers alone. */
const LOCAL: readonly [string, string, string?][] = [
  ["GET", "/v1/status"],
  ["GET", "/v1/members?consistency=local"],
  ["GET", "/v1/kv/k0?consistency=local"],
];

export class Intruder extends Workload {
  /** The servers that have refused it, and so know that there are users. */
  readonly #informed = new WeakSet<Endpoint>();

  /** @param enabledAt the index of the log at which the cluster had users */
  constructor(
    parts: WorkloadParts,
    private readonly members: () => readonly Addressee[],
    private readonly enabledAt: number,
  ) {
    super(parts);
  }

  protected async operate(): Promise<void> {
    const members = this.members();
    const host = members[this.random.below(Math.max(1, members.length))];
    const endpoint = host?.endpoint;
    if (host === undefined || endpoint === undefined) return;
    const isLocal = this.random.oneIn(2);
    const requests = isLocal ? LOCAL : AGREED;
    const [method, target, body = ""] = requests[this.random.below(requests.length)] as (typeof requests)[number];
    // A new leader may not have applied the users yet, and a node with an empty log has nothing to show.
    const { applied, lastIndex } = endpoint.server.status;
    const isUpToDate = lastIndex > 0 && applied >= this.enabledAt;
    const wasInformed = this.#informed.has(endpoint);
    const wasReady = endpoint.server.store.isReady;
    const outcome = await this.api.request(method, target, { host, body });
    const isRestarted = lastIndex > 0 && !wasReady && !endpoint.server.store.isReady;
    const mustKnow = !isLocal || wasInformed || isUpToDate || isRestarted;
    if (outcome.kind !== "answer") return;
    const { status } = outcome.response;
    if (status === 401) {
      this.#informed.add(endpoint);
      this.world.probe("intruders refused");
    } else if (mustKnow && status < 300) {
      this.world.violate("users", `node ${host.id} answers ${method} ${target} without a login`);
    }
  }
}
