/**
 * A node's durable storage, which outlasts its runs: memory, or a directory.
 *
 * Fault model. A crash is that of a process: what was passed to the operating system stays, what was still in the
 * process is lost. In memory, every write is durable when it returns, so nothing is lost. Power failures and disks that
 * lie belong to the simulator.
 */

import type { DirectoryLock, FileSystem, OpenMode, WalFile } from "../../host/storage/fs/file-system.js";
import { NodeFileSystem } from "../../host/storage/fs/node-file-system.js";
import { MemoryStorage } from "../../host/storage/memory.js";
import { DiskSnapshotStore } from "../../host/storage/snapshot/disk.js";
import { MemorySnapshotStore } from "../../host/storage/snapshot/memory.js";
import type { SnapshotStore } from "../../host/storage/snapshot/store.js";
import { WalStorage } from "../../host/storage/wal/wal.js";
import type { Storage } from "../../host/traits/storage.js";

/** The log and the snapshots of one run of a node. */
export interface NodeStorage {
  readonly storage: Storage;
  readonly snapshots: SnapshotStore;
  /** Simulates a crash of the node, after which nothing more is written. */
  halt(): void;
}

/** Opens the storage again for each run. */
export type OpenStorage = () => NodeStorage;

/** @param directory created if it does not exist; without one, everything is in memory */
export function storageOpener(directory: string | undefined): OpenStorage {
  if (directory !== undefined) return () => openOnDisk(directory);
  const storage = new MemoryStorage();
  const snapshots = new MemorySnapshotStore();
  return () => ({ storage, snapshots, halt: () => undefined });
}

function openOnDisk(directory: string): NodeStorage {
  const fileSystem = new HaltingFileSystem();
  const storage = new WalStorage({ directory, fileSystem });
  return {
    storage,
    snapshots: new DiskSnapshotStore({ directory, fileSystem }),
    halt: () => fileSystem.halt(),
  };
}

/** The machine's files, until the process that uses them counts as dead. After that its calls have no effect, and it
 * does not learn of that. */
class HaltingFileSystem implements FileSystem {
  readonly #inner = new NodeFileSystem();
  #halted = false;

  halt(): void {
    this.#halted = true;
  }
  get isHalted(): boolean {
    return this.#halted;
  }

  async makeFolder(directory: string): Promise<void> {
    if (!this.#halted) await this.#inner.makeFolder(directory);
  }
  lock(directory: string): DirectoryLock {
    return this.#inner.lock(directory);
  }
  list(directory: string): string[] {
    return this.#inner.list(directory);
  }
  open(file: string, mode: OpenMode): WalFile {
    if (this.#halted && mode !== "read") return NO_FILE;
    return new HaltingFile(this.#inner.open(file, mode), this);
  }
  rename(from: string, to: string): void {
    if (!this.#halted) this.#inner.rename(from, to);
  }
  async remove(file: string): Promise<void> {
    if (!this.#halted) await this.#inner.remove(file);
  }
  async syncFolder(directory: string): Promise<void> {
    if (!this.#halted) await this.#inner.syncFolder(directory);
  }
}

class HaltingFile implements WalFile {
  constructor(
    readonly inner: WalFile,
    readonly system: HaltingFileSystem,
  ) {}

  size(): number {
    return this.inner.size();
  }
  read(into: Uint8Array, at: number): number {
    return this.inner.read(into, at);
  }
  async write(bytes: Uint8Array, at: number): Promise<void> {
    if (!this.system.isHalted) await this.inner.write(bytes, at);
  }
  async sync(): Promise<void> {
    if (!this.system.isHalted) await this.inner.sync();
  }
  truncate(size: number): void {
    if (!this.system.isHalted) this.inner.truncate(size);
  }
  close(): void {
    this.inner.close();
  }
}

/** The file that a crashed process gets when it creates one. It discards all writes. */
const NO_FILE: WalFile = {
  size: () => 0,
  read: () => 0,
  write: () => Promise.resolve(),
  sync: () => Promise.resolve(),
  truncate: () => undefined,
  close: () => undefined,
};
