/**
 * The disk of one node: its files and their names, as processes read them and as a power failure would leave them. It
 * outlives the processes that use it. It also knows what no process can: whether data that it reported as durable still
 * is.
 */

import { snapshotIndex } from "../../../host/storage/fs/snapshot-names.js";
import { EventLabel, type EventQueue } from "../kernel/event-queue.js";
import type { Faults } from "../kernel/faults.js";
import type { Process } from "../kernel/process.js";
import type { Rng } from "../kernel/rng.js";
import type { Site } from "../kernel/script.js";
import { type Inode, type Rot, SECTOR } from "./inode.js";

/** How long a drive that lied may keep unwritten data in its cache, in microseconds. */
const MAX_OWED = 3_000_000;
/** The fewest durable bytes on a disk for bit rot to happen, because damage to less would show little. */
const MIN_ROT = 2048;
const MIN_FILE = 128;

/** A change of a file's name that is not durable yet. */
type PendingName = NameChange<Inode> & {
  readonly serial: number;
  lied: boolean;
};

export interface VolumeOptions {
  /** The node's id. */
  readonly node: number;
  readonly queue: EventQueue;
  readonly random: Rng;
  readonly faults: Faults;
  /** The unit in which writes tear. Default: 512. */
  readonly sectorBytes?: number;
  /**
   * Whether the disk refuses to sync directories, as on Windows. Names then reach the disk in order, at the latest with
   * the sync of a file.
   */
  readonly isWindows?: boolean;
  /** Whether durable data on this disk may be destroyed now, because the others do not need it. */
  readonly mayDamage: () => boolean;
}

export class Volume {
  /** The files, as processes read them. */
  names = new Map<string, Inode>();
  /** Whether data is gone that a sync had reported as durable, and it is not known yet whether that matters. */
  brokeWord = false;
  /** Whether data that a sync had reported as durable was ever lost. */
  hasBrokenWord = false;
  /** Bytes of free space; Infinity unless the disk is full. */
  room = Number.POSITIVE_INFINITY;
  /** How many more calls of the present process get a file descriptor. */
  descriptors = Number.POSITIVE_INFINITY;
  /** Whether the files have `writeNow`, as real ones do. Without it, a kill loses a replica's latest outcomes. */
  writesAtOnce = false;
  /** On a slow disk, the wait with which each sync begins. */
  beforeSync: (() => Promise<void>) | undefined;
  /** The number of open files. */
  openFiles = 0;
  /** The number of calls of the disk so far, by all processes. */
  calls = 0;
  /** The process that holds the directory's lock. */
  owner: Process | undefined;
  #durableNames = new Map<string, Inode>();
  #pendingNames: PendingName[] = [];
  #serial = 0;
  /** The number of power failures so far. */
  #epoch = 0;

  /** The site at which this disk's faults are recorded. */
  readonly site: Site;

  constructor(readonly options: VolumeOptions) {
    this.site = { node: options.node };
  }

  get sectorBytes(): number {
    return this.options.sectorBytes ?? SECTOR;
  }

  /** Whether the disk has lost durable data, or may lose some at a power failure. */
  get isDamaged(): boolean {
    return this.isUnreliable || this.hasScatteredRot;
  }

