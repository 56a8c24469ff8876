/** The worlds of docs/internals/model-checking.md, by number, and their reports as one: so that several machines can share them. */

import * as v from "#included/valibot";
import { say, sayJson, UsageError } from "../../../host/cli/process/output.js";
import type { CheckOptions } from "../../model-check/index.js";
import { readReports } from "../reports.js";

/** The bounds of the numbered worlds. Each can be searched completely, most in less than a minute. */
export const WORLDS: readonly Partial<CheckOptions>[] = [
  { crashes: 1 },
  { maxLog: 2 },
  { maxLog: 2, crashes: 1 },
  { nodes: 2, maxTerm: 2, maxLog: 2, crashes: 1 },
  { maxTerm: 2, underWay: 1 },
  { maxTerm: 2, underWay: 1, crashes: 1 },
  { maxLog: 2, crashes: 1, storage: "sync" },
  { maxTerm: 2, storage: "sync" },
  { maxTerm: 2, crashes: 1, storage: "sync" },
  { maxTerm: 2, maxLog: 2, storage: "sync" },
  { nodes: 2, maxTerm: 3, maxLog: 3, crashes: 1, storage: "sync" },
  { maxLog: 2, storage: "sync", membership: "single" },
  { maxLog: 3, storage: "sync", membership: "joint" },
  { nodes: 2, maxTerm: 2, maxLog: 3, crashes: 1, storage: "sync", membership: "joint" },
  { maxTerm: 2, maxLog: 2, storage: "sync", membership: "single" },
  { maxTerm: 2, maxLog: 2, crashes: 1, storage: "sync" },
];

const count = v.number();
const reportSchema = v.object({
  nodes: count,
  maxTerm: count,
  maxLog: count,
  crashes: count,
  sha256: v.string(),
  storage: v.string(),
  underWay: v.union([count, v.string()]),
  membership: v.string(),
  states: count,
  found: count,
  transitions: count,
  depth: count,
  cpuMs: count,
  wallMs: count,
  complete: v.boolean(),
  violations: count,
});
type Report = v.InferOutput<typeof reportSchema>;

const HEAD = ["nodes", "term", "log", "crashes a node", "storage", "members", "states", "found", "transitions"];
const REST = ["depth", "complete", "seconds", "a second"];

/** Prints one report of what `metalraft check --json` wrote on several machines. Exit status 1 if a search was not complete. */
export async function sumChecks(file: string, json: boolean): Promise<void> {
  const reports = await readReports(file, reportSchema, "metalraft check --json");
  const cores = new Set(reports.map(({ sha256 }) => sha256));
  if (cores.size > 1) throw new UsageError(`these searches were of different cores: ${[...cores].join(", ")}`);
  const violations = reports.reduce((sum, report) => sum + report.violations, 0);
  const complete = reports.every((report) => report.complete);
  if (json) sayJson({ core: [...cores][0], worlds: reports.length, complete, violations });
  else {
    const titles = [...HEAD, ...REST];
    for (const row of [titles, titles.map(() => "---"), ...reports.map(rowOf)]) say(`| ${row.join(" | ")} |`);
    say(`core ${[...cores][0]}`);
    say(`${reports.length} worlds, ${violations} violations`);
  }
  if (!complete || violations > 0) process.exitCode = 1;
}

function rowOf(report: Report): string[] {
  const { complete, cpuMs, crashes, depth, found, maxLog, maxTerm, membership, nodes, states, transitions } = report;
  const isBounded = report.storage === "async" && report.underWay !== "any";
  const storage = isBounded ? `async, ${report.underWay} under way` : report.storage;
  const bounds = [nodes, maxTerm, maxLog, crashes, storage, membership];
  const speed = [Math.round(cpuMs / 1000), Math.round((transitions * 1000) / Math.max(cpuMs, 1))];
  return [...bounds, states, found, transitions, depth, complete ? "yes" : "no", ...speed].map(String);
}
