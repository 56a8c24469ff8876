/** Programs that these tests need, and that npm does not bring. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { findProgram } from "../../../host/tools/conda.mjs";

const INSTALL = {
  go: "install Go 1.26 or newer: https://go.dev/dl",
  etcd: "on Debian: apt-get install etcd-server",
  etcdctl: "on Debian: apt-get install etcd-client",
  patroni: "on Debian: apt-get install patroni postgresql",
} as const;

const run = promisify(execFile);

/**
 * Runs a program to its end.
 * @returns what it wrote to standard output
 */
export async function runProgram(
  program: string,
  args: readonly string[],
  options: { readonly cwd?: string; readonly env?: Readonly<Record<string, string>> } = {},
): Promise<string> {
  const env = { ...process.env, ...options.env };
  try {
    return (await run(findProgram(program) ?? program, args, { ...options, env })).stdout;
  } catch (error) {
    throw new Error(`${program} ${args.join(" ")}: ${explain(program, error)}`);
  }
}

/** What a program that cannot be run, or that failed, has to say. */
export function explain(program: string, error: unknown): string {
  const { code, stderr = "", stdout = "" } = error as { code?: unknown; stdout?: string; stderr?: string };
  if (code !== "ENOENT") return `${stdout}${stderr}`;
  const known = Object.entries(INSTALL).find(([name]) => name === program);
  return `this test needs the program: ${known?.[1] ?? "install it"}`;
}
