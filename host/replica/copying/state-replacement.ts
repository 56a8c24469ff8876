/**
 * The only part that replaces this member's state by a peer's. Its callers give the cause, and perhaps a source.
 *
 *   state     the member                                                       next
 *   idle      applies the log                                                  copying; saving, if only a snapshot is wanted
 *   copying   applies nothing, and waits for the whole state of a peer         saving; idle, if it gets none
 *   saving    applies the log, and takes a snapshot when that has caught up    idle; copying
 *
 * A state that is wrong must not return after a crash. So the writes come in this order:
 *
 *   1. the record, which says that the state is wrong, so that every start copies again
 *   2. the copy, and then the empty journal of outcomes
 *   3. a snapshot that replaces all older ones and the log, because a start may fall back on those
 *   4. the record without that fact, which is left to the caller
 */

import { invariant } from "../../base/invariant.js";
import { sleep, succeeds } from "../../base/runtime.js";
import { PREPARING } from "../../node/snapshot/progress.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import { recordCopiedStore } from "../cluster/store-position.js";
import type { ProgramContext } from "../context.js";
import { StateNeededError } from "../state/interpreter.js";
import { StateTransfer } from "./state-transfer.js";

type State = "idle" | "copying" | "saving";

const NEXT: Readonly<Record<State, readonly State[]>> = {
  idle: ["copying", "saving"],
  copying: ["saving", "idle"],
  saving: ["idle", "copying"],
};

/** The longest pause after a failed snapshot, in election timeouts. */
const MAX_BACKOFF = 16;
/** The longest pause after a failed background snapshot, in election timeouts. Each attempt may fill the disk again. */
const MAX_BACKGROUND_BACKOFF = 1024;

export interface WrongState {
  /** Why the state is wrong, as a clause that follows "because" in the notice. */
  readonly cause: string;
  /** The peer to copy. Without it, or once it has been removed from the cluster, any peer will do. */
  readonly source?: NodeId;
  /** Whether the copy is still wanted. The attempts end when this returns false. */
  isWanted?(): boolean;
  /** Whether the member keeps its state if no peer can send one. */
  isLastState(): boolean;
  /** Runs before each attempt to copy a state. */
  prepare?(): Promise<void>;
}

export class StateReplacement {
  /** Whether the next state that is loaded leaves the old SQLite file in place under another name. */
  keepsOldStore = false;
  readonly #transfer: StateTransfer;
  #state: State = "idle";
  /** A description of the copy that is in progress, for the operator. */
  #activity = "";
  /** The number of snapshots that are awaited. */
  #saves = 0;
  #backoff = 1;

  constructor(
    private readonly context: ProgramContext,
    monitor: PeerMonitor,
  ) {
    this.#transfer = new StateTransfer(context, monitor);
  }

  /** Why this member applies nothing; undefined unless it is copying. */
  get fault(): string | undefined {
    return this.#state === "copying" ? this.#activity : undefined;
  }

  get isIdle(): boolean {
    return this.#state === "idle";
  }

  open(): void {
    this.#transfer.open();
  }

  /** Runs just before the store is replaced. It may have been reopened for another bundle since the copy began. */
  async beforeRestore(index: number, version: number): Promise<void> {
    await recordCopiedStore(this.context, index, version);
    if (this.keepsOldStore) this.context.store.durability?.isolation?.keepAside();
    // A copy may need several attempts.
    this.keepsOldStore &&= this.#state === "copying";
  }

  /**
   * Replaces a state that cannot follow the log, and takes a snapshot later. Call it from the machine's queue.
   * @param index the copy must have this entry
   * @param cause undefined for a routine copy, which needs no notice
   * @returns false if no peer will ever have such a state, or the replica stops
   */
  async replace(index: number, cause?: string): Promise<boolean> {
    const isCopied = await this.#copying(cause, undefined, () => this.#transfer.receive(index));
    if (isCopied) void this.snapshotSoon();
    return isCopied;
  }

