// The README's counter as a cluster. Run `node main.mjs 1`, then the same with 2 and 3 in other terminals.
// Stop any one of them, and the other two go on counting.

import { setTimeout as sleep } from "node:timers/promises";
import { defineMachine, startReplica } from "metalraft/replica";

const counter = defineMachine({
  name: "counter",
  initial: () => ({ count: 0 }),
  commands: { add: (state, amount) => (state.count += amount) },
});

const id = Number(process.argv[2] ?? 1);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = await startReplica(counter, { id, members, data: `data/counter-${id}` });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => replica.stop().then(() => process.exit()));
console.log(`Member ${id} counts while two of the three members run.`);

for (;;) {
  console.log(await replica.commands.add(1).catch((error) => error.message));
  await sleep(1000);
}
