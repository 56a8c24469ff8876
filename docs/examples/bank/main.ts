// Run `node main.ts 1`, `node main.ts 2` and `node main.ts 3`. In any of them, type "transfer treasury ada 100" or "balance ada".
import { createInterface } from "node:readline";
import { startReplica } from "metalraft";
import { bank } from "./machine.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = await startReplica(bank, { id, members, data: `data/bank-${id}` });
replica.on("leader", ({ leader }) => console.log(`leader ${leader}`));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => replica.stop().then(() => process.exit()));

try {
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, from = "", to = "", amount] = line.split(" ");
    if (verb === "balance") console.log(`${from} has ${await replica.queries.balance(from)}`);
    if (verb === "transfer") {
      const { ok } = await replica.commands.transfer({ from, to, amount: Number(amount) });
      console.log(ok ? "transferred" : "refused");
    }
  }
} finally {
  await replica.stop();
}
