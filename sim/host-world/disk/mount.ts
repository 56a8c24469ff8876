/**
 * A simulated disk as one process sees it: the file system under the write-ahead log and the snapshot store. Once the
 * process is gone, calls that take time never return, the others fail, and none of them has an effect.
 *
 * Two rules of Windows hold on every disk: no sync of a read-only handle, and no rename over an open file. A path may have backslashes.
 */

import type { DirectoryLock, FileSystem, OpenMode, WalFile } from "../../../host/storage/fs/file-system.js";
import { readWhole, writeWhole } from "../../../host/storage/fs/whole.js";
import type { Process } from "../kernel/process.js";
import { Inode, type Write } from "./inode.js";
import type { Volume } from "./volume.js";

/** The longest duration of a write or a similar call of the disk, in microseconds. */
const WRITE_TIME = 300;
const SYNC_TIME = 4000;
const SLOW_TIME = 2_000_000;
const MICROSECONDS = 1000;
/** The calls that need a file descriptor. */
const OPENING_CALLS = new Set(["open", "list", "makeFolder", "syncFolder"]);

/** A promise that never resolves. Each call makes a new one: a shared one would keep all its waiters in memory. */
function never(): Promise<never> {
  return new Promise(() => undefined);
}

function withSlashes(path: string): string {
  return path.replaceAll("\\", "/");
}

/** A simulated error of a system call, such as EIO. */
export class DiskError extends Error {
  constructor(readonly code: string) {
    super(`${code}: simulated`);
  }
}

/** The disk as a process sees it, until the process ends. */
export class Mount implements FileSystem {
  /** The file that has just failed to open. A second failure would lose the file, so the next try gets no error. */
  private failedToOpen: string | undefined;
  readonly after?: (ms: number, task: () => void) => void;
  readonly handles = new Set<{ readonly inode: Inode }>();

  constructor(
    private readonly volume: Volume,
    private readonly process: Process,
  ) {
    if (process.after !== undefined) this.after = process.after.bind(process);
    // Closes whatever earlier processes had open.
    volume.openFiles = 0;
    volume.descriptors = Number.POSITIVE_INFINITY;
  }

  get sectorBytes(): number {
    return this.volume.sectorBytes;
  }

  async makeFolder(_directory: string): Promise<void> {
    await this.later("makeFolder", SYNC_TIME);
  }

  lock(_directory: string): DirectoryLock {
    this.call("lock");
    const { process, volume } = this;
    if (volume.owner?.alive === true) throw new DiskError("ELOCKED");
    volume.owner = process;
    return {
      release: () => {
        if (process.alive && volume.owner === process) volume.owner = undefined;
      },
    };
  }

  list(directory: string): string[] {
    this.call("list");
    const start = `${withSlashes(directory)}/`;
    return [...this.volume.names.keys()]
      .filter((name) => name.startsWith(start))
      .map((name) => name.slice(start.length));
  }

  open(path: string, mode: OpenMode): WalFile {
    const file = withSlashes(path);
    const isSpared = this.failedToOpen === file;
    this.failedToOpen = file;
    this.call("open", file, isSpared);
    this.failedToOpen = undefined;
    let inode = this.volume.names.get(file);
    if (mode === "create") {
      if (this.volume.room <= 0) throw this.full();
      inode = new Inode();
      this.volume.changeName({ name: file, inode });
    }
    if (inode === undefined) throw new DiskError("ENOENT");
    return new SimFile(this, this.volume, inode, mode !== "read");
  }

  rename(source: string, target: string): void {
    const [from, to] = [withSlashes(source), withSlashes(target)];
    this.call("rename");
    const inode = this.volume.names.get(from);
    if (inode === undefined) throw new DiskError("ENOENT");
    const replaced = this.volume.names.get(to);
    if ([...this.handles].some((handle) => handle.inode === replaced)) throw new DiskError("EPERM");
    this.volume.changeName({ name: to, inode, from });
  }

