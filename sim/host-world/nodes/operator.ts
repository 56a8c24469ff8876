/**
 * The operator of the cluster. As the manual says, it replaces lost nodes with new ones: it removes the member, and
 * adds another one under a new id. It also takes snapshots, transfers leadership, sometimes replaces or moves a healthy machine,
 * and recovers the cluster when a quorum is lost for good.
 */

import { MemberRole } from "../../../host/core/abi.js";
import { EventLabel } from "../kernel/event-queue.js";
import { addressOf } from "../kernel/network.js";
import type { NodeContext, Running, SimulatedHost } from "./context.js";
import { checkLoss } from "./definite-responses.js";
import { Disaster } from "./disaster.js";

/** ms between two checks of a change in progress. */
const PAUSE = 150;
/** How often the operator checks whether a disaster may happen, before it gives up. */
const MAX_LOOKS = 20;
/** ms that a change may take before it is checked again. */
const TIMEOUT = 4000;
/** How long a removed member keeps running, in microseconds, at most. */
const LEFT_ALONE = 3_000_000;

export class Operator {
  /** Hosts to be replaced; the first one is in progress. */
  readonly #leaving: SimulatedHost[] = [];
  #busy = false;
  #awaitsDisaster = false;

  constructor(private readonly world: NodeContext) {}

  /** Whether members are changing, or must change. */
  get isBusy(): boolean {
    return this.#busy;
  }

