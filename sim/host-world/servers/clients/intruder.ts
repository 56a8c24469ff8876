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
/** Requests that a member answers alone, and never before it knows that there are no users. */
export const GUARDED: readonly [string, string, string?][] = [
  ["GET", "/v1/kv/k0?consistency=local"],
  ["POST", "/v1/snapshot"],
  ["POST", "/v3/maintenance/hash", "{}"],
];
/** Requests that a member which was down for the users may answer until it reaches another. */
const STATUS: readonly [string, string, string?][] = [
  ["GET", "/v1/status"],
  ["GET", "/v1/members?consistency=local"],
];
const LOCAL = [...GUARDED, ...STATUS];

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
    const request = requests[this.random.below(requests.length)] as (typeof requests)[number];
    const [method, target, body = ""] = request;
    // A new leader may not have applied the users yet, and a node with an empty log has nothing to show.
    const { applied, lastIndex } = endpoint.server.status;
    const isUpToDate = lastIndex > 0 && applied >= this.enabledAt;
    const wasInformed = this.#informed.has(endpoint);
    const wasReady = endpoint.server.store.isReady;
    // A member that has missed the users, and is cut off, still gives its word to those that have missed them too.
    const mayBeMisled = members.some(
      ({ endpoint: other }) => other?.server.store.isReady && other.server.status.applied < this.enabledAt,
    );
    const outcome = await this.api.request(method, target, { host, body });
    const isRestarted = lastIndex > 0 && !wasReady && !endpoint.server.store.isReady;
    const mayHaveMissed = (STATUS.includes(request) || mayBeMisled) && this.world.loggedEvents.has("users-unrecorded");
    const mustKnow = !isLocal || wasInformed || isUpToDate || (isRestarted && !mayHaveMissed);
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
