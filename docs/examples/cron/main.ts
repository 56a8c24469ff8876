// Run `node main.ts 1`, `node main.ts 2` and `node main.ts 3`. One of them runs the job each second; end it, and another takes over.
import { setTimeout } from "node:timers/promises";
import { startReplica } from "metalraft";
import { cron, PERIOD_MS } from "./machine.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = await startReplica(cron, { id, members, data: `data/cron-${id}` });
replica.on("leader", ({ leader }) => console.log(`leader ${leader}`));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => void replica.stop());

await replica.whileLeader(async (signal, token) => {
  for (;;) {
    // An uncaught error would end this process, and perhaps each next leader too.
    const period = await replica.commands.claim(undefined, { signal }).catch(console.error);
    if (period !== undefined) console.log(`job of period ${period}, with token ${token}`);
    await setTimeout(PERIOD_MS - (Date.now() % PERIOD_MS), undefined, { signal });
  }
});
