/**
 * Commands that end every process that runs them, or all but one. The operator skips each on some members, and the
 * others must learn that from them.
 */

import { UsageError } from "../../../../host/base/usage-error.js";
import type { CommandContext, Machine } from "../../../../host/machine/machine.js";
import { skipCommand } from "../../../../host/recovery/skip.js";
import { ProgressFile } from "../../../../host/replica/faulty-code/progress-file.js";
import { DIRECTORY } from "../../disk/directory.js";
import { Mount } from "../../disk/mount.js";
import type { Incarnation } from "../../kernel/incarnation.js";
import type { LedgerHost } from "../host.js";
import { settleSkip } from "./resyncs.js";
import type { Task } from "./task.js";

/** The ms for which the operator waits for the fatal command to end a process. */
const STRIKE_MS = 2000;

export class FatalCommands {
  /** By item, the index of its command, which is 0 until it has ended a process, and the member that it spares. */
  readonly #items = new Map<unknown, { index: number; readonly survivor: LedgerHost | undefined }>();
  /** The members on which the operator has skipped a command that others are still stuck at. */
  readonly skippedOn = new Set<LedgerHost>();

  /** Wraps the machine, so that its `append` ends the process for a fatal item. */
  infect(machine: Machine, host: LedgerHost, isAlive: () => boolean): Machine {
    const original = machine.commands["append"] as (state: unknown, item: unknown, context: CommandContext) => unknown;
    const append = (state: unknown, item: unknown, context: CommandContext) => {
      const fatal = this.#items.get(item);
      if (fatal === undefined || fatal.survivor === host) return original(state, item, context);
      fatal.index = context.index;
      if (isAlive()) host.end("kill");
      throw new Error("the process has ended");
    };
    // A bound function has no source text, which would change the digest of a run.
    const commands = { ...machine.commands, append: append.bind(null) };
    return { ...machine, commands, previous: machine.previous && this.infect(machine.previous, host, isAlive) };
  }

  async run(task: Task): Promise<void> {
    const { callers, random, world } = task;
    const [caller, item] = [task.pickMember(), world.nextItem()];
    const fatal = { index: 0, survivor: task.joined.length > 2 && random.oneIn(3) ? caller : undefined };
    // A client over HTTP needs all the memory for keys.
    const key = world.settings.replicas.isApplication === true ? undefined : `fatal-${item}`;
    task.report(
      "skip",
      `member ${caller.id} takes a command that ends the process${fatal.survivor ? " of others" : ""}`,
    );
    this.#items.set(item, fatal);
    await callers.appendPlainly(caller, item, key);
    await world.sleep(STRIKE_MS);
    // If the command is committed after all, it is an ordinary one.
    if (fatal.index === 0) return void this.#items.delete(item);
    if (fatal.survivor !== undefined) world.oracle.allow("exposed");
    await skipOnSome(task, fatal.index, fatal.survivor, this.skippedOn);
    this.skippedOn.clear();
    if (fatal.survivor !== undefined) return settleSkip(task, fatal.index, fatal.survivor);
    if (key === undefined) return;
    await task.until(`member ${caller.id} to be ready`, () => caller.up?.isReady || caller.state !== "member");
    const retry = await callers.appendPlainly(caller, item, key);
    if (retry === "ok") world.violate("skips", `the retry of the command at index ${fatal.index} has a result`);
    // A durable member may have lost the outcome in a power failure, and then says so.
    if (retry === "CommandSkippedError") world.probe("retries of skipped commands refused");
  }
}

/** Runs `metalraft skip` on some members. One refuses while its log lacks the entry, so it is tried at each start. */
async function skipOnSome(
  task: Task,
  index: number,
  survivor: LedgerHost | undefined,
  skipped: Set<LedgerHost>,
): Promise<void> {
  const { random, world } = task;
  const wanted = 1 + random.below(world.members.length);
  let hasTried = false;
  // A member that has taken the survivor's state no longer has the skip, and cannot pass it on.
  const skips = (host: LedgerHost) => skipped.has(host) && !world.oracle.hasFinished(host, index);
  const skip = async (host: LedgerHost, process: Incarnation) => {
    if (skipped.has(host) || world.members.filter(skips).length >= wanted) return;
    const fileSystem = new Mount(host.volume, process);
    const attempt = (index: number) => skipCommand({ directory: DIRECTORY, fileSystem, index }).catch(refused);
    // A read that fails would hide the note.
    const isNoted = !world.faults.has("eio") && new ProgressFile(DIRECTORY, fileSystem).found?.index === index;
    if (isNoted && !hasTried) {
      const wrong = index + (random.oneIn(2) ? 1 : -1);
      if ((await attempt(wrong)) !== "refused")
        world.violate("skips", `member ${host.id} skips index ${wrong}, although index ${index} ends its process`);
      world.probe("wrong indexes refused");
    }
    hasTried = true;
    if ((await attempt(index)) !== "refused") skipped.add(host);
  };
  // A member that is leaving may have the only state, and its removal waits until another one has that too.
  const involved = () => [...task.joined, ...world.hosts.filter(({ state }) => state === "leaving")];
  const stuck = () => involved().filter((host) => host !== survivor && (host.up?.operations.appliedIndex ?? 0) < index);
  await task.until(`the members to get past index ${index}`, () => {
    for (const host of stuck()) host.tool ??= (process) => skip(host, process);
    return stuck().length === 0;
  });
  for (const host of world.hosts) host.tool = undefined;
  world.probe(skipped.size < world.members.length ? "commands skipped on some members" : "commands skipped");
}

function refused(error: unknown): "refused" {
  if (error instanceof UsageError) return "refused";
  throw error;
}
