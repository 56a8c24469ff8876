/** The changes of cluster versions 4 and 5 in the state machine. A stored log of a lower version replays as it ran. */

import { expect, test } from "vitest";
import { KvMachine } from "../../../host/kv/machine.js";
import { encodeRequest, NOBODY, type StoreRequest } from "../../../host/kv/request.js";
import { encodeEnvelope } from "../../../host/session/envelope.js";

/** A machine at a cluster version, in which log time stands still. */
function machineAt(version: number) {
  const machine = new KvMachine();
  let index = 0;
  const begin = (request: StoreRequest) => {
    const command = encodeRequest(request, NOBODY);
    machine.apply(encodeEnvelope({ kind: "plain", time: 1, command }), { index: ++index, term: 1 });
  };
  const apply = (request: StoreRequest) => {
    for (begin(request); machine.isBusy; ) machine.proceed();
  };
  const grant = (id: bigint, keys: number) => {
    apply({ kind: "grant", id, ttl: 10 });
    for (let at = 0; at < keys; at++) {
      apply({ kind: "put", request: { key: Buffer.from(`${id}/${at}`), value: Buffer.of(1), lease: id } });
    }
    return { id, renewal: machine.space.leases.get(id)?.renewal ?? 0 };
  };
  const copy = () => KvMachine.restore(Buffer.concat([...machine.snapshot()]));
  apply({ kind: "clusterVersion", version });
  return { machine, begin, apply, grant, copy };
}

test.each([
  [3, 1500],
  [4, 0],
])("at version %i, a revocation of 2,500 keys leaves %i for later entries", (version, left) => {
  const { apply, grant, machine } = machineAt(version);
  grant(1n, 2500);
  const { revision } = machine.space;
  apply({ kind: "revoke", id: 1n });
  expect([machine.size, machine.space.revision]).toEqual([left, revision + 1]);
});

test("below version 4, a stored expiry names a renewal by the log time at which it ends", () => {
  const { apply, grant, machine } = machineAt(3);
  grant(1n, 1);
  apply({ kind: "expire", leases: [{ id: 1n, renewal: 10_001 }] });
  expect(machine.size).toBe(0);
});

test.each([1, 2, 3, 4])("the state of version %i is restored with its version, keys and revision", (version) => {
  const { copy, grant, machine } = machineAt(version);
  grant(1n, 2);
  const { size, space } = copy();
  expect([space.clusterVersion, size, space.revision]).toEqual([version, 2, machine.space.revision]);
});

test("a stored entry with version 0 starts the revisions too", () => {
  expect(machineAt(0).machine.space.counts).toBe(true);
});

test("an expiry does not end a lease that was renewed or granted again, although log time has not moved", () => {
  const { apply, grant, machine } = machineAt(4);
  const leases = [grant(1n, 1), grant(2n, 0), grant(3n, 1)];
  apply({ kind: "renew", ids: [1n] });
  apply({ kind: "revoke", id: 2n });
  grant(2n, 1);
  apply({ kind: "expire", leases });
  expect([...machine.entries()].map(([key]) => key)).toEqual(["1/0", "2/0"]);
});

test.each([3, 4])("at version %i, a backup in any pause of an expiry has each key with its lease", (version) => {
  const { begin, copy, grant, machine } = machineAt(version);
  const leases = Array.from({ length: 40 }, (_, at) => grant(BigInt(at + 1), 20));
  const seen = new Set<string>();
  for (begin({ kind: "expire", leases }); machine.isBusy; machine.proceed()) {
    const { size, space } = copy();
    seen.add(`${size} keys, ${space.leases.size} leases`);
  }
  expect([...seen]).toEqual(["800 keys, 40 leases"]);
  expect([machine.size, machine.space.leases.size]).toEqual([0, 0]);
});

test("the identity is set only from the expected one, and a snapshot keeps it", () => {
  const { apply, copy, machine } = machineAt(3);
  const identity = 2n ** 64n - 5n;
  apply({ kind: "identify", identity, replaces: 0n });
  expect(machine.space.identity).toBe(0n);
  apply({ kind: "clusterVersion", version: 4 });
  apply({ kind: "identify", identity, replaces: 0n });
  apply({ kind: "identify", identity: 7n, replaces: 0n });
  expect(copy().space.identity).toBe(identity);
  apply({ kind: "identify", identity: 7n, replaces: identity });
  expect(copy().space.identity).toBe(7n);
});

test.each([
  [4, 5_000_000, 3],
  [5, 5_000_000, 5_000_001],
  [5, 1, 1_000_003],
  [5, 2 ** 47 + 1, 3],
])("at version %i, a raise to revision %i and a write lead to %i, also in a snapshot", (version, revision, latest) => {
  const { apply, copy, machine } = machineAt(version);
  const put = (key: string) => apply({ kind: "put", request: { key: Buffer.from(key), value: Buffer.of(1) } });
  put("before");
  apply({ kind: "raise", revision });
  expect(copy().digest()).toBe(machine.digest());
  put("after");
  for (const { size, space } of [machine, copy()])
    expect([size, space.revision, space.compacted]).toEqual([2, latest, latest === 3 ? 0 : latest - 1]);
});
