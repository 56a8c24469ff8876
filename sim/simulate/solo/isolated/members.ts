/**
 * Repeats solo runs on members that each load the machine's file in a thread of their own, as real members do in their processes. A value
 * that a module keeps then fails by its effect.
 */

import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { describeError, reasonOf } from "../../../../host/base/fs-errors.js";
import { type Arguments, subjectOf } from "../../calls.js";
import { checkAgreement, runnerOf } from "../../checks/agreement.js";
import { findCause, placeOf } from "../../checks/cause.js";
import { noteWarning } from "../../checks/coverage.js";
import type { Finding } from "../../checks/finding.js";
import { noteRead } from "../../checks/unchecked-reads.js";
import { PROFILE_COUNT } from "../../environment/environment.js";
import type { Simulation } from "../../options.js";
import type { SoloResult } from "../run.js";
import type { SoloCall } from "../steps.js";
import type { MachineFile } from "./option.js";
import type { MemberReport, MemberTask } from "./task.js";

/** The id of the control member, which has the environment of member 1. */
const CONTROL = PROFILE_COUNT + 1;
/** After this many calls, only runs that read at a new place in the code are repeated on isolated members. */
const MAX_CALLS = { withReads: 30_000, withoutReads: 8000 };
/** The search hashes a state once in this many calls. Shrinking then finds the call that differs. */
const STATE_INTERVAL = 16;
/** The numbers of a failing run's last calls that shrinking tries. Each attempt starts two threads. */
const TAILS = [1, 2, 4, 16, Number.POSITIVE_INFINITY];
/** The number of runs that are also repeated by a member without a past. */
const RESTARTS = 2;

interface Run {
  readonly seed: number;
  /** The run's calls, each with its arguments as the schemas returned them. */
  readonly calls: readonly { readonly call: SoloCall; readonly given: Arguments }[];
}

export interface Disagreement {
  readonly seed: number;
  readonly calls: readonly SoloCall[];
  readonly finding: Finding;
}

export class IsolatedMembers {
  readonly #runs: Run[] = [];
  /** Whether a check is due. After the first one, only a read at a new place is worth more threads. */
  #isDue = true;
  #calls = 0;
  #places = 0;
  #withSnapshots = true;

  constructor(
    private readonly simulation: Simulation,
    private readonly file: MachineFile,
  ) {}

