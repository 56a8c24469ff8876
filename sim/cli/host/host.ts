/** `metalraft sim --host`: complete production nodes on simulated disks, in one run, a replay, or a campaign. */

import { shellWord } from "../../../host/base/text.js";
import { say, sayJson, tell, UsageError } from "../../../host/cli/process/output.js";
import {
  ENDLESS_TICK,
  FaultListError,
  formatHostFaults,
  type HostSettings,
  MAX_HOSTS,
  parseHostFaults,
  recordHostRun,
  runHostWorld,
  Watchdog,
} from "../../host-world/index.js";
import { SWARMS } from "../../host-world/swarm.js";
import { moduleOf, onCore } from "../core.js";
import { conclude } from "../run.js";
import { tellSound } from "../shrink.js";
import type { SimFlags } from "../sim-flags.js";
import { hostCampaign } from "./campaign.js";
import { describeRun, tellBroken } from "./report.js";
import { repeatHostTrace, writeShrunkHost } from "./trace.js";

/** The flags of `metalraft sim --host`, with `faults` still as the text that was given. */
export type HostFlags = Omit<SimFlags, "faults"> & { readonly faults: string };

export async function simulateHosts(flags: HostFlags): Promise<void> {
  if (flags.campaign) await hostCampaign(flags);
  else if (flags.trace !== undefined) await repeatHostTrace(flags.trace, flags);
  else await runOnce(flags);
}

async function runOnce(flags: HostFlags): Promise<void> {
  const core = moduleOf(flags.core);
  const settings = settingsOf(flags);
  const result = await (settings.servers === undefined
    ? runHostWorld(settings, core)
    : new Watchdog(core).run(settings));
  if (flags.json === true) sayJson(result);
  else for (const line of describeRun(result, flags.verbose)) say(line);
  if (result.rule === null) {
    if (flags.shrink !== undefined) tellSound(flags.shrink);
    return conclude(null, flags.json);
  }
  tellBroken(result);
  tell(`to repeat it: ${repeat(flags)}`);
  if (flags.shrink !== undefined && result.rule === ENDLESS_TICK)
    tell("a run that does not end has no trace to shrink");
  else if (flags.shrink !== undefined) {
    const { trace } = await recordHostRun(settings, core);
    await writeShrunkHost(flags.shrink, trace, core, flags.core);
  }
  conclude(result.rule, flags.json);
}

function settingsOf({ faults, nodes, replicas, seed, servers, steps, swarm }: HostFlags): Partial<HostSettings> {
  if (replicas) return SWARMS.replicas(seed);
  if (servers) return SWARMS.servers(seed);
  if (swarm) return SWARMS.all(seed);
  if (nodes > MAX_HOSTS) throw new UsageError(`--host takes up to ${MAX_HOSTS} nodes`);
  try {
    return { seed, nodes, steps, faults: parseHostFaults(faults) };
  } catch (error) {
    throw error instanceof FaultListError ? new UsageError(error.message) : error;
  }
}

/** The command line that repeats a run with these flags. */
function repeat({ core, faults, nodes, replicas, seed, servers, steps, swarm }: HostFlags): string {
  const on = onCore(core);
  if (replicas) return `metalraft sim --host --replicas --seed ${seed}${on}`;
  if (servers) return `metalraft sim --host --servers --seed ${seed}${on}`;
  if (swarm) return `metalraft sim --host --swarm --seed ${seed}${on}`;
  const list = formatHostFaults(parseHostFaults(faults));
  return `metalraft sim --host --seed ${seed} --nodes ${nodes} --steps ${steps} --faults ${shellWord(list)}${on}`;
}
