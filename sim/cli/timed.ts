/** `metalraft sim --timed`: one experiment in virtual time, as a campaign runs it. */

import { say, sayJson, tell } from "../../host/cli/process/output.js";
import { runTimed } from "../core-world/timed/run.js";
import { openAny } from "./core.js";
import type { SimFlags } from "./sim-flags.js";

export function runTimedOnce(flags: Pick<SimFlags, "core" | "json" | "seed">): void {
  const core = openAny(flags.core);
  try {
    const result = runTimed(flags.seed, core);
    const { actions, digest, experiment, limit, notes, seed, violation } = result;
    if (flags.json === true) sayJson(result);
    else {
      say(`seed ${seed}: ${experiment}, ${actions} actions, digest ${digest}`);
      for (const note of notes) say(`  ${note}`);
      say(`core ${core.sha256}`);
      if (violation === null && limit === null) say("no rule is broken");
    }
    if (violation === null) return;
    tell(violation);
    process.exitCode = 1;
  } finally {
    core.close();
  }
}
