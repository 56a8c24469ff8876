/** A replica's HTTP port. */

import { SHARED_CONTEXT } from "../base/system.js";
import { BoardMember } from "../boards/board-member.js";
import type { KnownCalls } from "../handler/options.js";
import { expectReplica, replicaTarget } from "../handler/replica-target.js";
import type { Replica } from "../replica/api.js";
import type { PemInput } from "../transport/tls/pem-input.js";
import { replicaAdminRoutes } from "./admin.js";
import { boardTarget } from "./board-target.js";
import { observeReplica } from "./metrics.js";
import type { ServeReplicaOptions } from "./options.js";
import { type PortTarget, type ServedReplica, servePort } from "./port.js";

export type { ServedReplica };

type AnyNames = Record<string, unknown>;

/**
 * Serves a replica's probes and metrics, and the routes of `metalraft status`, `members`, `remove`, `transfer`,
 * `snapshot` and `backup`. With `calls`, it also serves commands, queries and live queries. For a `BoardMember`, it
 * serves probes, metrics, calls, and the routes of `status`, `members` and `machine deploy`. When the replica has
 * stopped, the probes fail, and the port no longer keeps the process alive.
 * @example
 * const served = await serveReplica(replica, { listen: "127.0.0.1:8201" });
 * await fetch(`${served.url}/readyz`);
 * await served.stop();
 */
export async function serveReplica<C = AnyNames, Q = AnyNames, Name extends string = string>(
  replica: (Pick<Replica, "id" | "node"> | Pick<BoardMember, "deploy" | "digest">) & {
    readonly commands?: C;
    readonly queries?: Q;
  },
  options: ServeReplicaOptions<PemInput> & KnownCalls<Name, C, Q>,
): Promise<ServedReplica> {
  if (replica instanceof BoardMember) return servePort(boardTarget(replica), options);
  expectReplica("serveReplica", replica);
  const target: PortTarget = {
    id: replica.id,
    calls: replicaTarget(replica),
    adminRoutes: replicaAdminRoutes(replica),
    stopped: replica.stopped,
    credentials: replica.operations.parts.credentials,
    checkReadiness: () => replica.unreadyReason,
    checkLiveness: () => (replica.operations.hasStopped ? replica.unreadyReason : undefined),
    observe: (signal) => observeReplica(replica, signal),
  };
  // On Bun, the port's requests inherit the async context in which it begins to listen.
  return SHARED_CONTEXT.runInAsyncScope(() => servePort(target, options));
}
