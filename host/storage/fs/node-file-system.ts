/**
 * The write-ahead log's file system on Node. Writes and syncs run on libuv's threads, so that they overlap with the
 * event loop. Reads, opening and renaming are synchronous calls that return quickly from the page cache. Long reads
 * are prefetched, because after a reboot or a long time nothing is there.
 */

import * as fs from "node:fs";
import * as path from "node:path";
import { codeOf } from "../../base/fs-errors.js";
import { fullPath } from "../../base/full-path.js";
import type { DirectoryLock, FileSystem, OpenHints, OpenMode, WalFile } from "./file-system.js";
import { isLocal } from "./local-disk.js";
import { type LockWaiting, lockDirectory, lockDirectoryWhenFree } from "./lock/directory-lock.js";
import { prefetch } from "./prefetch.js";
import { removeFile } from "./remove-file.js";
import { syncHandle } from "./sync-handle.js";
import { readWhole, writeWhole } from "./whole.js";
import { isRefusedFlush, isWindows, renameOnWindows, WindowsDirectorySync } from "./windows.js";

const FLAGS: Readonly<Record<OpenMode, string>> = { read: "r", update: "r+", create: "w+" };
/** The open flags that make each write sync too. A busy event loop would begin a separate sync late. */
const WRITE_THROUGH = fs.constants.O_RDWR | fs.constants.O_DSYNC;
/** The mode of new files. Data, password hashes and the token key are only for the user who runs the node. */
const PRIVATE_FILE = 0o600;
const PRIVATE_DIRECTORY = 0o700;
/** The mode of parent directories, before the process's umask. */
export const SHARED_DIRECTORY = 0o777;
/** How long writes that are not urgent are delayed, in ms. */
const LULL_MS = 50;
const SYNCED = Promise.resolve();

export class NodeFileSystem implements FileSystem {
  private readonly windowsSync = isWindows() ? new WindowsDirectorySync() : undefined;
  /** The working directory at the first use of a relative path. The program may change it later. */
  private base: string | undefined;

  constructor(private readonly waiting: LockWaiting = {}) {}

  async makeFolder(directory: string): Promise<void> {
    const target = path.resolve(this.locate(directory));
    // Each new directory is a name in its parent, and durable only together with that. Even an existing directory may
    // have been created by a process that was killed before it synced the parent.
    const first = makeDirectories(target);
    for (let made = target; made.length >= (first ?? target).length; made = path.dirname(made)) {
      await this.syncFolder(path.dirname(made)).catch((error: unknown) => {
        // Under a parent that this user cannot read, somebody else has created the directory.
        if (first !== undefined || !["EACCES", "EPERM"].includes(codeOf(error) ?? "")) throw error;
      });
      if (made === path.dirname(made)) break;
    }
  }

  lock(directory: string): DirectoryLock {
    return lockDirectory(this.locate(directory));
  }

  lockWhenFree(directory: string): Promise<DirectoryLock> {
    return lockDirectoryWhenFree(this.locate(directory), this.waiting);
  }

  pause(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }

  prefetch(file: string, at: number, length: number): Promise<void> {
    return prefetch(this.locate(file), at, length);
  }

  lull(): Promise<void> {
    return new Promise((resolve) => void setTimeout(resolve, LULL_MS).unref());
  }

  list(directory: string): string[] {
    return fs.readdirSync(this.locate(directory));
  }

  open(name: string, mode: OpenMode, { isNeverSynced = false }: OpenHints = {}): WalFile {
    const file = this.locate(name);
    // Deno writes on the event loop, so a write that syncs would stall the node.
    const writesThrough = mode === "update" && !isNeverSynced && !("Deno" in globalThis) && isLocal(path.dirname(file));
    const flags = writesThrough ? WRITE_THROUGH : FLAGS[mode];
    return new NodeFile(fs.openSync(file, flags, PRIVATE_FILE), writesThrough);
  }

