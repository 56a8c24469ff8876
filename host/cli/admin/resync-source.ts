/** The checks of `metalraft resync` that its source has the state that the operator expects of it. */

import { MEMBER_STATUS_PREFIX } from "../../client/admin-body.js";
import type { ClusterClient } from "../../client/cluster-client.js";
import { describeMinority } from "../../replica/context.js";
import type { Retrier } from "../../server/desired-state/reconcile.js";
import { askLine } from "../flags/ask-line.js";
import { tell, UsageError } from "../process/output.js";
import { type Program, type StatusResponse, statusSchema } from "./status-body.js";

export interface SourceFlags {
  readonly from: number;
  readonly yes?: boolean;
  readonly json?: boolean;
}

/**
 * The status of the source, once it has caught up with the log. Until then, a snapshot may replace its state.
 * @param asked the status of the member that was asked first
 * @throws {UsageError} if it gives none, because nothing may be copied from an unchecked source
 */
export async function statusOfSource(
  client: ClusterClient,
  from: number,
  asked: StatusResponse,
  attempts: Retrier,
): Promise<StatusResponse> {
  if (asked.members.every(({ id }) => id !== from))
    throw new UsageError(`the cluster has no member ${from}`, "bad change");
  for (;;) {
    const request = { method: "GET", path: MEMBER_STATUS_PREFIX + from } as const;
    const source = await client
      .json(statusSchema, request, { within: attempts.remaining() })
      .catch((error: unknown) => {
        if (!(error instanceof UsageError) || error.kind !== "unreachable member") throw error;
        throw new UsageError(`member ${from} does not respond: start it, or choose another`, "bad change");
      });
    const { applied, lastIndex, program, snapshotIndex = 0 } = source;
    // Without a leader no snapshot arrives, and a member that is copying has stopped following the log.
    const followsLog = asked.leader !== 0 && program?.standing !== "copying";
    if (!followsLog || (lastIndex >= asked.commit && applied >= snapshotIndex)) return source;
    await attempts.wait(`waiting for member ${from} to catch up`);
  }
}

/**
 * Asks for confirmation if the source is a doubtful choice.
 * @returns whether the operator accepts a source that differs from the majority
 * @throws {UsageError} if there is none
 */
export async function confirmSource({ corrupt, program }: StatusResponse, flags: SourceFlags): Promise<boolean> {
  const { from, json, yes } = flags;
  const canAsk = json !== true && process.stdin.isTTY && process.stdout.isTTY;
  const confirm = async (question: string) => {
    if (yes === true || !canAsk) return;
    if (!/^y(es)?$/i.test((await askLine(`${question} [y/N] `, "add --yes")).trim()))
      throw new UsageError("nothing was done");
  };
  const { overwritten, resync } = program ?? {};
  if (overwritten !== undefined && overwritten.afterResync >= (resync?.number ?? 0)) {
    const problem = describeOverwrite(from, overwritten);
    const hint =
      "If the leader's state was right at that time, add --yes. Otherwise choose another source, or restore a backup";
    if (yes !== true && !canAsk) throw new UsageError(`${problem}. Nothing was done. ${hint}`, "source overwritten");
    tell(`warning: ${problem}`);
    await confirm("Was the leader's state right at that time?");
  }
  if (corrupt !== true) return yes === true;
  if (yes !== true && !canAsk) throw new UsageError(describeMinority(from), "bad change");
  tell(
    `warning: member ${from} is the one that differs from the majority. The others will take its state, and lose their own. ` +
      `To repair member ${from} instead, give another member as --from`,
  );
  await confirm(`Replace the majority's state with that of member ${from}?`);
  return true;
}

/**
 * Checks the source after the resync with this number.
 * @throws {UsageError} if a snapshot has replaced its state after the first check, and before it had saved that state
 */
export function expectSourceKept(
  from: number,
  before: Program | undefined,
  after: Program | undefined,
  number: number,
): void {
  const { overwritten } = after ?? {};
  if (
    overwritten === undefined ||
    overwritten.index === before?.overwritten?.index ||
    overwritten.afterResync >= number
  )
    return;
  const hint = `To undo the resync, restore before-snapshot-${overwritten.index}.backup from its data directory`;
  throw new UsageError(
    `${describeOverwrite(from, overwritten)}, so all members now have the leader's state. ${hint}`,
    "source overwritten",
  );
}

function describeOverwrite(id: number, { index, time }: NonNullable<Program["overwritten"]>): string {
  const when = new Date(time).toISOString();
  return `member ${id} had fallen behind, and the leader's snapshot of index ${index} replaced its own state at ${when}`;
}
