/**
 * Reopens a member's database in each possible way, and prints what another process then sees. It needs the bundles
 * release-1 to release-3. Arguments: the flags of this runtime.
 */

// @ts-nocheck: it imports the built package
import { execFileSync } from "node:child_process";
import { readdirSync, rmSync } from "node:fs";
import { startReplica } from "metalraft/replica";

const seen = {};
let replica;

async function start(release) {
  await replica?.stop();
  const { default: machine } = await import(`./release-${release}.mjs`);
  replica = await startReplica(machine, { data: "data", bundle: `release-${release}` });
  while ((await replica.queries.release()) !== release) await new Promise((resolve) => setTimeout(resolve, 20));
}

async function observe(step) {
  await replica.commands.add();
  const files = readdirSync("data/machine").sort().join(" ");
  const report = execFileSync(process.execPath, [...process.argv.slice(2), "report.mjs"], { encoding: "utf8" });
  seen[step] = `${report.trim()}; ${files}`;
}

await start(1);
await observe("start");
await start(2);
await observe("deployment");
await start(3);
await observe(globalThis.hasOpenedCopy ? "migration on a copy" : "migration in place");
await replica.node.snapshot();
await observe("snapshot taken");
await replica.stop();
rmSync("data/machine", { recursive: true });
await start(3);
await observe("snapshot installed");
await replica.stop();
console.log(JSON.stringify(seen));
