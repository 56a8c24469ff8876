/** The life of a group on one host: its states, and what each call does in each of them. */

import { invariant } from "../base/invariant.js";

type Call = "add" | "close" | "remove" | "recover";
/** A call that waits is decided again when the state has ended. Such calls keep their order. */
type Rule = "run" | "wait" | "refuse";

/** A group that the host has never seen is closed, and so is every group after a restart. */
const RULES = {
  closed: { add: "run", close: "run", remove: "run", recover: "run" },
  starting: { add: "refuse", close: "run", remove: "run", recover: "refuse" },
  running: { add: "refuse", close: "run", remove: "run", recover: "refuse" },
  failed: { add: "refuse", close: "run", remove: "run", recover: "refuse" },
  closing: { add: "wait", close: "wait", remove: "wait", recover: "wait" },
  removing: { add: "wait", close: "wait", remove: "wait", recover: "wait" },
  recovering: { add: "refuse", close: "wait", remove: "wait", recover: "refuse" },
} as const satisfies Record<string, Record<Call, Rule>>;

export type GroupState = keyof typeof RULES;

export class GroupStates {
  /** The states other than `closed`. */
  readonly #states = new Map<number, GroupState>();
  /** The ends of the states in which calls wait. They never reject. */
  readonly #ends = new Map<number, Promise<unknown>>();

  of(group: number): GroupState {
    return this.#states.get(group) ?? "closed";
  }

  /** Runs a call at once or later, or refuses it. */
  async admit<T>(call: Call, group: number, run: () => Promise<T>): Promise<T> {
    while (RULES[this.of(group)][call] === "wait") await this.#ends.get(group);
    const state = this.of(group);
    if (RULES[state][call] === "run") return run();
    if (state === "recovering") throw new RangeError(`group ${group} is being recovered: wait for that`);
    const stopped = state === "failed" ? ", which has stopped" : "";
    throw new RangeError(`group ${group} already has a node on this host${stopped}: close it first`);
  }

  /** Changes a group's state, unless a call has taken it out of the state `from` meanwhile. */
  move(group: number, from: GroupState, to: GroupState): void {
    if (this.of(group) !== from) return;
    if (to === "closed") this.#states.delete(group);
    else this.#states.set(group, to);
  }

  /** Keeps a group in a state until some work has ended. It is closed afterwards, also if the work fails. */
  during<T>(group: number, state: "closing" | "removing" | "recovering", work: () => Promise<T>): Promise<T> {
    invariant(!this.#ends.has(group), "only one call at a time changes a group");
    this.#states.set(group, state);
    const ended = work().finally(() => {
      this.#ends.delete(group);
      this.move(group, state, "closed");
    });
    this.#ends.set(
      group,
      ended.catch(() => undefined),
    );
    return ended;
  }

  /** Resolves when the work that has begun has ended. */
  async settled(): Promise<void> {
    await Promise.all(this.#ends.values());
  }
}
