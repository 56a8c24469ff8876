/** The operator changes a program without bundles. That must change no outcome, and stop no member for good. */

import type { LedgerHost } from "../host.js";
import { mend } from "./resyncs.js";
import type { Task } from "./task.js";

/** The ms for which a member runs a release on trial. */
const TRIAL_MS = 1000;

export function deployAny(task: Task): Promise<void> {
  return task.random.pick([edit, tryCanary, addCommand])(task, task.pickMember());
}

/** Restarts a member with code that would give its last command another outcome. */
async function edit(task: Task, host: LedgerHost): Promise<void> {
  const { random, world } = task;
  const { up } = host;
  if (up === undefined) return;
  task.report("deploy", `member ${host.id} restarts with edited code`);
  const { applied } = up.node.status;
  const isSaved = random.oneIn(2) && (await task.stopCleanly(host));
  host.edit = { upTo: applied, mayReplay: !isSaved };
  host.end("kill");
  await world.sleep(2 * TRIAL_MS);
  host.end("kill");
  host.edit = undefined;
}

/** Lets one member try version 2 without the code of version 1, asks it for a snapshot, and rolls it back. */
async function tryCanary(task: Task, host: LedgerHost): Promise<void> {
  const { world } = task;
  if (world.code.version > 1 || task.joined.length < 3 || world.settings.replicas.isDurable) return;
  task.report("deploy", `member ${host.id} tries version 2`);
  await task.roll({ ...world.code, version: 2, lacksPrevious: true }, [host]);
  await world.sleep(TRIAL_MS);
  await world.within(TRIAL_MS, async () => host.up?.node.snapshot());
  await task.deploy(world.code);
  world.probe("canaries rolled back");
}

/** Gives all members a command that clients then use. One member goes back, and gets the command again. */
async function addCommand(task: Task, host: LedgerHost): Promise<void> {
  const { world } = task;
  task.report("deploy", `a command is added, and member ${host.id} goes back`);
  await task.deploy({ ...world.code, hasAdded: true });
  await world.sleep(TRIAL_MS);
  if (task.joined.length < 3) return;
  await task.roll({ ...world.code, hasAdded: false }, [host]);
  await world.sleep(TRIAL_MS);
  await task.deploy(world.code);
}

/**
 * Gives one member a new version whose `previous` is not the deployed code. It must notice, and heal with the old
 * program or a corrected one.
 */
export async function tryWrongPrevious(task: Task): Promise<void> {
  const { random, world } = task;
  const { oracle } = world;
  const host = task.pickMember();
  if (task.joined.length < 3) return;
  task.report("deploy", `member ${host.id} gets a wrong previous`);
  const next = { ...world.code, version: world.code.version + world.traits.stride };
  const isGone = () => host.state !== "member";
  // No replay meets a recorded outcome, which would stop the member at once.
  host.end("kill");
  const previousDrift = { first: oracle.lastIndex + 1, last: Number.POSITIVE_INFINITY, changesOutcomes: true };
  const { drift } = task.joined.find((each) => each !== host && each.view)?.view ?? {};
  oracle.allow("drifting");
  await task.roll({ ...next, previousDrift }, [host]);
  await task.until(`member ${host.id} to notice its wrong previous`, async () => {
    await task.callers.appendPlainly(host);
    const { up } = host;
    // A snapshot of the wrong state must not outlast the healing.
    up?.node.snapshot().catch(() => undefined);
    if (up?.unreadyReason?.includes("serves no calls") !== true) return isGone();
    return (await world.within(TRIAL_MS, () => up.operations.parts.record.durable())).kind === "ok";
  });
  const code = random.oneIn(2) ? world.code : next;
  await task.roll(code, [host]);
  await task.until(`member ${host.id} to heal`, () => host.up?.isReady || isGone());
  // As the leader, it may have sent its state to others before it noticed.
  const isSpread = world.members.some((each) => each !== host && each.view?.drift !== drift);
  if (!isSpread && !isGone() && host.view?.drift !== drift)
    world.violate("equal or named", `member ${host.id} keeps a wrong state`);
  await mend(task, { isSilent: () => true, mayBeOver: true });
  world.probe("wrong previous versions healed");
  await task.deploy(code);
}
