/** Questions to the consoles of boards, in a process or emulated. */

import { fileURLToPath } from "node:url";
import { eventually } from "../support/processes/harness.js";

export const built = (path: string) => fileURLToPath(new URL(`../../build/firmware/${path}`, import.meta.url));

export interface Console {
  ask(line: string): Promise<string>;
}

export function until(board: Console, line: string, wanted: RegExp): Promise<string> {
  return eventually(line, async () => {
    const response = await board.ask(line);
    return wanted.test(response) ? response : undefined;
  });
}

export const digestOf = async (board: Console): Promise<string> => JSON.parse(await board.ask("status")).digest;

/** Resolves when all have the same digest. */
export function agree(digests: () => Promise<string[]>): Promise<boolean> {
  return eventually("one digest", async () => new Set(await digests()).size === 1 || undefined);
}
