/** The output of campaigns, whatever their runs are: progress, each failure at once, and the report. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reasonOf } from "../../host/base/fs-errors.js";
import { shellWord } from "../../host/base/text.js";
import { say, sayJson, tell } from "../../host/cli/process/output.js";
import { type Failure, SIMULATOR_ERROR } from "../campaign/index.js";
import { onCore } from "./core.js";
import { Progress } from "./progress.js";
import type { SimFlags } from "./sim-flags.js";

const MINUTE = 60_000;

export type ReportFlags = Pick<SimFlags, "core" | "json" | "minutes" | "out" | "runs" | "verbose">;

/** The words in a campaign's report that differ between the simulators. */
export interface Wording {
  /** The command line that repeats a run, without its seed or trace. */
  readonly command: string;
  /** What the simulator's traces consist of, as a plural noun. */
  readonly parts: string;
  /** The prefix of the names of the files that the campaign writes. */
  readonly prefix: string;
  /** Whether the explorer shows these runs. */
  readonly hasPage: boolean;
  /** The number of runs that is enough to reach every rare path. */
  readonly sufficientRuns: number;
}

interface Result {
  readonly runs: number;
  readonly failures: readonly Failure[];
  /** Problems of the campaign itself, as opposed to failed runs, with their reasons. */
  readonly troubles: readonly string[];
}

/**
 * Gives a campaign's verdict. A campaign fails if a run does. It also fails if it was long enough for every rare path
 * and missed one: something is then no longer tested.
 */
export function verdictOf(
  { failures, runs }: Pick<Result, "failures" | "runs">,
  missed: readonly string[],
  sufficientRuns: number,
): { readonly passed: boolean; readonly line: string } {
  if (failures.length > 0) return { passed: false, line: `FAILED: ${failures.length} failures in ${runs} runs` };
  const line = `no rule is broken in ${runs} runs`;
  if (missed.length === 0) return { passed: true, line: `${line}, and every rare path was reached` };
  if (runs < sufficientRuns)
    return { passed: true, line: `${line}; a longer campaign reaches ${missed.length} more rare paths` };
  return { passed: false, line: `FAILED: ${line}, but ${missed.length} rare paths were never reached` };
}

export class CampaignReport {
  readonly #progress = new Progress();
  #failures = 0;

  constructor(
    private readonly flags: ReportFlags,
    private readonly wording: Wording,
  ) {}

  /** Reports progress now and then, and failures at once, because a campaign may be interrupted hours later. */
  progress(runs: number, work: string, news: readonly Failure[]): void {
    if (news.length > 0) this.#progress.clear();
    for (const failure of news) this.#tellFailure(failure);
    this.#failures += news.length;
    const share = Math.max(runs / this.flags.runs, this.#progress.elapsed / (this.flags.minutes * MINUTE));
    this.#progress.update(share, `${runs} runs, ${work}, ${this.#failures} failures`);
  }

  /** Reports the result of a campaign, the verdict last. `lines` is the report as text, for use without `--json`. */
  end<Campaign extends Result>(result: Campaign, lines: readonly string[], missed: readonly string[]): void {
    this.#progress.clear();
    const { line: verdict, passed } = verdictOf(result, missed, this.wording.sufficientRuns);
    const report = { ...withoutTraces(result), passed };
    if (this.#failures > 0) this.#write("report.json", `${JSON.stringify(report, null, 2)}\n`);
    const isMissedShown = this.flags.verbose || (!passed && result.failures.length === 0);
    for (const line of [...result.troubles.map(firstLine), ...(isMissedShown ? missed : [])]) tell(line);
    if (this.flags.json === true) sayJson(report);
    else for (const line of [...lines, verdict]) say(line);
    if (!passed) process.exitCode = 1;
  }

  /** Writes a failure as a trace and as a diagram, and reports it. */
  #tellFailure(failure: Failure): void {
    const { detail, diagram, left, recorded, seed, timedSeed, trace, troubles } = failure;
    const { command, parts } = this.wording;
    const on = onCore(this.flags.core);
    const what = broken(failure);
    const again = `${command} ${timedSeed === undefined ? `--swarm --seed ${seed}` : `--timed --seed ${timedSeed}`}${on}`;
    const size = trace === null ? "" : `, ${recorded} ${parts}${left < recorded ? ` shrunk to ${left}` : ""}`;
    tell(`seed ${seed} ${what}${size}: ${firstLine(detail)}`);
    for (const trouble of troubles) tell(firstLine(trouble));
    tell(`to repeat it: ${again}`);
    const text = [again, `${what}: ${detail}`, ...troubles, "", diagram ?? "there is no diagram of it"];
    const told = this.#write(`seed-${seed}.txt`, `${text.join("\n")}\n`);
    tell(told === null ? detail : `all of it:    ${told}`);
    const file = trace === null ? null : this.#write(`seed-${seed}.trace`, trace);
    if (file === null) return;
    tell(`to see it:    ${command} --trace ${shellWord(file)} --diagram${on}`);
    if (this.wording.hasPage) tell(`in a browser: ${command} --trace ${shellWord(file)} --explore${on}`);
  }

  /**
   * Writes a file.
   * @returns its path; null if it could not be written, which does not end the campaign
   */
  #write(name: string, text: string): string | null {
    const { out } = this.flags;
    const file = join(out, `${this.wording.prefix}${name}`);
    try {
      mkdirSync(out, { recursive: true });
      writeFileSync(file, text);
      return file;
    } catch (error) {
      const why = reasonOf(error);
      tell(`${file} cannot be written: ${why}; give the next campaign another directory with --out`);
      return null;
    }
  }
}

function broken({ rule }: Failure): string {
  return rule === SIMULATOR_ERROR ? `ends with an ${rule}` : `breaks "${rule}"`;
}

function firstLine(text: string): string {
  return text.split("\n")[0] ?? "";
}

/** A campaign's result without the traces and diagrams of its failures. */
function withoutTraces<Campaign extends Result>(result: Campaign) {
  return { ...result, failures: result.failures.map(({ diagram: _, trace: __, ...failure }) => failure) };
}
