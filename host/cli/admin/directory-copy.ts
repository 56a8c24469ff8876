/** A copy of the data directory of a stopped node, made before anything in it is changed. */

import {
  closeSync,
  constants,
  cpSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  realpathSync,
  rmSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { reasonOf } from "../../base/fs-errors.js";
import type { StoppedState } from "../../node/stopped-node.js";
import { makeDirectories } from "../../storage/fs/node-file-system.js";
import { UsageError } from "../process/output.js";

const LOCK_PREFIX = "lock.";

/** Copies a directory unchanged and durably. @returns the copy's path. */
export function copyDirectory(directory: string, { lastIndex, term }: StoppedState): string {
  const target = `${directory.replace(/\/+$/, "")}.backup-${term}-${lastIndex}`;
  if (existsSync(target)) throw new UsageError(`${target} already exists from an earlier time: move it away`);
  try {
    const mode = constants.COPYFILE_FICLONE;
    // A link would be copied as a link, to the very directory that is about to change.
    const real = realpathSync(directory);
    const filter = (source: string) => !source.startsWith(join(real, LOCK_PREFIX));
    makeDirectories(target);
    cpSync(real, target, { recursive: true, mode, preserveTimestamps: true, filter });
    for (const name of readdirSync(target)) sync(join(target, name));
    sync(target);
    sync(dirname(target));
  } catch (error) {
    rmSync(target, { recursive: true, force: true });
    const reason = reasonOf(error);
    throw new UsageError(
      `cannot copy ${directory} to ${target} (${reason}): nothing was changed. Make room for it there`,
    );
  }
  return target;
}

function sync(file: string): void {
  const descriptor = openSync(file, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
