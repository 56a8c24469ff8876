/** `metalraft sim --host --campaign`: many runs of complete nodes, a report, and a directory with the failures. */

import { runHostCampaign } from "../../host-world/index.js";
import { firstSeed } from "../campaign.js";
import { CampaignReport, type ReportFlags } from "../campaign-report.js";
import { moduleOf } from "../core.js";
import type { SimFlags } from "../sim-flags.js";
import { describeCampaign } from "./report.js";

/** The number of runs that is enough for a campaign to inject every fault and reach every rare path. */
const SUFFICIENT_RUNS = { hosts: 3000, replicas: 1000 };

export async function hostCampaign(
  flags: ReportFlags & Pick<SimFlags, "jobs" | "replicas" | "seed" | "servers" | "share">,
): Promise<void> {
  const { core, jobs, minutes, replicas, runs, servers } = flags;
  const seed = firstSeed(flags);
  const report = new CampaignReport(flags, {
    command: `metalraft sim --host${servers ? " --servers" : ""}${replicas ? " --replicas" : ""}`,
    parts: "faults",
    prefix: "host-",
    hasPage: false,
    sufficientRuns: replicas ? SUFFICIENT_RUNS.replicas : SUFFICIENT_RUNS.hosts,
  });
  const result = await runHostCampaign(
    { seed, runs, minutes, jobs, servers, replicas },
    moduleOf(core),
    (tally, news) => report.progress(tally.runs, `${tally.events} events`, news),
  );
  report.end(
    result,
    describeCampaign(result, flags.verbose),
    result.missed.map((missed) => `never injected, or never reached: ${missed}`),
  );
}
