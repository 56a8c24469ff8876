/**
 * The file system that the log uses: passes calls to the underlying one, counts them, and turns errors into
 * StorageErrors that name the file and say what to do.
 */

import { describeFileError } from "../../base/fs-errors.js";
import { StorageError } from "../../traits/storage.js";
import { withDescriptor } from "./descriptors.js";
import type { DirectoryLock, FileSystem, OpenMode, WalFile } from "./file-system.js";

/** Disk operations since the log was opened. */
export interface WalStats {
  /** How often a file was made durable. */
  readonly syncs: number;
  /** Bytes written. */
  readonly bytes: number;
}

type Counters = { -readonly [K in keyof WalStats]: WalStats[K] };

export class CheckedFileSystem implements FileSystem {
  readonly lull?: () => Promise<void>;
  readonly after?: (ms: number, task: () => void) => void;
  private readonly counters: Counters = { syncs: 0, bytes: 0 };

  /**
   * @param onSync is called with how long it took to write and sync, in ms.
   * @param next the hint on what to do once the cause of an error is removed
   */
  constructor(
    private readonly inner: FileSystem,
    private readonly onSync: (duration: number) => void = () => undefined,
    private readonly next?: string,
  ) {
    if (inner.lull !== undefined) this.lull = inner.lull.bind(inner);
    if (inner.after !== undefined) this.after = inner.after.bind(inner);
  }

  get sectorBytes(): number | undefined {
    return this.inner.sectorBytes;
  }

  get stats(): WalStats {
    return { ...this.counters };
  }

  makeFolder(directory: string): Promise<void> {
    return attemptLater("create the directory", directory, () => this.inner.makeFolder(directory), this.next);
  }

  lock(directory: string): DirectoryLock {
    return attempt("lock the directory", directory, () => this.inner.lock(directory), this.next);
  }

  async lockWhenFree(directory: string): Promise<DirectoryLock> {
    const { inner } = this;
    if (inner.lockWhenFree === undefined) return this.lock(directory);
    return attemptLater(
      "lock the directory",
      directory,
      async () => inner.lockWhenFree?.(directory) ?? inner.lock(directory),
      this.next,
    );
  }

  async pause(): Promise<void> {
    await this.inner.pause?.();
  }

  async prefetch(file: string, at: number, length: number): Promise<void> {
    await this.inner.prefetch?.(file, at, length);
  }

  list(directory: string): string[] {
    return attempt("list the directory", directory, () => this.inner.list(directory), this.next);
  }

  open(file: string, mode: OpenMode): WalFile {
    const inner = attempt("open", file, () => this.inner.open(file, mode), this.next);
    return new CheckedFile(inner, file, this.counters, this.onSync, this.next);
  }

  rename(from: string, to: string): void {
    attempt("rename", from, () => this.inner.rename(from, to), this.next);
  }

  remove(file: string): Promise<void> {
    return attemptLater("remove", file, () => this.inner.remove(file), this.next);
  }

  syncFolder(directory: string): Promise<void> {
    return attemptLater(
      "sync the directory",
      directory,
      () => withDescriptor(this.inner, () => this.inner.syncFolder(directory)),
      this.next,
    );
  }
}

class CheckedFile implements WalFile {
  /** When the latest write began that has not been synced. */
  private begun: number | undefined;

  constructor(
    private readonly inner: WalFile,
    private readonly file: string,
    private readonly counters: Counters,
    private readonly onSync: (duration: number) => void,
    private readonly next: string | undefined,
  ) {}

  size(): number {
    return attempt("find the size of", this.file, () => this.inner.size(), this.next);
  }

  read(into: Uint8Array, at: number): number {
    return attempt(`read at byte ${at} of`, this.file, () => this.inner.read(into, at), this.next);
  }

  // Each batch passes here, so these two make no message and no further promise unless they fail.
  async write(bytes: Uint8Array, at: number): Promise<void> {
    this.counters.bytes += bytes.length;
    this.begun = performance.now();
    try {
      await this.inner.write(bytes, at);
    } catch (cause) {
      throw ioFailure(`write ${bytes.length} bytes at byte ${at} of`, this.file, cause, this.next);
    }
  }

  async sync(): Promise<void> {
    this.counters.syncs += 1;
    const { begun = performance.now() } = this;
    this.begun = undefined;
    try {
      await this.inner.sync();
    } catch (cause) {
      throw ioFailure("sync (fdatasync)", this.file, cause, this.next);
    }
    this.onSync(performance.now() - begun);
  }

  truncate(size: number): void {
    attempt(`cut to ${size} bytes`, this.file, () => this.inner.truncate(size), this.next);
  }

  close(): void {
    attempt("close", this.file, () => this.inner.close(), this.next);
  }
}

function attempt<T>(action: string, file: string, call: () => T, next?: string): T {
  try {
    return call();
  } catch (cause) {
    throw ioFailure(action, file, cause, next);
  }
}

async function attemptLater<T>(action: string, file: string, call: () => Promise<T>, next?: string): Promise<T> {
  try {
    return await call();
  } catch (cause) {
    throw ioFailure(action, file, cause, next);
  }
}

/**
 * The StorageError for a failed call of the file system.
 * @param next the hint on what to do once the cause is removed
 */
function ioFailure(action: string, file: string, cause: unknown, next?: string): StorageError {
  if (cause instanceof StorageError) return cause;
  return new StorageError(describeFileError(action, file, cause, next), file, undefined, { cause });
}
