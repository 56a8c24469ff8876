/**
 * The guard of a job is a second process, which ends the job if this one is killed. It has a session of its own, so it
 * also survives a signal to our process group. It gets reports through a pipe, and acts when that pipe closes.
 */

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { tell } from "./output.js";

const PROGRAM = fileURLToPath(new URL("./job-guard-main.js", import.meta.url));

/** One line of JSON in the pipe. Only the latest report counts. */
export interface JobReport {
  readonly mark: string;
  /** The identities of the job's processes. */
  readonly known: readonly string[];
  /** The time of day at which the job must get SIGKILL, in ms. */
  readonly deadline: number;
  /** The longest wait for that deadline in ms, because the time of day may be set back. */
  readonly maxWait: number;
}

export interface JobGuard {
  report(report: JobReport): void;
  /** Ends the guard, and leaves the job alone. */
  dismiss(): void;
}

export function startGuard(): JobGuard {
  // NODE_OPTIONS is meant for the job, or for this process: it may preload an agent, or open a debugger's port.
  const env = { ...process.env, NODE_OPTIONS: "" };
  const guard = spawn(process.execPath, [PROGRAM], { detached: true, env, stdio: ["pipe", "ignore", "ignore"] });
  const warn = () => guard.killed || tell("the command's guard has failed: if lock is killed, the command runs on");
  guard.on("error", warn).on("exit", (status) => status === null || warn());
  guard.stdin.on("error", () => undefined);
  return {
    report: (report) => void guard.stdin.write(`${JSON.stringify(report)}\n`),
    dismiss: () => void guard.kill("SIGKILL"),
  };
}
