/**
 * The phases of a replica's state during its start. They follow each other in this order, once in each run:
 *
 *   opening     the node reads its disk, and the machine gets the snapshot, and the entries that a durable store holds already
 *   loaded      the state has everything that the disk gives it, and waits for a leader
 *   checking    the state has everything that was committed before this start, and the program is checked against it
 *   caught up   the checks have ended
 *
 * In the phases "opening" and "loaded", a restarted member is *replaying* until it is back where it had been. Its state
 * and its version are those of an earlier entry meanwhile, so nothing may act on them. See {@link isReplaying}.
 *
 * The member's admission to its cluster has phases of its own (member/lifecycle.ts).
 */

import { invariant } from "../../base/invariant.js";
import { sleep, succeeds } from "../../base/runtime.js";
import type { ClusterContext } from "../../member/context.js";
import type { ReplicaRecord } from "../../member/directory/replica-record.js";
import type { Interpreter } from "../state/interpreter.js";
import type { QueuedMachine } from "../state/queued-machine.js";

const PHASES = ["opening", "loaded", "checking", "caught up"] as const;
type Phase = (typeof PHASES)[number];

/** The longest pause between two attempts to reach the leader, in ms. */
const RETRY_MS = 20;

interface StartContext extends Pick<ClusterContext, "node" | "runtime" | "signal"> {
  readonly interpreter: Interpreter;
  readonly queue: QueuedMachine;
  readonly record: ReplicaRecord;
}

export class StartPhases {
  /** The last command that an earlier run has finished. If that run had a log, it counts as at least 1. */
  readonly #lastCommand: number;
  #phase: Phase = "opening";
  #logEnd: number | undefined;
  #onLoaded = () => {};
  readonly #loaded = new Promise<void>((resolve) => {
    this.#onLoaded = resolve;
  });
  #checks: Promise<void> | undefined;
  #catchingUp: Promise<void> | undefined;

  /** `check` does the work of the phase "checking". */
  constructor(
    private readonly context: StartContext,
    private readonly check: () => Promise<void>,
  ) {
    this.#lastCommand = Math.max(context.interpreter.journal.last, context.record.facts.hasLog ? 1 : 0);
  }

  /**
   * Whether this member has yet to apply a command or an activation again that it had reached before its restart.
   * Unlike the phase "checking", the end of the replay needs no new commit, which waiting peers could prevent.
   */
  get isReplaying(): boolean {
    const { interpreter, record } = this.context;
    const { failedActivations = {}, versionEntries = {} } = record.facts;
    const activations = Object.keys(versionEntries).filter((index) => !(index in failedActivations));
    const end = Math.max(this.#lastCommand, interpreter.storedIndex, ...activations.map(Number));
    return interpreter.completedIndex < end && !this.hasReached("checking");
  }

  /** Whether the replay has yet to bring commands into the machine's own state. A durable store has them already. */
  get lacksCommands(): boolean {
    const { interpreter, record } = this.context;
    // A member also acknowledges commands that it has never run, with the results in a state that it has copied.
    const end = Math.max(this.#lastCommand, record.facts.copiedIndex ?? 0);
    return interpreter.heldIndex < end && !this.hasReached("checking");
  }

  /** The end of the log that this run has found on the disk. It is 0 until the node has read its disk. */
  get logEnd(): number {
    return this.#logEnd ?? this.context.node.status.lastIndex;
  }

  hasReached(phase: Phase): boolean {
    return PHASES.indexOf(this.#phase) >= PHASES.indexOf(phase);
  }

  loaded(): void {
    // This fixes the value before a leader's entries arrive.
    this.#logEnd = this.logEnd;
    this.#enter("loaded");
    this.#onLoaded();
  }

  /** Starts catching up with the leader, unless that is done. Call this when the leader changes. */
  leaderChanged(): void {
    if (this.#phase !== "caught up") this.#catchingUp ??= this.#catchUp();
  }

  /**
   * Resolves when the state has everything that was committed before the call.
   * @throws {RaftError} if no leader confirms that
   */
  async sync(): Promise<void> {
    await this.#loaded;
    // A member that differs must check its bundle too, because that may be the fix.
    await this.context.node.catchUp();
    await this.context.queue.drained();
    if (this.#phase !== "loaded") return;
    this.#enter("checking");
    this.#checks = this.check().then(() => this.#enter("caught up"));
  }

  /** Like {@link sync}, and also waits for the checks. */
  async syncAndCheck(): Promise<void> {
    await this.sync();
    await this.#checks;
  }

  async #catchUp(): Promise<void> {
    const { node, runtime, signal } = this.context;
    await this.#loaded;
    for (let ms = 1; !signal.aborted && node.status.leader !== 0; ms = Math.min(2 * ms, RETRY_MS)) {
      if (this.#phase !== "loaded" || (await succeeds(this.sync()))) break;
      await sleep(runtime, ms, signal);
    }
    this.#catchingUp = undefined;
  }

  #enter(next: Phase): void {
    invariant(PHASES[PHASES.indexOf(this.#phase) + 1] === next, `the phase "${next}" follows "${this.#phase}"`);
    this.#phase = next;
  }
}
