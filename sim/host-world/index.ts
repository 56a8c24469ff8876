/** The host world: whole production nodes, and whole servers, on simulated disks. */

export { FaultListError } from "../base/fault-list.js";
export { type HostCampaignResult, runHostCampaign } from "./campaign.js";
export { drawHostTrace } from "./diagram.js";
export { formatHostFaults, HOST_FAULTS, parseHostFaults } from "./kernel/faults.js";
export { drawReplicaSwarm } from "./ledger/settings.js";
export { recordHostRun, replayHostTrace } from "./replay.js";
export { type HostRunResult, runHostWorld } from "./run.js";
export { drawServerSwarm } from "./servers/swarm.js";
export { type HostSettings, MAX_HOSTS } from "./settings.js";
export { shrinkHostTrace } from "./shrink.js";
export { drawGroupSwarm, drawHostSwarm, drawNodeSwarm } from "./swarm.js";
export { formatHostTrace, type HostTrace, parseHostTrace, readHostTrace, writeHostTrace } from "./trace.js";
export { ENDLESS_TICK, Watchdog } from "./watchdog.js";
