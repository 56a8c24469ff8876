/** gRPC's health check. It has no guards: load balancers and probes do not log in, and want a response at once. */

import { sleep } from "../../../../base/runtime.js";
import { implement, type Method } from "../../../grpc/method.js";
import { Code, RpcError } from "../../../grpc/status.js";
import type { StoreService } from "../../../service/store-service.js";
import { HealthService, ServingStatus } from "../messages.js";

/** The interval between checks for a changed status, in ms. */
const LOOK_MS = 1000;

export function healthMethods(store: StoreService): Method[] {
  // Clients are served from when this node has caught up until it is removed, also while there is no leader: a probe must not end
  // the nodes that are about to elect one.
  const status = () => (store.isReady ? ServingStatus.SERVING : ServingStatus.NOT_SERVING);
  return implement(HealthService, {
    Check: async ({ service }) => {
      if (service !== "") throw new RpcError(Code.NOT_FOUND, "unknown service");
      return { status: status() };
    },
    Watch: async function* ({ service }, { signal }) {
      let told: number | undefined;
      while (!signal.aborted) {
        const present = service === "" ? status() : ServingStatus.SERVICE_UNKNOWN;
        if (present !== told) yield { status: present };
        told = present;
        await sleep(store.runtime, LOOK_MS, signal);
      }
    },
  });
}
