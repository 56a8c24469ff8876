/**
 * Removes and copies files and directories. Use these in place of Node's `rmSync` and `cpSync`: in some releases for
 * Windows, the first silently removes nothing and the second crashes if a path is not ASCII (nodejs/node#61067).
 */

import {
  chmodSync,
  constants,
  copyFileSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  symlinkSync,
  unlinkSync,
  utimesSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { codeOf } from "./fs-errors.js";

/** Removes a file, or a directory with its contents. It does not follow links, and a missing path is no error. */
export function removeTree(path: string): void {
  try {
    if (lstatSync(path).isDirectory()) {
      for (const name of readdirSync(path)) removeTree(join(path, name));
      rmdirSync(path);
    } else {
      unlinkSync(path);
    }
  } catch (error) {
    if (codeOf(error) !== "ENOENT") throw error;
  }
}

/**
 * Copies a file, or a directory with its contents, and creates the target's parents. Files keep their modes and times,
 * and replace files of the same name. A link is copied as a link to the same place. Sockets and pipes are left out.
 * @param filter receives each path below `from`, and returns whether to copy it
 */
export function copyTree(from: string, to: string, filter: (path: string) => boolean = () => true): void {
  const source = lstatSync(from);
  mkdirSync(dirname(to), { recursive: true });
  if (source.isDirectory()) {
    const isNew = mkdirSync(to, { recursive: true, mode: 0o700 }) !== undefined;
    for (const name of readdirSync(from)) {
      if (filter(join(from, name))) copyTree(join(from, name), join(to, name), filter);
    }
    if (isNew) chmodSync(to, source.mode);
  } else if (source.isSymbolicLink()) {
    symlinkSync(resolve(dirname(from), readlinkSync(from)), to);
  } else if (source.isFile()) {
    copyFileSync(from, to, constants.COPYFILE_FICLONE);
    utimesSync(to, source.atime, source.mtime);
  }
}
