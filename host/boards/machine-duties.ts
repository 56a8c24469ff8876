/**
 * The work that a Node member does for its machine, as boards do in firmware/node/machine/. As the leader it stamps the time on
 * commands, runs timers, proposes the switch to the next machine, and makes sure that members
 * without the earlier machines get a snapshot. As any member it takes a snapshot after the switch.
 */

import { reasonOf } from "../base/fs-errors.js";
import { Append, Header, MessageKind } from "../core/abi.js";
import { BusyError } from "../node/errors.js";
import { isVoter } from "../node/membership/change-plan.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import type { Notice } from "../transport/notice.js";
import { messageKindOf } from "../transport/udp/identity.js";
import type { UdpTransport } from "../transport/udp/udp.js";
import { envelop, stamped } from "../wasm-machine/envelope.js";
import { CallCode, type WasmProgram } from "../wasm-machine/program.js";
import { type Applied, type BoardMachine, switchEntry } from "./board-machine.js";
import type { ClusterClock } from "./cluster-clock.js";

/** ms between two looks at the peers and the date, while a switch or a timer is ahead. */
const POLL_MS = 100;
/** ms between two rehearsals that fail. */
const REHEARSAL_INTERVAL_MS = 10_000;
/** Runs of timers without a pause after which that is reported. */
const OVERDUE_RUNS = 100;

export interface MachineDutiesOptions {
  readonly node: Pick<
    RaftNode<Applied>,
    "isLeader" | "members" | "propose" | "read" | "renewSnapshot" | "snapshot" | "status" | "withheld"
  >;
  readonly machine: BoardMachine;
  readonly clock: ClusterClock;
  readonly peers: Pick<UdpTransport, "greet" | "peerHasMachine">;
  /** The version of the machine that a peer runs, if it has shown one. */
  readonly versionOf: (peer: NodeId) => number | undefined;
  readonly onNotice: (notice: Notice) => void;
}

export class MachineDuties {
  readonly #options: MachineDutiesOptions;
  /** The last rehearsal that failed. */
  #failure: { readonly next: WasmProgram; readonly index: number; readonly at: number } | undefined;
  /** The term in which this leader has applied all entries of earlier leaders. */
  #readyTerm = 0;
  /** Whether a withheld entry is being dropped from the log. */
  #isDropping = false;
  /** Timers that have run since the last moment at which none was due. */
  #overdueRuns = 0;
  #proposals = 0;
  #timer: NodeJS.Timeout | undefined;
  #work: Promise<void> | undefined;

  constructor(options: MachineDutiesOptions) {
    this.#options = options;
  }

