/** The operator of the ledger. Besides the routine of any cluster of replicas, it has tasks that begin and end with a settled cluster. */

import { isFinal } from "../../../host/transport/cluster-identity.js";
import { DIRECTORY } from "../disk/directory.js";
import { MixUps, OTHER_ID, OTHER_MACHINE } from "../disk/mix-ups.js";
import { Mount } from "../disk/mount.js";
import { Rng } from "../kernel/rng.js";
import { ReplicaOperator } from "../replicas/operator.js";
import { type LedgerContext, type LedgerHost, memberOf } from "./host.js";
import { plainLedger } from "./machine.js";
import { slowDown, stallLeaders } from "./standings.js";
import { BadRelease } from "./tasks/bad-releases.js";
import { BundleDeployments } from "./tasks/bundle-deployments.js";
import { Deployments } from "./tasks/deployments.js";
import { Disasters, takeBackup } from "./tasks/disasters.js";
import { FatalCommands } from "./tasks/skips.js";
import { Split } from "./tasks/splits.js";

/** ms between two looks. */
const POLL_MS = 100;
/** ms for which a member runs that does not belong to the cluster. */
const VISIT_MS = 2000;
const YEAR_MS = 365 * 86_400_000;

export class LedgerOperator extends ReplicaOperator {
  /** The task in progress. */
  task: string | undefined;
  readonly fatalCommands: FatalCommands;
  #moves = 0;

  constructor(protected override readonly world: LedgerContext) {
    super(world);
    this.fatalCommands = new FatalCommands(world);
  }

  override get isBusy(): boolean {
    return this.task !== undefined || super.isBusy;
  }

  /** A member returns with an empty volume and its old settings, and is then replaced. */
  loseLog(): void {
    const { world } = this;
    this.#run("an emptied member", async (random) => {
      const host = this.#pick(random);
      // A member that lists only itself has nobody to ask.
      if (world.members.length < 3 || host.listed?.length === 1) return;
      world.faults.count("log-loss", () => `member ${host.id} returns with an empty volume`);
      host.wipe();
      host.isEmptied = true;
      await world.sleep(VISIT_MS);
      host.retire();
      host.isLost = true;
      this.replace(host);
    });
  }

  override async meetDisaster(): Promise<void> {
    this.#run("a disaster", (random) => {
      const disasters = new Disasters(this.world, random, () => this.#settled());
      return random.oneIn(3) ? disasters.restore(this.#pick(random)) : disasters.recover(this.#pick(random));
    });
  }

  /** One member, or all, restart at new addresses. Only their own settings change. */
  move(): void {
    const { world } = this;
    this.#run("a move", async (random) => {
      const hosts = random.oneIn(2) ? world.members : [this.#pick(random)];
      world.faults.count("move", () => `members ${hosts.map(({ id }) => id).join(", ")} get new addresses`);
      for (const host of hosts) host.address = `moved:${++this.#moves}`;
      for (const host of hosts) {
        // The new list names all that move. Nothing else would lead a founder to the members that joined.
        const ids = host.listed && [...new Set([...host.listed, ...hosts].map(({ id }) => id))];
        host.listed = ids?.map((id) => memberOf(world.hosts[id - 1] as LedgerHost));
        host.end("kill");
      }
      world.probe(hosts.length > 1 ? "clusters of replicas moved" : "replicas moved");
    });
  }

  /** A member is stopped, and other programs get its directory and its backup. */
  mixUp(): void {
    const { world } = this;
    this.#run("a mix-up", async (random) => {
      const host = this.#pick(random);
      const taken = await world.within(VISIT_MS, async () => takeBackup(host));
      const [ledger, { isDurable }] = [plainLedger(world.code), world.settings.replicas];
      const owners = [
        undefined,
        { machine: OTHER_MACHINE.name, isDurable },
        { machine: ledger.name, isDurable: !isDurable },
      ];
      world.faults.count("mix-up", () => `other programs get the directory and a backup of member ${host.id}`);
      host.end("kill");
      host.tool = async (incarnation) => {
        const mixUps = new MixUps(world, host.volume, { incarnation, fileSystem: new Mount(host.volume, incarnation) });
        await mixUps.startReplica(DIRECTORY, OTHER_MACHINE, host.id);
        await mixUps.startReplica(DIRECTORY, ledger, OTHER_ID);
        await mixUps.recoverAsAnother(DIRECTORY);
        if (taken.kind === "ok" && taken.value !== undefined)
          await mixUps.restore(taken.value.info, taken.value.pieces(), owners);
      };
    });
  }

  deploy(): void {
    const { world } = this;
    this.#run("a deployment", (random) =>
      world.settings.replicas.bundles === undefined
        ? new Deployments(world, random).runAny(this.#pick(random))
        : new BundleDeployments(world, random).runAny(),
    );
  }

  deployBadRelease(): void {
    if (this.world.code.style !== undefined)
      this.#run("a bad release", (random) => new BadRelease(this.world, random).run());
  }

  /** The handlers of a machine in memory cannot wait. */
  stall(): void {
    if (this.world.settings.replicas.isDurable)
      this.#run("a slow member", (random) => (random.oneIn(3) ? stallLeaders : slowDown)(this.world, random));
  }

  skip(): void {
    this.#run("a skip", (random) => this.fatalCommands.run(this.#pick(random), random));
  }

  split(): void {
    this.#run("a split", (random) => new Split(this.world, random).run());
  }

  /** The clock of one member is a year ahead for a while. */
  stepClock(): void {
    const { world } = this;
    this.#run("a wrong clock", async (random) => {
      const host = this.#pick(random);
      if (world.members.length < 2) return;
      world.faults.count("clock", () => `the clock of member ${host.id} is a year ahead`);
      host.skew = YEAR_MS;
      await world.sleep(VISIT_MS);
      host.skew = 0;
      await world.sleep(VISIT_MS);
    });
  }

  #run(task: string, work: (random: Rng) => Promise<void>): void {
    if (this.isBusy) return;
    this.task = task;
    const random = new Rng(this.world.random.next());
    const run = async () => {
      await this.#settled();
      await work(random);
      await this.#settled();
      this.task = undefined;
    };
    this.world.spawn(run());
  }

  #pick(random: Rng): LedgerHost {
    const { members } = this.world;
    return members[random.below(members.length)] as LedgerHost;
  }

  /** All members are ready, and know the cluster's identity and each other's addresses and storage ids. */
  async #settled(): Promise<void> {
    const { world } = this;
    const isSettled = ({ up }: LedgerHost) => {
      if (up?.isReady !== true || up.node.status.changePending || up.members.length !== world.members.length)
        return false;
      const { facts, identity } = up.operations.parts.record;
      const isKnown = ({ address, id }: LedgerHost) =>
        facts.storages[id] !== undefined && up.members.some((member) => member.address === address);
      return isFinal(identity) && world.members.every(isKnown);
    };
    while (super.isBusy || !world.members.every(isSettled)) await world.sleep(POLL_MS);
  }
}
