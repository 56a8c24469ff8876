/**
 * The operator deploys a bundle with a faulty handler, and restarts the members with the METALRAFT_SKIP that they
 * print. The cluster must serve again. Then the operator corrects the bundle or rolls it back, and removes the
 * variable.
 */

import { type Effect, type HandlerHost, type HandlerRun, STALL_MS } from "../faulty-handlers.js";
import type { LedgerHost } from "../host.js";
import { digestOf, type LedgerCode } from "../machine.js";
import type { Oracle } from "../oracle.js";
import { mayLoseWrites } from "../settings.js";
import { settleSkip } from "./resyncs.js";
import type { Task } from "./task.js";

/** The longest time between two restarts, in ms. */
const MAX_PAUSE_MS = 500;
/** For each handler, the name by which a member's printed text calls it. */
const HANDLERS = { append: 'command "append"', mark: 'command "mark"', items: 'query "items"', "due.mark": "due.mark" };

export class BadRelease {
  readonly #name: keyof typeof HANDLERS;
  readonly #isCommand: boolean;
  readonly #effect: Effect;
  /** The only member whose handler is faulty, or the only one whose handler is not. That one misses the remedy. */
  readonly #victim: LedgerHost | undefined;
  readonly #spared: LedgerHost | undefined;
  /** Whether the handler never finishes, on any member. */
  readonly #isFatal: boolean;
  readonly #code: LedgerCode;
  readonly #oracle: Oracle;
  /** The members on which the defect has shown. */
  readonly #struck = new Set<HandlerHost>();
  /** The index up to which the faulty command still works. */
  #soundUpTo = 0;
  #index: number | undefined;
  #isOver = false;

