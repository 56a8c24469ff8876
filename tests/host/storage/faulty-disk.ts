/**
 * The simulator's disk (sim/host-world/disk/) under a test's control: the test makes calls fail, holds them back, and cuts the power. A crash
 * keeps any of the unsynced sectors and names, in any order. A failed sync leaves data that is read back and never reaches the disk.
 * Under the vitest.config.ts of this directory, it refuses to sync directories.
 */

import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import { Inode } from "../../../sim/host-world/disk/inode.js";
import { DiskError, Mount } from "../../../sim/host-world/disk/mount.js";
import { Volume } from "../../../sim/host-world/disk/volume.js";
import { WindowsMount } from "../../../sim/host-world/disk/windows-mount.js";
import { EventQueue } from "../../../sim/host-world/kernel/event-queue.js";
import { Faults, parseHostFaults } from "../../../sim/host-world/kernel/faults.js";
import { Rng } from "../../../sim/host-world/kernel/rng.js";

export { DiskError };

/** Far smaller than a real one, so that even a small log has sectors in the middle of its records. */
const SECTOR_BYTES = 16;
const IS_WINDOWS_DISK = process.env["METALRAFT_TEST_DISK"] === "windows";
const CRASH_FAULTS = parseHostFaults("lost:2,torn-sector:2,reorder:2,names:2");

/** Draws a number from [0, limit). */
export type Draw = (limit: number) => number;

export function drawFrom(seed: number): Draw {
  const random = new Rng(seed);
  return (limit) => random.below(limit);
}

export class FaultyDisk {
  /** The names of all calls so far. */
  readonly calls: string[] = [];
  /** Receives the name of each call, and its file if it names one. Returns an error code to make it fail. */
  fault: (call: string, file?: string) => string | undefined = () => undefined;
  readonly volume: Volume;
  readonly #queue = new EventQueue();
  #process = this.#start();
  #held: (() => void)[] | undefined;

  constructor(sectorBytes = SECTOR_BYTES, isWindows = IS_WINDOWS_DISK) {
    const queue = this.#queue;
    const faults = new Faults(new Map(), new Rng(1), queue);
    this.volume = new Volume({
      node: 1,
      queue,
      random: new Rng(1),
      faults,
      sectorBytes,
      isWindows,
      mayDamage: () => false,
    });
  }

  /** A disk with just these files, all durable. */
  static of(files: Map<string, Uint8Array>, sectorBytes?: number): FaultyDisk {
    const disk = new FaultyDisk(sectorBytes);
    for (const [name, bytes] of files) {
      const inode = new Inode();
      inode.cached.write(0, bytes);
      inode.durable.write(0, bytes);
      disk.volume.changeName({ name, inode });
    }
    disk.volume.settle();
    return disk;
  }

  get names(): Map<string, Inode> {
    return this.volume.names;
  }

  get openFiles(): number {
    return this.volume.openFiles;
  }

  /** The files as they are read, by name. */
  contents(): Map<string, Uint8Array> {
    return new Map([...this.names].map(([name, inode]) => [name, inode.cached.bytes.slice()]));
  }

  /** The file system of the present process. */
  mount(): FileSystem {
    const { openFiles } = this.volume;
    const mounted = new (this.volume.options.isWindows === true ? WindowsMount : Mount)(this.volume, this.#process);
    this.volume.openFiles = openFiles;
    return mounted;
  }

  /** Holds back all calls that take time, until `release`. */
  hold(): void {
    this.#held = [];
  }

  /** Lets all held calls go on, and holds back no more. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const goOn of held) goOn();
  }

  /** Lets one of the held calls go on: calls in flight end in any order. */
  releaseOne(which = 0): void {
    const held = this.#held ?? [];
    for (const goOn of held.splice(which % Math.max(1, held.length), 1)) goOn();
  }

  /** Power fails. Unsynced changes are kept in part, as drawn; calls in flight never return. */
  crash(draw: Draw): void {
    this.#restart();
    const random = new Rng(draw(2 ** 31));
    this.volume.powerLoss(0, { random, faults: new Faults(CRASH_FAULTS, random, this.#queue) });
  }

  /** The process ends and the system goes on: all that was written is still there; calls in flight never return. */
  kill(): void {
    this.#restart();
    this.volume.kill();
  }

  #restart(): void {
    this.#process.alive = false;
    this.#process = this.#start();
    this.#held = undefined;
    this.volume.openFiles = 0;
  }

  #start() {
    const process = {
      alive: true,
      later: (_time: number, task: () => void) => void (this.#held === undefined ? task() : this.#held.push(task)),
      onCall: (call: string, file?: string) => {
        if (!process.alive) return;
        this.calls.push(call);
        const code = this.fault(call, file);
        if (code !== undefined) throw new DiskError(code);
      },
    };
    return process;
  }
}
