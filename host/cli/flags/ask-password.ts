/** Asks for a password on the terminal, without showing it. */

import { UsageError } from "../process/output.js";

const ENTER = /[\r\n]/;
const END_OF_TEXT = "\u0003";
const END_OF_TRANSMISSION = "\u0004";
const ERASE = ["\b", "\u007f"];

/**
 * @param hint what to do where there is no terminal
 * @throws {UsageError} when there is none, or nothing was typed
 */
export async function askPassword(prompt: string, hint: string, { mayBeEmpty = false } = {}): Promise<string> {
  const { stdin } = process;
  if (!stdin.isTTY) throw new UsageError(`there is no terminal to ask for the password: ${hint}`);
  // The echo goes off first: a program answers the prompt at once.
  stdin.setRawMode(true);
  process.stderr.write(prompt);
  stdin.setEncoding("utf8");
  try {
    const typed = await readLine(stdin);
    if (typed === "" && !mayBeEmpty) throw new UsageError("no password was typed");
    return typed;
  } finally {
    stdin.setRawMode(false);
    stdin.pause();
    process.stderr.write("\n");
  }
}

function readLine(stdin: NodeJS.ReadStream): Promise<string> {
  return new Promise((resolve, reject) => {
    let line: string[] = [];
    const take = (text: string) => {
      for (const character of text) {
        if (character === END_OF_TEXT || character === END_OF_TRANSMISSION) return finish(() => reject(calledOff()));
        if (ENTER.test(character)) return finish(() => resolve(line.join("")));
        if (ERASE.includes(character)) line = line.slice(0, -1);
        else line.push(character);
      }
    };
    const finish = (settle: () => void) => {
      stdin.off("data", take);
      settle();
    };
    stdin.on("data", take).resume();
  });
}

function calledOff(): UsageError {
  return new UsageError("nothing was done: no password was given");
}