  async remove(path: string): Promise<void> {
    const file = withSlashes(path);
    await this.later("remove", WRITE_TIME);
    if (!this.volume.names.has(file)) throw new DiskError("ENOENT");
    this.volume.changeName({ remove: file });
  }

  async syncFolder(_directory: string): Promise<void> {
    const { volume } = this;
    const serial = volume.nameSerial;
    await this.later("syncFolder", SYNC_TIME);
    if (volume.options.isWindows === true) throw new DiskError("EPERM");
    if (this.lies()) {
      volume.lieAboutNames(serial);
      volume.owe(() => volume.syncNames(serial));
    } else {
      volume.syncNames(serial);
    }
  }

  /** Records a call of the disk, and may make it fail. With `isSpared`, it gets no random error. */
  call(name: string, file?: string, isSpared = false): void {
    this.process.onCall(name, file);
    if (!this.process.alive) throw new DiskError("EBADF");
    const { site, options } = this.volume;
    const { faults, random } = options;
    this.volume.calls++;
    if (OPENING_CALLS.has(name) && this.volume.descriptors-- <= 0) throw new DiskError("EMFILE");
    if (isSpared || !faults.draws("eio", random, site)) return;
    faults.count("eio", () => "a call of the disk fails with EIO");
    throw new DiskError("EIO");
  }

  /** Like `call`, for a call that takes time; never returns to a process that is gone. */
  async later(name: string, max: number): Promise<void> {
    const { beforeSync, site, options } = this.volume;
    if (beforeSync !== undefined && name.startsWith("sync")) await beforeSync();
    if (!this.process.alive) await never();
    const { faults, random } = options;
    let time = 1 + random.below(max);
    if (faults.draws("slow", random, site)) {
      const more = random.below(SLOW_TIME);
      faults.count("slow", () => `a call of the disk takes ${Math.round(more / MICROSECONDS)} ms`);
      time += more;
    }
    await new Promise<void>((resolve) => this.process.later(time, resolve));
    try {
      this.call(name);
    } catch (error) {
      if (!this.process.alive) await never();
      throw error;
    }
  }

  /** Draws whether a sync returns without making anything durable. */
  lies(): boolean {
    const { site, options } = this.volume;
    const { faults, mayDamage, random } = options;
    if (!faults.draws("fsync-lie", random, site) || !mayDamage()) return false;
    faults.count("fsync-lie", () => "a sync returns and nothing is durable");
    return true;
  }

  full(): DiskError {
    this.volume.options.faults.count("enospc");
    return new DiskError("ENOSPC");
  }

  /** Whether the process that uses this mount still exists. */
  get alive(): boolean {
    return this.process.alive;
  }
}

class SimFile implements WalFile {
  private open = true;
  /** Whether a read has just failed. A second failure would amount to a bad sector, so the next read gets no error. */
  private hasFailedRead = false;
  private inFlight = 0;
  readonly writeNow?: (bytes: Uint8Array, at: number) => void;

  constructor(
    private readonly mount: Mount,
    private readonly volume: Volume,
    readonly inode: Inode,
    private readonly writable: boolean,
  ) {
    volume.openFiles++;
    mount.handles.add(this);
    if (volume.writesAtOnce) this.writeNow = (bytes, at) => this.writeAtOnce(bytes, at);
  }

  size(): number {
    this.call("size");
    return this.inode.cached.length;
  }

  read(into: Uint8Array, at: number): number {
    return readWhole(into.length, (from) => {
      try {
        this.call("read", this.hasFailedRead);
      } catch (error) {
        this.hasFailedRead = true;
        throw error;
      }
      const bytes = this.inode.cached.bytes.subarray(at + from, at + into.length);
      const length = this.shorten(bytes.length);
      if (!this.inode.isReadable(at + from, length)) throw new DiskError("EIO");
      into.set(bytes.subarray(0, length), from);
      return length;
    });
  }

