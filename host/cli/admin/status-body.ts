/** The response to `GET /v1/status`, as `status`, `rollout` and `resync` read it. Boards lack some fields. */

import * as v from "#included/valibot";
import { count, raftStatusEntries } from "../../server/cluster/cluster-body.js";

const text = v.optional(v.string());
const flag = v.optional(v.boolean());
const listOf = <Item extends v.GenericSchema>(item: Item) => v.pipe(v.array(item), v.readonly());

const programSchema = v.object({
  version: count,
  activeVersion: count,
  previous: v.string(),
  bundle: text,
  activeBundle: text,
  bundleRefusal: text,
  activationFailure: text,
  standing: text,
  fault: text,
  unreadyReason: text,
  seesDifference: flag,
  difference: v.optional(v.object({ groups: listOf(listOf(count)), parts: listOf(v.string()) })),
  skipped: v.optional(listOf(v.object({ kind: v.string(), name: v.string() }))),
  platform: v.optional(v.looseObject({ runtime: v.string(), processor: v.string(), database: text })),
  resync: v.optional(v.looseObject({ number: count, unsaved: v.array(count) })),
  overwritten: v.optional(v.object({ index: count, time: v.number(), afterResync: count })),
});
export type Program = v.InferOutput<typeof programSchema>;

export const RESYNC_HINT = 'run "metalraft resync --from ID", where ID is a node whose state is right';

/** Says that replicas differ, and that those which still serve are no majority; undefined if that is not so. */
export function checkAgreement(programs: readonly (Pick<Program, "standing"> | undefined)[]): string | undefined {
  const responding = programs.filter((program) => program !== undefined);
  const serving = responding.filter(({ standing }) => standing !== "wrong").length;
  if (serving === responding.length || 2 * serving > programs.length) return undefined;
  return `the nodes differ and no majority agrees, so only ${serving} of ${programs.length} may serve: ${RESYNC_HINT}`;
}

/** A member's own status. Unknown fields are kept, because `status --json` prints them. */
export const memberStatusSchema = v.looseObject({
  cluster: v.string(),
  identity: text,
  /** The machine's name. Only replicas have a machine and a program. */
  machine: text,
  program: v.optional(v.looseObject(programSchema.entries)),
  ...raftStatusEntries,
  snapshotIndex: v.optional(count),
  snapshotActivity: text,
  /** Boards lack these three. */
  release: text,
  clusterVersion: v.optional(count),
  tlsMode: text,
  running: flag,
  diskDamaged: flag,
  /** Whether the member's state has been found to be wrong. */
  corrupt: flag,
  /** The index of the configuration that has the members. */
  configurationIndex: v.optional(count),
});
export type MemberStatus = v.InferOutput<typeof memberStatusSchema>;

/** A member's status with its list of the members, which every member but a board gives. */
export const statusSchema = v.looseObject({
  ...memberStatusSchema.entries,
  members: v.array(v.looseObject({ id: count, role: v.string(), http: v.nullable(v.string()) })),
});
export type StatusResponse = v.InferOutput<typeof statusSchema>;
