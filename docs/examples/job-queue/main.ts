// Run `node main.ts 1`, `node main.ts 2` and `node main.ts 3`. In any of them, type "push TEXT", "take", "done ID" or "count".
import { createInterface } from "node:readline";
import { startReplica } from "metalraft";
import { jobQueue } from "./machine.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = await startReplica(jobQueue, { id, members, data: `data/job-queue-${id}` });
replica.on("leader", ({ leader }) => console.log(`leader ${leader}`));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => replica.stop().then(() => process.exit()));

try {
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, ...words] = line.split(" ");
    if (verb === "push") console.log(`pushed ${await replica.commands.push(words.join(" "))}`);
    if (verb === "take") console.log(`took ${JSON.stringify((await replica.commands.take()) ?? "nothing")}`);
    if (verb === "done") console.log((await replica.commands.done(Number(words[0]))) ? "done" : "no such job");
    if (verb === "count") console.log(`${await replica.queries.count()} jobs`);
  }
} finally {
  await replica.stop();
}
