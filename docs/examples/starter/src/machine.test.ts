import assert from "node:assert/strict";
import { test } from "node:test";
import { startReplica } from "metalraft/replica";
import { simulate } from "metalraft/sim";
import { freeSeats, machine, outboxCalls } from "./machine.ts";

const bundle = "dist/test-machine"; // `npm test` builds it, so the simulations run the code as it is deployed.

test("a cancellation frees its seats", async (t) => {
  const replica = await startReplica(machine); // alone, and in memory
  t.after(() => replica.stop());
  const { id } = await replica.commands.book({ name: "Ada", seats: 8 });
  await replica.commands.book({ name: "Bob", seats: 8 });
  await assert.rejects(replica.commands.book({ name: "Cleo", seats: 5 }), /Not enough seats/);
  await replica.commands.cancel({ id });
  assert.equal((await replica.queries.overview()).free, 12);
});

// The inputs come from the schemas, so this also tests each command that you add.
test("no sequence of commands breaks an invariant", async () => {
  await simulate(machine, { bundle, invariants: { "never overbooked": (db) => freeSeats(db) >= 0 } });
});

test("every message arrives, although members crash and the receiver fails", async () => {
  await simulate(machine, {
    bundle,
    runs: 3,
    generate: { book: () => ({ name: "Ada", seats: 1 }) },
    outside: () => new Set<number>(),
    program: (replica, { outside: received, random, sleep }) =>
      replica.outbox({
        ...outboxCalls,
        async send({ id, attempts }) {
          await sleep(random.below(200));
          if (attempts < 2 && random.oneIn(3)) throw new Error("the receiver is down");
          received.add(id);
        },
      }),
    atEnd: { "one for each booking": (db, { size }) => size === db.prepare("SELECT id FROM bookings").all().length },
  });
});
