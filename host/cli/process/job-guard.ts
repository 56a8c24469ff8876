/**
 * The guard of a job is a second process, which ends the job if this one is killed, stopped or blocked. It has a session
 * of its own, so signals to our process group miss it. It gets reports through a pipe, and acts when that pipe closes or
 * the latest report runs out. This process in turn replaces a guard that is killed, and continues one that is stopped.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Job } from "./job.js";
import { tell } from "./output.js";

const PROGRAM = fileURLToPath(new URL("./job-guard-main.js", import.meta.url));
/** The ms between two looks at a job, which find the steps without its mark while they still have a parent. */
export const FOLLOW_MS = 500;
/** A guard that crashes at its start must not be replaced for ever. */
const MAX_RESTARTS = 100;
const warn = () => tell("the command's guard has failed: if lock is killed or stopped, the command runs on");

/** When the guard must signal the job, in ms. */
export interface Deadlines {
  readonly terminate: number;
  readonly kill: number;
}

/**
 * One line of JSON in the pipe. Only the latest report counts. Its deadlines are times of day, on a clock that both
 * processes read once at the guard's start. So it does not matter if the computer's clock is set later.
 */
export interface JobReport extends Deadlines {
  readonly mark: string;
  /** The identities of the job's processes. */
  readonly known: readonly string[];
  /** Whether the job has had its SIGTERM from this process. */
  readonly isTerminated: boolean;
}

export interface JobGuard {
  /** Tells the guard the job's present processes and deadlines. After `isTerminating`, it only sends SIGKILL. */
  report(isTerminating?: boolean): void;
  /** Ends the guard, and leaves the job alone. */
  dismiss(): void;
}

/** @param timeLeft returns the deadlines, counted from now */
export function startGuard(job: Job, timeLeft: () => Deadlines): JobGuard {
  let guard: ChildProcess | undefined;
  let origin = 0;
  let isTerminated = false;
  const report = (isTerminating = false) => {
    isTerminated ||= isTerminating;
    const known = job.follow();
    const now = origin + performance.now();
    const { kill, terminate } = timeLeft();
    const line: JobReport = { mark: job.mark, known, isTerminated, terminate: now + terminate, kill: now + kill };
    guard?.stdin?.write(`${JSON.stringify(line)}\n`);
    guard?.kill("SIGCONT");
  };
  const start = (restarts: number) => {
    origin = Date.now() - performance.now();
    guard = spawnGuard()?.on("exit", (status) => {
      if (status === null && restarts < MAX_RESTARTS) start(restarts + 1);
      else if (status !== 0) warn();
    });
    report();
  };
  start(0);
  const timer = setInterval(report, FOLLOW_MS);
  const dismiss = () => {
    clearInterval(timer);
    guard?.removeAllListeners("exit").kill("SIGKILL");
  };
  return { dismiss, report };
}

/** Never throws: if memory is short, this process must go on guarding the job alone. */
function spawnGuard(): ChildProcess | undefined {
  // NODE_OPTIONS is meant for the job, or for this process: it may preload an agent, or open a debugger's port.
  const env = { ...process.env, NODE_OPTIONS: "" };
  try {
    const guard = spawn(process.execPath, [PROGRAM], { detached: true, env, stdio: ["pipe", "ignore", "ignore"] });
    guard.on("error", warn).stdin?.on("error", () => undefined);
    return guard.pid === undefined ? undefined : guard;
  } catch {
    return void warn();
  }
}
