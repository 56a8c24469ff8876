/** Runs a program in the background, as a service manager does, at most until the test ends. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { onTestFinished } from "vitest";

/** @returns a function that sends it a signal, and resolves with its exit status */
export async function startService(cwd: string, [program = "", ...args]: string[], variables: NodeJS.ProcessEnv = {}) {
  const env = { PATH: process.env["PATH"], ...variables };
  const child = spawn(program, args, { cwd, env, stdio: ["ignore", "ignore", "inherit"] });
  await once(child, "spawn");
  const closed = once(child, "close");
  const stop = async (signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> => {
    child.kill(signal);
    return (await closed)[0];
  };
  onTestFinished(async () => void (await stop("SIGKILL")));
  return stop;
}
