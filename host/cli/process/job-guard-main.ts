/** The program of a job's guard (job-guard.ts). */

import { createInterface } from "node:readline";
import { endJob, Job } from "./job.js";
import type { JobReport } from "./job-guard.js";

// A supervisor may send these to every process, and SIGKILL to the guarded one later.
for (const signal of ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"]) process.on(signal, () => undefined);

let report: JobReport | undefined;
for await (const line of createInterface({ input: process.stdin })) {
  // The kill may have cut the last line.
  if (line.endsWith("}")) report = JSON.parse(line);
}
if (report !== undefined) {
  const { deadline, known, mark, maxWait } = report;
  await endJob(new Job(() => undefined, mark, known), 0, Math.min(deadline - Date.now(), maxWait));
}
