/**
 * The operator of the ledger. It runs several tasks at once, unless they have a subject in common. Members come and go
 * beside any task that leaves their addresses alone.
 */

import { isFinal } from "../../../host/transport/cluster-identity.js";
import { Rng } from "../kernel/rng.js";
import { ReplicaOperator } from "../replicas/operator.js";
import type { Callers } from "./clients/callers.js";
import type { LedgerContext, LedgerHost } from "./host.js";
import { BadRelease } from "./tasks/bad-releases.js";
import { deployBundles } from "./tasks/bundle-deployments.js";
import { deployAny, tryWrongPrevious } from "./tasks/deployments.js";
import { Disasters } from "./tasks/disasters.js";
import { removeLastingCause } from "./tasks/lasting-causes.js";
import { prolongVerdict } from "./tasks/lasting-verdicts.js";
import { upgradeLibrary } from "./tasks/library-upgrades.js";
import { CHANGES, Members } from "./tasks/members.js";
import { migrate } from "./tasks/migrations.js";
import { damageDatabase, damageSnapshot, emptyVolume, mixUp, move, stepClock } from "./tasks/mishaps.js";
import { FatalCommands } from "./tasks/skips.js";
import { split } from "./tasks/splits.js";
import { slowDown, stallLeaders } from "./tasks/stalls.js";
import { Task } from "./tasks/task.js";

/** What tasks work on. Two with a common subject never overlap. Each task that is disturbed on purpose has "aims". */
const SUBJECTS = ["program", "state", "handlers", "clock", "members", "addresses", "aims"] as const;
type Subject = (typeof SUBJECTS)[number];

/** The longest time between two attempts to begin an upgrade of metalraft. */
const UPGRADE_MS = 4000;

export class LedgerOperator extends ReplicaOperator {
  readonly fatalCommands = new FatalCommands();
  readonly #members = new Members();
  readonly #tasks = new Map<Task, readonly Subject[]>();
  /** Whether all members of the present cluster have been ready, and have known each other, at least once. */
  #isFounded = false;

  constructor(
    protected override readonly world: LedgerContext,
    private readonly callers: Callers,
  ) {
    super(world);
  }

  override get isBusy(): boolean {
    return this.#tasks.size > 0;
  }

  get hasOverlap(): boolean {
    return this.#tasks.size > 1;
  }

  /** Says which tasks have not ended; undefined if all have. */
  get pending(): string | undefined {
    const tasks = [...this.#tasks.keys()].map(({ name, waitsFor }) => `${name} waits for ${waitsFor}`);
    return tasks.length === 0 ? undefined : tasks.join(", and ");
  }

  isRunning(task: string): boolean {
    return [...this.#tasks.keys()].some(({ name }) => name === task);
  }

  watchMembers(): () => boolean {
    return this.#members.watch();
  }

  /** Changes the members. At times, all of them restart first, so that a new member needs a copy of the state. */
  override replaceAny(): void {
    if (this.#isTaken("addresses")) return;
    this.#run("a change of the members", ["members"], async (task) => {
      const [change, restarts] = [task.random.pick(CHANGES), task.random.oneIn(2)];
      for (const host of restarts ? task.joined : []) await task.roll(host.code, [host]);
      await this.#members.change(task, change, task.pickMember());
    });
  }

  override replace(host: LedgerHost): void {
    this.#start("a replacement", [], (task) => this.#members.change(task, "lost member", host));
  }

  changeMembers(change: string, host: LedgerHost): boolean {
    if (this.#isTaken("addresses")) return false;
    this.#start("a change of the members", [], (task) => this.#members.change(task, change, host));
    return true;
  }

  loseLog(): void {
    this.#run("an emptied member", ["members", "addresses"], async (task) => {
      const host = await emptyVolume(task);
      if (host !== undefined) await this.#members.change(task, "lost member", host);
    });
  }

