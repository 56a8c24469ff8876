/** The operator of group hosts. It follows docs/guide/groups.md to move a host, and to recover a group from one host. */

import { MemberRole } from "../../../host/core/abi.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import type { GroupContext } from "./context.js";
import type { SimulatedGroupHost } from "./host.js";

/** The ms between two of the operator's checks of a change in progress. */
const POLL_MS = 50;
const CHANGE_MS = 2000;
/** ms for which the old members of a recovered group run on, at most. */
const MAX_RETURN_MS = 4000;
/** The ms after which no message of a recovered group's old members is in flight any more. */
const DRAIN_MS = 6500;

/** The ms for which a host runs on an empty volume, at most. */
const MAX_UNMOUNTED_MS = 4000;

type Node = RaftNode<EntryPosition>;

export interface OperatedWorld extends GroupContext {
  readonly hosts: readonly SimulatedGroupHost[];
  /** Whether all disks are known to be undamaged. */
  isWhole(): boolean;
  leaderOf(group: number): Node | undefined;
}

export class GroupOperator {
  /** The operator's task in progress. No data rots meanwhile. */
  task: string | undefined;

  constructor(private readonly world: OperatedWorld) {}

  move(): void {
    const { world } = this;
    const host = world.hosts[world.random.below(world.hosts.length)] as SimulatedGroupHost;
    this.#work("move", `the move of host ${host.id}`, async () => {
      host.end("kill");
      const address = world.network.move(host.id);
      for (const { group } of world.records)
        await this.#change(group, (leader) => leader.updateMember(host.id, { address }));
      world.probe("hosts of groups moved");
    });
  }

  /** Restarts a host on an empty volume for a while, if all others know its own. It must take no part. */
  emptyVolume(): void {
    const { world } = this;
    const host = world.hosts[world.random.below(world.hosts.length)] as SimulatedGroupHost;
    if (!world.hosts.every(({ facts }) => host.id in facts.storages)) return;
    this.#work("empty-volume", `the start of host ${host.id} on an empty volume`, async () => {
      const mount = host.unmount();
      await world.sleep(world.random.below(MAX_UNMOUNTED_MS));
      mount();
    });
  }

  /** Recovers a group from its leader, when that has its whole log committed and on disk, so no promise is lost. */
  recover(group: number): void {
    const { world } = this;
    this.#work("disaster", `the recovery of group ${group}`, async () => {
      await this.#until(() => this.#survivorOf(group) !== undefined);
      const survivor = this.#survivorOf(group) as SimulatedGroupHost;
      const others = world.hosts.filter((host) => host !== survivor);
      for (const host of others) host.restartWith(group, "outdated");
      survivor.restartWith(group, "recovering");
      await this.#until(() => survivor.node(group) !== undefined);
      await world.sleep(world.random.below(MAX_RETURN_MS));
      const term = survivor.node(group)?.term ?? Number.POSITIVE_INFINITY;
      if (others.some(({ running }) => (running?.node(group)?.term ?? 0) >= term))
        world.violate("recovery", `the old members of group ${group} have reached the term of the recovered one`);
      for (const host of others) host.restartWith(group, "removed");
      await this.#until(() => others.every(({ running }) => running !== undefined));
      await world.sleep(DRAIN_MS);
      for (const host of others) await this.#addEmpty(group, host);
      world.probe("groups recovered");
    });
  }

  #survivorOf(group: number): SimulatedGroupHost | undefined {
    const { hosts } = this.world;
    const own = this.world.leaderOf(group)?.status;
    if (own === undefined || Math.min(own.commit, own.durable) < own.lastIndex) return undefined;
    return hosts.every((host) => host.node(group)?.term === own.term) ? hosts[own.id - 1] : undefined;
  }

  async #addEmpty(group: number, host: SimulatedGroupHost): Promise<void> {
    const { id } = host;
    const { network, records } = this.world;
    records[group]?.emptied(id);
    host.restartWith(group, "joined");
    await this.#change(group, async (leader) => {
      if (leader.roles(id) === 0) await leader.addMember({ id, address: network.addressOf(id) }, { promote: true });
    });
    await this.#until(() => this.world.leaderOf(group)?.roles(id) === MemberRole.VOTER);
  }

  /** Repeats a change until it is committed. */
  async #change(group: number, change: (leader: Node) => Promise<void>): Promise<void> {
    const { world } = this;
    for (; ; await world.sleep(POLL_MS)) {
      const leader = world.leaderOf(group);
      if (leader === undefined || leader.status.changePending) continue;
      if ((await world.within(CHANGE_MS, () => change(leader))).kind === "ok") return;
    }
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.world.sleep(POLL_MS);
  }

  #work(fault: "move" | "disaster" | "empty-volume", task: string, work: () => Promise<void>): void {
    const { world } = this;
    if (this.task !== undefined || !world.isWhole()) return;
    world.faults.count(fault, () => task);
    this.task = task;
    world.spawn(
      work().then(() => {
        this.task = undefined;
      }),
    );
  }
}