  async write(bytes: Uint8Array, at: number): Promise<void> {
    if (!this.open || !this.writable) throw new DiskError("EBADF");
    const copy = bytes.slice();
    await writeWhole(copy.length, (from) => this.writeSome(copy.subarray(from), at + from));
  }

  async sync(): Promise<void> {
    if (!this.open) throw new DiskError("EBADF");
    if (!this.writable) throw new DiskError("EPERM");
    const { inode, mount } = this;
    const { site, options } = this.volume;
    const { faults, random } = options;
    const { serial } = inode;
    const { nameSerial } = this.volume;
    this.inFlight++;
    try {
      await mount.later("sync", SYNC_TIME);
    } catch (error) {
      inode.forget(serial);
      throw error;
    } finally {
      this.inFlight--;
    }
    if (faults.draws("fsync-fail", random, site)) {
      faults.count("fsync-fail", () => "a sync fails, and its pages count as clean");
      inode.forget(serial);
      throw new DiskError("EIO");
    }
    if (mount.lies()) {
      inode.lie(serial);
      this.volume.owe(() => inode.sync(serial));
    } else {
      inode.sync(serial);
      if (options.isWindows === true) this.volume.syncNames(nameSerial);
    }
  }

  truncate(size: number): void {
    this.call("truncate");
    if (!this.writable) throw new DiskError("EBADF");
    this.inode.truncate(size);
  }

  close(): void {
    // The descriptor may belong to another file by the time these calls end.
    if (this.inFlight > 0 && this.mount.alive) throw new Error("a file was closed while calls on it were under way");
    if (!this.open) throw new DiskError("EBADF");
    this.open = false;
    this.mount.handles.delete(this);
    if (this.mount.alive) this.volume.openFiles--;
    this.mount.call("close");
  }

  private writeAtOnce(bytes: Uint8Array, at: number): void {
    const { inode, volume } = this;
    this.call("write");
    const growth = Math.max(0, at + bytes.length - inode.cached.length);
    if (growth > volume.room) throw this.mount.full();
    volume.room -= growth;
    const write: Write = { at, bytes: bytes.slice(), stray: undefined };
    inode.start(write);
    inode.finish(write, bytes.length);
  }

  /** Writes bytes, perhaps only some of them, and resolves with their number. */
  private async writeSome(bytes: Uint8Array, at: number): Promise<number> {
    const { inode, volume } = this;
    // The system cuts a write short only between two sectors.
    const upToSector = (part: number) =>
      part === 0 ? 0 : Math.min(bytes.length, Math.ceil((at + part) / volume.sectorBytes) * volume.sectorBytes - at);
    const length = upToSector(this.shorten(bytes.length));
    const write: Write = { at, bytes: bytes.subarray(0, length), stray: volume.stray(inode, at) };
    inode.start(write);
    this.inFlight++;
    let done = 0;
    try {
      await this.mount.later("write", WRITE_TIME);
      const growth = Math.max(0, at + length - inode.cached.length);
      done = length - Math.max(0, growth - volume.room);
      volume.room -= Math.min(growth, volume.room);
      if (done <= 0 && length > 0) throw this.mount.full();
      return done;
    } catch (error) {
      // A failed write may still have done part of its work.
      if (!(error instanceof DiskError) || error.code !== "ENOSPC")
        done = upToSector(volume.options.random.below(length + 1));
      throw error;
    } finally {
      inode.finish(write, Math.max(0, done));
      this.inFlight--;
    }
  }

  /** Draws how many of `length` bytes a read or a write handles. */
  private shorten(length: number): number {
    const { site, options } = this.volume;
    const { faults, random } = options;
    if (length < 2 || !faults.draws("short", random, site)) return length;
    const done = 1 + random.below(length - 1);
    faults.count("short", () => `a call does ${done} of ${length} bytes`);
    return done;
  }

  private call(name: string, isSpared = false): void {
    if (!this.open && this.mount.alive) throw new DiskError("EBADF");
    this.mount.call(name, undefined, isSpared);
  }
}
