/** The speed of `simulate` with its defaults: solo commands a CPU second, the time until a bug is reported, and a whole simulation. */

import { defineMachine } from "../../../host/index.js";
import { MachineFailure, type Random, type SimulationSummary, simulate } from "../../../sim/index.js";

const NAMES = ["treasury", "ada", "bob"];

/** Of all threads, so it includes V8's compiler. */
function cpuSeconds(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1e6;
}

/** The bank of the guide. */
function bank(hasBug: boolean, outside: () => void): Promise<SimulationSummary> {
  const machine = defineMachine({
    name: "bank",
    initial: () => ({ accounts: new Map([["treasury", 1000]]) }),
    commands: {
      transfer({ accounts }, { amount, from, to }: { from: string; to: string; amount: number }) {
        const [source, target] = [accounts.get(from) ?? 0, accounts.get(to) ?? 0];
        if (source < amount) return false;
        accounts.set(from, source - amount);
        accounts.set(to, (hasBug ? target : (accounts.get(to) ?? 0)) + amount);
        return true;
      },
    },
    queries: { balance: ({ accounts }, name: string) => accounts.get(name) ?? 0 },
  });
  const name = (random: Random) => random.pick(NAMES);
  return simulate(machine, {
    generate: {
      transfer: (random) => ({ from: name(random), to: name(random), amount: random.below(500) }),
      balance: name,
    },
    invariants: { conserved: ({ accounts }) => [...accounts.values()].reduce((one, other) => one + other) === 1000 },
    outside,
  });
}

async function measure(title: string, hasBug: boolean): Promise<void> {
  const [start, cpu] = [performance.now(), cpuSeconds()];
  let soloSeconds = 0;
  // The first cluster run asks for its outside when the solo runs have ended.
  const summary = await bank(hasBug, () => {
    soloSeconds ||= cpuSeconds() - cpu;
  }).catch((error: unknown) => (error instanceof MachineFailure ? undefined : Promise.reject(error)));
  if (hasBug !== (summary === undefined)) throw new Error(`${title}: the verdict is wrong`);
  const times = `${((performance.now() - start) / 1000).toFixed(2)} s, ${(cpuSeconds() - cpu).toFixed(2)} CPU s`;
  const rate = summary && Math.round(summary.soloCommands / soloSeconds).toLocaleString("en");
  console.log(`${title.padEnd(32)}${times}${rate === undefined ? "" : `, ${rate} solo commands a CPU second`}`);
}

await measure("bank, bug found and shrunk", true);
await measure("bank, correct", false);
await measure("bank, correct, second time", false);
