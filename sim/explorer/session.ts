/**
 * The branches that a page has open: the first run, and its forks. An action at the end of a branch continues it. An
 * earlier action begins a new branch.
 */

import type { SimNode } from "../core-world/sim-node.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { CHANGED } from "../trace/json-lines.js";
import type { Trace } from "../trace/trace.js";
import { type Action, remarkOn, stepsOf } from "./actions.js";
import { Branch } from "./branch.js";
import { Moment } from "./history.js";
import { nextChange } from "./operator.js";
import { type Preset, settingsOf } from "./scenario/preset.js";
import type { Scenario, ScenarioStep } from "./scenario/scenario.js";
import { Scheduler } from "./scenario/scheduler.js";
import { runSeed, type Seed } from "./seed.js";
import { Director, type Outline, type Situation } from "./situations/director.js";

/** The maximum number of steps for one frame, so that a long pause of the page does not end in a long wait. */
const MAX_STEPS_PER_LOOK = 2000;
/** The maximum number of steps in a run. Each takes some hundred bytes of memory. */
export const MAX_STEPS = 1_000_000;

/** How long to wait for a leader's election, in simulated ms. */
const LONGEST_ELECTION = 120_000;

/** Whether a node knows a leader, and that its first entry is committed. */
function isSettled({ core: { state } }: SimNode): boolean {
  return state.leader !== 0 && state.commit > 0;
}

/** A run, and where it comes from. */
export interface BranchEntry {
  readonly branch: Branch;
  /** The action with which the branch forked from another one. */
  readonly name: string;
  /** The branch that it forked from, and the position; null for the first one. */
  readonly from: { readonly branch: number; readonly position: number } | null;
  /** The user's actions from the very beginning; null if the branch began as a trace. */
  readonly deeds: ScenarioStep[] | null;
  /** The outline of the situation, if the branch is one from the guide to Raft. */
  readonly outline?: Outline;
}

export class Session {
  /** The branches of the run that was opened last. */
  readonly branches: BranchEntry[] = [];
  /** How many runs were opened. */
  runs = 0;
  #preset: Preset = { nodes: 1, seed: 0 };

  constructor(readonly core: CoreUnderTest) {}

  /** Begins anew with a cluster that a person steers. */
  begin(preset: Preset): void {
    this.#enter(steered(this.core, preset), preset);
  }

  /** Begins anew with a trace, checked to its end. */
  open(trace: Trace): void {
    expectLength(trace.steps.length);
    const branch = filled(Branch.begin(this.core, trace.settings), (begun) => {
      for (const [i, step] of trace.steps.entries()) {
        if (!begun.take(step) && trace.exact && trace.core === this.core.sha256) {
          throw new Error(`line ${i + 2} of the trace makes no sense here: ${CHANGED}`);
        }
        if (begun.isOver) return;
      }
      checkEnd(begun);
    });
    this.#enter({ branch, name: "Trace", from: null, deeds: null });
  }

  /** Begins anew with the run of a seed. */
  simulate(seed: Seed): void {
    expectLength(seed.steps);
    const branch = filled(runSeed(this.core, seed), checkEnd);
    this.#enter({ branch, name: `Seed ${seed.seed}`, from: null, deeds: null });
  }

  /** Begins anew with a situation of the guide to Raft, played to its end. */
  play({ beats, nodes, title }: Situation): void {
    const steps: Outline["steps"][number][] = [];
    const preset = { nodes, seed: 1 };
    const branch = filled(steered(this.core, preset).branch, (begun) => {
      const director = new Director(begun);
      for (const beat of beats) steps.push(director.play(beat));
    });
    this.#enter({ branch, name: "Situation", from: null, deeds: null, outline: { title, steps } }, preset);
  }

  /** Replays a scenario. */
  tell({ deeds, length, stage: preset }: Scenario): void {
    const entry = steered(this.core, preset);
    filled(entry.branch, (branch) => {
      const scheduler = new Scheduler(branch);
      for (const { action, after, at } of deeds) {
        scheduler.goTo(after);
        this.#do(entry, at, action);
      }
      scheduler.goTo(Math.min(length, MAX_STEPS));
    });
    this.#enter(entry, preset);
  }

  /** The scenario of a branch; null if it began as a trace. */
  scenarioOf(id: number): Scenario | null {
    const { deeds, branch } = this.entry(id);
    if (deeds === null) return null;
    const { length } = branch.history;
    return {
      core: this.core.sha256.slice(0, 16),
      stage: this.#preset,
      deeds,
      length,
      digest: branch.world.digest.hex(),
    };
  }

  entry(id: number): BranchEntry {
    const entry = this.branches[id];
    if (entry === undefined) throw new RangeError(`there is no branch ${id}`);
    return entry;
  }

