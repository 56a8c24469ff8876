/** The worker thread of the watchdog: it runs worlds, and publishes which event is in progress. */

import { parentPort, workerData } from "node:worker_threads";
import { createWorld, runWorld } from "./run.js";
import { type HostSettings, hostSettings } from "./settings.js";
import { Progress, type WatchdogWorkerData } from "./watchdog.js";

const { core, progress } = workerData as WatchdogWorkerData;

parentPort?.on("message", async (given: Partial<HostSettings>) => {
  const settings = hostSettings(given);
  const world = createWorld(settings, core);
  world.beforeStep = ({ label, node, time }) => {
    progress[Progress.TIME] = time;
    progress[Progress.LABEL] = label;
    progress[Progress.NODE] = node;
    progress[Progress.STEP] = world.steps;
  };
  world.afterStep = () => {
    progress[Progress.STEP] = 0;
  };
  parentPort?.postMessage(await runWorld(world, settings, core));
});
