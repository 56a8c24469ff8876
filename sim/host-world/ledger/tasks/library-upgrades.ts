/** The operator upgrades metalraft itself, from a release that lacks the newest cluster version. */

import { ClusterVersion, NEWEST_CLUSTER_VERSION } from "../../../../host/replica/state/cluster-version.js";
import type { LedgerHost } from "../host.js";
import { mend } from "./resyncs.js";
import { drift } from "./splits.js";
import type { Task } from "./task.js";

/** The ms for which the cluster runs with both releases. */
const MIXED_MS = 1500;

/** Upgrades the members one by one. At times the first goes back, and must then hold the cluster version down. */
export async function upgradeLibrary(task: Task): Promise<void> {
  const { random, world } = task;
  const install = async (host: LedgerHost, isEarlier: boolean) => {
    host.isEarlier = isEarlier;
    await task.roll(host.code, [host]);
    await world.sleep(random.below(MIXED_MS));
  };
  const [first, ...others] = task.joined.filter(({ isEarlier }) => isEarlier);
  if (first === undefined) return;
  task.report("deploy", "the members get a later release of metalraft");
  // No two members agree, so none may be shut out. A release with `PINNED` has chosen one of them already.
  const mayDiffer = others.length > 0 && first.earlierVersion < ClusterVersion.PINNED;
  const differing = mayDiffer && random.oneIn(2) ? task.joined : [];
  const wasStable = world.operator.watchMembers();
  if (differing.length > 0) await drift(task, differing, (at) => at + 1, false);
  await install(first, false);
  // Only a member that still has the earlier release makes that safe.
  if (others.some(({ state }) => state === "member") && !world.operator.hasOverlap && random.oneIn(2)) {
    await install(first, true);
    world.probe("upgrades of metalraft rolled back");
    others.push(first);
  }
  for (const host of others) await install(host, false);
  const hasSwitched = ({ up }: LedgerHost) =>
    up?.operations["context"].interpreter.versions.clusterVersion === NEWEST_CLUSTER_VERSION;
  await task.until("the cluster version to rise", () => world.members.every(hasSwitched));
  world.probe("cluster versions raised");
  if (differing.length === 0) return;
  await world.within(MIXED_MS, async () => world.leader()?.node.compareStates());
  const outliers = differing.filter(({ up }) => up?.node.isCorrupt).length;
  // A new member copies a state, which may give that one a majority.
  if (wasStable() && 2 * outliers >= differing.length)
    world.violate("verdicts", `an upgrade shuts out ${outliers} members`);
  await mend(task, { isSilent: () => true });
  world.probe("upgrades of members that differ");
}