  /**
   * Proposes a command on this node, with the time.
   * @throws {BusyError} while the log comes to rest for the switch
   */
  async propose(entry: Uint8Array): Promise<Applied> {
    const { clock, machine, node } = this.#options;
    if (this.#isSwitchDue() || (machine.newest.isTyped && node.isLeader && !this.#isReady())) throw new BusyError();
    this.#proposals++;
    const { isTyped, readsDate } = machine.running;
    return node
      .propose(isTyped ? stamped(entry, clock.now(), readsDate && clock.isDate) : entry)
      .finally(() => this.#proposals--);
  }

  /** Looks for work that has become due. Call it after each change of the machine or the leader. */
  wake(): void {
    this.#options.clock.advance();
    // Not at once: the node may be in the middle of a step.
    queueMicrotask(() => this.#tick());
  }

  /** Whether a message's receiver may lack the machine for that part of the log: see firmware/node/machine/duties.c. */
  withholds(message: Uint8Array): boolean {
    const { machine, node, peers, versionOf } = this.#options;
    const { version } = machine.running.file;
    if (version === 1 || messageKindOf(message) !== MessageKind.APPEND) return false;
    const view = new DataView(message.buffer, message.byteOffset);
    const to = view.getUint32(Header.to, true);
    const previous = Number(view.getBigUint64(Header.size + Append.prevIndex, true));
    const hasEntries = view.getUint32(Header.size + Append.count, true) > 0;
    const mayLackMachine = previous === 0 ? hasEntries : (versionOf(to) ?? version) + 1 < version;
    if (!mayLackMachine || previous >= Math.max(machine.switchIndex, node.status.snapshotIndex)) return false;
    peers.greet(to);
    // Not at once: the node is in the middle of a step.
    queueMicrotask(() => void this.#dropWithheld(to, previous + 1));
    return true;
  }

  /**
   * Takes a snapshot if the switch to a new machine needs one. A later file lacks the code for the entries before the
   * switch, so they must not be replayed.
   */
  async snapshotAfterSwitch(): Promise<void> {
    if (this.#needsSnapshot()) await this.#options.node.snapshot();
  }

  #needsSnapshot(): boolean {
    const { running, snapshotIndex } = this.#options.node.status;
    return running && snapshotIndex < this.#options.machine.switchIndex;
  }

  #isReady(): boolean {
    return this.#readyTerm === this.#options.node.status.term;
  }

  #tickAfter(delay: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#tick(), delay).unref();
  }

  #tick(): void {
    const { clock, machine, node } = this.#options;
    if (this.#work !== undefined || !node.status.running) return;
    const resume = (delay: number) => {
      this.#work = undefined;
      this.#tickAfter(delay);
    };
    // A step fails when the leadership or the quorum is lost. The next tick decides anew.
    this.#work = this.#nextStep()?.then(
      () => resume(0),
      () => resume(POLL_MS),
    );
    const waits = node.isLeader && (machine.names.next !== undefined || Number.isFinite(machine.due));
    if (this.#work === undefined && waits) this.#tickAfter(Math.max(1, Math.min(POLL_MS, machine.due - clock.now())));
  }

  #nextStep(): Promise<void> | undefined {
    const { clock, machine, node } = this.#options;
    const { applied, lastIndex } = node.status;
    if (this.#needsSnapshot()) return this.snapshotAfterSwitch();
    if (!node.isLeader) return undefined;
    if (!this.#isReady()) return this.#catchUp();
    clock.settle();
    if (this.#isSwitchDue()) return applied === lastIndex && this.#proposals === 0 ? this.#switch(applied) : undefined;
    if (machine.due <= clock.now()) return this.#runTimer();
    this.#overdueRuns = 0;
    return undefined;
  }

  async #catchUp(): Promise<void> {
    const { term } = this.#options.node.status;
    await this.#options.node.read("index");
    this.#readyTerm = term;
  }

  #isSwitchDue(): boolean {
    const { machine, node, peers } = this.#options;
    const { next } = machine.names;
    if (next === undefined || !node.isLeader) return false;
    const { applied, id } = node.status;
    const failure = this.#failure?.next === machine.next ? this.#failure : undefined;
    if (failure && (applied === failure.index || performance.now() < failure.at + REHEARSAL_INTERVAL_MS)) return false;
    const awaited = node.members().filter((member) => member.id !== id && !peers.peerHasMachine(member.id, next));
    return awaited.every((member) => !isVoter(member) && this.#needsSwitchFirst(member.id));
  }

  /** Whether a learner needs the running file, which this member holds only inside the next one, and cannot pass on. */
  #needsSwitchFirst(learner: NodeId): boolean {
    const { machine, peers, versionOf } = this.#options;
    const { bytes, version } = machine.running.file;
    const isBehind = (versionOf(learner) ?? version) < version;
    return bytes === undefined && isBehind && !peers.peerHasMachine(learner, machine.names.name);
  }

  async #switch(applied: number): Promise<void> {
    const { machine, node, onNotice } = this.#options;
    const { next } = machine;
    if (next === undefined) return;
    let entry: Uint8Array;
    try {
      entry = machine.rehearse(applied + 1, next);
    } catch (error) {
      const message = `the migration fails, and the old machine stays: ${reasonOf(error)}`;
      if (this.#failure?.next !== next) onNotice({ kind: "machine", message });
      this.#failure = { next, index: applied, at: performance.now() };
      return;
    }
    await node.propose(entry);
  }

  /**
   * Removes a withheld entry from the core's window and from the log, so that the core sends a snapshot instead. This
   * is none of the steps above, because those wait for commits, and the majority may need this member. If it fails, the
   * core's next attempt to send the entry repeats it.
   */
  async #dropWithheld(member: NodeId, index: number): Promise<void> {
    const { machine, node } = this.#options;
    // A switch that is valid at no index does nothing.
    const padding = switchEntry(Number.MAX_SAFE_INTEGER, machine.running.sha256);
    if (!node.withheld(member, index, padding) || this.#isDropping) return;
    this.#isDropping = true;
    // After a restart, the log may still have entries that a snapshot covers.
    await node.renewSnapshot().catch(() => undefined);
    this.#isDropping = false;
  }

  async #runTimer(): Promise<void> {
    const { clock, machine, onNotice } = this.#options;
    if (++this.#overdueRuns === OVERDUE_RUNS) {
      const problem = `a timer is catching up on ${Math.floor((clock.now() - machine.due) / 1000)} s`;
      const hint = "set its next time to now() + period";
      onNotice({ kind: "machine", message: `${problem}, and later timers wait for it: ${hint}` });
    }
    const { code } = await this.propose(envelop(new Uint8Array(0)));
    if (code === CallCode.OK) return;
    const { message, reason = message } = machine.newest.errorOf(code);
    onNotice({ kind: "machine", message: `a timer's command: ${reason}` });
  }
}
