/** The store's service on a machine in memory, without a cluster. */

import { KvMachine } from "../../../../host/kv/machine.js";
import { CLUSTER_VERSION, encodeRequest, NOBODY } from "../../../../host/kv/request.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { StoreService, type StoreServiceOptions } from "../../../../host/server/service/store-service.js";
import { encodeEnvelope } from "../../../../host/session/envelope.js";

const MEMBER = 1;
const TERM = 1;

/** A store that answers at once, and loses its content when it is closed. */
export function memoryStore(
  options: Pick<StoreServiceOptions, "budget" | "quotaBytes" | "runtime" | "watchProgressInterval"> = {},
): StoreService {
  const machine = new KvMachine();
  const { runtime = SYSTEM_RUNTIME } = options;
  const { turns } = runtime;
  const stamp = () => Math.floor(runtime.now());
  let index = 0;
  const apply = (command: Uint8Array) => {
    index++;
    machine.apply(encodeEnvelope({ kind: "plain", time: stamp(), command }), {
      index,
      term: TERM,
    });
  };
  apply(encodeRequest({ kind: "clusterVersion", version: CLUSTER_VERSION }, NOBODY));
  const propose = async (request: Uint8Array) => {
    apply(request);
    while (machine.isBusy) {
      if (!turns.hasTime()) await turns.next();
      machine.proceed();
    }
  };
  const store = new StoreService({
    ...options,
    machine,
    backend: {
      member: MEMBER,
      term: TERM,
      progress: () => ({ leader: MEMBER, applied: index, committed: index, isLearner: false }),
      propose,
      take: propose,
      stamp,
      leaseLeft: async (_, own) => own(),
      read: () => Promise.resolve(),
      checkMember: () => undefined,
      checkVersion: () => undefined,
      isVersionPending: () => false,
    },
  });
  store.leaderChanged();
  return store;
}
