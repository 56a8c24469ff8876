/**
 * V8 compiles a function only once it has been called often, and until then the function takes ten times as long. The first large
 * transaction of a process would hold up the event loop for more than 10 ms, and its first event for many watchers would be late. So a
 * store in memory carries out some before.
 */

import { TIME_SLICER } from "../../base/time-slicer.js";
import type { TxnOperation } from "../../kv/types.js";
import { SYSTEM_RUNTIME } from "../environment/runtime.js";
import { memoryStore } from "../service/memory-store.js";

const TRANSACTIONS = 50;
const CHANGES = 10;
const WATCHES = 50;
const WATCHES_PER_TURN = 10;
const KEY_BYTES = 16;
const VALUE = new Uint8Array(64);
const LEASE_S = 60;

/** @param make returns a store that is not needed otherwise, and is closed at the end */
export async function warmUp(
  make = () => memoryStore({ runtime: { ...SYSTEM_RUNTIME, turns: TIME_SLICER } }),
  turns = TIME_SLICER,
): Promise<void> {
  // None of this is fast yet: it is divided from the first step on.
  await turns.next();
  const store = make();
  await turns.next();
  const { id: lease } = await store.leaseGrant({ ttl: LEASE_S });
  await turns.next();
  // Most functions are called for the first time here, which alone takes some ms: a transaction needs further ones.
  await store.put({ key: keyOf(0), value: VALUE, lease });
  await turns.next();
  const stream = store.watch();
  for (let watch = 0; watch < WATCHES; watch++) {
    if (watch % WATCHES_PER_TURN === 0) await turns.next();
    stream.create({ key: keyOf(0), end: keyOf(1) });
  }
  const read = async () => {
    while ((await stream.next()) !== undefined);
  };
  const reading = read();
  for (let number = 0; number < TRANSACTIONS * CHANGES; ) {
    await turns.next();
    // The watches see the first change of each.
    const success: TxnOperation[] = [put(0, 0n)];
    for (const end = number + CHANGES; ++number < end; ) success.push(put(number, number % 2 === 0 ? lease : 0n));
    await store.txn({ compare: [], success, failure: [] });
  }
  store.close();
  await reading;
}

function put(number: number, lease: bigint): TxnOperation {
  return { kind: "put", request: { key: keyOf(number), value: VALUE, lease } };
}

function keyOf(number: number): Uint8Array {
  return Buffer.from(String(number).padStart(KEY_BYTES, "0"));
}
