/**
 * The file that says who owns a directory: `lock.<process id>.<start time>.<boot id>`, and `-<thread>` if a worker
 * thread does. Its contents, in JSON, add what distinguishes containers. The owner updates its modification time every
 * second (lease.ts).
 */

import * as fs from "node:fs";
import { removeTree } from "../../../base/file-tree.js";
import { codeOf } from "../../../base/fs-errors.js";
import { type ProcessIdentity, UNKNOWN } from "./process.js";

/** The name of a lock file. */
const NAME = /^lock\.(\d+)\.(\d+)\.([0-9a-f-]{36}|[0-9a-f-]+?)(?:-([0-9a-f]+))?$/;
/** An empty file counts as left behind only after this many ms, because its owner may just be writing it. */
const WRITTEN_WITHIN_MS = 2000;

/** A lock file as it was found. */
export interface FoundLock {
  readonly file: string;
  readonly owner: ProcessIdentity;
  /** Changes each time the owner shows activity. */
  readonly sign: string;
  /** ms since the file was changed. */
  readonly age: number;
  /** Whether the file is so new that its contents may be missing only because they are being written. */
  readonly isFresh: boolean;
}

export function lockFile(directory: string, { bootId, pid, startTime, thread }: ProcessIdentity): string {
  return `${directory}/lock.${pid}.${startTime}.${bootId}${thread === 0 ? "" : `-${thread.toString(16)}`}`;
}

export function isLockFile(name: string): boolean {
  return NAME.test(name);
}

/**
 * Creates the file.
 * @returns its inode; undefined if a file with this name exists.
 */
export function writeLock(file: string, { host, namespace }: ProcessIdentity): number | undefined {
  let descriptor: number;
  try {
    descriptor = fs.openSync(file, "wx");
  } catch (cause) {
    if (codeOf(cause) === "EEXIST") return undefined;
    throw cause;
  }
  try {
    fs.writeSync(descriptor, JSON.stringify({ namespace, host }));
    return fs.fstatSync(descriptor).ino;
  } catch (cause) {
    removeLock(file);
    throw cause;
  } finally {
    fs.closeSync(descriptor);
  }
}

/** All lock files in a directory. */
export function findLocks(directory: string): FoundLock[] {
  return fs.readdirSync(directory).flatMap((name) => {
    const [, pid, startTime, bootId, thread = "0"] = NAME.exec(name) ?? [];
    if (pid === undefined || startTime === undefined || bootId === undefined) return [];
    const found = readLock(`${directory}/${name}`);
    if (found === undefined) return [];
    const { changed, contents, file, inode } = found;
    const told = parseContents(contents);
    const sign = `${inode} ${changed}`;
    const process = { pid: Number(pid), startTime, bootId, thread: Number.parseInt(thread, 16) };
    const owner = { ...process, host: UNKNOWN, namespace: UNKNOWN, ...told };
    const age = Date.now() - changed;
    return [{ file, owner, sign, age, isFresh: told === undefined && age >= 0 && age < WRITTEN_WITHIN_MS }];
  });
}

export function removeLock(file: string): void {
  removeTree(file);
}

/** Opens the file to look at it, because that makes a network file system ask its server and not its cache. */
function readLock(file: string) {
  let descriptor: number;
  try {
    descriptor = fs.openSync(file, "r");
  } catch (cause) {
    // It was removed meanwhile.
    if (codeOf(cause) === "ENOENT") return undefined;
    throw cause;
  }
  try {
    const { ino: inode, mtimeMs: changed } = fs.fstatSync(descriptor);
    return { file, inode, changed, contents: fs.readFileSync(descriptor, "utf8") };
  } finally {
    fs.closeSync(descriptor);
  }
}

function parseContents(contents: string): Pick<ProcessIdentity, "host" | "namespace"> | undefined {
  try {
    const { host, namespace } = JSON.parse(contents);
    return { host: String(host), namespace: String(namespace) };
  } catch {
    return undefined;
  }
}
