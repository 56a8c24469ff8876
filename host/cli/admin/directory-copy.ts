/** A copy of the data directory of a stopped node, made before anything in it is changed. */

import {
  accessSync,
  appendFileSync,
  constants,
  existsSync,
  readdirSync,
  realpathSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { copyTree, removeTree } from "../../base/file-tree.js";
import { reasonOf } from "../../base/fs-errors.js";
import type { StoppedState } from "../../node/stopped-node.js";
import { isIoError, readSectors } from "../../storage/fs/bad-sectors.js";
import { makeDirectories, NodeFileSystem, syncPath } from "../../storage/fs/node-file-system.js";
import { UsageError } from "../process/output.js";

/** Locks, the system's directory at the root of a volume, and earlier copies. */
const NOT_COPIED = /^(lock\.|lost\+found$|backup-\d+-\d+$)/;
const CHUNK_BYTES = 1 << 20;

/**
 * Copies a directory durably, and unchanged except for sectors that the disk cannot read.
 * @returns the copy's path.
 */
export function copyDirectory(directory: string, { lastIndex, term }: StoppedState, to?: string): string {
  const target = to ?? defaultTarget(directory, `backup-${term}-${lastIndex}`);
  if (existsSync(target))
    throw new UsageError(`${target} already exists from an earlier time: move it away, or give another with --copy-to`);
  try {
    // A link would be copied as a link, to the very directory that is about to change.
    const real = realpathSync(directory);
    const names = readdirSync(real).filter((name) => !NOT_COPIED.test(name));
    makeDirectories(target);
    for (const name of names) {
      try {
        copyTree(join(real, name), join(target, name));
      } catch (error) {
        if (!isIoError(error)) throw error;
        copyReadable(join(real, name), join(target, name));
      }
    }
    syncTree(target);
    syncPath(dirname(target));
  } catch (error) {
    if (existsSync(target)) removeTree(target);
    const reason = reasonOf(error);
    throw new UsageError(
      `cannot copy ${directory} to ${target} (${reason}): nothing was changed. Make room for it there, or give another place with --copy-to`,
    );
  }
  return target;
}

/** The default path of the copy: beside the directory, or inside it if its parent cannot be written. */
function defaultTarget(directory: string, name: string): string {
  const path = /(^|[/\\])\.*$/.test(directory) ? resolve(directory) : directory;
  try {
    accessSync(dirname(path), constants.R_OK | constants.W_OK);
    return `${path}.${name}`;
  } catch {
    return join(path, name);
  }
}

/** Copies a file with bad sectors. Their ranges in the copy fail their checksums. */
function copyReadable(from: string, to: string): void {
  const source = new NodeFileSystem().open(from, "read");
  try {
    const chunk = new Uint8Array(CHUNK_BYTES);
    writeFileSync(to, "", { mode: statSync(from).mode });
    for (let at = 0; at < source.size(); at += CHUNK_BYTES) {
      appendFileSync(to, chunk.subarray(0, readSectors(source, chunk, at).length));
    }
  } finally {
    source.close();
  }
}

/** Syncs a directory with all files and directories below it, such as that of a replica's store. */
function syncTree(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) syncTree(join(directory, entry.name));
    else if (entry.isFile()) syncPath(join(directory, entry.name));
  }
  syncPath(directory);
}
