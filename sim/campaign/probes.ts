/** Rare paths that every campaign must reach, however short it is. If one no longer does, something is no longer
 * tested. */

import { MEMBERSHIPS } from "../core-world/settings.js";
import { EXPERIMENT_NAMES, type ExperimentName } from "../core-world/timed/run.js";
import { MIX_NAMES, type MixName } from "./mixes.js";

/** Sizes of clusters. */
const SIZES = [1, 2, 3, 4, 5, 6, 7];

/** Names of probes: observer events, effects, and features of runs. */
export const REQUIRED_PROBES: readonly string[] = [
  "elections",
  "runs with several leaders",
  "recoveries",
  ...["QUORUM_LOST", "LOYAL", "REJECTED", "TRUNCATED", "READ_BACK", "FULL", "INFLIGHT_FULL", "STOPPED"],
  ...["CONFIGURATION", "SNAPSHOT", "TRANSFER", "QUIET"],
  ...["reads", "truncations", "compactions", "chunksRead", "chunksWritten", "snapshots", "installs"],
  ...["readsAnswered", "readsRefused", "readsByLease", "readsAtDeposedLeaders"],
  ...["STALE_DURABLE", "restartsBehindSnapshot"],
  ...["jointsEntered", "jointsLeft", "promotions", "transfersCompleted", "termsEnded"],
  // The effects of the rarer faults.
  ...["lostInBursts", "lostByKind", "overflows", "otherVersions", "refused"],
  ...["heldUp", "arrivedInLaterTerm", "disksLost"],
  ...["deaths", "runs with sessions"],
  ...["opened", "lost", "closed", "answered", "replayed", "tooFarAhead", "abandoned"].map((name) => `sessions ${name}`),
  ...MEMBERSHIPS,
  ...SIZES.map((nodes) => `nodes ${nodes}`),
  ...[null, ...MIX_NAMES].map(nameOfMix),
  "REGRESSED",
  ...EXPERIMENT_NAMES.map(nameOfExperiment),
];

/** The name under which the timed runs of an experiment are counted. */
export function nameOfExperiment(experiment: ExperimentName): string {
  return `timed: ${experiment}`;
}

/** The names under which runs of a mix are counted. */
export function nameOfMix(mix: MixName | null): string {
  return mix === null ? "swarm" : `mix: ${mix}`;
}

/** The probes that were not reached. */
export function missedProbes(probes: Readonly<Record<string, number>>): string[] {
  return REQUIRED_PROBES.filter((name) => (probes[name] ?? 0) === 0);
}
