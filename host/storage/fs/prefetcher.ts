/**
 * Read-ahead for long files that are read with synchronous calls. It brings them into the page cache block by block, on
 * other threads, and tells readers whether they have to wait for that.
 */

import type { FileSystem } from "./file-system.js";

const BLOCK_BYTES = 2 << 20;
/** For so many ms, a block that was fetched is expected to stay in the page cache. */
export const CACHED_MS = 10_000;

export class Prefetcher {
  /** Blocks that are being fetched, by number and file. */
  readonly #fetching = new Map<string, Promise<void>>();
  /** Blocks that have been fetched, and when; the oldest first. */
  readonly #fetched = new Map<string, number>();

  /** @param now a monotonic clock in ms */
  constructor(
    private readonly fs: Pick<FileSystem, "prefetch">,
    private readonly now = () => performance.now(),
  ) {}

  /**
   * Fetches these bytes of a file, and some that follow.
   * @returns undefined if they can be read without waiting for the disk; otherwise a promise for that, which never rejects
   */
  need(file: string, at: number, length: number): Promise<void> | undefined {
    if (this.fs.prefetch === undefined) return undefined;
    this.#forgetOld();
    const end = Math.ceil((at + length) / BLOCK_BYTES);
    let waiting: Promise<void> | undefined;
    for (let block = Math.floor(at / BLOCK_BYTES); block < end; block++)
      waiting = both(waiting, this.#fetch(file, block));
    void this.#fetch(file, end);
    return waiting;
  }

  #fetch(file: string, block: number): Promise<void> | undefined {
    const name = `${block} ${file}`;
    if (this.#fetched.has(name)) return undefined;
    const fetching =
      this.#fetching.get(name) ??
      Promise.resolve(this.fs.prefetch?.(file, block * BLOCK_BYTES, BLOCK_BYTES)).then(() => {
        this.#fetching.delete(name);
        this.#fetched.set(name, this.now());
      });
    this.#fetching.set(name, fetching);
    return fetching;
  }

  #forgetOld(): void {
    const limit = this.now() - CACHED_MS;
    for (const [name, since] of this.#fetched) {
      if (since > limit) return;
      this.#fetched.delete(name);
    }
  }
}

/** Waits for two promises, either of which may be undefined because there is nothing to wait for. */
export function both(one: Promise<void> | undefined, other: Promise<void> | undefined): Promise<void> | undefined {
  return one === undefined || other === undefined ? (one ?? other) : one.then(() => other);
}
