/**
 * An owned directory. The owner shows that it runs by changing its lock file every second. A process that waits for the
 * directory removes the file once it has not changed for STILL_MS (directory-lock.ts), and only then reads the directory.
 *
 * So if an owner finds its lock file after one of its writes became durable, the next owner will find that write. The
 * owner may acknowledge it, however long it was paused before. If it does not find the file, it must not acknowledge
 * anything more.
 *
 * A network file system may answer such a look from its cache for some seconds. So a look counts only for PROVEN_MS
 * after a change that reached the server.
 */

import * as fs from "node:fs";
import { codeOf, reasonOf } from "../../../base/fs-errors.js";
import { StorageError } from "../../../traits/storage.js";
import type { DirectoryLock } from "../file-system.js";
import { isLocal } from "../local-disk.js";
import { removeLock } from "./lock-file.js";

/** The interval at which the owner touches its lock file as a heartbeat, in ms. */
const BEAT_MS = 1000;
/** An owner without a heartbeat for this many ms counts as gone. */
export const STILL_MS = 5000;
/**
 * For this many ms after a heartbeat, nobody else can have the directory yet: half of STILL_MS, because clocks differ.
 */
const PROVEN_MS = STILL_MS / 2;

export class Lease implements DirectoryLock {
  readonly lost: Promise<StorageError>;
  readonly #directory: string;
  readonly #file: string;
  readonly #inode: number;
  /** Whether the disk is local, so that checking the lock file synchronously is faster than on another thread. */
  readonly #isNear: boolean;
  readonly #timer: NodeJS.Timeout;
  #lose: (error: StorageError) => void = () => undefined;
  #loss: StorageError | undefined;
  #released = false;
  /** When the newest successful heartbeat was started. */
  #proven = performance.now();
  #beating: Promise<void> | undefined;

  /** @param file the lock file, which was just created with this `inode` */
  constructor(directory: string, file: string, inode: number, isNear = isLocal(directory)) {
    this.#isNear = isNear;
    this.#directory = directory;
    this.#file = file;
    this.#inode = inode;
    this.lost = new Promise((resolve) => {
      this.#lose = resolve;
    });
    this.#timer = setInterval(() => void this.#beat().catch(() => undefined), BEAT_MS);
    this.#timer.unref();
  }

  async confirm(): Promise<void> {
    if (this.#loss !== undefined) throw this.#loss;
    const inode = this.#isNear ? this.#inodeNow() : await this.#inodeSoon();
    if (inode !== this.#inode) throw this.#failed(undefined);
    // A sign that is in progress may have been started too long ago; then another one follows.
    while (performance.now() - this.#proven > PROVEN_MS) await this.#beat();
  }

  expectHeld(): void {
    const mayBeLost = !this.#released && performance.now() - this.#proven > PROVEN_MS;
    if (mayBeLost && this.#inodeNow() !== this.#inode) throw this.#failed(undefined);
  }

  /** The inode of the lock file; undefined if there is none. */
  #inodeNow(): number | undefined {
    try {
      return fs.statSync(this.#file, { throwIfNoEntry: false })?.ino;
    } catch (cause) {
      throw this.#failed(cause);
    }
  }

  #inodeSoon(): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.stat(this.#file, (error, stats) => (error === null ? resolve(stats.ino) : reject(this.#failed(error))));
    });
  }

  release(): void {
    if (this.#released) return;
    this.#released = true;
    clearInterval(this.#timer);
    if (this.#loss === undefined) removeLock(this.#file);
  }

  /** Touches the lock file, to show that this process runs. Only one touch is in flight, because the disk may hang. */
  #beat(): Promise<void> {
    this.#beating ??= this.#touch().finally(() => {
      this.#beating = undefined;
    });
    return this.#beating;
  }

  async #touch(): Promise<void> {
    const begun = performance.now();
    const now = new Date();
    try {
      await fs.promises.utimes(this.#file, now, now);
    } catch (cause) {
      throw this.#failed(cause);
    }
    this.#proven = begun;
  }

  /**
   * Handles a failed check of the lock file, which is gone or may be.
   * @returns the error to throw
   */
  #failed(cause: unknown): StorageError {
    if (this.#loss !== undefined) return this.#loss;
    const code = codeOf(cause);
    const isGone = cause === undefined || code === "ENOENT" || code === "ESTALE";
    const what = isGone
      ? `its lock file ${this.#file} is gone. Either another node took over the directory, because this one had shown no ` +
        `sign of life for ${STILL_MS / 1000} s, or somebody removed the file`
      : `its lock file ${this.#file} cannot be reached: ${code} (${reasonOf(cause)})`;
    const error = new StorageError(
      `this node may no longer be the only user of the directory ${this.#directory}: ${what}. Nothing that it ` +
        "acknowledged is lost. Make sure that only one node uses the directory, then start it again.",
      this.#file,
      undefined,
      { cause },
    );
    if (!isGone || this.#released) return error;
    this.#loss = error;
    clearInterval(this.#timer);
    this.#lose(error);
    return error;
  }
}
