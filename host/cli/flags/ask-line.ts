/** Asks a question on the terminal. */

import { createInterface } from "node:readline";
import { UsageError } from "../process/output.js";

/**
 * @param hint what to do where there is no terminal
 * @returns the line as it was typed
 * @throws {UsageError} if there is no terminal, or the user ends the input
 */
export async function askLine(prompt: string, hint: string): Promise<string> {
  if (!process.stdin.isTTY) throw new UsageError(`there is no terminal to ask on: ${hint}`);
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise<string>((resolve, reject) => {
    lines.once("close", () => reject(new UsageError("nothing was done: the question was not answered")));
    lines.question(prompt, resolve);
  }).finally(() => lines.close());
}
