/**
 * Scripts in real time: running nodes, real timers with jitter, a real transport, and over TCP also real files. A
 * wait has a limit far above the time that anything needs, against hanging: a busy machine must not make a script
 * fail.
 */

import type { MemberInfo } from "../../../host/index.js";
import { RaftError } from "../../../host/node/errors.js";
import { RealTimeCluster, type TransportName } from "../../../sim/real-time/index.js";
import {
  Driver,
  downView,
  type NodeView,
  newOffer,
  newRequest,
  type Offer,
  type ReadKind,
  type Request,
  type Settled,
} from "./driver.js";
import { describeResponse, type Reply, ScriptMachine } from "./machine.js";
import { membersOf, SCRIPT_CAPACITY, type Setting, strangersOf } from "./script.js";

/** The limit of a wait, in ms. */
const TIMEOUT = 20_000;
/** Time between two checks, in ms. */
const LOOK_INTERVAL = 2;

/** The core's names for what the host reports as errors. */
const STATUS_OF: Readonly<Record<string, string>> = {
  NotLeaderError: "NOT_LEADER",
  BusyError: "BUSY",
  NotReadyError: "NOT_READY",
  TooLargeError: "TOO_LARGE",
  TransferringError: "TRANSFERRING",
  ChangePendingError: "CHANGE_PENDING",
  NotCaughtUpError: "NOT_CAUGHT_UP",
  NoVoterError: "NO_VOTER",
  UnknownNodeError: "UNKNOWN_NODE",
  BadChangeError: "BAD_CHANGE",
  BadConfigurationError: "BAD_CONFIGURATION",
  TransferFailedError: "GIVEN_UP",
  StoppedError: "STOPPED",
};

export class RealTimeDriver extends Driver {
  readonly cluster: RealTimeCluster<Reply, ScriptMachine>;

  /** @param directory for the nodes' files; without one they use memory */
  constructor(transport: TransportName, setting: Setting, directory?: string) {
    super();
    this.cluster = new RealTimeCluster<Reply, ScriptMachine>({
      transport,
      members: membersOf(setting),
      strangers: strangersOf(setting).map(({ id }) => id),
      machine: () => new ScriptMachine(),
      capacity: { ...SCRIPT_CAPACITY, ...setting.capacity },
      timeout: TIMEOUT,
      node: { proposalTimeout: TIMEOUT, changeTimeout: TIMEOUT, transferTimeout: TIMEOUT },
      ...(directory === undefined ? {} : { directory }),
    });
  }

  get ids(): readonly number[] {
    return this.cluster.ids;
  }

  node(id: number): NodeView {
    const incarnation = this.cluster.get(id);
    if (incarnation === undefined) return downView(id);
    const { applied, changePending, commit, joint, lastIndex, leader, quiescent, role, snapshotIndex, term } =
      incarnation.node.status;
    return {
      id,
      isUp: true,
      leads: role === "LEADER",
      term,
      leader,
      commit,
      applied,
      last: lastIndex,
      snapshot: snapshotIndex,
      commands: incarnation.machine.commands,
      members: incarnation.node.members(),
      isJoint: joint,
      isChanging: changePending,
      isQuiescent: quiescent,
    };
  }

  mute(from: number, ...to: readonly number[]): void {
    for (const other of to) this.cluster.links.cut(from, other);
  }

  loseOneIn(messages: number): void {
    this.cluster.links.loss = 1 / messages;
  }

  protected healLinks(): void {
    this.cluster.links.loss = 0;
    this.cluster.heal();
  }

  protected crashOne(id: number): Promise<void> {
    return this.cluster.crash(id);
  }

  protected restartOne(id: number): Promise<void> {
    return this.cluster.restart(id);
  }

  offer(id: number, command: string | Uint8Array): Offer {
    const offer = newOffer(id, this.node(id).term);
    const bytes = typeof command === "string" ? new TextEncoder().encode(command) : command;
    this.#running(id)
      .propose(bytes)
      .then(
        (response) => {
          offer.state = "committed";
          offer.response = describeResponse(response);
        },
        (error: unknown) => {
          offer.why = statusOf(error);
          if (!(error instanceof RaftError)) throw error;
          offer.state = error.name === "LostError" ? "lost" : error.definite ? "refused" : "unknown";
        },
      );
    return offer;
  }

  ask(id: number, kind: ReadKind = "index"): Request {
    const { machine } = this.#incarnation(id);
    return this.#follow(id, this.#running(id).read(kind), () => [...machine.commands]);
  }

  reconfigure(id: number, members: readonly MemberInfo[]): Request {
    // Forced: otherwise the node first waits until a majority of the voters that remain has answered.
    return this.#follow(id, this.#running(id).reconfigure(this.cluster.named(members), { force: true }));
  }

  transfer(id: number, target = 0): Request {
    return this.#follow(id, this.#running(id).transfer(target));
  }

  pass(timeouts: number): Promise<void> {
    const { electionJitter, electionTimeout } = SCRIPT_CAPACITY;
    return new Promise((resolve) => setTimeout(resolve, timeouts * (electionTimeout + electionJitter)));
  }

  protected step(): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, LOOK_INTERVAL));
  }

  protected mark(): number {
    return performance.now();
  }

  protected isTooLong(_steps: number, mark: number): boolean {
    return performance.now() - mark > TIMEOUT;
  }

  protected async takeSnapshot(id: number): Promise<boolean> {
    const request = this.#follow(id, this.#running(id).snapshot());
    await this.until(`node ${id} takes a snapshot`, () => request.state !== "waiting");
    return request.state === "done";
  }

  /** Records the outcome of a promise. */
  #follow(id: number, promise: Promise<unknown>, seen: () => readonly string[] = () => []): Request {
    const request: Settled<Request> = newRequest(id, this.node(id).term);
    promise.then(
      () => {
        request.seen = seen();
        request.state = "done";
      },
      (error: unknown) => {
        if (!(error instanceof RaftError)) throw error;
        request.why = statusOf(error);
        request.state = "refused";
      },
    );
    return request;
  }

  #incarnation(id: number) {
    const incarnation = this.cluster.get(id);
    if (incarnation === undefined) throw new RangeError(`node ${id} is down`);
    return incarnation;
  }

  #running(id: number) {
    return this.#incarnation(id).node;
  }
}

function statusOf(error: unknown): string {
  return error instanceof Error ? (STATUS_OF[error.name] ?? error.name) : String(error);
}
