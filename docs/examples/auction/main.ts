// Build the bundle with `npx metalraft bundle machine.ts --out dist/machine --include migrations`.
// Run `node main.ts 1`, `node main.ts 2` and `node main.ts 3`. In any of them, type "open TITLE", "lots" or "ready".
// To try a release, edit machine.ts, build again, and restart one member after the other.
import { createInterface } from "node:readline";
import { startReplica } from "metalraft";
import { auction } from "./machine.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = await startReplica(auction, { id, members, data: `data/auction-${id}`, bundle: "dist/machine" });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => replica.stop().then(() => process.exit()));

try {
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, ...words] = line.split(" ");
    if (verb === "open") console.log(JSON.stringify(await replica.commands.open(words.join(" "))));
    if (verb === "lots") console.log(JSON.stringify(await replica.queries.lots()));
    if (verb === "ready") console.log(replica.unreadyReason ?? "ready");
  }
} finally {
  await replica.stop();
}
