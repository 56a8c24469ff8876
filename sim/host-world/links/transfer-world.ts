/**
 * A world of replicas on slow links, with large commands and a large state. One transfer follows the other, without
 * random faults, so that each can be measured: it must end in time, send little more than its payload, and cost no
 * election.
 */

import type { Machine } from "../../../host/machine/machine.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { Script } from "../kernel/script.js";
import { type ReplicaHost, SEGMENT_BYTES } from "../replicas/host.js";
import { NoRealWork } from "../replicas/real-work.js";
import { ReplicaWorld } from "../replicas/replica-world.js";
import { type Blocks, durableBlocks, plainBlocks } from "./machine.js";
import type { TransferSettings } from "./settings.js";

/** A transfer may take this multiple of its time on the link, and send this multiple of its payload. */
const MAX_TIME_FACTOR = 2;
const MAX_BYTES_FACTOR = 1.3;
const OUTAGE_MS = 20_000;
const POLL_MS = 10;
const PATIENT = { timeout: Number.POSITIVE_INFINITY };

export interface Transfer {
  readonly name: string;
  /** The member at one end. All bytes on its links count. */
  readonly host: ReplicaHost;
  readonly payload: number;
  /** The time for the protocol's own steps and for its window to grow, as round trips and election timeouts. */
  readonly roundTrips: number;
  readonly timeouts: number;
}

export class TransferWorld extends ReplicaWorld {
  override readonly realWork = new NoRealWork();
  /** One line for each transfer, with its time and its bytes. */
  readonly report: string[] = [];
  readonly #files = new Map<number, Blocks>();
  /** The sizes of the acknowledged blocks. */
  readonly #sizes: number[] = [];
  #step: string | undefined = "the start";