  /**
   * Lets time pass at the end of a branch, up to a tick.
   * @returns false if more was due than one frame may take
   */
  run(id: number, tick: number): boolean {
    const { branch } = this.entry(id);
    const { history } = branch;
    branch.steer();
    if (history.length >= MAX_STEPS) return true;
    const lag = history.moment(history.length, Moment.TICK) - history.moment(history.length, Moment.ELAPSED);
    return new Scheduler(branch).run(tick - lag, MAX_STEPS_PER_LOOK);
  }

  /** Lets the first branch go on until there is a leader that all nodes know. */
  lead(): void {
    const { branch } = this.entry(0);
    const scheduler = new Scheduler(branch);
    const isLed = () =>
      branch.world.nodes.every((node) => !node.isUp || node.core.state.members === 0 || isSettled(node));
    while (!isLed() && scheduler.now < LONGEST_ELECTION && scheduler.step());
  }

  /** Lets the next thing happen at the end of a branch. */
  step(id: number): void {
    const { branch } = this.entry(id);
    branch.steer();
    new Scheduler(branch).step();
  }

  /**
   * Takes an action at a position and a tick of a branch, in a new branch unless that is its end. Returns the branch,
   * or null if the action does not apply there.
   */
  act(id: number, position: number, tick: number, action: Action): number | null {
    const entry = this.entry(id);
    const { history } = entry.branch;
    const isEnd = position >= history.length && !entry.branch.isOver;
    const target = isEnd ? entry : this.#fork(id, position, action);
    const begun = target.branch.history;
    const late = Math.floor(tick) - begun.moment(begun.length, Moment.TICK);
    const isDone = this.#do(target, begun.moment(begun.length, Moment.ELAPSED) + Math.max(0, late), action);
    if (isEnd) return isDone ? id : null;
    if (isDone) return this.branches.push(target) - 1;
    target.branch.close();
    return null;
  }

  close(): void {
    for (const { branch } of this.branches) branch.close();
    this.branches.length = 0;
  }

  /** Replaces the open run with a new one. The old one is closed only now, so a failure to open loses nothing. */
  #enter(first: BranchEntry, preset: Preset = { nodes: 1, seed: 0 }): void {
    this.close();
    this.branches.push(first);
    this.#preset = preset;
    this.runs++;
  }

  /** Takes an action once the world's time has reached `at`. */
  #do({ deeds, branch }: BranchEntry, at: number, action: Action): boolean {
    branch.steer();
    const after = branch.history.length;
    new Scheduler(branch).pass(at);
    let isDone = false;
    if (action.do === "pause") {
      branch.pause(action.node, action.on);
      isDone = branch.do({ do: "FLUSH", node: action.node });
    } else if (action.do === "recover") {
      branch.recover();
      isDone = true;
    } else if (action.do === "members") {
      const step = nextChange(branch.world, action);
      isDone = step === "later" || (step !== null && branch.do(step));
      // Afterwards, so that a branch that begins before it knows nothing of it.
      branch.want(action);
    } else {
      for (const step of stepsOf(branch, action)) isDone = branch.do(step) || isDone;
    }
    const remark = remarkOn(action);
    if (isDone && remark !== undefined && !branch.isOver) branch.history.remarks.set(branch.history.length, remark);
    // An action without effect counts too, because time may have passed for it.
    deeds?.push({ after, upTo: branch.history.length, at, action });
    return isDone;
  }

  #fork(id: number, position: number, action: Action): BranchEntry {
    const { deeds, branch } = this.entry(id);
    const at = branch.isOver ? Math.min(position, branch.history.length - 1) : position;
    const isWithin = deeds?.some(({ after, upTo }) => after < at && at < upTo) ?? true;
    const before = isWithin ? null : (deeds?.filter(({ upTo }) => upTo <= at) ?? null);
    return { branch: branch.fork(at), name: nameOf(action), from: { branch: id, position: at }, deeds: before };
  }
}

function nameOf(action: Action): string {
  const what = action.do.charAt(0).toUpperCase() + action.do.slice(1);
  if ("node" in action) return `${what} ${action.node}`;
  return "from" in action ? `${what} ${action.from}–${action.to}` : what;
}

/** A run that a person steers, before anything happens. */
function steered(core: CoreUnderTest, preset: Preset): BranchEntry {
  const branch = Branch.begin(core, settingsOf(preset));
  branch.history.steeredFrom = 0;
  return { branch, name: "Beginning", from: null, deeds: [] };
}

/** Runs `fill` on a branch, and releases the branch's memory if that throws. */
function filled(branch: Branch, fill: (branch: Branch) => void): Branch {
  try {
    fill(branch);
    return branch;
  } catch (error) {
    branch.close();
    throw error;
  }
}

function expectLength(steps: number): void {
  if (steps <= MAX_STEPS) return;
  const [has, max] = [steps, MAX_STEPS].map((count) => count.toLocaleString("en"));
  throw new Error(`the run has ${has} steps, and this page shows up to ${max}`);
}

/** The final checks of a run: the cluster's recovery, if requested, and the clients' responses. */
function checkEnd(branch: Branch): void {
  if (branch.settings.liveness) branch.recover();
  else branch.checkResponses();
}
