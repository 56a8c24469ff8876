/**
 * The harness for clusters in the test's process. It tracks the members, waits by a clock, and stops everything when
 * the test ends. A subclass says how one kind of member starts and stops.
 */

import { onTestFinished } from "vitest";
import type { Clock } from "./clocks.js";

export abstract class InProcessCluster<Member, C extends Clock = Clock> {
  /** The ids of the initial members. */
  readonly ids: number[];
  /** The members that were started, and not stopped by `stop`. */
  readonly running = new Map<number, Member>();
  /** The errors that stopped members. */
  readonly failures: Error[] = [];
  readonly #latest = new Map<number, Member>();

  constructor(
    size: number,
    protected readonly clock: C,
  ) {
    this.ids = Array.from({ length: size }, (_, i) => i + 1);
    onTestFinished(() => this.stopAll().finally(() => clock.close()));
  }

  /** The latest incarnation of a member, running or not. */
  member(id: number): Member {
    const member = this.#latest.get(id);
    if (member === undefined) throw new RangeError(`node ${id} was never started`);
    return member;
  }

  /** Stops those of these members that run. They may be started again. */
  async stop(...ids: readonly number[]): Promise<void> {
    const members = [...this.running].filter(([id]) => ids.includes(id));
    await this.settle(Promise.all(members.map(([id, member]) => this.stopMember(member, id))));
    for (const id of ids) this.running.delete(id);
  }

  stopAll(): Promise<void> {
    return this.stop(...this.running.keys());
  }

  sleep(ms: number): Promise<void> {
    return this.clock.sleep(ms);
  }

  /** Lets time pass until the probe returns something. */
  until<T>(probe: () => T | undefined | false): Promise<T> {
    return this.clock.until(probe, () => this.diagnostics());
  }

  /** Lets time pass until the promise settles. */
  settle<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settle(promise, () => this.diagnostics());
  }

  /** Records a new incarnation of a member. */
  protected started(id: number, member: Member): Member {
    this.running.set(id, member);
    this.#latest.set(id, member);
    return member;
  }

  /** Lines for the error of a wait that never ends. */
  protected diagnostics(): readonly unknown[] {
    return this.failures;
  }

  protected abstract stopMember(member: Member, id: number): Promise<unknown>;
}