  constructor(private readonly task: Task) {
    const { joined, random, world } = task;
    const timers = world.settings.replicas.isApplication === true ? (["mark", "due.mark"] as const) : [];
    const spares = joined.length > 2 && random.oneIn(3);
    this.#name = spares ? "append" : random.pick(["append", "append", "append", "items", ...timers] as const);
    this.#isCommand = this.#name === "append" || this.#name === "mark";
    // Nothing names a query or a timer's function that ends the process.
    const effects = ["loops", "hangs", 2 * STALL_MS, ...(this.#isCommand ? ["exits" as const] : [])] as const;
    this.#effect = spares ? "hangs" : random.pick(effects);
    const isEndless = this.#effect === "loops" || this.#effect === "hangs";
    if (spares) this.#spared = task.pickMember();
    else if (isEndless && joined.length > 1 && random.oneIn(3)) this.#victim = task.pickMember();
    this.#isFatal = typeof this.#effect !== "number" && this.#victim === undefined && !spares;
    this.#code = { ...world.code, defect: world.queue.now };
    this.#oracle = world.oracle;
  }

  async run(): Promise<void> {
    const { task } = this;
    const { random, world } = task;
    const before = world.code;
    const effect = typeof this.#effect === "number" ? "is slow" : this.#effect;
    const where = this.#victim ? " on one member" : this.#spared ? " on all members but one" : "";
    task.report("bad-release", `a bundle is deployed whose ${HANDLERS[this.#name]} ${effect}${where}`);
    await task.deploy(this.#code);
    this.#soundUpTo = world.oracle.lastIndex;
    world.printed.length = 0;
    const defect = (run: HandlerRun) => this.#effectOn(run);
    defect.neverFinishesOn = (host: HandlerHost) =>
      typeof this.#effect !== "number" && host !== this.#spared && host === (this.#victim ?? host);
    world.defects.add(defect);
    const values = await this.#awaitAdvice();
    if (values !== undefined) await this.#apply(values);
    // Replays, joins and recoveries must get past a fatal handler for ever.
    if (!this.#isFatal) world.defects.delete(defect);
    if (world.oracle.state !== "equal") await settleSkip(task, this.#index ?? 0);
    await task.deploy(random.oneIn(2) ? before : { ...before, style: (before.style ?? 0) + 1 });
    for (const host of world.members) host.skipValues = [];
    await task.roll(world.code);
    this.#isOver = true;
    await this.#awaitService(
      () => task.joined,
      () => ["ok"],
    );
    if (values === undefined) return;
    world.probe(`handlers turned off: ${this.#name}`);
    world.probe(`remedies for a handler that ${effect}${where}`);
  }

  #effectOn({ bundle, host, index, name, skipValues }: HandlerRun): Effect | undefined {
    if (name !== this.#name || bundle !== digestOf(this.#code) || host !== (this.#victim ?? host)) return undefined;
    // A recovery may lose the correction, or the entry from which a command is off.
    if (host.oracle !== this.#oracle && (index === undefined || host.oracle.rewrittenUpTo > 0)) return undefined;
    if (index !== undefined && index <= this.#soundUpTo) return undefined;
    this.#index ??= index;
    if (host === this.#spared || (!this.#isFatal && index !== this.#index)) return undefined;
    const isRepeat = this.#struck.has(host);
    this.#struck.add(host);
    if (typeof this.#effect === "number") return isRepeat ? undefined : this.#effect;
    if (skipValues.length > 0 || this.#isOver) {
      const when = this.#isOver ? "after its correction" : `with METALRAFT_SKIP=${skipValues}`;
      this.task.world.violate("remedies", `member ${host.id} runs ${this.#describe(index)} ${when}`);
    }
    return this.#effect;
  }

  /** Waits for the METALRAFT_SKIP values that members print; undefined if they got past the handler without any. */
  async #awaitAdvice(): Promise<string[] | undefined> {
    const { task } = this;
    const { callers, world } = task;
    let values: string | undefined;
    const isPrinted = async () => {
      const host = this.#victim ?? this.#spared ?? task.pickMember();
      await (this.#name === "items" ? callers.read(host) : callers.appendPlainly(host));
      // A kill during a replay makes the next start name an innocent command.
      const advice = new RegExp(`${this.#describe(this.#index)}[ ,].*METALRAFT_SKIP=(\\S+)\\n?$`, "s");
      [values] = world.printed.flatMap((text) => advice.exec(text)?.[1] ?? []);
      return values !== undefined;
    };
    // A handler that is faulty on most members stops the cluster until it is named.
    const mustBeNamed = () => this.#isFatal || (this.#spared !== undefined && this.#struck.size > 0);
    while (!(await task.until("a remedy for the faulty handler", isPrinted, 10 * STALL_MS)) && mustBeNamed());
    return values?.split(",");
  }

  async #apply(values: readonly string[]): Promise<void> {
    const { task } = this;
    const { joined, random, world } = task;
    const wasStable = world.operator.watchMembers();
    const absent = this.#spared ?? (joined.length > 2 && random.oneIn(3) ? task.pickMember() : undefined);
    if (this.#isCommand && !this.#isFatal) this.#exposeUnlessWitnessed(wasStable);
    const present = () => task.joined.filter((host) => host !== absent);
    const isOnOne = random.oneIn(3) && (absent === undefined || absent !== this.#victim);
    const only = isOnOne ? (this.#victim ?? random.pick(present())) : undefined;
    const restart = async (hosts: readonly LedgerHost[]) => {
      for (const host of hosts) {
        host.stayDown(0);
        await world.sleep(random.below(MAX_PAUSE_MS));
      }
    };
    for (const host of joined) if (host === (only ?? host)) host.skipValues = values;
    absent?.stayDown(Number.POSITIVE_INFINITY);
    await restart(present());
    const error = this.#name === "items" ? "QuerySkippedError" : "CommandSkippedError";
    const expected = (name: string) => {
      if (name !== this.#name) return ["ok"];
      return this.#isFatal || !this.#isCommand ? [error] : world.oracle.state === "equal" ? ["ok"] : ["ok", error];
    };
    // While members come and go, the others may have no majority without the absent one, or may lack the variable.
    await this.#awaitService(() => (wasStable() ? present() : []), expected);
    // After another restart, the members lend their outcomes to the absent one.
    if (absent !== undefined && random.oneIn(2)) await restart(present());
    absent?.stayDown(0);
    await this.#awaitService(
      () => task.joined,
      expected,
      async () => {
        const lacking = wasStable() ? [] : world.members.filter((host) => host.skipValues !== values);
        for (const host of lacking) host.skipValues = values;
        await restart(lacking);
      },
    );
    // The log does not record that a query is off, so all members need the variable until the correction is active.
    if (!this.#isCommand) for (const host of world.members) host.skipValues = values;
    if (absent !== undefined) world.probe("remedies with a member down");
    if (only !== undefined && joined.length > 1) world.probe("remedies on one member");
  }

  /**
   * Lets the oracle allow a difference if a majority skips a command while all that have finished it are unreachable,
   * or have lost its outcome. Members must not differ if every majority has a member whose disk knows of the command.
   */
  #exposeUnlessWitnessed(wasStable: () => boolean): void {
    const { members, oracle, settings } = this.task.world;
    const needsSnapshot = mayLoseWrites(settings);
    const lacks = ({ up }: LedgerHost) =>
      ((needsSnapshot ? up?.node.status.snapshotIndex : up?.operations.appliedIndex) ?? 0) < (this.#index ?? 0);
    if (2 * members.filter(lacks).length > members.length || !wasStable()) oracle.allow("exposed");
    else for (const { volume } of members) volume.settle();
  }

  /**
   * Waits until each member is ready, and responds to a command and a query in one of the expected ways.
   * @param prepare runs before each attempt
   */
  async #awaitService(hosts: () => LedgerHost[], expected: (name: string) => string[], prepare?: () => Promise<void>) {
    const { callers, world } = this.task;
    const served = new Set<LedgerHost>();
    await this.task.until("the members to serve calls", async () => {
      await prepare?.();
      // Members that differ are not ready until their resync.
      const isDisputed = world.oracle.state === "disputed";
      const host = hosts().find((each) => !served.has(each) && !(isDisputed && each.up?.node.isCorrupt));
      if (host === undefined || (isDisputed && prepare !== undefined)) return true;
      const endings = [await callers.appendPlainly(host), await callers.read(host)];
      const isRight = ["append", "items"].every((name, at) => expected(name).includes(endings[at] as string));
      if (isRight && host.up?.isReady) served.add(host);
      return false;
    });
  }

  #describe(index: number | undefined): string {
    return `${HANDLERS[this.#name]}${this.#isCommand ? ` at index ${index}` : ""}`;
  }
}
