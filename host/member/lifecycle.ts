/**
 * The rules that hold from a member's start to its stop, whatever it replicates. Servers, replicas and board members each give their node a
 * {@link GatedTransport}, and call {@link MemberLifecycle.start}.
 *
 *   phase        the member                                Raft messages pass       next
 *   recovering   reads its disk                            no                       repairing, checking
 *   repairing    waits for peers to repair its disk        inward, to the repair    checking
 *   checking     checks its list and its directory         no                       asking, founding, running
 *   asking       asks its peers about its storage id       no                       running
 *   founding     is a new cluster of one                   no                       running, once it adds a peer
 *   running      takes part                                yes
 *   stopped      has stopped, or must never take part      no
 *
 * Any phase may lead to stopped. A removal is no phase: a member may learn of it while it is still asking, a removed leader has messages
 * left to send, and a server may be added again.
 */

import { invariant } from "../base/invariant.js";
import { repeat, sleep } from "../base/runtime.js";
import type { MemberInfo } from "../core/configuration.js";
import type { NodeNotice } from "../node/options.js";
import type { NodeId } from "../traits/transport.js";
import { AddressRegistration } from "./address-registration.js";
import type { ClusterContext } from "./context.js";
import type { GateMode } from "./gate.js";
import { ListCheck, type ListOptions } from "./list-check.js";
import { removalNotice } from "./notices.js";
import { RemovalMonitor, type RemovalMonitorOptions } from "./removal-monitor.js";
import { Roster, type RosterOptions } from "./roster.js";

type Phase = "recovering" | "repairing" | "checking" | "asking" | "founding" | "running" | "stopped";

const PHASES: Readonly<Record<Phase, { readonly gate: GateMode; readonly next: readonly Phase[] }>> = {
  recovering: { gate: "closed", next: ["repairing", "checking"] },
  repairing: { gate: "inward", next: ["checking"] },
  checking: { gate: "closed", next: ["asking", "founding", "running"] },
  asking: { gate: "closed", next: ["running"] },
  founding: { gate: "closed", next: ["running"] },
  running: { gate: "open", next: [] },
  stopped: { gate: "closed", next: [] },
};

export interface LifecycleOptions extends RosterOptions, ListOptions {
  /** This member's address in the present settings, if the cluster is to record it. */
  readonly address: string | undefined;
  /** Asks a peer whether this member is listed. Default: a peer request. With null, the member does not look for its removal. */
  readonly askListing?: RemovalMonitorOptions["ask"] | null;
  /** Finds out in another way whether this member is listed, if a peer does not respond to `askListing`. */
  readonly inferListing?: RemovalMonitorOptions["ask"];
  /** Called when the cluster has removed this member. Default: it emits the notice "removed". */
  readonly onRemoved?: () => void;
  readonly onReturned?: () => void;
}

/** The steps that a kind of member adds to the start, in their order. `isNew` says whether the node has no log, or only a backup. */
export interface StartHooks {
  /** Called if the disk needs a repair. The start then resolves, and its other steps follow after the repair. */
  awaitsRepair?(): Promise<void>;
  /** Throws if the state does not fit the log. */
  checkState?(isNew: boolean): void;
  /** Called when the settings and the directory have passed their checks. */
  accepted?(): Promise<void>;
  /** The first contact with the cluster. Default: a member that is not admitted yet asks its peers once. */
  join?(isNew: boolean): Promise<void>;
}

export class MemberLifecycle {
  readonly roster: Roster;
  readonly #context: ClusterContext;
  readonly #options: LifecycleOptions;
  readonly #registration: AddressRegistration;
  readonly #list: ListCheck;
  #phase: Phase = "recovering";
  #removal: RemovalMonitor | undefined;
  #advertising: Promise<void> | undefined;

