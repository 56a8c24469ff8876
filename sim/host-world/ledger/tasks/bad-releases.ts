/**
 * The operator deploys a bundle with a faulty handler, and restarts the members with the METALRAFT_SKIP that they print. The cluster must serve
 * again. Then the operator corrects the bundle or rolls it back, and removes the variable.
 */

import type { Rng } from "../../kernel/rng.js";
import { type Effect, type HandlerHost, type HandlerRun, STALL_MS } from "../faulty-handlers.js";
import type { LedgerContext, LedgerHost } from "../host.js";
import { digestOf, type LedgerCode } from "../machine.js";
import type { Oracle } from "../oracle.js";
import { BundleDeployments } from "./bundle-deployments.js";
import { roll } from "./deployments.js";

/** ms between two looks, ms that a call may take, and the longest time between two restarts. */
const POLL_MS = 100;
const CALL_MS = 500;
const MAX_PAUSE_MS = 500;
/** The operator's own items begin here, above all others. */
const OWN_ITEMS = 3e12;
/** With these, a member may fail to write an outcome. */
const WRITE_FAULTS = ["eio", "emfile", "enospc"] as const;
/** By handler, how the printed text names it. */
const HANDLERS = { append: 'command "append"', mark: 'command "mark"', items: 'query "items"', "due.mark": "due.mark" };

export class BadRelease {
  readonly #name: keyof typeof HANDLERS;
  readonly #isCommand: boolean;
  readonly #effect: Effect;
  /** Set if the handler is faulty on this member alone. */
  readonly #victim: LedgerHost | undefined;
  /** Whether the handler never finishes, on any member. */
  readonly #isFatal: boolean;
  readonly #code: LedgerCode;
  readonly #oracle: Oracle;
  /** The members on which the defect has shown. */
  readonly #struck = new Set<HandlerHost>();
  /** A command is faulty after this index; and the first index at which it has been. */
  #soundUpTo = 0;
  #index: number | undefined;
  #isOver = false;

  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {
    const timers = world.settings.replicas.isApplication === true ? (["mark", "due.mark"] as const) : [];
    this.#name = this.#pick(["append", "append", "append", "items", ...timers] as const);
    this.#isCommand = this.#name === "append" || this.#name === "mark";
    // Nothing names a query or a timer's function that ends the process.
    this.#effect = this.#pick(["loops", "hangs", 2 * STALL_MS, ...(this.#isCommand ? ["exits" as const] : [])]);
    const isEndless = this.#effect === "loops" || this.#effect === "hangs";
    if (isEndless && world.members.length > 1 && random.oneIn(3)) this.#victim = this.#pick(world.members);
    this.#isFatal = typeof this.#effect !== "number" && this.#victim === undefined;
    this.#code = { ...world.code, defect: world.queue.now };
    this.#oracle = world.oracle;
  }

