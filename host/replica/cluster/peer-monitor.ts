/**
 * Members tell each other about their programs: at their start, with each new leader, and then once in an election timeout. The exchange also
 * carries their clocks and their recent outcomes.
 */

import { sleep } from "../../base/runtime.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import { serve } from "../../member/context.js";
import type { ResyncOrder } from "../../member/directory/record.js";
import type { Facts } from "../../member/directory/replica-record.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, RequestKind } from "../../transport/requests/peer-requests.js";
import type { ProgramContext } from "../context.js";
import type { CodeStatus, EditDetector, OutcomeRange } from "../divergence/edit-detector.js";
import type { BundleState } from "../state/bundles.js";
import type { MachineVersion } from "../state/versions.js";
import type { ClusterClock } from "./cluster-clock.js";
import type { MemberPlatform } from "./platforms.js";

/** One poll for the status, and one for each of the two laps that the journal may span. */
const MAX_POLLS = 3;

/** A member of 0.2.0 tells only its release. */
export interface ProgramStatus {
  readonly release: MachineVersion;
  readonly code?: CodeStatus;
  /** See `Interpreter.resumedAt`. */
  readonly resumedAt?: number;
  /** Its state has at least the entries up to here. */
  readonly stateIndex?: number;
  readonly failedActivations?: Facts["failedActivations"];
  readonly skipped?: Facts["skipped"];
  /** Its store was there before the cluster. */
  readonly hasFirstState?: boolean;
  /** Its last rehearsal has failed, and the next is not due yet. */
  readonly cannotMigrate?: boolean;
  /** Whether the bundle of its release may be activated. */
  readonly bundleState?: BundleState | undefined;
  /** Its outcomes up to here are those of the deployed program, and not of a `previous`. Infinite while it runs the active version as its own. */
  readonly deployedUpTo?: number;
  /** It has run a wrong `previous`, and is not healed yet. */
  readonly hasWrongState?: boolean;
  /** It knows of members that differ in an outcome or in their states. */
  readonly seesDifference?: boolean;
  readonly platform?: MemberPlatform | undefined;
  /** The latest order that it knows. Releases before 0.6.0 follow none. */
  readonly resync?: ResyncOrder;
  /** Its state is of the active version, and follows the log. */
  readonly canSendState?: boolean;
}

interface Request {
  readonly status: ProgramStatus;
  readonly range: OutcomeRange | undefined;
  /** The first entry that the sender has never applied. */
  readonly next: number;
}

interface Response {
  readonly status: ProgramStatus;
  readonly time?: number;
  readonly slots?: Uint8Array | undefined;
  readonly lent?: Uint8Array | undefined;
}

export interface PeerMonitorOptions {
  readonly clock: ClusterClock;
  readonly edits: EditDetector;
  ownStatus(): ProgramStatus;
  onStatus(peer: NodeId, status: ProgramStatus): void;
  /** Asks a member of 0.2.0. */
  versionOf(peer: NodeId): Promise<MachineVersion | undefined>;
}

export class PeerMonitor {
  readonly #context: ProgramContext;
  readonly #options: PeerMonitorOptions;
  readonly #statuses = new Map<NodeId, ProgramStatus>();
  #waiting: (() => void)[] = [];
  #lastRound = Number.NEGATIVE_INFINITY;

  constructor(context: ProgramContext, options: PeerMonitorOptions) {
    this.#context = context;
    this.#options = options;
    serve<Request, Response>(context, RequestKind.PROGRAM, async ({ next, range, status }, from) => {
      const isNew = !this.#statuses.has(from);
      this.#learn(from, status);
      if (isNew) void this.poll(from);
      const slots = range && options.edits.respond(range);
      return { status: options.ownStatus(), time: context.runtime.timeOfDay(), slots, lent: options.edits.lend(next) };
    });
  }

  /** The latest status of each member, this one included; undefined if the member does not respond. */
  statuses(): [NodeId, ProgramStatus | undefined][] {
    const { id, peers } = this.#context;
    return [id, ...peers()].map((each) => [each, each === id ? this.#options.ownStatus() : this.#statuses.get(each)]);
  }

  /** Repeats rounds until the replica stops. */
  async run(afterRound: () => void): Promise<void> {
    const { electionTimeout, runtime, signal } = this.#context;
    while (!signal.aborted) {
      await this.round();
      if (!signal.aborted) afterRound();
      await sleep(runtime, electionTimeout, signal);
      this.#wake();
    }
  }

  async round(): Promise<void> {
    this.#lastRound = this.#context.runtime.now();
    await Promise.all(this.#context.peers().map((peer) => this.poll(peer)));
  }

  /** Compares all outcomes so far with those of the peers that respond. A poll first has to learn how far the peer is. */
  async compareAll(): Promise<void> {
    const compare = async (peer: NodeId) => {
      for (let polls = 0; polls < MAX_POLLS; polls++) {
        const status = await this.poll(peer);
        if (this.#options.edits.nextRange(peer, status?.code) === undefined) return;
      }
    };
    await Promise.all(this.#context.peers().map(compare));
  }

  /** Begins a round, unless one has just begun. */
  hurry(): void {
    const { heartbeat, runtime } = this.#context;
    if (runtime.now() - this.#lastRound >= heartbeat) void this.round();
  }

  /** Resolves when a status arrives, and before each regular round. */
  news(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  async poll(peer: NodeId): Promise<ProgramStatus | undefined> {
    const { clock, edits, ownStatus } = this.#options;
    const before = this.#statuses.get(peer);
    const range = edits.nextRange(peer, before?.code);
    const { index, journal, resumedAt } = this.#context.interpreter;
    const next = Math.max(index, journal.last, resumedAt) + 1;
    const response = await this.#ask(peer, { status: ownStatus(), range, next });
    if (response === undefined) {
      if (this.#statuses.get(peer) === before) this.#statuses.delete(peer);
      return undefined;
    }
    if (response.lent !== undefined) journal.borrow(next, response.lent);
    clock.sample(peer, response.time);
    this.#learn(peer, response.status);
    const { interpreter, machine } = this.#context;
    const isUpgraded = interpreter.versions.bundle === undefined && response.status.release.version > machine.version;
    if (range !== undefined) edits.compareOutcomes(peer, range, response.slots, isUpgraded);
    return response.status;
  }

  async #ask(peer: NodeId, request: Request): Promise<Response | undefined> {
    const { electionTimeout: timeout, node } = this.#context;
    try {
      return decodeData(
        await node.requests.request(peer, RequestKind.PROGRAM, encodeData(request), { timeout }),
      ) as Response;
    } catch (error) {
      if (!(error instanceof PeerRequestError) || error.reason !== "unsupported") return undefined;
      const release = await this.#options.versionOf(peer);
      return release && { status: { release } };
    }
  }

  #learn(peer: NodeId, status: ProgramStatus): void {
    this.#statuses.set(peer, status);
    this.#options.onStatus(peer, status);
    this.#options.edits.resumed(peer, status.resumedAt ?? 0);
    if (status.code !== undefined) this.#options.edits.compareSources(peer, status.code);
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
