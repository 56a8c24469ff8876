/** The exceptions of the availability guarantee (docs/reference/guarantees.md), as the world of replicas meets them. */

import { MemberRole } from "../../../host/core/abi.js";
import { isResyncPending } from "../../../host/replica/context.js";
import type { LedgerContext, LedgerHost } from "./host.js";
import { isStarved } from "./starvation.js";

/** Why a majority may serve no calls while the other members stay away; undefined if it must serve them. */
export function findException(world: LedgerContext, majority: readonly LedgerHost[]): string | undefined {
  const { defects, members, operator } = world;
  if (operator.isRunning("a disaster")) return "the cluster is being recovered";
  if (majority.every(({ up }) => up?.node.status.lastIndex === 0)) return "a first start needs all members";
  const lacksImport = ({ id, up }: LedgerHost) => id !== 1 && up?.version === 0;
  if (world.settings.replicas.isImported && majority.every(lacksImport)) return "only the importer has the first state";
  const { skippedOn } = operator.fatalCommands;
  if (skippedOn.size > 0 && !majority.some((host) => skippedOn.has(host)))
    return "a command ends the process, and is skipped only on members that are away";
  const hasVariable = ({ skipValues }: LedgerHost) => skipValues.length > 0;
  const isStuck = (host: LedgerHost) => [...defects].some((defect) => defect.neverFinishesOn?.(host));
  if (majority.some(isStuck) && members.some(hasVariable) && !majority.some(hasVariable))
    return "a handler never finishes, and only members that are away have METALRAFT_SKIP";
  for (const { up } of majority) {
    if (up === undefined) continue;
    const context = up.operations["context"];
    if (up.node.isCorrupt) return "a member is known to differ";
    if (up.node.roles() === MemberRole.LEARNER) return "a member has been demoted, so the others are no majority";
    if (isStarved(world, up)) return "the leader's state may be wrong, so it sends no snapshot";
    const { failedActivations = {}, resync } = context.record.facts;
    const isOpen = ([index, result]: [string, string]) =>
      result !== "cancelled" && Number(index) > context.interpreter.completedIndex;
    if (Object.entries(failedActivations).some(isOpen)) return "a migration has failed at its activation";
    const hasSource = majority.some(({ id }) => id === resync?.from);
    if (isResyncPending(context) && !hasSource) return "the source of a resync is away";
  }
  return undefined;
}
