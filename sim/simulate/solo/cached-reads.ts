/**
 * Checks a read whose value the module caches, as in `salt ??= Math.random()`. Simulated members share the module, so they would agree, and
 * its variables cannot be reset. But during the first read the cache is still empty. So a *trial* makes the same call inside that read, on
 * nested copies of the machine. As they return, each overwrites the cache, and a *round* of scripts runs with its value:
 *
 *   the call   reads ............................................................................ stores A
 *   copy 1           reads ...................................................... stores A, round
 *   copy 2                 reads ................................ stores C, round
 *   copy 3                       reads .......... stores B, round
 *   copy 4                       stores A, round
 *
 * The last round is the control. If it agrees with the first and another round does not, the value is the cause, and not the nesting.
 * The interrupted calls are not checked, because their code need not be reentrant. If the cache is marked as full before the read, no copy
 * gets there. A *blank* round then runs without the value. No trial can show that a value has no effect; see unchecked-reads.ts.
 */

import { checkCachedReads } from "../checks/cause.js";
import { adviceFor, isHarmless, isInLogger, nameOfRead, noteRead } from "../checks/unchecked-reads.js";
import { OTHER_MEMBERS, type Read } from "../environment/environment.js";
import { captureTrace, libraryOf, stackOf } from "../environment/frames.js";
import type { Simulation } from "../options.js";
import { type ReadWatcher, runSolo } from "./run.js";
import { ListedSteps } from "./sources.js";
import type { SoloCall } from "./steps.js";
import { isCustomStore, type Prefix, type PrefixListener, type Script, TrialCopies } from "./trial-copies.js";
import {
  checkBlank,
  checkConclusive,
  checkRounds,
  compare,
  type Observations,
  ROUNDS,
  type Round,
  type Trial,
  type Verdict,
} from "./trial-verdict.js";

/** The calls after the one that reads, because another command may use the value. */
const FURTHER_CALLS = 100;
/** A trial cannot be repeated to shrink it, so it also has short scripts. */
const SHORT_SCRIPTS = [1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 4, 8, 8, 16];
/** A stack trace takes longer than most commands. So many are taken for each caller, origin and position. */
const MAX_TRACES = 32;
/** Later reads of a call count as one position. */
const MAX_POSITION = 8;
/** A cache of a library reads these while it relinks its entries, and might not survive a reentrant call. */
const STOPWATCH = /^(performance\.now|process\.hrtime)/;

interface LoneRead {
  readonly name: string;
  readonly call: SoloCall | undefined;
  suspicion?: Verdict;
}

export class CachedReads implements ReadWatcher {
  readonly copies: TrialCopies;
  readonly #traces = new Map<string, number>();
  readonly #sites = new Set<string>();
  readonly #origins = new Set<string>();
  /** The origins that only one call has reached. A second call clears a suspicion, as with the log line of every hundredth. */
  readonly #loneReads = new Map<string, LoneRead>();
  readonly #trials: Trial[] = [];
  /** Reads that came after another member's value. Member 1 may never reach them, as with the log line of a slow call. */
  readonly #conditionalReads = new WeakSet<Read>();

  constructor(private readonly simulation: Simulation) {
    this.copies = new TrialCopies(simulation);
  }

  /** Since the last {@link check}. */
  get hasInterrupted(): boolean {
    return this.#trials.length > 0;
  }

  get siteCount(): number {
    return this.#sites.size;
  }

