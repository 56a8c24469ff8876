/** Runs a JavaScript file in a child process of the same Node, with a time limit. */

import { spawn } from "node:child_process";

export interface ChildOptions {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
  /** The time limit in ms, after which the process and its children are killed. */
  readonly limit: number;
}

export interface Ending {
  /** Whether the process ended by itself; false if it was killed at the time limit. */
  readonly ended: boolean;
  readonly status: number;
  /** The last part of what the process wrote to standard output and standard error. */
  readonly output: string;
  readonly ms: number;
}

/** Bytes of output that are kept: enough for a report and a compiler's errors. */
const OUTPUT_LIMIT = 1 << 22;

/** Runs `node args...` to its end, or to the limit. */
export function runProgram(args: readonly string[], options: ChildOptions): Promise<Ending> {
  const started = performance.now();
  return new Promise((resolve, reject) => {
    // A group of its own, so that a runner's workers end with it.
    const child = spawn(process.execPath, args, {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    let output = "";
    let ended = true;
    const killGroup = () => {
      if (child.pid === undefined) return;
      try {
        process.kill(-child.pid, "SIGKILL");
      } catch {
        child.kill("SIGKILL");
      }
    };
    const timer = setTimeout(() => {
      ended = false;
      killGroup();
    }, options.limit);
    const collect = (chunk: Buffer) => {
      output = (output + chunk.toString("utf8")).slice(-OUTPUT_LIMIT);
    };
    // With the parent goes the child.
    process.once("exit", killGroup);
    child.stdout.on("data", collect);
    child.stderr.on("data", collect);
    const done = () => {
      clearTimeout(timer);
      process.off("exit", killGroup);
    };
    child.on("error", (error) => {
      done();
      reject(error);
    });
    child.on("close", (code) => {
      done();
      resolve({ ended, status: code ?? 1, output, ms: Math.round(performance.now() - started) });
    });
  });
}
