/** The standard input of a command, typed or piped. */

import { tell } from "../process/output.js";

/**
 * All bytes of standard input.
 * @param what names it in the request to type it
 */
export async function standardInput(what: string): Promise<Buffer> {
  if (process.stdin.isTTY) tell(`type ${what}, then Ctrl-D`);
  const pieces: Buffer[] = [];
  for await (const piece of process.stdin) pieces.push(piece);
  return Buffer.concat(pieces);
}
