/** How a node gets the identity of its cluster. */

import { expect, onTestFinished, test, vi } from "vitest";
import { IdentityMonitor, type IdentityMonitorOptions } from "../../../../host/node/monitors/identity-monitor.js";
import { EVENT_LOOP } from "../../../../host/node/runtime.js";
import { encodeIdentity } from "../../../../host/transport/cluster-identity.js";

const DRAWN = 0xd4a3n;

/** Node 1. `committed` is in the log, and is applied at the next read. */
function start({ leader = 1, own = 0n, applied = 0n, committed = 0n, ofLeader = (): bigint => 0n }) {
  const state = { applied, proposals: [] as bigint[][], isSupported: true };
  const store = {
    identity: own,
    async keepIdentity(identity: bigint) {
      this.identity = identity;
    },
  };
  const node = {
    isLeader: leader === 1,
    status: { leader },
    read: async () => {
      state.applied ||= committed;
    },
    requests: { handle: () => undefined, request: async () => encodeIdentity(ofLeader()) },
  };
  const monitor = new IdentityMonitor({
    node: node as unknown as IdentityMonitorOptions["node"],
    store,
    log: {
      isSupported: () => state.isSupported,
      applied: () => state.applied,
      propose: async (identity, replaces) => {
        state.proposals.push([identity, replaces]);
        if (state.applied === replaces) state.applied = identity;
      },
    },
    runtime: { after: EVENT_LOOP.after, randomBytes: () => encodeIdentity(DRAWN) },
  });
  onTestFinished(() => monitor.stop());
  return { monitor, state, store };
}

test("the first leader draws it, but not before all members can apply it", async () => {
  const { monitor, state, store } = start({});
  state.isSupported = false;
  monitor.check();
  await new Promise((resolve) => setImmediate(resolve));
  expect(state.proposals).toEqual([]);
  state.isSupported = true;
  await vi.waitFor(() => expect(store.identity).toBe(DRAWN));
  expect(state.proposals).toEqual([[DRAWN, 0n]]);
});

test("a later leader takes the one that is committed and not applied yet", async () => {
  const { monitor, state, store } = start({ committed: 7n });
  monitor.check();
  await vi.waitFor(() => expect(store.identity).toBe(7n));
  expect(state.proposals).toEqual([]);
});

test("a recovered leader replaces the logged one with its own", async () => {
  const { monitor, state, store } = start({ own: 9n, applied: 7n });
  monitor.check();
  await vi.waitFor(() => expect(state.applied).toBe(9n));
  expect(store.identity).toBe(9n);
});

test("a follower waits for its leader's, whatever its own state holds", async () => {
  const responses = [0n, 0n, 9n];
  const { monitor, store } = start({ leader: 2, applied: 7n, ofLeader: () => responses.shift() ?? 1n });
  monitor.check();
  await vi.waitFor(() => expect(store.identity).toBe(9n));
  monitor.check();
  await new Promise((resolve) => setImmediate(resolve));
  expect(store.identity).toBe(9n);
});
