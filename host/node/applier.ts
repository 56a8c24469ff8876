/**
 * Applies committed commands to the state machine. If one takes long, what the core emits meanwhile waits behind it: further commands, and
 * reads that must see them. The core counts those commands as applied. They also wait while the machine has no state, because it loads a snapshot.
 */

import type { TimeSlicer } from "../base/time-slicer.js";
import type { AppliesInSteps, EntryPosition, StateMachine } from "../traits/machine.js";

/** The limit for waiting commands, in bytes. Beyond it, the machine catches up without pausing for other work. */
const MAX_WAITING_BYTES = 64 << 20;

export interface ApplierOptions<Result> {
  readonly machine: StateMachine<Result> & Partial<AppliesInSteps<Result>>;
  readonly slicer: TimeSlicer;
  /** Resolves in a later tick. */
  readonly nextTick: () => Promise<void>;
  /** Whether the node runs. */
  readonly running: () => boolean;
  /** Called just before the machine gets the command at this position. */
  readonly onApplying?: (position: EntryPosition) => void;
  readonly onApplied: (position: EntryPosition, result: Result) => void;
  /** Called when no command or read waits any more. */
  readonly onCaughtUp: () => void;
  /** Called when the machine throws an error in a later tick. */
  readonly onFailure: (error: unknown) => void;
}

type Waiting =
  | { readonly command: Uint8Array; readonly position: EntryPosition }
  | { readonly command?: undefined; readonly run: () => void };

export class Applier<Result> {
  readonly #options: ApplierOptions<Result>;
  /** The position of the command that the machine has begun and not completed. */
  #current: EntryPosition | undefined;
  /** The commands and reads that wait, from `#next` on, in the order in which the core emitted them. */
  #waiting: Waiting[] = [];
  #next = 0;
  #waitingBytes = 0;
  #continues = false;
  /** While the machine has no state: the last entry that it had applied. */
  #vacatedAt: number | undefined;
  /** The machine has the commands up to here from a snapshot, or is about to. The core may still emit them. */
  #covered = 0;

  constructor(options: ApplierOptions<Result>) {
    this.#options = options;
  }

  /** Whether the machine has yet to apply what the core counts as applied. */
  get isBehind(): boolean {
    return this.#hasWork() || this.#vacatedAt !== undefined;
  }

  #hasWork(): boolean {
    return this.#vacatedAt === undefined && (this.#current !== undefined || this.#waiting.length > 0);
  }

  #isCommandNext(): boolean {
    return this.#waiting[this.#next]?.command !== undefined;
  }

  /** Whether the machine's state is that after this entry of the core, and not an earlier or a later one. */
  isAt(applied: number): boolean {
    return !this.isBehind && applied >= this.#covered;
  }

  /** The last entry that the machine has applied, when the core counts those up to `applied`. */
  reached(applied: number): number {
    if (this.#vacatedAt !== undefined) return this.#vacatedAt;
    if (this.#current !== undefined) return this.#current.index - 1;
    for (let at = this.#next; at < this.#waiting.length; at++) {
      const waiting = this.#waiting[at];
      if (waiting?.command !== undefined) return waiting.position.index - 1;
    }
    return Math.max(applied, this.#covered);
  }

  /** @param command valid only during the call */
  apply(command: Uint8Array, position: EntryPosition): void {
    if (position.index <= this.#covered) return;
    if (!this.isBehind) {
      this.#apply(command, position);
      if (this.#current !== undefined && !this.#continues) void this.#continue();
      return;
    }
    this.#waiting.push({ command: new Uint8Array(command), position });
    this.#waitingBytes += command.length;
    if (this.#waitingBytes <= MAX_WAITING_BYTES) return;
    // This ends between two commands, for the readers that it has passed.
    while ((this.#waitingBytes > MAX_WAITING_BYTES || this.#current !== undefined) && this.#hasWork()) this.#step();
  }

  /** Runs something once the machine has applied all that the core has emitted so far. */
  after(run: () => void): void {
    if (this.isBehind) this.#waiting.push({ run });
    else run();
  }

  /** Drops the waiting commands, because a snapshot that contains them is about to replace the state. */
  replaced(): void {
    const waiting = this.#waiting.slice(this.#next);
    this.#covered = 0;
    this.#current = undefined;
    this.#forget();
    for (const one of waiting) if (one.command === undefined) one.run();
  }

  /**
   * Suspends applying, while the machine has no state. Reads and later commands wait until {@link resume}.
   * @param index the index of the snapshot that is being loaded
   * @param applied the last entry that the core counts as applied; below `index`
   */
  suspend(index: number, applied: number): void {
    const reads = this.#waiting.slice(this.#next).filter(({ command }) => command === undefined);
    this.#vacatedAt = this.reached(applied);
    this.#covered = index;
    this.#current = undefined;
    this.#forget();
    this.#waiting = reads;
  }

  /** Skips the commands up to this index, which a restarted core emits again although the machine has them. */
  skip(index: number): void {
    this.#covered = index;
  }

  /** Resumes applying, once the machine has the state of the snapshot. */
  resume(): void {
    this.#vacatedAt = undefined;
    if (!this.#continues) void this.#continue();
  }

  #apply(command: Uint8Array, position: EntryPosition): void {
    const { machine, onApplied } = this.#options;
    this.#options.onApplying?.(position);
    const result = machine.apply(command, position);
    if (machine.isBusy === true) this.#current = position;
    else onApplied(position, result);
  }

  async #continue(): Promise<void> {
    const { nextTick, onCaughtUp, onFailure, running, slicer } = this.#options;
    this.#continues = true;
    try {
      while (this.#hasWork()) {
        if (!slicer.hasTime()) await slicer.next();
        if (!running()) return;
        const isRead = this.#current === undefined && !this.#isCommandNext();
        if (this.#hasWork()) this.#step();
        // The reader continues only after its `await`, and must not find half a command.
        if (isRead && this.#isCommandNext()) await nextTick();
      }
      onCaughtUp();
    } catch (error) {
      onFailure(error);
    } finally {
      this.#continues = false;
    }
  }

  /** Applies waiting work for a short time. */
  #step(): void {
    const { machine, onApplied } = this.#options;
    const current = this.#current;
    if (current !== undefined) {
      const result = machine.proceed?.();
      if (machine.isBusy === true) return;
      this.#current = undefined;
      onApplied(current, result as Result);
      return;
    }
    const waiting = this.#waiting[this.#next++];
    if (this.#next >= this.#waiting.length) this.#forget();
    if (waiting?.command === undefined) {
      waiting?.run();
      return;
    }
    this.#waitingBytes = Math.max(0, this.#waitingBytes - waiting.command.length);
    this.#apply(waiting.command, waiting.position);
  }

  #forget(): void {
    this.#waiting = [];
    this.#next = 0;
    this.#waitingBytes = 0;
  }
}
