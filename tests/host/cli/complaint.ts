/** Runs commands from their sources, in the process of the test. */

import { expect, vi } from "vitest";
import { runCommand } from "../../../host/cli/program.js";

/** A port at which nobody answers, and a short timeout. */
export const NOBODY = ["--node", "127.0.0.1:1", "--timeout", "1"];

/** What a command that fails writes: to standard error, unless stated. */
export async function complaintOf(args: readonly string[], to: "stderr" | "stdout" = "stderr"): Promise<string> {
  return (await writtenBy(args, 1))[to];
}

/** What a command that succeeds writes to standard output. */
export async function responseOf(args: readonly string[]): Promise<string> {
  return (await writtenBy(args, 0)).stdout;
}

/** Both outputs of a command that ends with the expected exit status. */
export async function writtenBy(args: readonly string[], expected: number) {
  // Bun ignores an assignment of undefined.
  const { exitCode = 0 } = process;
  process.exitCode = 0;
  const written = { stderr: "", stdout: "" };
  const writes = (["stderr", "stdout"] as const).map((name) =>
    vi.spyOn(process[name], "write").mockImplementation((piece) => {
      written[name] += String(piece);
      return true;
    }),
  );
  try {
    await runCommand(args);
    expect(process.exitCode ?? 0, written.stdout + written.stderr).toBe(expected);
  } finally {
    for (const write of writes) write.mockRestore();
    process.exitCode = exitCode;
  }
  return written;
}