  constructor(
    protected readonly scenario: TransferSettings,
    script?: Script,
  ) {
    const settings = { ...scenario, members: scenario.nodes, snapshotEntries: 0 };
    super(settings, ({ id }) => ({ machine: this.machineOf(id, this.#fileOf(id)), observer: {} }), script);
  }

  override finish(): Promise<number | undefined> {
    this.spawn(this.run());
    return super.finish(() => this.#step && `${this.#step} has not ended`);
  }

  protected override recentEvents(): readonly string[] {
    return this.report;
  }

  protected async run(): Promise<void> {
    await this.grow();
    await this.join();
    await this.#forward();
    await this.repair();
    await this.#outage();
    this.#step = "a member's leave";
    const leaving = await this.follower();
    leaving.state = "leaving";
    await leaving.up?.leave({ timeout: 30_000 });
    leaving.retire();
    for (const host of this.members) await this.#expectState(host);
    this.#step = undefined;
  }

  protected async grow(): Promise<void> {
    const { stateBytes } = this.scenario.transfers;
    await (await this.follower()).up?.commands["grow"]?.(stateBytes, PATIENT);
    this.#sizes.push(stateBytes);
  }

  protected async join(): Promise<void> {
    if (!this.scenario.transfers.isDurable) await this.#compact();
    // After a restart, the log may have run with other code, so a new member needs a state.
    for (const host of this.hosts) host.end("kill");
    await this.follower();
    const host = this.addHost();
    const payload = this.#sizes.reduce((sum, size) => sum + size);
    await this.measure({ name: "a join", host, payload, roundTrips: 45, timeouts: 3 }, () => {
      host.boot();
      return this.#expectState(host);
    });
  }

  async #forward(): Promise<void> {
    const { commandBytes } = this.scenario.transfers;
    const host = await this.follower();
    await this.put(host, 1);
    // The command goes to the leader, and comes back as an entry.
    const transfer = { name: "a forwarded command", host, payload: 2 * commandBytes, roundTrips: 7, timeouts: 0 };
    await this.measure(transfer, () => this.put(host, commandBytes));
  }

  /** Damages a follower's snapshots, so that it fetches one from a peer. */
  protected async repair(): Promise<void> {
    await this.#compact();
    const host = await this.follower();
    host.end("kill");
    host.volume.settle();
    for (const { name } of host.volume.snapshots()) {
      const inode = host.volume.names.get(name);
      const before = inode?.durable.bytes.slice(0, 1) ?? new Uint8Array(1);
      inode?.rot({ at: 0, before, bytes: before.map((byte) => byte ^ 1) });
    }
    const payload = this.#sizes.reduce((sum, size) => sum + size);
    await this.measure({ name: "a repair", host, payload, roundTrips: 35, timeouts: 3 }, () => this.#expectState(host));
  }

  /**
   * Takes two snapshots on all members, with more than a segment before each, so that the logs lose their beginning.
   */
  async #compact(): Promise<void> {
    this.#step = "the compaction";
    const bytes = Math.min(SEGMENT_BYTES, this.scenario.transfers.commandBytes);
    for (let count = 0; count < 2; count++) {
      const host = await this.follower();
      for (let sent = 0; sent < SEGMENT_BYTES; sent += bytes) await this.put(host, bytes);
      await this.put(await this.follower(), 1);
      await this.follower();
      await Promise.all(this.members.map(({ up }) => up?.node.snapshot()));
    }
  }

  /** A command that was called during an outage must not wait for long after it. */
  async #outage(): Promise<void> {
    const { commandBytes } = this.scenario.transfers;
    const host = await this.follower();
    await this.put(host, 1);
    this.network.isolate(
      [host.id],
      this.hosts.map(({ id }) => id),
    );
    const call = this.put(host, commandBytes);
    await this.sleep(1 + this.random.below(OUTAGE_MS));
    this.network.heal();
    await this.measure(
      { name: "a command after an outage", host, payload: 2 * commandBytes, roundTrips: 9, timeouts: 1 },
      () => call,
    );
  }

  protected async measure(
    { host, name, payload, roundTrips, timeouts }: Transfer,
    work: () => Promise<void>,
  ): Promise<void> {
    const { capacity, line } = this.scenario;
    const before = { ms: this.milliseconds, bytes: this.network.bytesAt(host.id), term: this.leader()?.node.term };
    this.#step = name;
    await work();
    const ms = this.milliseconds - before.ms;
    const factor = (this.network.bytesAt(host.id) - before.bytes) / payload;
    const linkMs = Math.round(payload / line.bytesPerMs);
    const text =
      `${name} took ${ms} ms where the link needs ${linkMs}, ` +
      `and sent ${factor.toFixed(2)} times its ${payload} bytes`;
    this.report.push(text);
    const stepsMs = roundTrips * line.roundTrip + timeouts * capacity.electionTimeout;
    if (ms > MAX_TIME_FACTOR * linkMs + stepsMs) this.violate("progress", text);
    // Fewer bytes mean that the step has not brought about its transfer.
    if (factor < 1 || factor > MAX_BYTES_FACTOR) this.violate("traffic", text);
    if (this.leader()?.node.term !== before.term) this.violate("progress", `${name} has caused an election`);
    this.probe("transfers measured");
  }

  protected async put(host: ReplicaHost, bytes: number): Promise<void> {
    await (await this.#ready(host)).commands["put"]?.(new Uint8Array(bytes), PATIENT);
    this.#sizes.push(bytes);
  }

  async #expectState(host: ReplicaHost): Promise<void> {
    const sizes = await (await this.#ready(host)).queries["sizes"]?.(undefined, PATIENT);
    if (String(sizes) !== String(this.#sizes))
      this.violate("agreement", `member ${host.id} has blocks of ${sizes} bytes instead of ${this.#sizes}`);
  }

  async #ready(host: ReplicaHost): Promise<RunningReplica> {
    while (host.up?.isReady !== true) await this.sleep(POLL_MS);
    return host.up;
  }

  /** Picks a follower, once all members are ready and the links are empty. */
  protected async follower(): Promise<ReplicaHost> {
    for (const host of this.members) await this.#expectState(host);
    await this.sleep(2 * this.scenario.capacity.electionTimeout);
    return this.random.pick(this.members.filter(({ id }) => id !== this.leaderId()));
  }

  #fileOf(id: number): Blocks {
    const file = this.#files.get(id) ?? { blocks: [], index: 0 };
    this.#files.set(id, file);
    return file;
  }

  protected machineOf(_id: number, file: Blocks): Machine {
    return this.scenario.transfers.isDurable ? durableBlocks(file) : plainBlocks();
  }
}