  constructor(context: ClusterContext, options: LifecycleOptions) {
    const { node, record, signal, transport } = context;
    this.#context = context;
    this.#options = options;
    this.#list = new ListCheck(context, options);
    this.roster = new Roster(context, options, {
      isFounding: () => this.#phase === "founding",
      admit: () => this.#admit(),
      refuse: () => this.#enter("stopped"),
    });
    this.#registration = new AddressRegistration(context);
    transport.listener = {
      mode: () => PHASES[this.#phase].gate,
      minLeaderIndex: () => record.facts.minLeaderIndex ?? 0,
      dropped: (peer) => this.roster.calledBy(peer),
      unreachable: (peer, reason) => {
        this.#list.unreachable(peer, reason);
        this.roster.unreachable(peer, reason);
      },
      added: () => {
        if (this.#phase === "founding") this.#admit();
        // Two members that join may each have finished asking before they learn of the other.
        this.roster.hurry();
      },
    };
    if (options.mayBeOutdated === true) transport.addresses.addFallbacks(options.listed);
    signal.addEventListener("abort", () => this.#removal?.stop());
    // The signal comes earlier: a leader then still hands over.
    void node.stopped.then(() => this.#enter("stopped"));
  }

  get isRemoved(): boolean {
    return this.#removal?.isRemoved === true;
  }

  /** Follows the node into a repair of its disk. Call this with each notice of the node. */
  noticed({ kind }: NodeNotice): void {
    // A damaged member may know its peers only by their messages.
    if (kind === "damage-found" && this.#phase === "recovering" && !this.#context.node.status.running)
      this.#enter("repairing");
  }

  /** Looks again whether this member was removed. Call this when the leader changes. */
  leaderChanged(): void {
    this.#removal?.look();
  }

  /**
   * Checks and admits the member, after the node's start. It does not wait for a repair: the peers that can help may be
   * started only afterwards.
   * @param initial the members that the directory names as the initial ones; undefined if it does not say
   * @throws {LostDataError}
   * @throws {RangeError} if the list of members was edited to change the cluster
   */
  async start(initial: readonly NodeId[] | undefined, hooks: StartHooks = {}): Promise<void> {
    const { node, record, signal } = this.#context;
    if (node.health.isDamaged && !node.status.running) {
      node
        .repaired()
        .then((isRunning) => (isRunning ? this.start(initial, hooks) : undefined))
        .catch((error: Error) => signal.aborted || this.#options.onFailure(error));
      return hooks.awaitsRepair?.();
    }
    this.#enter("checking");
    // The node has written nothing yet.
    const { durable, snapshotIndex } = node.status;
    const isNew = Math.max(durable, snapshotIndex) <= (record.facts.restoredIndex ?? 0);
    hooks.checkState?.(isNew);
    await this.#check(initial, isNew);
    this.#enter(this.#phaseAfterChecks(isNew));
    await this.roster.begin(isNew);
    await hooks.accepted?.();
    await (hooks.join === undefined ? this.#askOnce() : hooks.join(isNew));
    if (signal.aborted) return;
    this.roster.run().catch(this.#options.onFailure);
    void this.advertise();
    this.#monitorRemoval();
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

  /** Resolves when the cluster has this member's present address. */
  advertise(): Promise<void> {
    this.#advertising ??= this.#registration.advertise(this.#options.address ?? "", this.#options.mayBeOutdated);
    return this.#advertising;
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

  /** The only place that changes the phase. The start may still be in progress when the member stops. */
  #enter(next: Phase): void {
    const phase = this.#phase;
    if (phase === "stopped") return;
    if (next !== "stopped") {
      invariant(PHASES[phase].next.includes(next), `the phase "${next}" may follow "${phase}"`);
      invariant(!this.#context.transport.hasSentRaft, "a member sends no Raft message before it is admitted");
    }
    this.#phase = next;
  }

  /** The phase after the checks. A new lone member has nobody to ask. A restored one must first compare its backup. */
  #phaseAfterChecks(isNew: boolean): Phase {
    if (!isNew) return this.roster.isRestoring ? "asking" : "running";
    return !this.#options.joins && this.roster.peers().length === 0 ? "founding" : "asking";
  }

  #admit(): void {
    if (this.#phase === "asking" || this.#phase === "founding") this.#enter("running");
  }

  async #check(initial: readonly NodeId[] | undefined, isNew: boolean): Promise<void> {
    const { node, notice, record } = this.#context;
    // An empty member may still change its list, unless bootstrapMembers has left it alone.
    if (initial !== undefined && (!isNew || initial.length === 1) && !this.#options.joins)
      await this.#list.check(initial, this.roster);
    if (!record.isDamaged) return;
    notice({ kind: "record-damaged", message: `${record.name} is damaged, and is written anew` });
    node.countRepair();
  }

  async #askOnce(): Promise<void> {
    // Without connections, each peer that is down would delay the start.
    if (this.#phase !== "running" && this.#context.transport.connectedPeers() !== undefined) await this.roster.round();
  }

  #monitorRemoval(): void {
    const { id, node, notice, runtime, signal } = this.#context;
    const { askListing = (peer) => this.#registration.listingAt(peer), onRemoved, onReturned } = this.#options;
    if (signal.aborted || askListing === null) return;
    this.#removal?.stop();
    this.#removal = new RemovalMonitor({
      node,
      ask: async (peer) => (await askListing(peer)) ?? this.#options.inferListing?.(peer),
      runtime: { every: (ms, task) => repeat(runtime, ms, task) },
      onRemoved: onRemoved ?? (() => notice(removalNotice(id))),
      onReturned,
    });
    this.#removal.look();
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
