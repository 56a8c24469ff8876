/** The operator of a cluster of replicas. It takes snapshots, transfers leadership, and replaces members by joining and leaving. */

import { StoppedError } from "../../../host/node/errors.js";
import type { ChaosOperator, ChaosTarget } from "../kernel/chaos.js";
import type { MemberHost, ReplicaContext } from "./context.js";

/** The time between two checks of a change in progress, in ms. */
const PAUSE = 100;
const TIMEOUT = 2000;

export class ReplicaOperator implements ChaosOperator {
  /** Members to be replaced; the first one is in progress. */
  readonly #leaving: MemberHost[] = [];

  constructor(protected readonly world: ReplicaContext) {}

  get isBusy(): boolean {
    return this.#leaving.length > 0;
  }

  snapshot({ id }: ChaosTarget): void {
    const node = this.world.hosts.find((host) => host.id === id)?.up?.node;
    if (node === undefined) return;
    this.world.faults.count("snapshot", () => "takes a snapshot");
    // A fault may prevent it.
    node.snapshot().catch(() => undefined);
  }

  transfer(): void {
    const leader = this.world.leader();
    if (leader === undefined) return;
    this.world.faults.count("transfer", () => `member ${leader.id} hands over the leadership`);
    leader.node.transfer(0).catch(() => undefined);
  }

  replaceAny(): void {
    const { faults, hosts, random } = this.world;
    const members = hosts.filter(({ state }) => state === "member");
    const host = members[random.below(members.length)];
    if (host === undefined || this.isBusy) return;
    faults.count("membership", () => `member ${hosts.length + 1} joins, and member ${host.id} leaves`);
    this.replace(host);
  }

  /** Does nothing, because a lost quorum does not test the machine. */
  async meetDisaster(): Promise<void> {}

  replace(host: MemberHost): void {
    if (this.#leaving.includes(host)) return;
    if (this.#leaving.push(host) === 1) this.world.spawn(this.#work());
  }

  async #work(): Promise<void> {
    const { world } = this;
    for (let old = this.#leaving[0]; old !== undefined; old = this.#leaving[0]) {
      const next = world.addHost();
      next.boot();
      while (world.isRunning && next.up === undefined) await world.sleep(PAUSE);
      old.state = "leaving";
      while (world.isRunning && !this.#isRemoved(old)) {
        const leaving = old;
        await world.within(TIMEOUT, () => this.#remove(leaving));
        await world.sleep(PAUSE);
      }
      old.retire();
      world.probe("members replaced");
      this.#leaving.shift();
    }
  }

  /** Removes a member: it leaves by itself, or the leader removes it. */
  async #remove({ id, up }: MemberHost): Promise<void> {
    try {
      if (up !== undefined) return await up.leave();
    } catch (error) {
      if (!(error instanceof StoppedError)) throw error;
    }
    await this.world.leader()?.node.removeMember(id);
  }

  #isRemoved({ id }: MemberHost): boolean {
    const configuration = this.world.leader()?.node.configuration();
    if (configuration === undefined || configuration.pending || configuration.joint) return false;
    return !configuration.members.some((member) => member.id === id);
  }
}
