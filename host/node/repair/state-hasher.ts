/**
 * Hashes this node's state as of one index, for a comparison (state-comparison.ts).
 *
 *   state     the hasher                                     next
 *   idle      has no request                                 waiting
 *   waiting   waits until the machine has applied the index  hashing; idle, if it gives up
 *   hashing   reads the state, and declines other requests   idle
 */

import { invariant } from "../../base/invariant.js";
import { createSha256 } from "../../base/system.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import type { NodeContext } from "../context.js";
import type { Runtime } from "../runtime.js";

/** The state as of one moment, in pieces. If reading it fails, the node abstains from that round. */
export type State = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

export interface StateHasherOptions {
  readonly context: NodeContext;
  readonly runtime: Runtime;
  readonly slicer: TimeSlicer;
  readonly state: () => State;
  /** Whether the machine's state is exactly that after the core's last applied entry. */
  readonly isSettled: () => boolean;
}

type Work =
  | { readonly state: "idle" | "hashing" }
  /** Without a state, `end` gives the request up. */
  | { readonly state: "waiting"; readonly index: number; end(found?: State): void };

export class StateHasher {
  /** The size of the state, and the ms that its last hash took. */
  bytes = 0;
  cost = 0;
  #work: Work = { state: "idle" };
  /** The state includes the commands up to this index, at least in part. */
  #begun = 0;

  constructor(private readonly options: StateHasherOptions) {}

  /** The hash of the state at an index; undefined if the node is past it, or does not reach it within `timeout` ms. */
  async hashAt(index: number, timeout: number, prefix: string): Promise<string | undefined> {
    const { context, runtime } = this.options;
    if (this.#work.state === "hashing" || Math.max(this.#begun, context.core.snapshotIndex) > index) return undefined;
    this.giveUp();
    return new Promise((resolve) => {
      const end = (found?: State) => {
        cancel();
        this.#work = { state: "idle" };
        resolve(found && this.#hash(found, prefix));
      };
      const cancel = runtime.after(timeout, end);
      this.#work = { state: "waiting", index, end };
      this.settle();
    });
  }

  /**
   * Call this before the machine applies the command at `index`, so that a waiting request can read the state first.
   */
  applying(index: number): void {
    if (this.#work.state === "waiting" && index > this.#work.index) this.#work.end(this.#readState());
    this.#begun = index;
  }

  /** Call this when a snapshot replaces the state up to `index`. */
  covered(index: number): void {
    this.giveUp();
    this.#begun = index;
  }

  /** Reads the state for a waiting request once its index is applied. Call this after each flush. */
  settle(): void {
    const { context, isSettled } = this.options;
    if (this.#work.state !== "waiting") return;
    if (context.core.applied >= this.#work.index && isSettled()) this.#work.end(this.#readState());
  }

  giveUp(): void {
    if (this.#work.state === "waiting") this.#work.end();
  }

  /** Takes the first piece during the call, because a generator may copy the state only then. */
  async #hash(state: State, prefix: string): Promise<string | undefined> {
    const { context, slicer } = this.options;
    invariant(this.#work.state === "idle", "one state is hashed at a time");
    this.#work = { state: "hashing" };
    try {
      const hash = createSha256();
      let bytes = 0;
      const begun = context.now();
      for await (const piece of state) {
        hash.update(piece);
        bytes += piece.length;
        if (!slicer.hasTime()) await slicer.next();
        if (!context.running) return undefined;
      }
      this.bytes = bytes;
      this.cost = context.now() - begun;
      return prefix + hash.digest().join();
    } catch {
      return undefined;
    } finally {
      this.#work = { state: "idle" };
    }
  }

  #readState(): State | undefined {
    try {
      return this.options.state();
    } catch {
      return undefined;
    }
  }
}