  async run(): Promise<void> {
    const { random, world } = this;
    const [deployments, before] = [new BundleDeployments(world, random), world.code];
    const effect = typeof this.#effect === "number" ? "is slow" : this.#effect;
    const fault = `${HANDLERS[this.#name]} ${effect}${this.#victim ? ` on member ${this.#victim.id}` : ""}`;
    world.faults.count("bad-release", () => `a bundle is deployed whose ${fault}`);
    await deployments.activate(this.#code);
    this.#soundUpTo = world.oracle.lastIndex;
    world.printed.length = 0;
    const defect = (run: HandlerRun) => this.#effectOn(run);
    world.defects.add(defect);
    const values = await this.#awaitAdvice();
    if (values !== undefined) await this.#apply(values);
    // Replays, joins and recoveries must get past a fatal handler for ever.
    if (!this.#isFatal) world.defects.delete(defect);
    await deployments.activate(random.oneIn(2) ? before : { ...before, style: (before.style ?? 0) + 1 });
    for (const host of world.members) host.skipValues = [];
    await roll(world, random, world.members, undefined);
    this.#isOver = true;
    await this.#awaitService(world.members, false);
    const difference = world.printed.find((text) => text.includes(`skips the command at index ${this.#index}, which`));
    if (difference !== undefined) world.violate("remedies", difference);
    if (values === undefined) return;
    world.probe(`handlers turned off: ${this.#name}`);
    world.probe(`remedies for a handler that ${effect}${this.#victim ? " on one member" : ""}`);
  }

  #effectOn({ bundle, host, index, name, skipValues }: HandlerRun): Effect | undefined {
    if (name !== this.#name || bundle !== digestOf(this.#code) || host !== (this.#victim ?? host)) return undefined;
    // A recovery may lose the correction, or the entry from which a command is off.
    if (host.oracle !== this.#oracle && (index === undefined || host.oracle.rewrittenUpTo > 0)) return undefined;
    if (index !== undefined && index <= this.#soundUpTo) return undefined;
    this.#index ??= index;
    if (!this.#isFatal && index !== this.#index) return undefined;
    const isRepeat = this.#struck.has(host);
    this.#struck.add(host);
    if (typeof this.#effect === "number") return isRepeat ? undefined : this.#effect;
    if (skipValues.length > 0 || this.#isOver) {
      const when = this.#isOver ? "after its correction" : `with METALRAFT_SKIP=${skipValues}`;
      this.world.violate("remedies", `member ${host.id} runs ${this.#describe(index)} ${when}`);
    }
    return this.#effect;
  }

  /** @returns the printed values; undefined if the members got past the handler without naming it */
  async #awaitAdvice(): Promise<string[] | undefined> {
    const { world } = this;
    const end = world.milliseconds + 10 * STALL_MS;
    while (this.#isFatal || world.milliseconds < end) {
      await this.#call(this.#victim ?? this.#pick(world.members), this.#name === "items" ? "items" : "append");
      await world.sleep(POLL_MS);
      // A kill during a replay makes the next start name an innocent command.
      const advice = new RegExp(`${this.#describe(this.#index)}[ ,].*METALRAFT_SKIP=(\\S+)\\n?$`, "s");
      const [values] = world.printed.flatMap((text) => advice.exec(text)?.[1] ?? []);
      if (values !== undefined) return values.split(",");
    }
    return undefined;
  }

  async #apply(values: readonly string[]): Promise<void> {
    const { random, world } = this;
    const { members } = world;
    if (this.#isCommand && !this.#isFatal) await this.#awaitWitnesses();
    const absent = members.length > 2 && random.oneIn(3) ? this.#pick(members) : undefined;
    const present = members.filter((host) => host !== absent);
    const isOnOne = random.oneIn(3) && (absent === undefined || absent !== this.#victim);
    const only = isOnOne ? (this.#victim ?? this.#pick(present)) : undefined;
    for (const host of members) if (host === (only ?? host)) host.skipValues = values;
    absent?.stayDown(Number.POSITIVE_INFINITY);
    for (const host of present) {
      host.stayDown(0);
      await world.sleep(random.below(MAX_PAUSE_MS));
    }
    const isOff = this.#isFatal || !this.#isCommand;
    await this.#awaitService(present, isOff);
    absent?.stayDown(0);
    await this.#awaitService(members, isOff);
    if (absent !== undefined) world.probe("remedies with a member down");
    if (only !== undefined && members.length > 1) world.probe("remedies on one member");
  }

  /**
   * Members may differ if a majority skips a command while all that have finished it are unreachable, or have lost its outcome. So every
   * majority must have a member whose disk knows of the command.
   */
  async #awaitWitnesses(): Promise<void> {
    const { world } = this;
    const needsSnapshot = WRITE_FAULTS.some((fault) => world.settings.faults.has(fault));
    const lacks = ({ up }: LedgerHost) =>
      ((needsSnapshot ? up?.node.status.snapshotIndex : up?.operations.appliedIndex) ?? 0) < (this.#index ?? 0);
    while (2 * world.members.filter(lacks).length > world.members.length) {
      if (needsSnapshot) for (const { up } of world.members) up?.node.snapshot().catch(() => undefined);
      await world.sleep(MAX_PAUSE_MS);
    }
    for (const { volume } of world.members) volume.settle();
  }

  /** Each member must respond to a command and a query, with an error only if the handler is off. */
  async #awaitService(hosts: readonly LedgerHost[], isOff: boolean): Promise<void> {
    for (const host of hosts) {
      for (const name of ["append", "items"] as const) {
        const error = name === "append" ? "CommandSkippedError" : "QuerySkippedError";
        const expected = isOff && name === this.#name ? error : "ok";
        while ((await this.#call(host, name)) !== expected || host.up?.isReady !== true)
          await this.world.sleep(POLL_MS);
      }
    }
  }

  /** @returns "ok", "late", or the name of the error */
  async #call({ oracle, up }: LedgerHost, name: "append" | "items"): Promise<string> {
    const { world } = this;
    if (up === undefined) return "late";
    const item = OWN_ITEMS + world.queue.now;
    const call = async () => (name === "append" ? up.commands[name]?.(item) : up.queries[name]?.());
    const outcome = await world.within(CALL_MS, call);
    if (outcome.kind === "ok" && name === "append") oracle.promised.add(item);
    return outcome.kind === "error" ? (outcome.error as Error).name : outcome.kind;
  }

  #describe(index: number | undefined): string {
    return `${HANDLERS[this.#name]}${this.#isCommand ? ` at index ${index}` : ""}`;
  }

  #pick<Value>(values: readonly Value[]): Value {
    return values[this.random.below(values.length)] as Value;
  }
}
