/**
 * A world of group hosts: production GroupHosts (host/groups/) with their shared logs, on simulated disks. Some groups are busy, and
 * some are idle. Data rots on any number of hosts while one copy remains (rot.ts). Nothing that was acknowledged may be lost, and all
 * groups must come back under the same ids. An operator moves hosts, forgets to mount their volumes, and recovers groups (operator.ts).
 */

import type { CoreModule } from "../../../host/core/module.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import { checkBareMajority, writeThroughLeader } from "../kernel/bare-majority.js";
import type { ChaosOperator, ChaosTarget } from "../kernel/chaos.js";
import { EventLabel } from "../kernel/event-queue.js";
import type { Script } from "../kernel/script.js";
import { checkSlowCluster } from "../kernel/slowness.js";
import { World, type WorldTotals } from "../kernel/world.js";
import type { GroupSettings } from "./context.js";
import { GroupRecord } from "./group-record.js";
import { SimulatedGroupHost } from "./host.js";
import { GroupOperator, type OperatedWorld } from "./operator.js";
import { RotBurst, rottenFiles } from "./rot.js";

const MICROSECONDS = 1000;
/** The most commands that a client proposes at once. */
const MAX_COMMANDS = 4;
const MAX_COMMAND_BYTES = 120;
const PATIENCE_MS = 1000;
/** The ms after the faults within which all groups must work. */
const RECOVERY_MS = 60_000;
const SCRUBBING_MS = 120_000;

export class GroupWorld extends World implements OperatedWorld {
  readonly hosts: SimulatedGroupHost[] = [];
  readonly records: GroupRecord[] = [];
  readonly operator: ChaosOperator = {
    snapshot: ({ id }) => this.#act("snapshot", this.hosts[id - 1]?.running?.node(this.#drawGroup())?.snapshot()),
    transfer: () => this.#act("transfer", this.leaderOf(this.#drawGroup())?.transfer()),
    replaceAny: () => undefined,
    meetDisaster: async () => this.#tasks.recover(this.#drawGroup()),
    move: () => this.#tasks.move(),
    emptyVolume: () => this.#tasks.emptyVolume(),
  };
  readonly #tasks = new GroupOperator(this);
  #burst: { readonly at: number; readonly rot: RotBurst; readonly ended: readonly SimulatedGroupHost[] } | undefined;
  #operations = 0;

  constructor(
    readonly settings: GroupSettings,
    readonly module: CoreModule,
    script?: Script,
  ) {
    super(settings, script);
    for (let group = 0; group < settings.groups; group++) {
      this.records.push(new GroupRecord(group, (rule, detail) => this.violate(rule, detail)));
    }
    for (let id = 1; id <= settings.nodes; id++) this.hosts.push(new SimulatedGroupHost(this, id));
  }

