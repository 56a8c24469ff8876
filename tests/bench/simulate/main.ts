/** The speed of `simulate` with its defaults: solo commands a CPU second, a whole simulation, and the bugs that it finds, beside a plain loop. */

import { existsSync } from "node:fs";
import { MachineFailure, simulate } from "../../../sim/index.js";
import { bank } from "./bank.js";
import { SQLITE_DRIVER, type Subject, type Twins } from "./bugs/define.js";
import { IN_MEMORY } from "./bugs/in-memory.js";
import { IN_SQLITE } from "./bugs/in-sqlite.js";
import { plainLoop } from "./plain-loop.js";

/** About as long as the solo runs of a default simulation. */
const PLAIN_SECONDS = 3;

/** Of all threads, so it includes V8's compiler. */
function cpuSeconds(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1e6;
}

function expectFailure(error: unknown): undefined {
  if (!(error instanceof MachineFailure)) throw error;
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
  }).catch(expectFailure);
  if (hasBug !== (summary === undefined)) throw new Error(`${title}: the verdict is wrong`);
  const times = `${((performance.now() - start) / 1000).toFixed(2)} s, ${(cpuSeconds() - cpu).toFixed(2)} CPU s`;
  const rate =
    summary === undefined || machineFile
      ? undefined
      : Math.round(summary.soloCommands / soloSeconds).toLocaleString("en");
  console.log(`${title.padEnd(34)}${times}${rate === undefined ? "" : `, ${rate} solo commands a CPU second`}`);
}

const count = (n: number) => Math.round(n).toLocaleString("en");

/** @returns the CPU time too */
function runPlainLoop(subject: Subject) {
  const cpu = cpuSeconds();
  return { ...plainLoop(subject, () => cpuSeconds() - cpu > PLAIN_SECONDS), seconds: cpuSeconds() - cpu };
}

async function measureSqlite(subject: Subject): Promise<void> {
  const cpu = cpuSeconds();
  let soloSeconds = 0;
  const outside = () => {
    soloSeconds ||= cpuSeconds() - cpu;
  };
  const { soloCommands } = await simulate(subject.machine, { invariants: { holds: subject.holds }, outside });
  const print = (title: string, seconds: number, commands: number, of = seconds) =>
    console.log(
      `${title.padEnd(34)}${seconds.toFixed(2)} CPU s, ${count(commands)} commands, ${count(commands / of)} a CPU second`,
    );
  print("shop in SQLite, correct", cpuSeconds() - cpu, soloCommands, soloSeconds);
  const { commands, seconds } = runPlainLoop(subject);
  print("the same in a plain loop", seconds, commands);
}

async function compare(twins: Twins): Promise<void> {
  const row = (...cells: string[]) =>
    console.log(
      cells
        .map((cell) => cell.padEnd(20))
        .join("")
        .trimEnd(),
    );
  const found = [0, 0];
  row("\nCPU s until found", " simulate", " plain loop");
  for (const [name, make] of Object.entries(twins)) {
    const subject = make(true);
    const cpu = cpuSeconds();
    let seconds: number | undefined;
    const holds = (state: unknown) => {
      if (subject.holds(state)) return true;
      // The plain loop does not shrink, so that time is left out.
      seconds ??= cpuSeconds() - cpu;
      return false;
    };
    await simulate(subject.machine, { invariants: { holds } }).catch(expectFailure);
    const plain = runPlainLoop(subject);
    const times = [seconds, plain.isFound ? plain.seconds : undefined];
    for (const [at, time] of times.entries()) found[at] = (found[at] ?? 0) + Number(time !== undefined);
    row(name, ...times.map((time) => time?.toFixed(2) ?? "missed"));
  }
  row("found", ...found.map((n) => `${n} of ${Object.keys(twins).length}`));
}

await measure("bank, bug found and shrunk", true);
await measure("bank, correct, with machineFile", false, new URL("./bank.js", import.meta.url));
await measure("bank, correct, again without it", false);
const hasSqlite = existsSync(SQLITE_DRIVER);
if (hasSqlite) await measureSqlite(IN_SQLITE["partial shipment"](false));
else console.log("SQLite is left out: better-sqlite3 is missing, and `npm run test:all -- runtimes` installs it");
await compare({ ...IN_MEMORY, ...(hasSqlite && IN_SQLITE) });