  /**
   * Replaces a wrong state by a peer's, once the caller's record is durable. Call it from the machine's queue, and
   * {@link dropOldState} outside of it.
   * @throws {StateNeededError} if the replica stops first
   */
  replaceWrong(wrong: WrongState): Promise<"copied" | "kept" | "unwanted"> {
    const { heartbeat, interpreter, node, peers, queue, record, runtime, signal } = this.context;
    const { journal } = interpreter;
    const { cause, source } = wrong;
    return this.#copying(cause, source, async () => {
      for (; wrong.isWanted?.() !== false; await sleep(runtime, heartbeat, signal)) {
        if (signal.aborted) throw new StateNeededError("the copy of a state is not complete", "start the member again");
        if (!(await succeeds(record.durable()))) continue;
        await wrong.prepare?.();
        // The source may be lost, and its removal may need this member to store entries.
        if ((node.report().snapshotActivity ?? PREPARING) !== PREPARING) await queue.admitSnapshot();
        const index = interpreter.reachedIndex;
        const hasSource = source !== undefined && peers().includes(source);
        const isCopied = await (hasSource
          ? this.#transfer.receiveOnce(source, index)
          : this.#transfer.receive(index, wrong.isWanted));
        // The source may have been removed during this attempt, and then the other peers have yet to be asked.
        if (!isCopied && (signal.aborted || hasSource || !wrong.isLastState())) continue;
        journal.clear();
        journal.flush();
        return isCopied ? "copied" : "kept";
      }
      return "unwanted";
    });
  }

  /**
   * Replaces all snapshots and the log by a new snapshot, so that a wrong state cannot return. After a failure it
   * pauses.
   * @returns the index of the snapshot; undefined if it has failed
   */
  async dropOldState(): Promise<number | undefined> {
    const { electionTimeout, node, runtime, signal } = this.context;
    const index = await this.#saving(async () => (await node.renewSnapshot()).index);
    if (index === undefined) await sleep(runtime, this.#backoff * electionTimeout, signal);
    this.#backoff = index === undefined ? Math.min(2 * this.#backoff, MAX_BACKOFF) : 1;
    return index;
  }

  /**
   * Takes a snapshot of a state that the log cannot rebuild. Resolves after the first attempt. If that fails, the node
   * emits a notice, and further attempts follow.
   * @param backoff the election timeouts until the next attempt
   */
  async snapshotSoon(backoff = 1): Promise<void> {
    const { electionTimeout, node, runtime, signal } = this.context;
    if ((await this.#saving(() => node.snapshot())) !== undefined || signal.aborted) return;
    const retry = () => this.snapshotSoon(Math.min(2 * backoff, MAX_BACKGROUND_BACKOFF));
    void sleep(runtime, backoff * electionTimeout, signal).then(retry);
  }

  async #copying<Result>(
    cause: string | undefined,
    source: NodeId | undefined,
    copy: () => Promise<Result>,
  ): Promise<Result> {
    const { id, interpreter, notice } = this.context;
    const peer = source === undefined ? "another member" : `member ${source}`;
    this.#enter("copying");
    this.keepsOldStore = cause !== undefined && interpreter.modifiedIndex > 0;
    this.#activity = `member ${id} is copying the state of ${peer}`;
    if (cause !== undefined)
      notice({ kind: "state-needed", message: `member ${id} takes the state of ${peer}, because ${cause}` });
    try {
      return await copy();
    } finally {
      this.keepsOldStore = false;
      this.#enter(this.#saves > 0 ? "saving" : "idle");
    }
  }

  /** Takes a snapshot once the log has reached the state's index. A copy may begin meanwhile. */
  async #saving<Result>(snapshot: () => Promise<Result>): Promise<Result | undefined> {
    const { heartbeat, interpreter, runtime, signal } = this.context;
    this.#saves++;
    if (this.#state === "idle") this.#enter("saving");
    while (interpreter.isAhead && !signal.aborted) await sleep(runtime, heartbeat, signal);
    const result = signal.aborted ? undefined : await snapshot().catch(() => undefined);
    this.#saves--;
    if (this.#state === "saving" && this.#saves === 0) this.#enter("idle");
    return result;
  }

  #enter(next: State): void {
    invariant(NEXT[this.#state].includes(next), `the replacement of a state goes from "${this.#state}" to "${next}"`);
    this.#state = next;
  }
}
