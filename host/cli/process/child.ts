/** Runs a program that shares the standard streams of this one, gets its signals, and determines its exit status. */

import { spawn } from "node:child_process";
import { constants } from "node:os";
import { codeOf } from "../../base/fs-errors.js";
import { UsageError } from "../process/output.js";

/** Signals that are passed on. */
const SIGNALS = ["SIGINT", "SIGQUIT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"] as const;
/** The signals that a terminal sends to this process and to its child alike. */
const KEYS: readonly string[] = ["SIGINT", "SIGQUIT"];
/** The number that shells add to a signal's number to make an exit status. */
const SIGNALLED = 128;

/** The exit status that a shell reports for a program that a signal ended. */
export function statusOf(signal: NodeJS.Signals): number {
  return SIGNALLED + constants.signals[signal];
}

export interface Child {
  /** Its exit status. Rejects if it cannot be started. */
  readonly ended: Promise<number>;
  kill(signal: NodeJS.Signals): void;
}

export function runProgram(program: string, args: readonly string[], env: Readonly<Record<string, string>>): Child {
  const child = spawn(program, args, { stdio: "inherit", env: { ...process.env, ...env } });
  const passOn = (signal: NodeJS.Signals) => {
    if (!process.stdin.isTTY || !KEYS.includes(signal)) child.kill(signal);
  };
  for (const signal of SIGNALS) process.on(signal, passOn);
  const ended = new Promise<number>((resolve, reject) => {
    child.once("error", (error) => {
      const isMissing = codeOf(error) === "ENOENT";
      const reason = isMissing ? "there is no such program" : error.message;
      reject(new UsageError(`cannot run ${program}: ${reason}`, isMissing ? "no program" : "failed"));
    });
    child.once("exit", (code, signal) => resolve(signal === null ? (code ?? 1) : statusOf(signal)));
  });
  const stop = () => {
    for (const signal of SIGNALS) process.off(signal, passOn);
  };
  ended.then(stop, stop);
  return { ended, kill: (signal) => void child.kill(signal) };
}
