/** The program of a job's guard (job-guard.ts). */

import { createInterface } from "node:readline";
import { setImmediate as afterInput, setTimeout as sleep } from "node:timers/promises";
import { endJob, Job } from "./job.js";
import { FOLLOW_MS, type JobReport } from "./job-guard.js";

// A supervisor may send these to every process, and SIGKILL to the guarded one later.
for (const signal of ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"]) process.on(signal, () => undefined);

const msUntil = (time: number) => time - performance.timeOrigin - performance.now();
let latest: { readonly report: JobReport; readonly job: Job } | undefined;
const closed = new AbortController();
createInterface({ input: process.stdin })
  .on("close", () => closed.abort())
  .on("line", (line) => {
    // A kill may have cut the last line.
    if (!line.endsWith("}")) return;
    const report: JobReport = JSON.parse(line);
    latest = { report, job: new Job(() => undefined, report.mark, report.known) };
  });

while (!closed.signal.aborted) {
  const before = latest;
  const left = before === undefined ? 1 : msUntil(before.report.terminate);
  await sleep(Math.max(0, Math.min(left, 2 * FOLLOW_MS)), undefined, { signal: closed.signal }).catch(() => undefined);
  // If this process was held up, later reports wait in the pipe.
  await afterInput();
  if (latest !== before) continue;
  if (left <= 0) break;
  // The guarded process is silent, so it no longer follows the job.
  latest?.job.follow();
}
if (latest !== undefined) {
  const { job, report } = latest;
  await endJob(job, report.isTerminated ? Number.POSITIVE_INFINITY : 0, msUntil(report.kill));
}
process.exit();
