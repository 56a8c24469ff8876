/** The speed of `simulate` with its defaults: solo commands a CPU second, the time until a bug is reported, and a whole simulation. */

import { existsSync } from "node:fs";
import { MachineFailure, simulate } from "../../../sim/index.js";
import { SQLITE_DRIVER } from "../programs.js";
import { bank } from "./bank.js";

/** Of all threads, so it includes V8's compiler. */
function cpuSeconds(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1e6;
}

async function measure(title: string, hasBug: boolean, machineFile?: URL): Promise<void> {
  const [start, cpu] = [performance.now(), cpuSeconds()];
  let soloSeconds = 0;
  const summary = await simulate(bank(hasBug), {
    invariants: { conserved: ({ accounts }) => [...accounts.values()].reduce((one, other) => one + other) === 1000 },
    // The first cluster run asks for its outside when the solo runs have ended.
    outside() {
      soloSeconds ||= cpuSeconds() - cpu;
    },
    ...(machineFile && { machineFile }),
  }).catch((error: unknown) => (error instanceof MachineFailure ? undefined : Promise.reject(error)));
  if (hasBug !== (summary === undefined)) throw new Error(`${title}: the verdict is wrong`);
  const times = `${((performance.now() - start) / 1000).toFixed(2)} s, ${(cpuSeconds() - cpu).toFixed(2)} CPU s`;
  const rate =
    summary === undefined || machineFile
      ? undefined
      : Math.round(summary.soloCommands / soloSeconds).toLocaleString("en");
  console.log(`${title.padEnd(34)}${times}${rate === undefined ? "" : `, ${rate} solo commands a CPU second`}`);
}

async function measureSqlite(): Promise<void> {
  const { invariants, shop } = await import("./shop.js");
  const cpu = cpuSeconds();
  let soloSeconds = 0;
  const outside = () => {
    soloSeconds ||= cpuSeconds() - cpu;
  };
  const { soloCommands } = await simulate(shop, { invariants, outside });
  const [count, rate] = [soloCommands, soloCommands / soloSeconds].map((n) => Math.round(n).toLocaleString("en"));
  console.log(
    `${"shop in SQLite, correct".padEnd(34)}${(cpuSeconds() - cpu).toFixed(2)} CPU s, ${count} solo commands, ${rate} a CPU second`,
  );
}

await measure("bank, bug found and shrunk", true);
await measure("bank, correct, with machineFile", false, new URL("./bank.js", import.meta.url));
await measure("bank, correct, again without it", false);
if (existsSync(SQLITE_DRIVER)) await measureSqlite();
else console.log("shop in SQLite: better-sqlite3 is missing, and `npm run test:all -- runtimes` installs it");
