/**
 * The checks that test a mutant. For the core: the contract, the simulator and the model checker. For a host: the host
 * simulator and the host's own tests.
 */

import { join } from "node:path";
import { type Ending, runProgram } from "./child.js";
import type { Finding } from "./finding.js";
import type { HostMutant } from "./mutant.js";
import { runTests } from "./tests.js";

/** The checks of a mutant of the core, in the order in which they run. */
export const CORE_CHECKS = ["contract", "simulator", "checker"] as const;
export type CoreCheck = (typeof CORE_CHECKS)[number];
export const HOST_CHECKS = ["world", "tests"] as const;
export type HostCheck = (typeof HOST_CHECKS)[number];
export const CHECKS = [...CORE_CHECKS, ...HOST_CHECKS] as const;
export type CheckName = CoreCheck | HostCheck;

/** The time limit of each check, in ms. A mutant may loop for ever; then the next check runs. */
const LIMITS: Readonly<Record<CheckName, number>> = {
  contract: 240_000,
  simulator: 240_000,
  checker: 600_000,
  world: 900_000,
  tests: 900_000,
};

/** The environment variable that gives the contract's scenarios their core (tests/contract/support/cores.ts). */
const MODULE_VARIABLE = "METALRAFT_MODULE";
/** The path, within a checkout, of the program that runs one check on one mutant. */
const RUNNER = "dist/sim/mutants/runner.js";

/** The number of worlds of replicas that one CPU core runs in a few minutes. */
const REPLICA_RUNS = 100;
/** About the number of worlds of servers that one CPU core runs in a minute. */
const SERVER_RUNS = 40;

/** The number of runs that a check may take. */
export interface CheckRuns {
  /** The number of runs of the core's simulator. */
  readonly seeds: number;
  /** The number of runs of the hosts' simulator. */
  readonly worlds: number;
}

/**
 * Runs one check on a core.
 * @param origin the checkout whose checks run
 * @param module the core's path
 * @param directory a directory for reports
 */
export async function checkCore(
  check: CoreCheck,
  { directory, module, origin }: { readonly directory: string; readonly module: string; readonly origin: string },
  { seeds }: CheckRuns,
): Promise<Finding> {
  if (check !== "contract") return runCheck(check, origin, module, seeds);
  const env = { [MODULE_VARIABLE]: module };
  return runTests({ root: origin, directory, files: ["tests/contract"], env, together: true, limit: LIMITS.contract });
}

/** The checks of a host's mutant, the quicker one first. That is its tests, unless they run worlds themselves. */
export function checksOfHost({ tests }: HostMutant): readonly HostCheck[] {
  return tests.some((file) => file.startsWith("tests/sim/host-world/")) ? ["world", "tests"] : ["tests", "world"];
}

/** Selects the tests and the kind of world that a host is checked by. */
export type HostSelection = Pick<HostMutant, "replicas" | "servers" | "tests" | "title">;

/** Runs one check on a mutant of a host. `directory` is a checkout with that mutant applied. */
export async function checkHost(
  check: HostCheck,
  directory: string,
  { replicas = false, servers = false, tests, title }: HostSelection,
  { worlds }: CheckRuns,
): Promise<Finding> {
  if (check === "tests") {
    // The test of a rule may be a long one, or need its full size. The checkout's build has the mutant, and loads faster than its sources.
    const env = { METALRAFT_TESTS: "all", METALRAFT_BUILT: "yes" };
    return runTests({ root: directory, directory, env, files: tests, title, together: false, limit: LIMITS.tests });
  }
  const module = join(directory, "build/metalraft.wasm");
  if (replicas) return runCheck(check, directory, module, REPLICA_RUNS, "replicas");
  return servers
    ? runCheck(check, directory, module, SERVER_RUNS, "servers")
    : runCheck(check, directory, module, worlds);
}

async function runCheck(
  check: CheckName,
  root: string,
  module: string,
  runs: number,
  mode: string = check,
): Promise<Finding> {
  const limit = LIMITS[check];
  return findingOf(await runProgram([join(root, RUNNER), mode, module, `${runs}`], { cwd: root, limit }), limit);
}

function findingOf({ ended, ms, output, status }: Ending, limit: number): Finding {
  if (!ended) return { ms, outcome: "undecided", by: `no end within ${limit} ms` };
  const lines = output.trimEnd().split("\n");
  const line = lines.at(-1) ?? "";
  if (status === 0 && line.startsWith("{")) return { ms, ...(JSON.parse(line) as Omit<Finding, "ms">) };
  // In the output of a dying runtime, the error says most.
  const error = lines.find((text) => /\bError\b/.test(text)) ?? line;
  return { ms, outcome: "undecided", by: `it failed: ${error}` };
}