  rename(oldName: string, newName: string): void {
    const from = this.locate(oldName);
    const to = this.locate(newName);
    if (isWindows()) renameOnWindows(from, to);
    else fs.renameSync(from, to);
    this.windowsSync?.renamed(to);
  }

  remove(file: string): Promise<void> {
    return removeFile(this.locate(file));
  }

  async syncFolder(name: string): Promise<void> {
    const directory = this.locate(name);
    if (this.windowsSync !== undefined) return this.windowsSync.sync(directory);
    const handle = await fs.promises.open(directory, "r");
    try {
      await syncHandle(handle);
    } finally {
      await handle.close();
    }
  }

  private locate(name: string): string {
    if (path.isAbsolute(name)) return name;
    this.base ??= process.cwd();
    return fullPath(name, this.base);
  }
}

/** Makes a file or a directory durable, and blocks meanwhile. On Windows, it skips one that cannot be flushed. */
export function syncPath(name: string): void {
  try {
    const descriptor = fs.openSync(name, isWindows() ? "r+" : "r");
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  } catch (error) {
    if (!isWindows() || !isRefusedFlush(error)) throw error;
  }
}

/**
 * Creates a directory and its parents if they are missing. Node's recursive `mkdir` never ends where the system refuses
 * a directory inside an existing one, as in /proc.
 * @param mode of the directory if it is new. Its parents hold nothing but directories, and are shared
 * @returns the first one that was made
 */
export function makeDirectories(directory: string, mode = PRIVATE_DIRECTORY): string | undefined {
  const parent = path.dirname(directory);
  try {
    return makeDirectoryIn(directory, mode);
  } catch (error) {
    if (codeOf(error) !== "ENOENT" || parent === directory) throw error;
  }
  const first = makeDirectories(parent, SHARED_DIRECTORY);
  return makeDirectoryIn(directory, mode) === undefined ? first : (first ?? directory);
}

function makeDirectoryIn(directory: string, mode: number): string | undefined {
  try {
    fs.mkdirSync(directory, mode);
    return directory;
  } catch (error) {
    if (codeOf(error) !== "ENOENT" && fs.statSync(directory, { throwIfNoEntry: false })?.isDirectory())
      return undefined;
    throw error;
  }
}

class NodeFile implements WalFile {
  /** Whether the file may have writes that are not durable yet, by this process or by an earlier one. */
  private isUnsynced = true;

  /** @param writesThrough whether what is written is durable at once */
  constructor(
    private readonly descriptor: number,
    private readonly writesThrough: boolean,
  ) {}

  size(): number {
    return fs.fstatSync(this.descriptor).size;
  }

  read(into: Uint8Array, at: number): number {
    return readWhole(into.length, (from) => fs.readSync(this.descriptor, into, from, into.length - from, at + from));
  }

  write(bytes: Uint8Array, at: number): Promise<void> {
    this.isUnsynced ||= !this.writesThrough;
    const writeSome = (from: number) =>
      new Promise<number>((resolve, reject) => {
        fs.write(this.descriptor, bytes, from, bytes.length - from, at + from, (error, written) => {
          if (error === null) resolve(written);
          else reject(error);
        });
      });
    return writeWhole(bytes.length, writeSome);
  }

  writeNow(bytes: Uint8Array, at: number): void {
    this.isUnsynced ||= !this.writesThrough;
    const written = fs.writeSync(this.descriptor, bytes, 0, bytes.length, at);
    if (written < bytes.length) throw new Error(`only ${written} of ${bytes.length} bytes were written`);
  }

  sync(): Promise<void> {
    if (!this.isUnsynced) return SYNCED;
    this.isUnsynced = false;
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.descriptor, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  truncate(size: number): void {
    this.isUnsynced = true;
    fs.ftruncateSync(this.descriptor, size);
  }

  close(): void {
    fs.closeSync(this.descriptor);
  }
}
