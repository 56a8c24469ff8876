/** `metalraft sim --sum`: campaigns of several machines as one. */

import * as v from "#included/valibot";
import { say, sayJson, UsageError } from "../../host/cli/process/output.js";
import type { CampaignResult } from "../campaign/index.js";
import { missedProbes } from "../campaign/probes.js";
import { addTally, emptyTally } from "../campaign/tally.js";
import { addSummary, emptySummary } from "../simulate/summary.js";
import { SUFFICIENT_RUNS, table } from "./campaign.js";
import { verdictOf } from "./campaign-report.js";
import { type MachineReport, machineReportSchema, sayMachineReport } from "./machine.js";
import { readReports } from "./reports.js";
import type { SimFlags } from "./sim-flags.js";

const count = v.number();
const counts = v.record(v.string(), count);
const reportSchema = v.object({
  seed: count,
  jobs: count,
  core: v.string(),
  wallMs: count,
  runs: count,
  actions: count,
  inertRuns: count,
  inertActions: count,
  events: count,
  elections: count,
  commits: count,
  answered: count,
  faults: counts,
  probes: counts,
  allowed: counts,
  slowestRecovery: count,
  failures: v.array(v.object({ seed: count, rule: v.string(), detail: v.string(), recorded: count, left: count })),
  troubles: v.array(v.string()),
});
type Report = v.InferOutput<typeof reportSchema>;

/** Merges and prints the reports in a file. The exit status is 1 if one failed, or many runs missed a rare path. */
export async function sumReports(file: string, { json, verbose }: Pick<SimFlags, "json" | "verbose">): Promise<void> {
  const reports = await readReports(
    file,
    v.union([reportSchema, machineReportSchema]),
    "metalraft sim --campaign --json",
  );
  const ofMachines = reports.filter((report) => "commands" in report);
  if (ofMachines.length === reports.length)
    return sayMachineReport(sumOfMachines(ofMachines), { verbose, ...(json && { json }) });
  if (ofMachines.length > 0) throw new UsageError(`${file} has reports of --campaign and of --machine: give one kind`);
  const result = sumOf(reports.filter((report) => "actions" in report));
  const { line: verdict, passed } = verdictOf(result, result.missedProbes, SUFFICIENT_RUNS);
  if (json === true) sayJson({ ...result, passed });
  else {
    for (const line of table(result, verbose)) say(line);
    for (const { detail, rule, seed } of result.failures)
      say(`seed ${seed} breaks "${rule}": ${detail.split("\n")[0]}`);
    say(verdict);
  }
  if (!passed) process.exitCode = 1;
}

function sumOfMachines(reports: readonly MachineReport[]): MachineReport {
  const { digest: _, ...totals } = reports.reduce(
    (sum, report) => addSummary(sum, { ...report, digest: "" }),
    emptySummary(),
  );
  return { ...totals, failures: reports.flatMap(({ failures }) => failures) };
}

/** Adds up the reports of campaigns. Throws a UsageError unless they all ran the same core. */
function sumOf(reports: readonly Report[]): CampaignResult {
  const cores = new Set(reports.map(({ core }) => core));
  const [core = ""] = cores;
  if (cores.size > 1) throw new UsageError(`these campaigns ran different cores: ${[...cores].join(", ")}`);
  const tally = emptyTally();
  for (const report of reports) addTally(tally, report);
  const failures = reports.flatMap((report) => report.failures);
  const wallMs = Math.max(...reports.map((report) => report.wallMs));
  const missed = missedProbes(tally.probes);
  return {
    ...tally,
    core,
    wallMs,
    seed: Math.min(...reports.map(({ seed }) => seed)),
    jobs: reports.reduce((sum, { jobs }) => sum + jobs, 0),
    actionsPerSecond: Math.round((tally.actions * 1000) / wallMs),
    eventsPerSecond: Math.round((tally.events * 1000) / wallMs),
    failures: failures.map((failure) => ({ ...failure, trace: null, diagram: null, troubles: [] })),
    troubles: reports.flatMap(({ troubles }) => troubles),
    missedProbes: missed,
    passed: failures.length === 0 && missed.length === 0,
  };
}