  get hasScatteredRot(): boolean {
    return [...this.#inodes()].some(({ rots }) => rots.length > 0);
  }

  /** Whether a file is durable under this name, and undamaged. */
  isIntact(name: string): boolean {
    const inode = this.#durableNames.get(name);
    return inode !== undefined && !inode.damaged && inode.rots.length === 0;
  }

  /** Whether the disk may have damage of any kind, so that its node must not count as a copy of the data. */
  get isUnreliable(): boolean {
    return this.brokeWord || this.owes || [...this.#inodes()].some(({ damaged }) => damaged);
  }

  /** Whether a sync reported something as durable that is not yet. */
  get owes(): boolean {
    return this.#pendingNames.some(({ lied }) => lied) || [...this.#inodes()].some(({ owes }) => owes);
  }

  /** Whether there is an unsynced write that spans more than a sector. */
  get isTearable(): boolean {
    return [...this.names.values()].some(({ isTearable }) => isTearable);
  }

  /** Names of files whose durable data was destroyed. */
  damaged(): string[] {
    return [...this.names].filter(([, { damaged, rots }]) => damaged || rots.length > 0).map(([name]) => name);
  }

  /** The snapshots, newest first. */
  snapshots(): { readonly name: string; readonly index: number }[] {
    const found = [...this.names.keys()].map((name) => ({
      name,
      index: snapshotIndex(name.replace(/^.*\//, "")) ?? 0,
    }));
    return found.filter(({ index }) => index > 0).sort((a, b) => b.index - a.index);
  }

  /** The number of files whose names match a pattern. */
  count(pattern: RegExp): number {
    return [...this.names.keys()].filter((name) => pattern.test(name)).length;
  }

  /** The total size of the files whose names match a pattern. */
  bytesOf(pattern: RegExp): number {
    const files = [...this.names].filter(([name]) => pattern.test(name));
    return files.reduce((sum, [, { cached }]) => sum + cached.length, 0);
  }

  /** Whether the end of a file was destroyed without leaving any sign. */
  get isEndDamaged(): boolean {
    return [...this.#inodes()].some(({ endDamaged }) => endDamaged);
  }

  changeName(
    change: { readonly remove: string } | { readonly name: string; readonly inode: Inode; readonly from?: string },
  ): void {
    const noted = { ...change, serial: ++this.#serial, lied: false };
    applyName(this.names, noted);
    this.#pendingNames.push(noted);
  }

  /** The serial number of the newest change of a file's name. */
  get nameSerial(): number {
    return this.#serial;
  }

  syncNames(serial: number): void {
    const done = this.#pendingNames.filter((change) => change.serial <= serial);
    for (const change of done) applyName(this.#durableNames, change);
    this.#pendingNames.splice(0, done.length);
  }

  lieAboutNames(serial: number): void {
    for (const change of this.#pendingNames) if (change.serial <= serial) change.lied = true;
  }

  /** Does later what a sync had reported as done, unless power fails before. */
  owe(settle: () => void): void {
    const { queue, random, node } = this.options;
    const epoch = this.#epoch;
    queue.at(queue.now + random.below(MAX_OWED), EventLabel.FLUSH, node, () => {
      if (epoch === this.#epoch) settle();
    });
  }

  /** Makes everything durable, which time would do anyway. */
  settle(): void {
    this.syncNames(this.#serial);
    for (const inode of this.#inodes()) inode.sync(inode.serial);
  }

  /**
   * Simulates a power failure: a random part of the unsynced data survives.
   * @param outage the number of the power failure
   */
  powerLoss(outage: number, { faults, random }: Pick<VolumeOptions, "faults" | "random"> = this.options): void {
    const { sectorBytes } = this;
    const site = { ...this.site, outage };
    this.#epoch++;
    const changes = this.#pendingNames;
    this.#pendingNames = [];
    const anyOrder = faults.has("reorder");
    const reached = random.below(changes.length + 1);
    for (const [i, change] of changes.entries()) {
      const kept = anyOrder ? random.oneIn(2) : i < reached;
      const isLost =
        this.options.isWindows === true
          ? i >= reached
          : faults.befalls("names", !kept && faults.chance("names"), random, site);
      if (!isLost) {
        applyName(this.#durableNames, change);
      } else {
        faults.count("names", () => `${describeName(change)} is lost`);
        if (change.lied) this.#breakWord();
      }
    }
    this.names = new Map(this.#durableNames);
    for (const inode of new Set(this.names.values()))
      if (inode.powerLoss({ random, faults, site, sectorBytes })) this.#breakWord();
  }

  /** Finishes the writes in progress when the process ends, but the machine keeps running. */
  kill(): void {
    for (const inode of this.#inodes()) inode.kill();
  }

  /** Damages data at rest, if there is enough of it. Returns whether it did. */
  rot(): boolean {
    const drawn = this.drawRot();
    drawn?.inode.rot(drawn.rot);
    return drawn !== undefined;
  }

  /** Draws a file and bit rot for it, and changes nothing. Undefined if there is too little data. */
  drawRot(): { readonly name: string; readonly inode: Inode; readonly rot: Rot } | undefined {
    const { random } = this.options;
    const large = [...this.#durableNames].filter(([, { durable }]) => durable.length >= MIN_FILE);
    if (large.reduce((sum, [, { durable }]) => sum + durable.length, 0) < MIN_ROT) return undefined;
    const [name, inode] = large[random.below(large.length)] as [string, Inode];
    return { name, inode, rot: inode.drawRot(random) };
  }

  /** Where a write lands by mistake; undefined if it goes to the right offset. */
  stray(own: Inode, at: number): { readonly inode: Inode; readonly at: number } | undefined {
    const { faults, mayDamage, random } = this.options;
    if (!faults.draws("misdirect", random, this.site) || !mayDamage()) return undefined;
    const files = [...this.names.values()];
    const inode = files[random.below(Math.max(1, files.length))];
    if (inode === undefined) return undefined;
    const elsewhere = random.below(inode.durable.length + 1);
    if (inode === own && elsewhere === at) return undefined;
    faults.count(
      "misdirect",
      () => `a write at ${at} ends up at ${elsewhere}${inode === own ? "" : " of another file"}`,
    );
    inode.damaged = true;
    own.damaged = true;
    // A write that is missing at the end of a file looks torn.
    own.endDamaged = true;
    inode.endDamaged = true;
    return { inode, at: elsewhere };
  }

  #breakWord(): void {
    this.brokeWord = true;
    this.hasBrokenWord = true;
  }

  /** All files that have a name, now or after a power failure. */
  #inodes(): Set<Inode> {
    return new Set([...this.names.values(), ...this.#durableNames.values()]);
  }
}

function describeName(change: NameChange<Inode>): string {
  if ("remove" in change) return `the removal of ${change.remove}`;
  return change.from === undefined ? `the creation of ${change.name}` : `the renaming to ${change.name}`;
}

/** A change of the file names on a disk. `File` is the type that a name refers to. */
export type NameChange<File> =
  | { readonly remove: string }
  | { readonly name: string; readonly inode: File; readonly from?: string };

function applyName<File>(names: Map<string, File>, change: NameChange<File>): void {
  if ("remove" in change) {
    names.delete(change.remove);
    return;
  }
  if (change.from !== undefined) names.delete(change.from);
  names.set(change.name, change.inode);
}
