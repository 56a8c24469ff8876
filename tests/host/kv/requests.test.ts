/**
 * Requests of the log: a member that starts from a snapshot reaches the same state, history included, as one that
 * applied all entries.
 */

import fc from "fast-check";
import { expect, test } from "vitest";
import { KvMachine } from "../../../host/kv/machine.js";
import { encodeRequest, type StoreRequest } from "../../../host/kv/request.js";
import { encodeEnvelope } from "../../../host/session/envelope.js";

const bytes = (text: string) => new TextEncoder().encode(text);
const key = fc.nat(40).map((number) => bytes(`key ${number}`));
const value = fc.nat(300).map((length) => bytes("x".repeat(length)));
const lease = fc.constantFrom(0n, 0n, 1n, 2n, -3n);
const put = fc.record({ key, value, lease, ignoreLease: fc.boolean() });

const request: fc.Arbitrary<StoreRequest> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ kind: fc.constant("put" as const), request: put }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("deleteRange" as const),
      request: fc.record({ key, end: fc.option(key, { nil: undefined }) }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.array(put, { maxLength: 5 }).map((puts) => ({
      kind: "txn" as const,
      request: { compare: [], success: puts.map((one) => ({ kind: "put" as const, request: one })), failure: [] },
    })),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("compact" as const), revision: fc.nat(300) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("grant" as const), id: lease, ttl: fc.nat(9) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("revoke" as const), id: lease }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("renew" as const), ids: fc.array(lease, { maxLength: 3 }) }) },
);

function apply(machine: KvMachine, asked: StoreRequest, index: number): void {
  const command = encodeRequest(asked, { node: 0, number: 0 });
  machine.apply(encodeEnvelope({ kind: "plain", time: 10 * index, command }), { index, term: 1 });
}

/** A machine with the same state, from pieces of this size. */
function restored(machine: KvMachine, size: number): KvMachine {
  const snapshot = Buffer.concat([...machine.snapshot()]);
  const again = new KvMachine();
  const sink = again.restoring();
  for (let at = 0; at < snapshot.length; at += size) sink.write(snapshot.subarray(at, at + size));
  sink.end();
  return again;
}

test("a state that was restored goes on as the one that was never left", () => {
  const commands = fc.array(request, { minLength: 20, maxLength: 300 });
  const goesOn = (before: StoreRequest[], after: StoreRequest[], early: number, size: number) => {
    const whole = new KvMachine();
    for (const [at, asked] of before.entries()) {
      if (at === early) apply(whole, { kind: "clusterVersion", version: 1 }, 1);
      apply(whole, asked, at + 2);
    }
    const again = restored(whole, size);
    expect(again.digest()).toBe(whole.digest());
    for (const [at, asked] of after.entries()) {
      for (const machine of [whole, again]) apply(machine, asked, before.length + at + 2);
    }
    expect(again.digest()).toBe(whole.digest());
    expect(again.space.history.size).toBe(whole.space.history.size);
  };
  fc.assert(fc.property(commands, commands, fc.nat(15), fc.integer({ min: 20, max: 70_000 }), goesOn), {
    seed: 3,
    numRuns: 60,
    endOnFailure: true,
  });
});

test("a snapshot is of the moment at which it was asked for, however late it is read", () => {
  const write = (from: number, to: number, machine: KvMachine) => {
    for (let index = from; index < to; index++) {
      apply(machine, { kind: "put", request: { key: bytes(`key ${index}`), value: bytes("1") } }, index);
      apply(machine, { kind: "grant", id: BigInt(index), ttl: 10 }, index);
    }
  };
  const machine = new KvMachine();
  apply(machine, { kind: "clusterVersion", version: 2 }, 1);
  write(2, 10, machine);
  const digest = machine.digest();
  const pieces = machine.snapshot();
  write(10, 20, machine);
  expect(KvMachine.restore(Buffer.concat([...pieces])).digest()).toBe(digest);
});