  /** Keeps a run for the next {@link check}, from its upgrade on. */
  add(seed: number, { taken }: SoloResult): void {
    const { coverage, machine } = this.simulation;
    const hasNewRead = coverage.reads.size > this.#places;
    const limit = coverage.reads.size > 0 ? MAX_CALLS.withReads : MAX_CALLS.withoutReads;
    if (!hasNewRead && (!this.#isDue || this.#calls >= limit)) return;
    const calls = taken.flatMap(({ code, given, step }) =>
      code !== machine || step === undefined || step.kind === "upgrade" ? [] : { call: step, given },
    );
    this.#isDue = true;
    this.#places = coverage.reads.size;
    this.#calls += calls.length;
    this.#runs.push({ seed, calls });
  }

  async check(): Promise<Disagreement | undefined> {
    if (!this.#isDue) return undefined;
    this.#calls = 0;
    this.#isDue = false;
    try {
      return await this.#compare(this.#runs.splice(0));
    } catch (error) {
      if (!this.file.isImplied) throw error;
      const text = `a value that a module keeps may go unseen, because ${reasonOf(error)}`;
      noteWarning(this.simulation.coverage, "unchecked-read", "isolation", text);
      return undefined;
    }
  }

  async #compare(runs: readonly Run[]): Promise<Disagreement | undefined> {
    const start = (member: number) => this.#start(member, runs, undefined, STATE_INTERVAL);
    const [first, ...others] = await Promise.all([start(1), start(2)]);
    // Without a read, one more member is enough.
    if (first.hasRead) others.push(await start(PROFILE_COUNT));
    for (const [at, other] of others.entries()) {
      const failing = upToDifference(runs, first, other);
      if (failing === undefined) continue;
      // Equal stores may differ in their bytes.
      if (first.hasCustomStore && this.#withSnapshots && upToDifference(runs, first, await start(CONTROL))) {
        this.#withSnapshots = false;
        return this.#compare(runs);
      }
      const shrunk = await this.#shrink(at + 2, failing);
      const { calls, seed } = shrunk.at(-1) as Run;
      return { seed, calls: calls.map(({ call }) => call), finding: await this.#explain(at + 2, shrunk) };
    }
    const afterRestart = first.hasCustomStore ? undefined : await this.#compareWithRestart(runs, first);
    if (afterRestart !== undefined) return afterRestart;
    // Only these members see the reads of a library that took a source when it loaded.
    const known = [...this.simulation.coverage.reads.keys()];
    for (const read of [first, ...others].flatMap(({ reads }) => reads))
      if (!known.some((place) => place.startsWith(`${read.caller} ${read.source} `))) noteRead(this.simulation, read);
    this.#places = this.simulation.coverage.reads.size;
    return undefined;
  }

  /** Repeats the last runs, each in a new thread. Members that have made the same calls would keep the same values. */
  async #compareWithRestart(runs: readonly Run[], first: MemberReport): Promise<Disagreement | undefined> {
    for (let at = Math.max(1, runs.length - RESTARTS); at < runs.length; at++) {
      const alone = runs.slice(at, at + 1);
      const restarted = await this.#start(1, alone, undefined, STATE_INTERVAL);
      const [run] = upToDifference(alone, { ...first, hashes: first.hashes.slice(at) }, restarted) ?? [];
      if (run === undefined) continue;
      const text =
        "these calls have another effect on a member that has just started, so a variable of the module keeps a value from earlier calls: move it into the state.";
      return { seed: run.seed, calls: run.calls.map(({ call }) => call), finding: { rule: "agreement", text } };
    }
    return undefined;
  }

  async #shrink(member: number, failing: readonly Run[]): Promise<readonly Run[]> {
    const { calls, seed } = failing.at(-1) as Run;
    for (const length of new Set(TAILS.map((tail) => Math.min(tail, calls.length)))) {
      const runs = [{ seed, calls: calls.slice(-length) }];
      const shrunk = upToDifference(runs, ...(await this.#startPair(member, runs)));
      if (shrunk !== undefined) return shrunk;
    }
    return failing;
  }

  async #explain(member: number, runs: readonly Run[]): Promise<Finding> {
    const call = runs.at(-1)?.calls.at(-1)?.call;
    const subject = call === undefined ? "initial()" : subjectOf(call);
    const on = (id: number, { last }: MemberReport) => ({
      ...last,
      code: this.simulation.machine,
      runner: runnerOf(id),
    });
    const disagreement = (first: MemberReport, other: MemberReport) =>
      checkAgreement(subject, on(1, first), on(member, other));
    const [first, other] = await this.#startPair(member, runs, "all");
    const finding = disagreement(first, other);
    if (finding === undefined)
      return {
        rule: "agreement",
        text: `members differ in ${subject}, but not each time: a module may keep a value from the time when it loads.`,
      };
    return findCause(this.simulation, finding, async ({ varies }) => {
      const varied = [...first.reads, ...other.reads].filter((read) => varies?.(read)).map(placeOf);
      return { finding: disagreement(first, await this.#start(member, runs, varied)) };
    });
  }

  #startPair(member: number, runs: readonly Run[], varied?: "all"): Promise<[MemberReport, MemberReport]> {
    return Promise.all([this.#start(1, runs, varied), this.#start(member, runs, varied)]);
  }

  async #start(
    member: number,
    runs: readonly Run[],
    varied?: MemberTask["varied"],
    stateInterval = 1,
  ): Promise<MemberReport> {
    const { alike, machine } = this.simulation;
    const isolatedMember: MemberTask = {
      machineFile: this.file.url,
      name: machine.name,
      version: machine.version,
      alike,
      member,
      runs: runs.map(({ calls }) => calls.map(({ call, given }) => ({ ...call, ...given, recipe: undefined }))),
      withSnapshots: this.#withSnapshots,
      stateInterval,
      varied,
    };
    const worker = new Worker(new URL("./worker.js", import.meta.url), { workerData: { isolatedMember } });
    try {
      return await new Promise((resolve, reject) => {
        worker
          .on("message", resolve)
          .on("error", reject)
          .on("exit", () => reject(new Error("it ends the thread")));
      });
    } catch (error) {
      throw new Error(`${fileURLToPath(this.file.url)} fails in a worker thread: ${describeError(error)}`, {
        cause: error,
      });
    } finally {
      // The module may have left a timer.
      await worker.terminate();
    }
  }
}

/** The runs, up to the first call after which two members differ. */
function upToDifference(runs: readonly Run[], one: MemberReport, other: MemberReport): Run[] | undefined {
  for (const [at, { calls, seed }] of runs.entries()) {
    const count = one.hashes[at]?.findIndex((hash, step) => hash !== other.hashes[at]?.[step]) ?? -1;
    if (count >= 0) return [...runs.slice(0, at), { seed, calls: calls.slice(0, count) }];
  }
  return undefined;
}
