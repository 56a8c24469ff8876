/**
 * A branch of a run: a world and its history. A world cannot go back, so a fork is a new world that repeats the steps
 * up to the fork's position.
 */

import { InvariantViolation } from "../base/violation.js";
import { checkLinearizable } from "../checkers/linearizability/linearizability.js";
import { recover } from "../core-world/checks/liveness.js";
import { LINEARIZABILITY } from "../core-world/checks/verdict.js";
import type { OpenRun, Settings } from "../core-world/settings.js";
import type { Step, TraceStep } from "../core-world/step.js";
import type { World } from "../core-world/world.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { Replay } from "../trace/replay.js";
import type { History } from "./history.js";
import type { DesiredMembers } from "./operator.js";
import { Recorder } from "./recorder.js";

/** The rule that the core never traps on what comes from outside. */
const NO_TRAP = "the core never traps";

export class Branch {
  readonly #replay: Replay;
  readonly #recorder: Recorder;
  /** The number of client responses that were checked. */
  #checked = 0;

  private constructor(
    readonly core: CoreUnderTest,
    readonly settings: Settings,
    replay: Replay,
    recorder: Recorder,
  ) {
    this.#replay = replay;
    this.#recorder = recorder;
  }

  /**
   * Begins a branch with the world of these settings, before anything happens.
   * @param run its world and clients, if they are there already
   */
  static begin(core: CoreUnderTest, settings: Settings, run?: OpenRun): Branch {
    const replay = new Replay({ settings }, core, run);
    return new Branch(core, settings, replay, new Recorder(replay.world));
  }

  get world(): World {
    return this.#replay.world;
  }
  get run() {
    return this.#replay.run;
  }
  get history(): History {
    return this.#recorder.history;
  }
  /** The nodes that are paused. */
  get paused(): ReadonlySet<number> {
    return this.#recorder.paused;
  }
  /** Whether a rule was broken: then nothing can follow. */
  get isOver(): boolean {
    return this.history.violation !== null;
  }

  /** Takes a step; false if it makes no sense now. A broken rule ends the run. */
  take(step: TraceStep): boolean {
    if (this.isOver) return false;
    return this.record(() => this.#replay.take(step)) ?? true;
  }

  /** Takes a step that is followed by a flush. If a client gets a response in it, all responses are checked. */
  do(step: Step): boolean {
    const isDone = this.take({ step, hold: false });
    this.checkResponses();
    return isDone;
  }

  /** Checks that the clients' history is linearizable. */
  checkResponses(): void {
    const { clients } = this.run;
    if (this.isOver || clients.answered === this.#checked) return;
    this.#checked = clients.answered;
    const result = checkLinearizable(clients.history());
    if (result.verdict !== "not linearizable") return;
    this.history.violation = { at: this.history.length, rule: LINEARIZABILITY, detail: result.explanation.text };
  }

  /** Ends all faults, and checks that the cluster recovers. */
  recover(): void {
    for (const node of this.paused) this.pause(node, false);
    if (!this.isOver) this.record(() => recover(this.run));
    this.checkResponses();
  }

  /** Acts in the world, and records the result. Undefined if a rule was broken. */
  record<Result>(act: () => Result): Result | undefined {
    try {
      const result = act();
      this.#recorder.settle();
      return result;
    } catch (error) {
      const broken = this.#brokenBy(error);
      this.#recorder.settle();
      this.history.violation = { at: this.history.length, ...broken };
      return undefined;
    }
  }

  /** Hands the branch over to the scheduler: from here on, the history shows the world's time. */
  steer(): void {
    this.history.steeredFrom = Math.min(this.history.steeredFrom, this.history.length);
  }

  /** Pauses or resumes a node, from the next step on. */
  pause(node: number, on: boolean): void {
    if (on) this.#recorder.paused.add(node);
    else this.#recorder.paused.delete(node);
  }

  /** Sets the desired members, or records a step towards them. */
  want(desired: DesiredMembers): void {
    this.history.desiredMembers.push({ since: this.history.length, desired });
  }

  /** A new branch that repeats this one up to a position. */
  fork(position: number): Branch {
    const { history } = this;
    const replay = new Replay({ settings: this.settings }, this.core);
    for (const step of history.steps.slice(0, position)) replay.take(step);
    const paused = history.pausedAt(position);
    return new Branch(this.core, this.settings, replay, new Recorder(replay.world, history.fork(position), paused));
  }

  /** Gives the world's memory back; the history stays. */
  close(): void {
    this.#recorder.close();
    this.world.close();
  }

  #brokenBy(error: unknown): { readonly rule: string; readonly detail: string } {
    if (error instanceof InvariantViolation) return { rule: error.rule, detail: error.detail };
    if (error instanceof WebAssembly.RuntimeError) return { rule: NO_TRAP, detail: error.message };
    throw error;
  }
}
