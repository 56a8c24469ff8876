/** A new cluster's leader appends the entry with its identity in the background, before or after the first commands. */

import type { RunningReplica } from "../../../host/replica/replica.js";
import { isFinal } from "../../../host/transport/cluster-identity.js";
import { until } from "../../support/clocks.js";

/** Waits until these replicas have stored their cluster's identity. */
export async function identified(replicas: readonly unknown[]): Promise<void> {
  await until(() => replicas.every((replica) => isFinal((replica as RunningReplica).operations.parts.record.identity)));
}