  begin(): void {
    for (const host of this.hosts) host.boot();
    for (let client = 0; client < this.settings.clients; client++) this.spawn(this.#runClient());
    this.chaos.begin();
  }

  async finish(): Promise<number | undefined> {
    this.#clearSuspicion();
    const write = ({ group }: GroupRecord) => this.leaderOf(group)?.propose(Uint8Array.of(0)) ?? Promise.reject();
    if (!(await checkSlowCluster(this, () => Promise.all(this.records.map(write))))) return undefined;
    const isWell = await checkBareMajority(this, {
      members: this.hosts,
      isUnfit: ({ mayBeDamaged }) => mayBeDamaged,
      write: ({ id }) => this.#writeToAllGroups(id),
      findException: (majority) => {
        if (majority.some(({ facts }) => !facts.hasLog)) return "a new host waits for all its peers";
        return this.#tasks.task?.includes("recovery") ? "a group is being recovered" : undefined;
      },
    });
    if (!isWell) return undefined;
    this.calm();
    for (const host of this.hosts) host.spare();
    const begun = this.queue.now;
    const wait = (ms: number, problem: () => string | undefined) =>
      this.stepUntil(problem, this.queue.now + ms * MICROSECONDS, (found) => `${found}, ${ms} ms after the faults`);
    const unwritten = new Set(this.records);
    for (const record of this.records) this.spawn(this.#insist(record).then(() => unwritten.delete(record)));
    const unavailable = () => [...unwritten].map(({ group }) => `group ${group} takes no write`)[0];
    const unfinished = () => this.#tasks.task && `${this.#tasks.task} is not done`;
    if (!(await wait(RECOVERY_MS, () => unavailable() ?? unfinished() ?? this.#findLag()))) return undefined;
    const recovery = (this.queue.now - begun) / MICROSECONDS / this.settings.capacity.electionTimeout;
    for (const { answered, group } of this.records) {
      const applied = new Set(this.hosts[0]?.applied(group));
      const lost = answered.find((index) => !applied.has(index));
      if (lost !== undefined) this.violate("durability", `group ${group} has lost the acknowledged command ${lost}`);
    }
    return (await wait(SCRUBBING_MS, () => this.#findDamage())) ? Math.ceil(recovery) : undefined;
  }

  totals(): WorldTotals {
    const sum = (of: (record: GroupRecord) => number) => this.records.reduce((total, record) => total + of(record), 0);
    const commits = sum(({ applications }) => applications.last);
    return { commits, operations: this.#operations, answered: sum(({ answered }) => answered.length) };
  }

  leaderId(): number | undefined {
    return this.leaderOf(0)?.status.id;
  }

  isWhole(): boolean {
    this.#clearSuspicion();
    return this.#burst === undefined && this.hosts.every(({ mayBeDamaged }) => !mayBeDamaged);
  }

  mayDamage(target: ChaosTarget): boolean {
    this.#clearSuspicion();
    if (!this.faults.on || this.#burst !== undefined || this.#tasks.task !== undefined) return false;
    return 2 * this.hosts.filter((host) => host.mayBeDamaged || host === target).length < this.hosts.length;
  }

  override scatterRot({ id }: ChaosTarget): string | undefined {
    const { hosts, queue, random } = this;
    if (this.isWhole() && this.#tasks.task === undefined && hosts.every(({ running }) => running !== undefined)) {
      const rot = new RotBurst(this, hosts);
      // Some hosts meet the damage at a start, the others while they run.
      const ended = rot.aimsAtEnds || random.oneIn(2) ? hosts : hosts.filter(() => random.oneIn(2));
      this.#burst = { at: queue.now, rot, ended };
      for (const host of ended) queue.at(queue.now, EventLabel.CHAOS, host.id, () => host.end("kill"));
    }
    const what = this.#burst?.at === queue.now ? this.#burst.rot.hit(hosts[id - 1] as SimulatedGroupHost) : undefined;
    const damaged = hosts.filter(({ volume }) => volume.hasScatteredRot);
    if (what !== undefined && damaged.length === hosts.length) this.probe("rot on all hosts of groups");
    const endless = this.#burst?.ended.filter((host) => this.#burst?.rot.endless.has(host)) ?? [];
    if (what !== undefined && 2 * endless.length > hosts.length)
      this.probe("log ends lost on a majority of killed hosts");
    return what;
  }

  protected check(): void {
    for (const host of this.hosts) host.look();
  }

  #clearSuspicion(): void {
    if (this.#burst?.at === this.queue.now) return;
    for (const host of this.hosts) {
      if (host.mayBeDamaged && !host.volume.isDamaged && host.running?.health.isDamaged === false)
        host.mayBeDamaged = false;
    }
    if (this.hosts.every(({ mayBeDamaged }) => !mayBeDamaged)) this.#burst = undefined;
  }

  #act(fault: "snapshot" | "transfer", action: Promise<unknown> | undefined): void {
    if (action !== undefined) this.faults.count(fault);
    action?.catch(() => undefined);
  }

  /** Draws a group's number. Low numbers are likelier, so that some groups are busy and some are idle. */
  #drawGroup(): number {
    return this.random.below(1 + this.random.below(this.records.length));
  }

  /** The node that believes it leads a group; of several, the one with the latest term. */
  leaderOf(group: number): RaftNode<EntryPosition> | undefined {
    const nodes = this.hosts.flatMap((host) => host.node(group) ?? []);
    return nodes.filter(({ isLeader }) => isLeader).sort((a, b) => b.term - a.term)[0];
  }

  #findDamage(): string | undefined {
    for (const { id, running, volume } of this.hosts) {
      const rotten = rottenFiles(volume, this.records.length);
      if (rotten.length > 0) return `host ${id} has not found the rot in ${rotten.join(", ")}`;
      if (running?.health.isDamaged !== false) return `host ${id} is still damaged`;
    }
    return undefined;
  }

  #findLag(): string | undefined {
    for (const { applications, group } of this.records) {
      const behind = this.hosts.find(
        (host) => host.running === undefined || host.applied(group).at(-1) !== applications.last,
      );
      if (behind !== undefined) return `host ${behind.id} is behind in group ${group}`;
    }
    return undefined;
  }

  async #runClient(): Promise<void> {
    while (this.isServing) {
      const record = this.records[this.#drawGroup()] as GroupRecord;
      await Promise.all(Array.from({ length: 1 + this.random.below(MAX_COMMANDS) }, () => this.#write(record)));
      await this.sleep(1 + this.random.below(this.settings.thinking));
    }
  }

  async #insist(record: GroupRecord): Promise<void> {
    while (this.isRunning && !(await this.#write(record))) await this.sleep(this.settings.capacity.heartbeat);
  }

  async #writeToAllGroups(hostId: number): Promise<boolean> {
    const writes = this.records.map((record) => {
      const nodeOf = (id: number) => this.hosts[id - 1]?.node(record.group);
      return writeThroughLeader(this, hostId, nodeOf, (id) => this.#propose(record, nodeOf(id)));
    });
    return (await Promise.all(writes)).every(Boolean);
  }

  #write(record: GroupRecord): Promise<boolean> {
    const nodes = this.hosts.map((host) => host.node(record.group));
    // A request wakes a quiescent follower whose leader is gone.
    return this.#propose(record, this.leaderOf(record.group) ?? nodes[this.random.below(nodes.length)]);
  }

  /** Proposes a command at a group's node. Resolves with whether it was acknowledged. */
  async #propose(record: GroupRecord, node: RaftNode<EntryPosition> | undefined): Promise<boolean> {
    if (node === undefined) return false;
    const command = new TextEncoder().encode(`${++this.#operations}`.padEnd(this.random.below(MAX_COMMAND_BYTES), "."));
    const outcome = await this.within(PATIENCE_MS, () => node.propose(command));
    // A process that has ended may still finish its last event.
    if (outcome.kind !== "ok" || !this.hosts.some(({ running }) => running?.node(record.group) === node)) return false;
    record.responded(outcome.value, command, node.term);
    return true;
  }
}
