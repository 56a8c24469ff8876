/**
 * The lock on a checkout's shared directories: node_modules/, build/ and dist/. One process at a time changes them, and
 * the others wait.
 *
 * Each contender makes a file of its own, and holds the lock if it then sees no other's. The owner touches its file
 * every second; one that does not change any more is that of a process that was killed, and is removed. So it works
 * across containers, too, where process ids tell nothing. Node built-ins only.
 */

import { mkdirSync, readdirSync, statSync, unlinkSync, utimesSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { progress, ROOT } from "./process.mjs";

const PREFIX = "turn.";
/** ms between two heartbeats. */
const TOUCH_MS = 1000;
/** ms between two looks, and looks in a row without a change after which an owner counts as gone. */
const LOOK_MS = 250;
const STILL_LOOKS = 20;

/** The files of others, and how long each has not changed. */
class Others {
  /** @type {Map<string, { changed: number, looks: number }>} */
  #seen = new Map();

  /**
   * @param {string} directory
   * @param {string} own
   */
  constructor(directory, own) {
    this.directory = directory;
    this.own = own;
  }

  /** Whether another process holds the lock, or wants it. */
  areThere() {
    const names = readdirSync(this.directory).filter((name) => name.startsWith(PREFIX) && name !== this.own);
    return names.filter((name) => this.#isAlive(name)).length > 0;
  }

  /** @param {string} name */
  #isAlive(name) {
    const file = join(this.directory, name);
    const changed = statSync(file, { throwIfNoEntry: false })?.mtimeMs;
    if (changed === undefined) return false;
    const seen = this.#seen.get(name);
    const looks = seen?.changed === changed ? seen.looks + 1 : 0;
    this.#seen.set(name, { changed, looks });
    if (looks < STILL_LOOKS) return true;
    try {
      unlinkSync(file);
    } catch {
      // Another contender was faster.
    }
    return false;
  }
}

/**
 * Runs an action while this process holds the lock.
 * @template T
 * @param {() => Promise<T>} act Looks first whether another has done it meanwhile.
 * @param {{ directory?: string, lookMs?: number }} [options] For tests.
 * @returns {Promise<T>}
 */
export async function withLock(act, { directory = join(ROOT, "build"), lookMs = LOOK_MS } = {}) {
  mkdirSync(directory, { recursive: true });
  const own = `${PREFIX}${process.pid}.${Math.random().toString(36).slice(2)}`;
  const file = join(directory, own);
  const others = new Others(directory, own);
  for (let isTold = false; ; ) {
    if (others.areThere()) {
      if (!isTold) progress("waiting for another run that installs or builds in this checkout");
      isTold = true;
      await pause(lookMs);
      continue;
    }
    writeFileSync(file, "");
    if (!others.areThere()) break;
    // Two came at the same moment: both step back, for as long as chance has it.
    unlinkSync(file);
    await pause(Math.random() * lookMs);
  }
  const touching = setInterval(() => touch(file), TOUCH_MS);
  try {
    return await act();
  } finally {
    clearInterval(touching);
    await rm(file, { force: true });
  }
}

/** @param {string} file */
function touch(file) {
  const now = new Date();
  try {
    utimesSync(file, now, now);
  } catch {
    // Somebody emptied the directory: there is nothing left to hold.
  }
}
