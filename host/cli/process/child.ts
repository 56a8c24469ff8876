/** Runs a program that shares the standard streams of this one, gets its signals, and determines its exit status. */

import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { codeOf } from "../../base/fs-errors.js";
import { endJob, Job } from "./job.js";
import { type Deadlines, startGuard } from "./job-guard.js";
import { tell, UsageError } from "./output.js";

/** The signals that ask a program to end. SIGHUP is not among them, because it may also ask for a reload. */
const STOPS: readonly NodeJS.Signals[] = ["SIGINT", "SIGQUIT", "SIGTERM"];
/** Signals that are passed on. Only the program gets them, because it may stop its workers in an order of its own. */
const SIGNALS = [...STOPS, "SIGHUP", "SIGUSR1", "SIGUSR2"] as const;
/** The signals that a terminal sends to this process and to its child alike. */
const KEYS: readonly string[] = ["SIGINT", "SIGQUIT"];
/** The number that shells add to a signal's number to make an exit status. */
const SIGNALLED = 128;
/** The longest wait before an interrupted job gets SIGTERM. Docker kills this process after ten seconds. */
const CLEANUP_MS = 5000;

/** The exit status that a shell reports for a program that a signal ended. */
export function statusOf(signal: NodeJS.Signals): number {
  return SIGNALLED + constants.signals[signal];
}

export interface Child {
  /**
   * Its exit status. Rejects if it cannot be started. If the program was interrupted, this waits for its whole job.
   * Otherwise, the processes that it leaves behind go on: it may have started a service.
   */
  readonly ended: Promise<number>;
  /** Signals the program's whole job. */
  kill(signal: "SIGTERM" | "SIGKILL"): void;
  /** Must be called when the job's deadlines have moved. */
  extend(): void;
}

export interface ProgramOptions {
  /** Further variables. */
  readonly env: Readonly<Record<string, string>>;
  /** The name of one of those whose value no other job has. */
  readonly mark: string;
  /** The ms after which the processes that an interrupted program has left behind get SIGKILL. */
  readonly grace: number;
  /** Returns the ms after which the guard ends the job if this process fails now. A missed deadline must stay missed. */
  readonly timeLeft: () => Deadlines;
}

export function runProgram(program: string, args: readonly string[], options: ProgramOptions): Child {
  const { env, grace, mark, timeLeft } = options;
  const isOverdue = () => timeLeft().terminate <= 0;
  let child: ChildProcess | undefined;
  const root = () => (child?.exitCode === null && child.signalCode === null ? child.pid : undefined);
  const job = new Job(root, `${mark}=${env[mark]}`);
  let isInterrupted = false;
  const passOn = (signal: NodeJS.Signals) => {
    // Reading `process.stdin` would make a pipe non-blocking, for the program too.
    const isKey = isatty(0) && KEYS.includes(signal);
    isInterrupted ||= STOPS.includes(signal);
    // Any of these signals may kill the program, and some of its processes can only be found while it is their parent.
    job.scan();
    if (isKey) signalGroup(root(), signal);
    else child?.kill(signal);
  };
  // The listeners come first, or a signal just after the start would end only this process, and leave the job running.
  for (const signal of SIGNALS) process.on(signal, passOn);
  const guard = process.platform === "win32" ? undefined : startGuard(job, timeLeft);
  const stop = () => {
    for (const signal of SIGNALS) process.off(signal, passOn);
    guard?.dismiss();
  };
  try {
    if (isOverdue()) throw new UsageError(`the lock was lost before ${program} could start: try again`, "lock lost");
    child = spawn(program, args, { stdio: "inherit", env: { ...process.env, ...env } });
  } catch (error) {
    stop();
    throw error;
  }
  // The program may drop the mark at once, as `env -i` does.
  guard?.report();
  const ended = new Promise<number>((resolve, reject) => {
    child.on("error", (error) => {
      // The program has started, so a signal has failed, as it does for another user's process. The program runs on.
      if (child.pid !== undefined) return tell(`cannot signal ${program}, so waiting for it to end: ${error.message}`);
      const isMissing = codeOf(error) === "ENOENT";
      const reason = isMissing ? "there is no such program" : error.message;
      reject(new UsageError(`cannot run ${program}: ${reason}`, isMissing ? "no program" : "failed"));
    });
    child.once("exit", (code, signal) => {
      // A script may trap the guard's SIGTERM, and exit as if it were done.
      isInterrupted ||= signal !== null || isOverdue();
      resolve(signal === null ? (code ?? 1) : statusOf(signal));
    });
  }).then(async (status) => {
    // A terminal or a supervisor signals the other processes too, so they may be cleaning up.
    if (isInterrupted) await endJob(job, Math.min(grace / 3, CLEANUP_MS), grace);
    return status;
  });
  ended.then(stop, stop);
  const kill: Child["kill"] = (signal) => {
    isInterrupted = true;
    if (signal === "SIGKILL") job.kill();
    // An overdue job gets its SIGTERM from the guard.
    else if (guard === undefined || !isOverdue()) {
      guard?.report(true);
      job.terminate();
    }
  };
  return { ended, kill, extend: () => guard?.report() };
}

/** Signals the process group that a program has made for itself, as `timeout` does. The terminal's signals miss it. */
function signalGroup(leader: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (leader !== undefined) process.kill(-leader, signal);
  } catch {
    // The program is still in our group.
  }
}
