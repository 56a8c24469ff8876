/**
 * The rules that hold from a member's start to its stop, whatever it replicates. Servers, replicas and board members each give their node a
 * {@link GatedTransport}, and call this class.
 */

import { repeat, sleep } from "../base/runtime.js";
import type { MemberInfo } from "../core/configuration.js";
import type { NodeNotice } from "../node/options.js";
import type { NodeId } from "../traits/transport.js";
import { AddressRegistration } from "./address-registration.js";
import type { ClusterContext } from "./context.js";
import { ListCheck, type ListOptions } from "./list-check.js";
import { removalNotice } from "./notices.js";
import { RemovalMonitor } from "./removal-monitor.js";
import { Roster, type RosterOptions } from "./roster.js";

export interface LifecycleOptions<MachineVersion> extends RosterOptions<MachineVersion>, ListOptions {
  /** This member's address in the present settings, if the cluster is to record it. */
  readonly address: string | undefined;
  /** Whether the member has a {@link RemovalMonitor} of its own. */
  readonly monitorsRemoval?: boolean;
  readonly onRemoved?: () => void;
}

export class MemberLifecycle<MachineVersion = undefined> {
  readonly roster: Roster<MachineVersion>;
  readonly #context: ClusterContext;
  readonly #options: LifecycleOptions<MachineVersion>;
  readonly #registration: AddressRegistration;
  readonly #list: ListCheck;
  #removal: RemovalMonitor | undefined;
  #advertising: Promise<void> | undefined;

  constructor(context: ClusterContext, options: LifecycleOptions<MachineVersion>) {
    this.#context = context;
    this.#options = options;
    this.#list = new ListCheck(context, options);
    this.roster = new Roster(context, options, (peer, reason) => this.#list.unreachable(peer, reason));
    if (options.mayBeOutdated === true) context.transport.addresses.addFallbacks(options.listed);
    this.#registration = new AddressRegistration(context);
    context.signal.addEventListener("abort", () => this.#removal?.stop());
  }

  get isRemoved(): boolean {
    return this.#removal?.isRemoved === true;
  }

  /** Whether the node has nothing on its disk, or only a backup. */
  get isEmpty(): boolean {
    const { durable, snapshotIndex } = this.#context.node.status;
    return Math.max(durable, snapshotIndex) <= (this.#context.record.facts.restoredIndex ?? 0);
  }

  /** Whether the node's start has left it waiting for peers that can repair its disk. */
  get awaitsRepair(): boolean {
    const { health, status } = this.#context.node;
    return health.isDamaged && !status.running;
  }

  /** Call this with each notice of the node. */
  noticed({ kind }: NodeNotice): void {
    const { node, transport } = this.#context;
    // A damaged member may know its peers only by their messages. Its core gets none of them.
    if (kind === "damage-found" && !node.status.running) transport.isOpen = true;
  }

  /** Call this when the leader changes. */
  leaderChanged(): void {
    this.#removal?.look();
  }

  /**
   * Call this after the node's start: {@link begin}, an empty member's first questions, and {@link run}. It does not wait for a repair.
   * @param accepted runs once the settings are accepted, or cannot be checked yet
   */
  async start(initial: readonly NodeId[] | undefined, accepted?: () => Promise<void>): Promise<void> {
    const { node, transport } = this.#context;
    if (this.awaitsRepair) {
      node
        .repaired()
        .then((isRunning) => (isRunning ? this.start(initial) : undefined))
        .catch(this.#options.onFailure);
      return accepted?.();
    }
    await this.begin(initial);
    await accepted?.();
    // Without connections, each peer that is down would delay the start.
    if (!transport.isOpen && transport.connectedPeers() !== undefined) await this.roster.round();
    this.run();
  }

  /**
   * Call this when the node runs, and has written nothing yet.
   * @param initial the members that the directory names as the initial ones; undefined if it does not say
   * @throws {LostDataError}
   * @throws {RangeError} if the list of members was edited to change the cluster
   */
  async begin(initial: readonly NodeId[] | undefined, isNew = this.isEmpty): Promise<void> {
    const { node, notice, record } = this.#context;
    // An empty member may still change its list, unless bootstrapMembers has left it alone.
    if (initial !== undefined && (!isNew || initial.length === 1) && !this.#options.joins)
      await this.#list.check(initial, this.roster);
    if (record.isDamaged) {
      notice({ kind: "record-damaged", message: `${record.name} is damaged, and is written anew` });
      node.countRepair();
    }
    await this.roster.begin(isNew);
  }

  /**
   * For a new member that is alone, before it skips its first election timeout: gives a former cluster the time to call.
   * @throws {LostDataError}
   */
  async awaitCall(): Promise<void> {
    const { electionTimeout, heartbeat, runtime, signal } = this.#context;
    await sleep(runtime, electionTimeout - heartbeat, signal);
    await this.roster.round();
  }

  /** Starts the work that goes on until the member stops. */
  run(): void {
    if (this.#context.signal.aborted) return;
    this.roster.run().catch(this.#options.onFailure);
    void this.advertise();
    if (this.#options.monitorsRemoval !== true) this.#monitorRemoval();
  }

  /** Runs this member's own request to be removed, which needs no notice. */
  async leave(request: () => Promise<void>): Promise<void> {
    this.#removal?.stop();
    try {
      await request();
    } catch (error) {
      this.#monitorRemoval();
      throw error;
    }
  }

  #monitorRemoval(): void {
    const { id, node, notice, runtime, signal } = this.#context;
    if (signal.aborted) return;
    this.#removal?.stop();
    this.#removal = new RemovalMonitor({
      node,
      ask: (peer) => this.#registration.listingAt(peer),
      runtime: { every: (ms, task) => repeat(runtime, ms, task) },
      onRemoved: () => {
        notice(removalNotice(id));
        this.#options.onRemoved?.();
      },
    });
    this.#removal.look();
  }

  /** Resolves when the cluster has this member's present address. */
  advertise(): Promise<void> {
    this.#advertising ??= this.#registration.advertise(this.#options.address ?? "", this.#options.mayBeOutdated);
    return this.#advertising;
  }
}

/** The members for a node's options. A node that began alone must start, so that it can warn the others before it refuses their list. */
export function bootstrapMembers<Member extends MemberInfo>(
  listed: readonly Member[],
  initial: readonly NodeId[] | undefined,
): readonly Member[] {
  const alone = initial?.length === 1 ? listed.filter(({ id }) => id === initial[0]) : [];
  return alone.length > 0 ? alone : listed;
}
