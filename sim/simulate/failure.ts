/** The failure of a simulation. It is plain data, so a worker can send it. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Coverage, checkCoverage } from "./checks/coverage.js";
import type { FailureFile } from "./failure-file.js";
import { explain, type FailedRun, failureFileOf } from "./report.js";

export interface Failure {
  readonly seed: number;
  readonly rule: string;
  readonly explanation: string;
  /** The failing run, for the explorer; undefined if no single run is to blame. */
  readonly file: FailureFile | undefined;
}

export function failureOf(machine: string, seed: number, run: FailedRun): Failure {
  return { seed, rule: run.finding.rule, explanation: explain(machine, run), file: failureFileOf(machine, seed, run) };
}

/** The failure for goals that no run has reached, if there are any. Call it after the last run. */
export function failureOfCoverage(machine: string, seed: number, coverage: Coverage): Failure | undefined {
  const finding = checkCoverage(coverage);
  return finding && { seed, rule: finding.rule, explanation: `Machine "${machine}": ${finding.text}`, file: undefined };
}

/**
 * Writes the file for the explorer.
 * @returns its path; undefined if it cannot be written, which must not hide the failure
 */
export function writeFailure({ file, seed }: Failure, directory: string): string | undefined {
  if (file === undefined) return undefined;
  const path = join(directory, `metalraft-${file.machine.replace(/[^\w-]/g, "_")}-${seed}.json`);
  try {
    writeFileSync(path, JSON.stringify(file));
    return path;
  } catch {
    return undefined;
  }
}
