/** The output of `metalraft sim --host` for a run, and for a campaign. */

import { tell } from "../../../host/cli/process/output.js";
import type { HostCampaignResult, HostRunResult } from "../../host-world/index.js";
import { counterTables } from "../counters.js";

const SECOND = 1000;
const MINUTE = 60 * SECOND;

export function describeRun(result: HostRunResult, verbose: boolean): string[] {
  const { answered, commits, core, digest, elections, operations, recovery, seed, steps, virtualMs, wallMs } = result;
  const lines = [
    `seed ${seed}: ${steps} events, ${Math.round(virtualMs / SECOND)} s of virtual time in ${wallMs} ms, digest ${digest}`,
    `${elections} elections, ${commits} entries, ${answered} of ${operations} requests answered`,
    ...counterTables(verbose, { "faults injected": result.faults, reached: result.probes }),
  ];
  if (recovery !== null) lines.push(`recovered within ${recovery.toFixed(1)} election timeouts after faults stopped`);
  return [...lines, `core ${core}`];
}

export function describeCampaign(result: HostCampaignResult, verbose: boolean): string[] {
  const { answered, commits, elections, events, eventsPerSecond, operations, runs, seed, virtualMs } = result;
  const virtual = `${Math.round(virtualMs / MINUTE)} min of virtual time`;
  const real = `${Math.round(result.wallMs / SECOND)} s with ${result.jobs} workers`;
  return [
    `seeds ${seed} to ${seed + runs - 1}: ${runs} runs, ${virtual} in ${real}`,
    `${events} events (${eventsPerSecond} a second), ${elections} elections, ${commits} entries`,
    `${answered} of ${operations} requests answered`,
    `slowest recovery: ${result.slowestRecovery.toFixed(1)} election timeouts after faults stopped`,
    ...counterTables(verbose, { "faults injected": result.faults, reached: result.probes }),
    `core ${result.core}`,
  ];
}

/** Reports the broken rule. */
export function tellBroken({ detail, events, rule, seed }: HostRunResult): void {
  tell(`seed ${seed} breaks "${rule}": ${detail}`);
  for (const event of events) tell(`  ${event}`);
}