  override async meetDisaster(): Promise<void> {
    this.#run("a disaster", SUBJECTS, (task) => {
      const disasters = new Disasters(task, () => this.#settled(task));
      return task.random.oneIn(3) ? disasters.restore(task.pickMember()) : disasters.recover(task.pickMember());
    });
  }

  move(): void {
    this.#run("a move", ["members", "addresses"], move);
  }

  mixUp(): void {
    this.#run("a mix-up", SUBJECTS, mixUp);
  }

  deploy(): void {
    const { random, settings } = this.world;
    if (settings.replicas.bundles !== undefined) this.#run("a deployment", ["program"], deployBundles);
    else if (random.oneIn(4)) this.#run("a wrong previous", ["program", "state"], tryWrongPrevious);
    else this.#run("a deployment", ["program"], deployAny);
  }

  /** Upgrades metalraft on the members that have an earlier release, as soon as no other task changes the program. */
  async upgradeLibrary(isServing: () => boolean): Promise<void> {
    const { world } = this;
    while (isServing() && world.members.some(({ isEarlier }) => isEarlier)) {
      await world.sleep(1 + world.random.below(UPGRADE_MS));
      if (isServing()) this.#run("an upgrade of metalraft", ["program", "state"], upgradeLibrary);
    }
  }

  migrate(): void {
    this.#run("a migration", ["program"], migrate);
  }

  deployBadRelease(): void {
    if (this.world.code.style !== undefined)
      this.#run("a bad release", ["program", "state", "handlers"], (task) => new BadRelease(task).run());
  }

  stall(): void {
    if (this.world.canWait)
      this.#run("a slow member", ["handlers"], (task) => (task.random.oneIn(3) ? stallLeaders : slowDown)(task));
  }

  skip(): void {
    this.#run("a skip", ["state"], (task) => this.fatalCommands.run(task));
  }

  split(): void {
    const kind = this.world.random.below(3);
    if (kind === 0) this.#run("a lasting cause", ["program", "state"], removeLastingCause);
    else if (kind === 1) this.#run("a lasting verdict", ["state", "members"], prolongVerdict);
    else this.#run("a split", ["state"], split);
  }

  stepClock(): void {
    this.#run("a wrong clock", ["clock"], stepClock);
  }

  #isTaken(subject: Subject): boolean {
    return [...this.#tasks.values()].some((subjects) => subjects.includes(subject));
  }

  /** Starts a task with these subjects. One that changes addresses needs a settled cluster; others begin at once. */
  #run(name: string, own: readonly Subject[], work: (task: Task) => Promise<void>): void {
    const { aims, random, settings } = this.world;
    const isAimed = settings.replicas.isAimed === true && !this.#isTaken("aims");
    const subjects = isAimed ? [...own, "aims" as const] : own;
    if (subjects.some((subject) => this.#isTaken(subject))) return;
    const seed = random.next();
    this.#start(name, subjects, async (task) => {
      const run = async () => {
        if (!this.#isFounded || subjects.includes("addresses")) await this.#settled(task);
        if (this.hasOverlap) this.world.probe("tasks that overlap");
        task.random = new Rng(seed);
        await work(task);
        await this.#settled(task);
        // A task must leave behind all that a start from the older snapshot needs.
        if (!this.hasOverlap && random.oneIn(3)) await damageSnapshot(task).then(() => this.#settled(task));
        if (this.world.driver && !this.hasOverlap && random.oneIn(3))
          await damageDatabase(task).then(() => this.#settled(task));
      };
      await (isAimed ? aims.repeat(run) : run());
    });
  }

  #start(name: string, subjects: readonly Subject[], work: (task: Task) => Promise<void>): void {
    const { callers, world } = this;
    const task = new Task(name, world, callers, new Rng(world.random.next()));
    this.#tasks.set(task, subjects);
    world.spawn(work(task).then(() => this.#tasks.delete(task)));
  }

  /** Waits until all members are ready, and know the cluster's identity and each other's addresses and storage ids. */
  async #settled(task: Task): Promise<void> {
    const { world } = this;
    const isSettled = ({ up }: LedgerHost) => {
      if (up?.isReady !== true || up.node.status.changePending || up.members.length !== world.members.length)
        return false;
      const { facts, identity } = up.operations.parts.record;
      const isKnown = ({ address, id }: LedgerHost) =>
        facts.storages[id] !== undefined && up.members.some((member) => member.address === address);
      return isFinal(identity) && world.members.every(isKnown);
    };
    const what = "all members to be ready, and to know each other";
    await task.until(what, () => !this.#members.isChanging && world.members.every(isSettled));
    this.#isFounded = true;
  }
}
