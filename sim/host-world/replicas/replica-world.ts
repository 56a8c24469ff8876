/**
 * A world of replicas: the assembly of `startReplica`, with its log and snapshots on simulated disks, under any machine.
 *
 * Fault model: see kernel/fault-kinds.ts. Data is damaged on one member at a time, in a cluster that can do without it.
 */

import type { RunningReplica } from "../../../host/replica/replica.js";
import type { Script } from "../kernel/script.js";
import { World, type WorldTotals } from "../kernel/world.js";
import type { MemberHost, ProgramFactory, ReplicaContext, ReplicaWorldSettings } from "./context.js";
import { ReplicaHost } from "./host.js";
import { ReplicaOperator } from "./operator.js";
import { RealWork } from "./real-work.js";

/** Election timeouts within which a cluster must recover. */
const MAX_TIMEOUTS = 200;
const MICROSECONDS = 1000;
const MIN_MEMBERS_FOR_DAMAGE = 3;

export class ReplicaWorld extends World implements ReplicaContext {
  readonly operator = new ReplicaOperator(this);
  readonly realWork = new RealWork();
  readonly hosts: ReplicaHost[] = [];

  constructor(
    readonly settings: ReplicaWorldSettings,
    readonly programOf: ProgramFactory,
    script: Script | undefined,
  ) {
    super(settings, script);
    while (this.hosts.length < settings.members) this.addHost();
  }

  /** The hosts that belong to the cluster, or are joining it. */
  get members(): readonly ReplicaHost[] {
    return this.hosts.filter(({ state }) => state === "member");
  }

  begin(): void {
    for (const host of this.hosts) host.boot();
    this.chaos.begin();
  }

  override async step(): Promise<boolean> {
    if (this.realWork.isPending) await this.#finishRealWork();
    if (!(await super.step())) return false;
    if (this.realWork.isPending) await this.#finishRealWork();
    return this.violation === undefined;
  }

  /**
   * Stops the faults, and waits until all members have applied everything.
   * @param pending what the clients still wait for
   */
  async finish(pending: () => string | undefined = () => undefined): Promise<number | undefined> {
    const { electionJitter, electionTimeout } = this.settings.capacity;
    const timeout = (electionTimeout + electionJitter) * MICROSECONDS;
    const from = this.queue.now;
    this.calm();
    for (const host of this.hosts) host.spare();
    const describe = (problem: string) => `${MAX_TIMEOUTS} election timeouts after all faults stopped, ${problem}`;
    const isWell = await this.stepUntil(() => pending() ?? this.#problem(), from + MAX_TIMEOUTS * timeout, describe);
    return isWell ? (this.queue.now - from) / timeout : undefined;
  }

  /** Closes the stores of durable machines, and removes their directories. */
  override async close(): Promise<void> {
    this.isRunning = false;
    for (const host of this.hosts) host.retire();
    await this.realWork.finish();
    for (const host of this.hosts) host.directory.remove();
  }

  totals(): WorldTotals {
    const commits = Math.max(...this.hosts.map(({ replica }) => replica?.node.status.commit ?? 0));
    return { commits, operations: 0, answered: 0 };
  }

  leader(): RunningReplica | undefined {
    const leaders = this.hosts.flatMap(({ state, up }) => (up?.isLeader === true && state !== "former" ? [up] : []));
    return leaders.sort((one, other) => other.node.term - one.node.term)[0];
  }

  leaderId(): number | undefined {
    return this.leader()?.id;
  }

  mayDamage({ id }: { readonly id: number }): boolean {
    if (!this.faults.on || this.operator.isBusy || this.members.length < MIN_MEMBERS_FOR_DAMAGE) return false;
    // A new cluster waits for all its members, so nobody could replace one that is lost before it has begun.
    const hasBegun = this.hosts.some(({ replica }) => (replica?.version ?? 0) > 0);
    return hasBegun && this.members.every((host) => host.id === id || !host.isDamaged);
  }

  addHost(): ReplicaHost {
    const host = this.createHost(this.hosts.length + 1);
    host.isUpgraded = this.hosts.some(({ isUpgraded }) => isUpgraded);
    this.hosts.push(host);
    return host;
  }

  lose(host: MemberHost): void {
    this.probe("disks beyond repair");
    this.operator.replace(host);
  }

  protected createHost(id: number): ReplicaHost {
    return new ReplicaHost(this, id);
  }

  /** Does nothing, because the workload checks each command as it runs. */
  protected check(): void {}

  async #finishRealWork(): Promise<void> {
    if (await this.realWork.finish()) return;
    this.violate("machines respond", "a function of the machine returned a promise that never settles");
  }

  /** Why the cluster has not recovered yet. */
  #problem(): string | undefined {
    if (this.operator.isBusy) return "a member is still being replaced";
    const last = this.leader()?.node.status.lastIndex;
    if (last === undefined) return "there is no leader";
    const lagging = this.members.find(({ up }) => up?.node.status.applied !== last);
    return lagging === undefined ? undefined : `member ${lagging.id} has not applied the whole log`;
  }
}
