/** A client without a login, in a cluster that has users. Members must refuse it, also those that have just joined. */

import { base64 } from "../api-client.js";
import type { Addressee, Endpoint } from "../context.js";
import { isStrict } from "../settings.js";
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
export const LOCAL: readonly [string, string, string?][] = [
  ["GET", "/v1/kv/k0?consistency=local"],
  ["POST", "/v1/snapshot"],
  ["POST", "/v3/maintenance/hash", "{}"],
  ["GET", "/v1/status"],
  ["GET", "/v1/members?consistency=local"],
  ["GET", "/v1/cluster"],
  ["POST", "/v3/maintenance/status", "{}"],
];

const ADMINISTRATION = ["/v1/snapshot", "/v3/maintenance/hash"];

/** Whether a restarted member that has missed the enabling of users may serve a request for this target alone. */
export function isServedAlone(id: number, target: string): boolean {
  return !isStrict(id) && !ADMINISTRATION.includes(target);
}

export class Intruder extends Workload {
  /** The servers that have refused the intruder, and so know that there are users. */
  readonly #informed = new WeakSet<Endpoint>();
  /** The servers that ran while users were turned on. One that was cut off learns of them only with its next leader. */
  readonly #earlier: WeakSet<Endpoint>;

  /** `enabledAt` is the index of the log at which users were turned on. */
  constructor(
    parts: WorkloadParts,
    private readonly members: () => readonly Addressee[],
    private readonly enabledAt: number,
  ) {
    super(parts);
    this.#earlier = new WeakSet(members().flatMap(({ endpoint }) => endpoint ?? []));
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
    const mayHaveMissed = this.#earlier.has(endpoint) || isServedAlone(host.id, target);
    const hasCause = lastIndex > 0 && (applied >= this.enabledAt || !mayHaveMissed);
    const mustKnow = !isLocal || hasCause || this.#informed.has(endpoint);
    const outcome = await this.api.request(method, target, { host, body });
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
