/** A store in memory whose node has just started: it knows no leader, and has not applied its log. */

import { onTestFinished } from "vitest";
import { KvMachine } from "../../../../host/kv/machine.js";
import { CLUSTER_VERSION, encodeRequest } from "../../../../host/kv/request.js";
import type { StoreBackend } from "../../../../host/server/service/backend.js";
import { StoreService } from "../../../../host/server/service/store-service.js";
import { encodeEnvelope } from "../../../../host/session/envelope.js";

export function startingStore(options: Partial<StoreBackend> = {}, quota: { quotaBytes?: number } = {}) {
  const machine = new KvMachine();
  let index = 0;
  let leader = 0;
  let caughtUp: () => void = () => undefined;
  const catchingUp = new Promise<void>((resolve) => {
    caughtUp = resolve;
  });
  const propose = async (command: Uint8Array) => {
    index += 1;
    machine.apply(encodeEnvelope({ kind: "plain", time: 0, command }), { index, term: 1 });
  };
  const backend: { -readonly [Key in keyof StoreBackend]: StoreBackend[Key] } = {
    member: 1,
    term: 1,
    propose,
    take: propose,
    progress: () => ({ leader, applied: index, committed: index, isLearner: false }),
    read: () => catchingUp,
    stamp: () => 0,
    leaseLeft: async (_, own) => own(),
    checkMember: () => undefined,
    checkVersion: () => (machine.space.clusterVersion === 0 ? "a member did not answer in time" : undefined),
    isVersionPending: () => false,
    ...options,
  };
  const store = new StoreService({ machine, backend, ...quota });
  onTestFinished(() => store.close());
  return {
    /** May be changed. */
    backend,
    store,
    findLeader: () => {
      leader = 2;
      store.leaderChanged();
    },
    catchUp: async () => {
      await propose(encodeRequest({ kind: "clusterVersion", version: CLUSTER_VERSION }, { node: 0, number: 0 }));
      caughtUp();
    },
  };
}
