/** Preloaded with `node --import`, this prints the CPU time of all the process's threads as the last line. */

import { isMainThread } from "node:worker_threads";

const MICROSECONDS_PER_MINUTE = 60e6;

if (isMainThread) {
  process.once("beforeExit", () => {
    const { system, user } = process.cpuUsage();
    process.stdout.write(`${((user + system) / MICROSECONDS_PER_MINUTE).toFixed(1)} minutes of CPU time\n`);
  });
}
