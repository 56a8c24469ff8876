import type { Outcome } from "../../host/replica/state/outcome.js";
import { type Call, isRefusal } from "./calls.js";
import { countReason, reasonOfRefusal } from "./reasons.js";

interface CommandOutcomes {
  succeeded: number;
  refused: number;
  /** The refusals, counted by reason, such as "throws Error: room … is full". Absent if there were none. */
  reasons?: Record<string, number> | undefined;
}

/** The totals of a simulation. The fields up to `digest` describe its cluster runs. */
export interface SimulationSummary {
  runs: number;
  /** The number of commands that took effect, including those that threw. */
  commands: number;
  errors: number;
  queries: number;
  /** The virtual time of all cluster runs together. */
  virtualSeconds: number;
  /** How often each fault was injected, and each rare path reached. */
  readonly counts: Record<string, number>;
  /** A hash of all events of the last run. The same options give the same digest. */
  digest: string;
  soloRuns: number;
  soloCommands: number;
  /** Whether the solo runs hit the time limit, in which case a faster computer would have tried more calls. */
  isSoloCutShort: boolean;
  /**
   * How often each command succeeded and refused, in solo and cluster runs. A command refuses by throwing, or by
   * returning a result such as `false` or `{ ok: false }`.
   */
  readonly outcomes: Record<string, CommandOutcomes>;
  /** Warnings, for example about a call that never succeeded, or a clock read that had no visible effect. */
  warnings: string[];
}

const TOTALS = ["runs", "commands", "errors", "queries", "virtualSeconds", "soloRuns", "soloCommands"] as const;

/** A summary of no runs. It lists the given commands, so that they appear even if they never run. */
export function emptySummary(commands: object = {}): SimulationSummary {
  return {
    runs: 0,
    commands: 0,
    errors: 0,
    queries: 0,
    virtualSeconds: 0,
    counts: {},
    digest: "",
    soloRuns: 0,
    soloCommands: 0,
    isSoloCutShort: false,
    outcomes: Object.fromEntries(Object.keys(commands).map((name) => [name, { succeeded: 0, refused: 0 }])),
    warnings: [],
  };
}

export function countOutcome({ outcomes }: SimulationSummary, call: Call, outcome: Outcome): void {
  const counts = outcomes[call.name];
  if (counts === undefined) return;
  const isRefused = isRefusal(call, outcome);
  counts[isRefused ? "refused" : "succeeded"]++;
  if (!isRefused) return;
  counts.reasons ??= {};
  countReason(counts.reasons, reasonOfRefusal(call, outcome));
}

export function addSummary(sum: SimulationSummary, more: SimulationSummary): SimulationSummary {
  for (const field of TOTALS) sum[field] += more[field];
  for (const [name, count] of Object.entries(more.counts))
    if (count > 0) sum.counts[name] = (sum.counts[name] ?? 0) + count;
  for (const [name, counts] of Object.entries(more.outcomes)) {
    const total = sum.outcomes[name] ?? { succeeded: 0, refused: 0 };
    sum.outcomes[name] = total;
    total.succeeded += counts.succeeded;
    total.refused += counts.refused;
    for (const [reason, count] of Object.entries(counts.reasons ?? {})) {
      total.reasons ??= {};
      countReason(total.reasons, reason, count);
    }
  }
  sum.isSoloCutShort ||= more.isSoloCutShort;
  sum.digest = more.digest;
  sum.warnings = [...new Set([...sum.warnings, ...more.warnings])];
  return sum;
}
