/** The report of a mutation run: a table and summary figures. */

import { CHECKS, type CheckName } from "./checks.js";
import type { Finding } from "./finding.js";
import type { Mutant } from "./mutant.js";

export interface Outcome {
  readonly name: string;
  readonly rule: string;
  readonly kind: "core" | "host";
  readonly file: string;
  /** The check that caught the mutant first; null for a survivor. */
  readonly caughtBy: CheckName | null;
  /** The ms that the catching check took, including the start of its process; null for a survivor. */
  readonly ms: number | null;
  /** The test, or the rule, that caught the mutant. */
  readonly by: string;
  /** The result of every check that ran on the mutant. */
  readonly findings: Readonly<Partial<Record<CheckName, Finding>>>;
}

/** Sums up the checks of one mutant. `findings` must be in the order in which the checks ran. */
export function outcomeOf(mutant: Mutant, kind: Outcome["kind"], findings: ReadonlyMap<CheckName, Finding>): Outcome {
  const caught = [...findings].find(([, { outcome }]) => outcome === "caught");
  return {
    name: mutant.name,
    rule: mutant.rule,
    kind,
    file: mutant.file,
    caughtBy: caught?.[0] ?? null,
    ms: caught?.[1].ms ?? null,
    by: caught?.[1].by ?? "",
    findings: Object.fromEntries(findings),
  };
}

/** The median of some numbers; 0 if there are none. */
export function median(numbers: readonly number[]): number {
  const sorted = [...numbers].sort((a, b) => a - b);
  const upper = sorted[sorted.length >> 1] ?? 0;
  return sorted.length % 2 === 1 ? upper : ((sorted[(sorted.length >> 1) - 1] ?? 0) + upper) / 2;
}

function secondsOf(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function cell(finding: Finding | undefined): string {
  if (finding === undefined) return "-";
  const seconds = secondsOf(finding.ms);
  return finding.outcome === "caught" ? `${seconds} s` : `${finding.outcome === "nothing" ? "no" : "?"} ${seconds} s`;
}

/** One line of progress about a mutant's outcome. */
export function lineOf({ by, caughtBy, findings, name }: Outcome): string {
  const asked = Object.entries(findings).map(([check, finding]) => `${check} ${cell(finding)}`);
  return `${caughtBy === null ? "SURVIVED" : "caught"} ${name}: ${asked.join(", ")}${by === "" ? "" : `: ${by}`}`;
}

/** The outcomes as a Markdown table. A cell has the time to the catch, "no" and a time, or "?" if undecided. */
export function tableOf(outcomes: readonly Outcome[], checks: readonly CheckName[]): string {
  const head = ["mutant", "caught by", ...checks, "what noticed"];
  const rows = outcomes.map(({ by, caughtBy, findings, name }) => [
    name,
    caughtBy ?? "SURVIVED",
    ...checks.map((check) => cell(findings[check])),
    by.replaceAll("|", "\\|"),
  ]);
  return [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
}

/** The figures of one check. */
export interface CheckFigures {
  readonly check: CheckName;
  /** The number of mutants that the check ran on. */
  readonly asked: number;
  readonly caught: number;
  /** The number of mutants on which the check timed out, or gave no verdict. */
  readonly undecided: number;
  /** The median time to a catch; 0 if the check caught nothing. */
  readonly medianMs: number;
  readonly longestMs: number;
}

/** Figures of a mutation run. Times are those of the check that caught a mutant first. */
export interface Figures {
  readonly mutants: number;
  readonly caught: number;
  readonly medianMs: number;
  readonly longestMs: number;
  /** The figures of every check that ran. */
  readonly checks: readonly CheckFigures[];
  /** The names of the mutants that no check caught. */
  readonly survivors: readonly string[];
}

export function figuresOf(outcomes: readonly Outcome[]): Figures {
  const times = outcomes.flatMap(({ ms }) => (ms === null ? [] : [ms]));
  return {
    mutants: outcomes.length,
    caught: times.length,
    ...timesOf(times),
    checks: CHECKS.map((check) => figuresOfCheck(check, outcomes)).filter(({ asked }) => asked > 0),
    survivors: outcomes.filter(({ caughtBy }) => caughtBy === null).map(({ name }) => name),
  };
}

function figuresOfCheck(check: CheckName, outcomes: readonly Outcome[]): CheckFigures {
  const findings = outcomes.flatMap((outcome) => outcome.findings[check] ?? []);
  const caught = findings.filter(({ outcome }) => outcome === "caught");
  const undecided = findings.filter(({ outcome }) => outcome === "undecided").length;
  return { check, asked: findings.length, caught: caught.length, undecided, ...timesOf(caught.map(({ ms }) => ms)) };
}

function timesOf(times: readonly number[]): { medianMs: number; longestMs: number } {
  return { medianMs: Math.round(median(times)), longestMs: Math.max(0, ...times) };
}

/** The figures of a mutation run, as text for people. */
export function summaryOf({ caught, checks, longestMs, medianMs, mutants, survivors }: Figures): string {
  const times = (median: number, longest: number) =>
    `${secondsOf(median)} s by the median, ${secondsOf(longest)} s at most`;
  return [
    `${caught} of ${mutants} caught, in ${times(medianMs, longestMs)}`,
    ...checks.map((of) => {
      const undecided = of.undecided > 0 ? `, undecided about ${of.undecided}` : "";
      return `${of.check}: ${of.caught} of the ${of.asked} it was asked about, in ${times(of.medianMs, of.longestMs)}${undecided}`;
    }),
    ...(survivors.length > 0 ? [`survivors: ${survivors.join(", ")}`] : []),
  ].join("\n");
}
