/** Memory that history no longer needs goes back to the system, whatever else the store keeps. */

import { expect, test, vi } from "vitest";
import { encodeCommand } from "../../../host/kv/command.js";
import { KvMachine } from "../../../host/kv/machine.js";
import { KeyHistory } from "../../../host/kv/mvcc/key-history.js";
import { bufferBytes } from "../../support/garbage.js";

test("a key that stays does not keep the compacted changes after it in memory", () => {
  const history = new KeyHistory();
  let revision = 0;
  const put = (key: string, length: number) => {
    revision++;
    history.put({ key: Buffer.from(key), value: new Uint8Array(length), revision, index: revision, lease: 0n });
  };
  put("stays", 1 << 20);
  const before = bufferBytes();
  for (let i = 0; i < 100; i++) {
    put("changes", 1 << 20);
    history.release(revision);
    while (history.clean(100));
  }
  expect(history.log.bytes).toBeLessThan(5 << 20);
  expect(bufferBytes() - before).toBeLessThan(10 << 20);
});

test("leases and their keys take no objects, and renewals take no memory for good", () => {
  const machine = new KvMachine();
  const { leases } = machine.space;
  machine.space.raise(1);
  const renew = (renewal: number) => {
    for (let id = 1n; id <= 30_000n; id++) leases.set({ id, ttl: 10, renewal });
    leases.takeChanged();
  };
  bufferBytes();
  const { heapUsed } = process.memoryUsage();
  renew(1);
  for (let id = 1n; id <= 30_000n; id++) leases.attach(id, Buffer.from(`key/${id}`));
  const buffers = bufferBytes();
  expect(process.memoryUsage().heapUsed - heapUsed).toBeLessThan(30_000 * 100);
  // These must not keep the old leases once they are done.
  expect([...machine.snapshot(), ...leases.livingIds()].length).toBeGreaterThan(100);
  for (let renewal = 2; renewal < 8; renewal++) renew(renewal);
  expect(bufferBytes() - buffers).toBeLessThan(4 << 20);
  expect(leases.size).toBe(30_000);
});

test("comparisons do not copy the values of their keys", () => {
  const machine = new KvMachine();
  const [key, value] = ["k", new Uint8Array(100_000)];
  machine.apply(encodeCommand({ kind: "put", key, value }), { index: 1, term: 1 });
  const copy = vi.spyOn(machine.space.history.log, "value");
  const compare = [
    { kind: "modIndex", key, modIndex: 1 },
    { kind: "value", key, value },
  ] as const;
  const result = machine.apply(encodeCommand({ kind: "txn", compare, then: [] }), { index: 2, term: 1 });
  expect(result).toMatchObject({ succeeded: true });
  expect(copy).not.toHaveBeenCalled();
});
