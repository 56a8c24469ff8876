/** A worker thread of a campaign of the host world. */

import { parentPort, workerData } from "node:worker_threads";
import type { CoreModule } from "../../host/core/module.js";
import { runSeeds } from "../campaign/runner.js";
import type { SeedsTask } from "../campaign/seeds.js";
import { drawServerSwarm } from "./servers/swarm.js";
import { hostSimulator } from "./simulator.js";
import { drawHostSwarm } from "./swarm.js";

/** A worker's parameters, beside its task. */
export interface HostCampaignData {
  readonly core: CoreModule;
  /** Whether every run is a world of servers. */
  readonly servers: boolean;
}

const { core, servers, task } = workerData as HostCampaignData & { readonly task: SeedsTask };
await runSeeds(task, hostSimulator(core, servers ? drawServerSwarm : drawHostSwarm), (report) =>
  parentPort?.postMessage(report),
);
