/**
 * The child process that runs one check on one mutant: node runner.js simulator|checker|world|servers|replicas <module> <runs>.
 * It writes a finding, without its time, as a line of JSON. A mutant may never return from a call, so the parent sets a
 * time limit. A host mutant uses the runner of its own checkout.
 */

import { readFileSync } from "node:fs";
import { type CoreModule, compileCore } from "../../host/core/module.js";
import { mutantRuns } from "../campaign/index.js";
import { runSimulation } from "../core-world/run.js";
import { runTimed } from "../core-world/timed/run.js";
import { V8Core } from "../engines/v8-core.js";
import { AssumptionBroken, type CheckOptions, check } from "../model-check/index.js";
import type { Finding } from "./finding.js";
import { findInServers, findInWorlds, namedWorlds, replicaWorlds } from "./worlds.js";

type Verdict = Omit<Finding, "ms">;

const NOTHING: Verdict = { outcome: "nothing", by: "" };

/** The most runs in virtual time for one mutant: each takes as long as several random ones. */
const TIMED_RUNS = 120;

/** Runs simulations, random and timed ones alternately, until a rule is broken. */
function simulate(path: string, runs: number): Verdict {
  const core = new V8Core(compileCore(new Uint8Array(readFileSync(path))));
  let seed = 0;
  for (const { name, options } of mutantRuns(runs)) {
    const result = runSimulation({ ...options, core });
    if (result.violation !== null) return { outcome: "caught", by: `${firstLine(result.violation)} (${name})` };
    if (!result.linearizable) return { outcome: "caught", by: `not linearizable (${name})` };
    if (seed === TIMED_RUNS) continue;
    const timed = runTimed(seed++, core);
    if (timed.violation !== null)
      return { outcome: "caught", by: `${firstLine(timed.violation)} (${timed.experiment})` };
  }
  return NOTHING;
}

function firstLine(text: string): string {
  return text.split("\n", 1)[0] ?? "";
}

/** The MiB that the model checker may use. It touches only what it needs. */
const MEMORY = 1024;
/** The worlds that the model checker searches, the small ones first; those without a limit take seconds. */
const WORLDS: readonly Partial<CheckOptions>[] = [
  { nodes: 1, maxTerm: 2, maxLog: 3, crashes: 1 },
  { nodes: 2, maxTerm: 1, maxLog: 1, crashes: 1 },
  { nodes: 3, maxTerm: 1, maxLog: 1 },
  { nodes: 2, maxLog: 3, storage: "sync", membership: "joint" },
  { nodes: 3, voters: 1, maxTerm: 2, maxLog: 2, storage: "sync", membership: "joint" },
  { nodes: 3, voters: 1, maxTerm: 2, maxLog: 2, storage: "sync", membership: "single" },
  { nodes: 3, maxLog: 2, storage: "sync", membership: "single" },
  { nodes: 2, maxTerm: 2, maxLog: 3, storage: "sync", membership: "single", changes: 2 },
  { nodes: 3, voters: 1, maxLog: 3, storage: "sync", membership: "single", changes: 2 },
  { nodes: 3, maxTerm: 1, maxLog: 2, storage: "sync", minutes: 1 },
  { nodes: 3, maxTerm: 2, maxLog: 1, underWay: 1, minutes: 1 },
  { nodes: 3, maxTerm: 1, maxLog: 1, crashes: 1, minutes: 1 },
  { nodes: 2, maxTerm: 2, maxLog: 3, crashes: 1, storage: "sync", membership: "joint", minutes: 1 },
  { nodes: 3, maxTerm: 2, maxLog: 2, storage: "sync", minutes: 1 },
  { nodes: 3, voters: 2, maxLog: 3, storage: "sync", membership: "joint", minutes: 1 },
  { nodes: 3, maxTerm: 2, maxLog: 2, storage: "sync", membership: "single", minutes: 0.5 },
];

/** Searches small worlds until a rule is broken. */
async function search(path: string): Promise<Verdict> {
  const core = compileCore(new Uint8Array(readFileSync(path)));
  for (const world of WORLDS) {
    try {
      const { violation } = await check({ memory: MEMORY, selfCheck: false, ...world }, core);
      if (violation !== null) {
        return {
          outcome: "caught",
          by: `${violation.rule}, ${violation.steps.length} steps (${JSON.stringify(world)})`,
        };
      }
    } catch (error) {
      if (error instanceof AssumptionBroken) return { outcome: "undecided", by: firstLine(error.message) };
      if (error instanceof WebAssembly.RuntimeError)
        return { outcome: "caught", by: `the core traps: ${error.message}` };
      throw error;
    }
  }
  return NOTHING;
}

/** Runs host worlds until a rule is broken. Any other error that ends a run is no catch, because it names no rule. */
async function runHosts(path: string, find: (core: CoreModule) => Promise<string | undefined>): Promise<Verdict> {
  try {
    const by = await find(compileCore(new Uint8Array(readFileSync(path))));
    return by === undefined ? NOTHING : { outcome: "caught", by };
  } catch (error) {
    return { outcome: "undecided", by: `an error ended a run: ${firstLine(String(error))}` };
  }
}

const SEARCHES: Readonly<Record<string, (path: string, runs: number) => Verdict | Promise<Verdict>>> = {
  simulator: simulate,
  checker: search,
  world: (path, runs) => runHosts(path, (core) => findInWorlds(namedWorlds(runs), core)),
  replicas: (path, runs) => runHosts(path, (core) => findInWorlds(replicaWorlds(runs), core)),
  servers: (path, runs) => runHosts(path, (core) => findInServers(runs, core)),
};

const [kind = "", path = "", runs = "0"] = process.argv.slice(2);
const find = SEARCHES[kind];
if (find === undefined) throw new Error(`"${kind}" is not a check: there are ${Object.keys(SEARCHES).join(", ")}`);
process.stdout.write(`${JSON.stringify(await find(path, Number(runs)))}\n`);
