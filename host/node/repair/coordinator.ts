/**
 * The assembly of the parts that keep a node's data intact: the repair at the start, the repair while it runs, and the
 * comparison of states.
 */

import { allowManyListeners } from "../../base/system.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import type { MemberInfo } from "../../core/configuration.js";
import type { LogRepair } from "../../traits/repair.js";
import { type DamageError, StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { type PeerRequests, RequestKind } from "../../transport/requests/peer-requests.js";
import type { NodeContext } from "../context.js";
import { StoppedError } from "../errors.js";
import type { NodeNotice, RaftNodeOptions } from "../options.js";
import type { Runtime } from "../runtime.js";
import type { Snapshots } from "../snapshot/snapshots.js";
import { LiveRepair } from "./live-repair.js";
import { RepairClient, respond } from "./protocol.js";
import { StartupRepair } from "./startup-repair.js";
import { StateComparison } from "./state-comparison.js";
import type { Corruption } from "./verdict.js";

/** ms between two steps of the background work. */
const STEP_MS = 1000;

/** The state of a node's data. The counters begin at the node's start. */
export interface NodeHealth {
  /** Whether the node has damage that is not repaired yet. */
  readonly isDamaged: boolean;
  /** Whether the node waits for entries of which no member has a copy. */
  readonly hasLostEntries: boolean;
  /** How often this node has found damage in its log or snapshots since its start. */
  readonly damageFound: number;
  /** How often damage was repaired. */
  readonly repairs: number;
  /** Undefined unless the members' states differ. */
  readonly corruption: Corruption | undefined;
}

export interface RepairCoordinatorOptions
  extends Pick<
    RaftNodeOptions<unknown>,
    "comparedState" | "comparison" | "joins" | "members" | "snapshots" | "standalone" | "storage"
  > {
  readonly context: NodeContext & { readonly isRestarting: boolean };
  readonly requests: PeerRequests;
  readonly runtime: Runtime;
  readonly slicer: TimeSlicer;
  readonly snapshotOwner: Snapshots;
  /** Whether the machine's state is exactly that after the core's last applied entry. */
  readonly isSettled: () => boolean;
  readonly handOver: (successor: NodeId) => Promise<void>;
  /**
   * Has the node leave Raft and call {@link RepairCoordinator.repair}.
   * @returns false if that must wait
   */
  readonly restart: (cause: DamageError) => boolean;
  /** Gives the transport these members' addresses. */
  readonly dial: (members: readonly MemberInfo[]) => void;
}

export class RepairCoordinator {
  readonly comparison: StateComparison | undefined;
  readonly #options: RepairCoordinatorOptions;
  readonly #stopping = new AbortController();
  readonly #client: RepairClient;
  #live: LiveRepair | undefined;
  #startup: { readonly repair: StartupRepair; readonly peers: Set<NodeId> } | undefined;
  readonly #sleepers = new Set<() => void>();
  #cancelStep: () => void = () => undefined;
  #isStepping = false;
  #hasLostEntries = false;
  #damageFound = 0;
  #repairs = 0;

  constructor(options: RepairCoordinatorOptions) {
    this.#options = options;
    const { comparedState, context, handOver, isSettled, snapshotOwner, requests, runtime, storage, slicer } = options;
    // One for each request in flight.
    allowManyListeners(this.#stopping.signal);
    this.#client = new RepairClient(requests, context.core.plan.electionTimeout, this.#stopping.signal);
    if (comparedState !== undefined) {
      const stateBytes = () => snapshotOwner.newest?.bytes ?? 0;
      const state = comparedState;
      this.comparison = new StateComparison({
        context,
        requests,
        runtime,
        slicer,
        state,
        policy: options.comparison,
        note: storage.repair,
        isSettled,
        stateBytes,
        handOver,
      });
    }
    if (storage.repair === undefined) return;
    this.#live = this.#createLiveRepair(storage.repair);
    requests.handle(RequestKind.REPAIR, (bytes, from) => {
      const holdings = context.running ? this.#live : this.#startup?.repair.salvaged;
      if (holdings === undefined) throw new Error("the node is starting");
      const deadline = context.now() + context.core.plan.electionTimeout;
      // The comparison reads its note only once the storage is open.
      const withholds = () => this.withholdsState || (!context.running && storage.repair?.isOutlier === true);
      return respond(holdings, snapshotOwner, bytes, from, { hasTime: () => context.now() < deadline, withholds });
    });
  }

  /** Whether the node's state is known to be wrong. This is the only place that decides it. */
  get isCorrupt(): boolean {
    const byComparison = this.comparison?.isCorrupt === true;
    return this.#options.comparison?.isCorrupt?.(byComparison) ?? byComparison;
  }

  /** Whether no peer may get this node's snapshots. A peer with a copy would count as a second opinion. */
  get withholdsState(): boolean {
    return this.isCorrupt || this.#options.comparison?.withholdsState?.() === true;
  }

  get health(): NodeHealth {
    const result = this.comparison?.result;
    return {
      isDamaged: this.#startup !== undefined || this.#options.context.isRestarting || this.#live?.isDamaged === true,
      hasLostEntries: this.#hasLostEntries,
      damageFound: this.#damageFound,
      repairs: this.#repairs,
      corruption: result !== undefined && result.outliers.length + result.disputed.length > 0 ? result : undefined,
    };
  }

  /** While the node waits for a repair: the latest members in its intact data. Otherwise none. */
  get salvagedMembers(): readonly MemberInfo[] {
    return this.#startup?.repair.salvaged?.own.configuration.members ?? [];
  }

  /** Repairs a storage that is not open. The transport must be started. See {@link StartupRepair.run}. */
  async repair(cause: DamageError, onWaiting: () => void): Promise<void> {
    const { context, dial, joins, members, snapshotOwner, snapshots, standalone, storage } = this.#options;
    if (storage.repair === undefined) throw cause;
    const salvage = await storage.repair.salvage();
    const peers = new Set(members.map(({ id }) => id).filter((id) => id !== context.id));
    dial(members);
    const repair = new StartupRepair({
      id: context.id,
      cause,
      salvage,
      store: snapshots,
      snapshots: snapshotOwner,
      initialMembers: joins === true ? [] : members,
      isStandalone: standalone === true,
      client: this.#client,
      peers,
      dial,
      sleep: (timeouts) => this.#sleep(timeouts),
      notice: (kind, message) => this.#notice(kind, message),
      onWaiting,
    });
    this.#startup = { repair, peers };
    try {
      await repair.run();
    } finally {
      this.#startup = undefined;
      salvage.release();
    }
  }

  /** Notes the sender of a message as a peer to ask, while this node is not running yet. */
  heard(from: NodeId): void {
    const { core, id } = this.#options.context;
    const peers = this.#startup?.peers;
    if (peers !== undefined && from !== id && peers.size < 2 * core.plan.nodes) peers.add(from);
  }

  /**
   * Reports damage in an open log, or in the snapshot of this index.
   * @returns whether it will be repaired
   */
  found(error: StorageError, snapshot?: number): boolean {
    this.#live?.found(error, snapshot);
    return this.#live !== undefined;
  }

  /** Reports that the start skipped the damaged snapshot of this index. */
  skipped(index: number): void {
    this.#live?.skipped(index);
  }

  /** Reports that a small file was damaged, and that its copy has replaced it. */
  repairedCopy(what: string): void {
    this.#notice("damage-found", `${what} is damaged`);
    this.#notice("repaired", `${what} was written again from its copy`);
  }

  /** Counts damage that the program has found and repaired in a file of its own. */
  countRepair(): void {
    this.#damageFound++;
    this.#repairs++;
  }

  /** Forgets that states have differed. Without comparisons, only the note of an earlier run can say so. */
  clearAlarm(): void {
    const { repair } = this.#options.storage;
    const removeNote = async () => repair?.isOutlier && repair.setOutlier(false);
    if (this.comparison !== undefined) this.comparison.clear();
    else if (this.#options.context.running) removeNote().catch(() => undefined);
  }

  /** Starts the background work, once the node runs. */
  start(): void {
    this.#options.storage.repair?.paceScrubbing?.(() => this.#scrubChunk());
    if (this.#needsSteps) this.#schedule(STEP_MS);
  }

  stop(): void {
    this.#stopping.abort();
    this.#cancelStep();
    for (const wake of this.#sleepers) wake();
    this.comparison?.hasher.giveUp();
  }

  #createLiveRepair(log: LogRepair): LiveRepair {
    const { context, snapshotOwner, restart, snapshots, storage } = this.#options;
    return new LiveRepair({
      context,
      storage,
      log,
      store: snapshots,
      snapshots: snapshotOwner,
      client: this.#client,
      restart: (cause) => {
        if (restart(cause)) this.#live = this.#createLiveRepair(log);
      },
      sleep: (timeouts) => this.#sleep(timeouts),
      notice: (kind, message) => this.#notice(kind, message),
      onDamage: () => this.#schedule(0),
    });
  }

  get #needsSteps(): boolean {
    if (this.comparison !== undefined || this.#live?.isDamaged === true) return true;
    return this.#live !== undefined && this.#options.storage.repair?.paceScrubbing === undefined;
  }

  async #scrubChunk(): Promise<boolean> {
    const { context } = this.#options;
    if (!context.running || this.#live === undefined) return true;
    if (this.#live.isDamaged) this.#schedule(0);
    return this.#live.scrubChunk().catch((error: unknown) => {
      // The next pass tries again.
      if (!(error instanceof StorageError)) context.fail(`node ${context.id} stopped while it checked its data`, error);
      return true;
    });
  }

  #schedule(ms: number): void {
    if (this.#stopping.signal.aborted) return;
    this.#cancelStep();
    this.#cancelStep = this.#options.runtime.after(ms, () => this.#step());
  }

  #step(): void {
    const { context, storage } = this.#options;
    if (this.#needsSteps) this.#schedule(STEP_MS);
    if (!context.running) return;
    const fail = (error: unknown) => context.fail(`node ${context.id} stopped while it checked its data`, error);
    storage.repair?.committed(context.core.commit);
    this.comparison?.step().catch(fail);
    if (this.#isStepping || this.#live === undefined) return;
    this.#isStepping = true;
    this.#live
      .step()
      .catch(fail)
      .finally(() => {
        this.#isStepping = false;
      });
  }

  /**
   * @param timeouts in election timeouts
   * @throws {StoppedError}
   */
  #sleep(timeouts: number): Promise<void> {
    const { context, runtime } = this.#options;
    return new Promise((resolve, reject) => {
      const wake = () => {
        cancel();
        this.#sleepers.delete(wake);
        if (this.#stopping.signal.aborted) reject(new StoppedError("the node was stopped before it was repaired"));
        else resolve();
      };
      const cancel = runtime.after(timeouts * context.core.plan.electionTimeout, wake);
      this.#sleepers.add(wake);
      if (this.#stopping.signal.aborted) wake();
    });
  }

  #notice(kind: NodeNotice["kind"], message: string): void {
    if (this.#stopping.signal.aborted) return;
    if (kind === "damage-found") this.#damageFound++;
    if (kind === "repaired") this.#repairs++;
    this.#hasLostEntries = kind === "entries-lost";
    this.#options.context.notice({ kind, message });
  }
}
