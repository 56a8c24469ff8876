/** A wrapper around any state machine that reports each command and each snapshot to the cluster's applied log. */

import { createHash } from "node:crypto";
import { isBytes } from "../../../host/base/checks.js";
import type { AppliesInSteps, EntryPosition, StateMachine } from "../../../host/traits/machine.js";
import { drawPadding, withoutPadding } from "../kernel/renewals.js";
import type { Rng } from "../kernel/rng.js";
import type { AppliedLog } from "./applied-log.js";

export type CheckableMachine<Result> = Required<StateMachine<Result>> & Partial<AppliesInSteps<Result>>;

export class CheckedMachine<Result> implements StateMachine<Result>, AppliesInSteps<Result> {
  /** If set, each snapshot begins with a padding that is drawn from it. */
  padsWith: Rng | undefined;
  /** The possible indexes of the last command applied. After a restore, there may be several. */
  #behind: ReadonlySet<number> = new Set([0]);
  /** The command that is being applied, and is not complete yet. */
  #current: { readonly index: number; readonly isFirst: boolean } | undefined;
  #takes = false;

  constructor(
    protected readonly node: number,
    readonly inner: CheckableMachine<Result>,
    private readonly applications: AppliedLog,
    private readonly isAlive: () => boolean,
  ) {}

  /** An upper bound on the index of the last command applied. */
  get last(): number {
    return Math.max(...this.#behind);
  }

  apply(command: Uint8Array, position: EntryPosition): Result {
    const isFirst = this.isAlive() && this.applications.apply(this.node, position, this.#behind, command);
    this.#current = { index: position.index, isFirst };
    const result = this.inner.apply(command, position);
    if (!this.isBusy) this.#complete();
    return result;
  }

  get isBusy(): boolean {
    return this.inner.isBusy === true;
  }

  proceed(): Result | undefined {
    const result = this.inner.proceed?.();
    if (!this.isBusy) this.#complete();
    return result;
  }

  #complete(): void {
    if (this.#current === undefined) return;
    const { index, isFirst } = this.#current;
    this.#current = undefined;
    this.#behind = new Set([index]);
    if (this.isAlive()) this.changed(isFirst ? index : undefined);
  }

  /** Whether the node has just asked this machine for a snapshot. Reading it resets it, so ask once for each. */
  takes(): boolean {
    const takes = this.#takes;
    this.#takes = false;
    return takes;
  }

  snapshot(): Iterable<Uint8Array> {
    this.#takes = true;
    const state = this.inner.snapshot();
    const pieces = isBytes(state) ? [state] : [...state];
    if (this.padsWith !== undefined) pieces.unshift(drawPadding(this.padsWith));
    const hash = createHash("sha256");
    for (const piece of pieces) hash.update(piece);
    if (this.isAlive()) this.applications.saved(hash.digest("hex"), this.last);
    return pieces;
  }

  restore(snapshot: Uint8Array): void {
    const digest = createHash("sha256").update(snapshot).digest("hex");
    if (this.isAlive()) this.#behind = this.applications.restored(this.node, digest);
    this.inner.restore((this.padsWith && withoutPadding(snapshot)) ?? snapshot);
    this.changed();
  }

  /**
   * Called when a command is complete, or a snapshot is restored. Subclasses check the state here.
   * @param first the command's index, if this node is the first to apply it
   */
  protected changed(_first?: number): void {}
}
