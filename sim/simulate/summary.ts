/** The totals of a simulation. All but the solo ones are those of its cluster runs. */
export interface SimulationSummary {
  runs: number;
  /** Commands that took effect, and those of them that threw. */
  commands: number;
  errors: number;
  queries: number;
  /** The clusters' time. */
  virtualSeconds: number;
  /** How often each fault was injected, and each rare path reached. */
  readonly counts: Record<string, number>;
  /** Of all events of the last run. The same options give the same digest. */
  digest: string;
  soloRuns: number;
  soloCommands: number;
  /** The time limit has ended the solo runs, so a faster computer would have tried more calls. */
  isSoloCutShort: boolean;
  /** Such as a call that never succeeded, or a read of a clock that showed no effect. */
  warnings: string[];
}

const TOTALS = ["runs", "commands", "errors", "queries", "virtualSeconds", "soloRuns", "soloCommands"] as const;

export function emptySummary(): SimulationSummary {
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
    warnings: [],
  };
}

export function addSummary(sum: SimulationSummary, more: SimulationSummary): SimulationSummary {
  for (const field of TOTALS) sum[field] += more[field];
  for (const [name, count] of Object.entries(more.counts))
    if (count > 0) sum.counts[name] = (sum.counts[name] ?? 0) + count;
  sum.isSoloCutShort ||= more.isSoloCutShort;
  sum.digest = more.digest;
  sum.warnings = [...new Set([...sum.warnings, ...more.warnings])];
  return sum;
}