  /** A read that has happened only once so far, and that neither its trial nor isolated members could test. */
  suspicion(tested: ReadonlySet<string> | undefined): Verdict | undefined {
    return [...this.#loneReads.values()].find(({ name, suspicion }) => suspicion && !tested?.has(name))?.suspicion;
  }

  /** Runs a trial if the read is the first at its site. */
  readonly onRead: PrefixListener = (read, prefixOf) => {
    const lone = this.#loneReads.get(read.origin);
    if (lone !== undefined && lone.call !== prefixOf().calls.at(-1)) this.#loneReads.delete(read.origin);
    const place = `${read.caller} ${read.source} ${read.origin} ${Math.min(read.position, MAX_POSITION)}`;
    const traces = this.#traces.get(place) ?? 0;
    if (traces === MAX_TRACES) return undefined;
    this.#traces.set(place, traces + 1);
    const site = siteOf(read);
    if (this.#sites.has(site)) return undefined;
    this.#sites.add(site);
    const [name, prefix] = [nameOfRead(read), prefixOf()];
    if (!this.#origins.has(read.origin)) this.#loneReads.set(read.origin, { name, call: prefix.calls.at(-1) });
    this.#origins.add(read.origin);
    const { harmlessReads, machineFile } = this.simulation;
    // A setup that must run only once is left to isolated members.
    if (machineFile !== undefined && harmlessReads.includes(name)) return undefined;
    this.#trials.push(isSpared(read) ? { read, prefix, rounds: [] } : this.#try(read, prefix));
    return undefined;
  };

  /** Call it when the interrupted run has ended. */
  async check(): Promise<Verdict | undefined> {
    let verdict: Verdict | undefined;
    for (const trial of this.#trials) verdict ??= checkRounds(trial);
    for (const trial of this.#trials) verdict ??= await this.#checkByReplay(trial);
    this.#trials.length = 0;
    // The next run opens a full set.
    await this.copies.close();
    return verdict;
  }

  #try(read: Read, prefix: Prefix): Trial {
    const trial: Trial = { read, prefix, rounds: [] };
    const before = this.#trials.length;
    let scripts = scriptsOf(prefix);
    const nest = (round: number) => {
      const observations = this.#interrupt(trial, () => round > 0 && nest(round - 1), ROUNDS[round]);
      if (round === 0) {
        trial.first = this.#trials.length === before ? observations : undefined;
        // Members check a read that happens again.
        this.#interrupt(trial, () => (scripts = []));
      }
      if (round === trial.rounds.length) trial.rounds.push(this.#playRound(scripts));
    };
    nest(ROUNDS.length - 1);
    if (trial.rounds.length === 0 && !this.#conditionalReads.has(read)) trial.blank = this.#playRound(scripts);
    return trial;
  }

  #playRound(scripts: readonly Script[]): Round {
    return scripts.map((script) => this.copies.play(script, this.onRead));
  }

  /** Plays the prefix of a trial. If that reaches the read without waiting, it does some work there, and gets a member's value. */
  #interrupt({ prefix, read }: Trial, work: () => unknown, member?: number): Observations {
    let pending: typeof work | undefined = work;
    let isVaried = false;
    const observations = this.copies.play(prefix, (inner, prefixOf) => {
      if (isVaried) this.#conditionalReads.add(inner);
      const isInLastCall = inner.source === read.source && prefixOf().calls.at(-1) === prefix.calls.at(-1);
      if (!isInLastCall || siteOf(inner) !== siteOf(read)) return this.onRead(inner, prefixOf);
      pending?.();
      pending = undefined;
      isVaried = member !== undefined && member !== 1;
      return member;
    });
    pending = undefined;
    return observations;
  }

  async #checkByReplay(trial: Trial): Promise<Verdict | undefined> {
    const { prefix, read } = trial;
    const alone = { ...this.simulation, machine: prefix.code, invariants: [], sometimes: [] };
    const replay = await runSolo(alone, new ListedSteps(prefix.steps ?? prefix.calls), "traced");
    const last = replay.taken.at(-1);
    if (last === undefined) return undefined;
    if (last.effect.reads.some((again) => again.source === read.source && siteOf(again) === siteOf(read)))
      return (await this.#checkFirstValue(trial)) ?? this.#checkFirstCall(trial);
    if (this.#conditionalReads.has(read) && (await this.#repeatsOnAnotherMember(trial))) return undefined;
    noteRead(this.simulation, read, true);
    const finding = checkCachedReads([read], [last.state, last.effect.outcome]);
    if (finding !== undefined) return { calls: prefix.calls, finding };
    // A replay that fails may have ended before the read.
    if (replay.finding === undefined) await this.#suspect(trial, last.effect.reads);
    return undefined;
  }

  async #suspect(trial: Trial, repeated: readonly Read[]): Promise<void> {
    const { prefix, read } = trial;
    const lone = this.#loneReads.get(read.origin);
    // Spare stores open only after `initial`.
    const isStoreSetup = prefix.store !== undefined && prefix.calls.length === 0;
    if (lone === undefined || isStoreSetup || isHarmless(this.simulation, read, true)) return;
    const playRound = async () => {
      const round = this.#playRound(scriptsOf(prefix));
      await this.copies.settle();
      return round;
    };
    const verdict = (await checkBlank(trial, playRound)) ?? checkConclusive(trial, repeated);
    if (verdict === undefined) return;
    const { calls, finding } = verdict;
    lone.suspicion ??= { calls, finding: { ...finding, text: finding.text + adviceFor(this.simulation, read) } };
  }

  async #repeatsOnAnotherMember({ prefix, read }: Trial): Promise<boolean> {
    let repeats = false;
    for (const member of OTHER_MEMBERS)
      this.copies.play(prefix, (again) => {
        repeats ||= again.source === read.source && siteOf(again) === siteOf(read);
        return member;
      });
    await this.copies.settle();
    return repeats;
  }

  /** Each call may read, and only the first keep its value, as in `start ??= now`. Another member then shows member 1's value. */
  async #checkFirstValue({ prefix, read }: Trial): Promise<Verdict | undefined> {
    const findAfter = async (ms: number) => {
      const calls = prefix.calls.map((call) => ({ ...call, now: call.now + ms }));
      const other = this.copies.play({ ...prefix, calls }, (again, prefixOf) => {
        this.#conditionalReads.add(again);
        return this.onRead(again, prefixOf) ?? 2;
      });
      await this.copies.settle();
      return checkCachedReads(
        [read],
        other.map(({ outcome, state }) => [state, outcome]),
      );
    };
    // An input, or a deadline that follows from `context.now`, may equal the time by chance.
    if (checkCachedReads([read], prefix.calls) !== undefined) return undefined;
    const finding = (await findAfter(0)) && (await findAfter(1));
    return finding && { calls: prefix.calls, finding };
  }

  /** The call may have changed a variable of the module for good, which no member would now see. */
  async #checkFirstCall(trial: Trial): Promise<Verdict | undefined> {
    const { first = [], prefix, read } = trial;
    const replay = this.copies.play(prefix, this.onRead);
    await this.copies.settle();
    const verdict = compare(first, replay, 2);
    if (verdict === undefined) return undefined;
    // If the nesting is the cause, it differs again.
    let again: Observations = [];
    this.#interrupt(trial, () => (again = this.#try(read, prefix).first ?? []));
    await this.copies.settle();
    return again.length > 0 && compare(again, replay, 2) === undefined ? verdict : undefined;
  }
}

/** Whether a read gets no copies. They cannot wait, so they would not reach one after an `await`. A lazy setup that logs should run only once. */
function isSpared(read: Read): boolean {
  return read.isAfterAwait || isInLogger(read) || (STOPWATCH.test(read.source) && libraryOf(read.trace) !== undefined);
}

/** A read without a trace must be in progress. */
function siteOf(read: Read): string {
  read.trace ??= captureTrace();
  // Neither recursion nor the code that awaits the call makes a new site.
  const frames = stackOf(read.trace).filter((frame) => !frame.includes(" at async "));
  return [read.caller, read.source, ...new Set(frames)].join();
}

function scriptsOf(prefix: Prefix): Script[] {
  const { calls, store } = prefix;
  const seed = calls.at(-1)?.seed ?? 0;
  const long = { ...prefix, further: { count: FURTHER_CALLS, seed } };
  // Each script takes a spare store.
  if (isCustomStore(store)) return [long, prefix];
  const short = SHORT_SCRIPTS.flatMap((count, at) =>
    [1, count + 1].map((kept) => ({ ...prefix, calls: calls.slice(-kept), further: { count, seed: seed + at } })),
  );
  return [long, ...short];
}