  replaceLost(host: SimulatedHost): void {
    this.#leaving.push(host);
    if (!this.#busy) void this.#work();
  }

  /** Replaces a healthy node, if nothing else needs to be done and no disk is in doubt. */
  replaceAny(): void {
    const { world } = this;
    const { faults, random } = world;
    if (!this.#isCalm) return;
    const host = world.hosts[random.below(world.hosts.length)];
    if (host?.state !== "member" || !world.members.includes(host.id)) return;
    faults.count("membership");
    this.replaceLost(host);
  }

  /** Restarts a member at a new address, if nothing else needs to be done and no disk is in doubt. */
  move(): void {
    const { world } = this;
    const host = world.hosts[world.random.below(world.hosts.length)];
    if (!this.#isCalm || host?.state !== "member" || !world.members.includes(host.id)) return;
    world.faults.count("move", () => `node ${host.id} moves`);
    host.end("kill");
    world.spawn(this.#recordAddress(host.id, world.network.move(host.id)));
  }

  async #recordAddress(id: number, address: string): Promise<void> {
    const { world } = this;
    this.#busy = true;
    while (world.isRunning) {
      await world.sleep(PAUSE);
      const node = world.leader()?.node;
      if (node === undefined) continue;
      if ((await world.within(TIMEOUT, () => node.updateMember(id, { address }))).kind === "ok") break;
    }
    world.probe("nodes moved");
    await this.#work();
  }

  /** Loses a quorum for good, as soon as that is allowed. `outage` is the number of that power failure. */
  async meetDisaster(outage: number): Promise<void> {
    if (this.#awaitsDisaster) return;
    this.#awaitsDisaster = true;
    for (let looks = 0; looks < MAX_LOOKS && !this.#mayLoseAll; looks++) await this.world.sleep(PAUSE);
    this.#awaitsDisaster = false;
    if (!this.#mayLoseAll) return;
    this.#busy = true;
    const { length } = this.world.members;
    const disaster = new Disaster(this.world, outage);
    disaster.strike();
    await disaster.recover();
    await this.#grow(length);
  }

  /** Whether any quorum may be lost: no remaining disk is in doubt, and each has data to continue from. */
  get #mayLoseAll(): boolean {
    const { faults, hosts, members } = this.world;
    const haveBegun = hosts.every(({ applied, id }) => applied > 0 || !members.includes(id));
    return faults.on && this.#isCalm && haveBegun && members.length > 1;
  }

  /** Whether the operator has nothing to do, and no member's disk is damaged. */
  get #isCalm(): boolean {
    const { hosts } = this.world;
    return !this.#busy && !hosts.some(({ volume, state }) => state === "member" && volume.isDamaged);
  }

  snapshot(host: SimulatedHost): void {
    const node = host.up?.node;
    if (node === undefined) return;
    this.world.faults.count("snapshot");
    node.snapshot().then(
      () => this.world.probe("snapshots on demand"),
      () => this.world.probe("snapshots refused"),
    );
  }

  transfer(): void {
    const { hosts, random } = this.world;
    const node = this.world.leader()?.node;
    if (node === undefined) return;
    const target = random.oneIn(2) ? 0 : (hosts[random.below(hosts.length)]?.id ?? 0);
    this.world.faults.count("transfer");
    node.transfer(target).then(
      () => this.world.probe("transfers"),
      () => this.world.probe("transfers refused"),
    );
  }

  /** After a disaster: waits until all recovered data is on every member, and adds as many members as before. */
  async #grow(members: number): Promise<void> {
    const { world } = this;
    const lacks = ({ applied, id }: SimulatedHost) =>
      world.members.includes(id) && applied < world.generation.beginning.last;
    while (world.isRunning && world.hosts.some(lacks)) await world.sleep(PAUSE);
    while (world.isRunning && world.members.length < members) await this.#bring(undefined);
    await this.#work();
  }

  async #work(): Promise<void> {
    this.#busy = true;
    for (let host = this.#leaving[0]; host !== undefined; host = this.#leaving[0]) {
      await this.#bring(host);
      this.#leaving.shift();
    }
    this.#busy = false;
  }

  /** Adds another member, and removes one if necessary. */
  async #bring(old: SimulatedHost | undefined): Promise<void> {
    const { world } = this;
    const by = world.addHost();
    by.boot();
    // Ends when the change is done; the end of a run makes sure that it can be.
    while (world.isRunning) {
      await world.sleep(PAUSE);
      const leader = world.leader();
      if (leader === undefined) continue;
      const { members, pending, joint } = leader.node.configuration();
      if (pending || joint) continue;
      const isOld = members.some(({ id }) => id === old?.id);
      const roles = members.find(({ id }) => id === by.id)?.roles;
      if (!isOld && roles === MemberRole.VOTER) break;
      // The next check shows the result in any case.
      await world.within(TIMEOUT, () => this.#step(leader, isOld ? old?.id : undefined, by.id, roles));
    }
    world.replaced(old, by);
    if (old !== undefined) this.#dismiss(old);
  }

  /** Retires a member that was removed: a lost one at once, a healthy one a little later. */
  #dismiss(old: SimulatedHost): void {
    const { world } = this;
    const { queue, random } = world;
    world.probe(old.state === "lost" ? "lost nodes replaced" : "sound nodes replaced");
    if (old.state === "lost") old.retire();
    // A removed member is not told: it keeps running until it is stopped.
    else queue.at(queue.now + random.below(LEFT_ALONE), EventLabel.OPERATOR, old.id, () => old.retire());
  }

  /**
   * Makes the next change of the members towards replacing one.
   * @param old the member to be removed, if it still exists
   * @param roles those of the new one
   */
  #step({ incarnation, node }: Running, old: number | undefined, by: number, roles: number | undefined): Promise<void> {
    const { random } = this.world;
    const member = { id: by, address: addressOf(by) };
    const checked = (change: () => Promise<void>) => {
      const host = this.world.hosts.find(({ id }) => id === incarnation.id);
      return host === undefined ? change() : checkLoss(this.world, host, change);
    };
    if (roles === MemberRole.VOTER && old !== undefined) return checked(() => node.removeMember(old));
    if (roles !== undefined) return checked(() => node.promoteMember(by, { wait: true }));
    if (old === undefined) return checked(() => node.addMember(member, { promote: true }));
    if (random.oneIn(3)) return checked(() => node.addMember(member, { promote: true }));
    if (random.oneIn(3) && node.members().length > 1) return checked(() => node.removeMember(old));
    // Several entries, one after the other.
    return node.replaceMember(old, member, { catchUp: TIMEOUT });
  }
}
