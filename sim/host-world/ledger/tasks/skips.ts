/** Commands that end every process that runs them. The operator skips each on some members, and the others must learn that from them. */

import { UsageError } from "../../../../host/base/usage-error.js";
import type { CommandContext, Machine } from "../../../../host/machine/machine.js";
import { skipCommand } from "../../../../host/recovery/skip.js";
import { ProgressFile } from "../../../../host/replica/faulty-code/progress-file.js";
import { DIRECTORY } from "../../disk/directory.js";
import { Mount } from "../../disk/mount.js";
import type { Incarnation } from "../../kernel/incarnation.js";
import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext, LedgerHost } from "../host.js";

/** ms between two looks, and ms that a call may take. */
const POLL_MS = 100;
const CALL_MS = 2000;
/** Above the items of the clients and of deployments. */
const FATAL_ITEMS = 1e12;

export class FatalCommands {
  /** By item, the index of its command; 0 until a member has met it. */
  readonly #indexes = new Map<unknown, number>();

  constructor(private readonly world: LedgerContext) {}

  /** The machine, with an `append` that calls `crash` for a fatal item. */
  infect(machine: Machine, crash: () => void): Machine {
    const original = machine.commands["append"] as (state: unknown, item: unknown, context: CommandContext) => unknown;
    const append = (state: unknown, item: unknown, context: CommandContext) => {
      if (!this.#indexes.has(item)) return original(state, item, context);
      this.#indexes.set(item, context.index);
      crash();
      throw new Error("the process has ended");
    };
    // A bound function has no source text, which would change the digest of a run.
    const commands = { ...machine.commands, append: append.bind(null) };
    return { ...machine, commands, previous: machine.previous && this.infect(machine.previous, crash) };
  }

  async run(caller: LedgerHost, random: Rng): Promise<void> {
    const { world } = this;
    const item = FATAL_ITEMS + world.queue.now;
    // A client over HTTP needs all the memory for keys.
    const key = world.settings.replicas.isApplication === true ? undefined : `fatal-${item}`;
    const call = () => world.within(CALL_MS, async () => caller.up?.commands["append"]?.(item, { key }));
    world.faults.count("skip", () => `member ${caller.id} takes a command that ends the process`);
    this.#indexes.set(item, 0);
    await call();
    await world.sleep(CALL_MS);
    const index = this.#indexes.get(item) ?? 0;
    // If the command is committed after all, it is an ordinary one.
    if (index === 0) return void this.#indexes.delete(item);
    world.oracle.denied.add(item);
    await this.#skipOnSome(index, random);
    if (key === undefined) return;
    while (caller.up?.isReady !== true) await world.sleep(POLL_MS);
    const retry = await call();
    if (retry.kind === "ok" && retry.value !== undefined)
      world.violate("skips", `the retry of the command at index ${index} has a result`);
    // A durable member may have lost the outcome in a power failure, and then says so.
    if (retry.kind === "error" && (retry.error as Error).name === "CommandSkippedError")
      world.probe("retries of skipped commands refused");
  }

  /** A member refuses while its log lacks the entry, so the operator tries again at each of its starts. */
  async #skipOnSome(index: number, random: Rng): Promise<void> {
    const { world } = this;
    const wanted = 1 + random.below(world.members.length);
    const [tried, skipped] = [new Set<LedgerHost>(), new Set<LedgerHost>()];
    const skip = async (host: LedgerHost, process: Incarnation) => {
      if (skipped.has(host) || skipped.size >= wanted) return;
      const fileSystem = new Mount(host.volume, process);
      const attempt = (index: number) => skipCommand({ directory: DIRECTORY, fileSystem, index }).catch(refused);
      // A read that fails would hide the note.
      const isNoted = !world.faults.has("eio") && new ProgressFile(DIRECTORY, fileSystem).found?.index === index;
      if (isNoted && tried.size === 0) {
        const wrong = index + (random.oneIn(2) ? 1 : -1);
        if ((await attempt(wrong)) !== "refused")
          world.violate("skips", `member ${host.id} skips index ${wrong}, although index ${index} ends its process`);
        world.probe("wrong indexes refused");
      }
      tried.add(host);
      if ((await attempt(index)) !== "refused") skipped.add(host);
    };
    const serves = () => world.members.some(({ up }) => up?.isReady === true);
    while (skipped.size === 0 || (skipped.size < wanted && !serves())) {
      for (const host of world.members) host.tool ??= (process) => skip(host, process);
      await world.sleep(POLL_MS);
    }
    for (const host of world.members) host.tool = undefined;
    world.probe(skipped.size < world.members.length ? "commands skipped on some members" : "commands skipped");
  }
}

function refused(error: unknown): "refused" {
  if (error instanceof UsageError) return "refused";
  throw error;
}
