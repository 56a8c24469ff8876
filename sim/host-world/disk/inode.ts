/**
 * A file on a simulated disk: the contents that processes read (the system's cache), the contents on disk, and the
 * unsynced writes in between, of which a power failure keeps any part.
 */

import type { Faults } from "../kernel/faults.js";
import type { Rng } from "../kernel/rng.js";
import type { Site } from "../kernel/script.js";
import { Content } from "./content.js";

export const SECTOR = 512;
const PAGE = 4096;
/** One case of bit rot in this many destroys a whole sector. */
const WHOLE_SECTOR = 3;
/** One lost write in this many at a file's end leaves zeros: the size was durable, the bytes were not. */
const ZEROS = 4;

export interface Write {
  readonly at: number;
  readonly bytes: Uint8Array;
  /** Where the write really lands, if it is misdirected. */
  readonly stray: { readonly inode: Inode; readonly at: number } | undefined;
}

/** Bytes that change at rest: one flipped bit, or a sector that is zeros, garbage or unreadable. */
export interface Rot {
  readonly at: number;
  readonly bytes: Uint8Array;
  readonly before: Uint8Array;
  /** Whether reads of the sector fail with EIO until it is written again. */
  readonly isUnreadable?: boolean;
}

type Change = (Write | { readonly size: number }) & {
  /** The change's number among all changes to its file. */
  readonly serial: number;
  /** Whether a sync has reported the change as durable, although it is not. */
  lied: boolean;
};

/** The random effects of a power failure on the changes to one file. */
interface Outcomes {
  readonly random: Rng;
  readonly faults: Faults;
  /** The site of the faults: the node, and the number of the power failure. */
  readonly site: Site;
  readonly sectorBytes?: number | undefined;
}

export class Inode {
  readonly cached = new Content();
  readonly durable = new Content();
  /** Whether durable data of the file was destroyed, without regard to copies on other nodes. */
  damaged = false;
  /** The file's bit rot in data of which other nodes keep a copy. */
  rots: Rot[] = [];
  /** Whether a sector of the last synced changes was destroyed, which may look like a torn write. */
  endDamaged = false;
  /** The offsets of the unreadable sectors. */
  #badSectors: number[] = [];
  /** The offset at which the last synced changes begin. */
  #last = 0;
  #pending: Change[] = [];
  /** Writes in progress. */
  readonly #started = new Set<Write>();
  #serial = 0;
  /** The serial number of the last change before the latest bit rot. */
  #spoiledAfter = 0;

  /** The serial number of the newest change to the file. */
  get serial(): number {
    return this.#serial;
  }

  /** Whether a sync lied about changes that are not durable yet. */
  get owes(): boolean {
    return this.#pending.some(({ lied }) => lied);
  }

  /** Whether an unsynced write spans more than a sector, so that it may be torn. */
  get isTearable(): boolean {
    const isLong = (change: Change | Write) => "bytes" in change && change.bytes.length > SECTOR;
    return this.#pending.some(isLong) || [...this.#started].some(isLong);
  }

  /** Whether the disk can read these bytes. */
  isReadable(at: number, length: number): boolean {
    return length === 0 || !this.#badSectors.some((sector) => overlaps(sector, at, length));
  }

  /** Begins a write, which takes effect when it ends. If it never does, part of it may take effect. */
  start(write: Write): Write {
    this.#started.add(write);
    return write;
  }

  /** Ends a write, of which `length` bytes were written. */
  finish(write: Write, length: number): void {
    this.#started.delete(write);
    const done = { ...write, bytes: write.bytes.subarray(0, length) };
    this.cached.write(done.at, done.bytes);
    if (length > 0) this.#badSectors = this.#badSectors.filter((sector) => !overlaps(sector, done.at, length));
    this.#pending.push({ ...done, serial: ++this.#serial, lied: false });
  }

  truncate(size: number): void {
    this.cached.resize(size);
    this.#pending.push({ size, serial: ++this.#serial, lied: false });
  }

  /** Makes the changes up to this serial number durable. */
  sync(serial: number): void {
    const done = this.#pending.filter((change) => change.serial <= serial);
    this.#promise(done);
    for (const change of done) {
      this.#keep(change);
      this.#heal(change);
    }
    this.#pending.splice(0, done.length);
  }

  /** Reports the changes up to this serial number as durable, without making them so. */
  lie(serial: number): void {
    const said = this.#pending.filter((change) => change.serial <= serial);
    this.#promise(said);
    for (const change of said) change.lied = true;
  }

  /** Fails a sync: the changes count as written, but never reach the disk. Those in the drive's cache stay there. */
  forget(serial: number): void {
    this.#pending = this.#pending.filter((change) => change.serial > serial || change.lied);
  }

  /** Finishes the writes in progress, as the system does when their process ends. */
  kill(): void {
    for (const write of [...this.#started]) this.finish(write, write.bytes.length);
  }

  /**
   * Simulates a power failure, which keeps a random part of the unsynced changes.
   * @returns whether something is lost that a sync had reported as durable
   */
  powerLoss(outcomes: Outcomes): boolean {
    const { faults, site, random } = outcomes;
    const inFlight = [...this.#started].map((write) => ({ ...write, serial: ++this.#serial, lied: false }));
    const changes: Change[] = [...this.#pending, ...inFlight];
    this.#pending = [];
    this.#started.clear();
    const isReordered = changes.length > 1 && faults.chance("reorder");
    const anyOrder = faults.befalls("reorder", isReordered, random, site);
    const reached = random.below(changes.length + 1);
    let lost = 0;
    let brokeWord = false;
    // The disk writes whole sectors, so a change takes the earlier ones in its sectors with it.
    const cache = new Content();
    if (changes.length > 0) cache.become(this.durable);
    for (const [i, change] of changes.entries()) {
      // If the order is kept, nothing after a lost change survives.
      const isBehind = !anyOrder && lost > 0;
      const isDrawn = anyOrder ? !random.oneIn(2) : i >= reached && !isBehind;
      const isLost = faults.befalls("lost", isDrawn, random, site) || isBehind;
      const unit = tornBy(isLost && !isBehind, outcomes);
      if ("size" in change) cache.resize(change.size);
      else if (change.stray === undefined) cache.write(change.at, change.bytes);
      if (!isLost) {
        if (lost > 0) faults.count("reorder");
        this.#keep(widen(change, cache, outcomes));
        continue;
      }
      const before = this.durable.bytes.slice();
      if (unit > 0) this.#keepPart(widen(change, cache, outcomes), unit, outcomes);
      else this.#lose(change, outcomes);
      lost++;
      if (change.lied && !holds(this.durable, change, before)) brokeWord = true;
    }
    this.cached.become(this.durable);
    return brokeWord;
  }

  /** Draws bit rot for the file, which must not be empty. */
  drawRot(random: Rng): Rot {
    const { bytes: durable } = this.durable;
    const hit = random.below(durable.length);
    if (!random.oneIn(WHOLE_SECTOR)) {
      const before = durable.slice(hit, hit + 1);
      return { at: hit, before, bytes: before.map((byte) => byte ^ (1 << random.below(8))) };
    }
    const at = hit - (hit % SECTOR);
    const before = durable.slice(at, at + SECTOR);
    const isGarbage = random.oneIn(2);
    const bytes = before.map(() => (isGarbage ? random.below(256) : 0));
    return { at, before, bytes, isUnreadable: isGarbage && hit % 2 === 0 };
  }

  /** Applies bit rot that may destroy the only copy of some data. */
  rot(rot: Rot): void {
    this.#spoil(rot);
    this.damaged = true;
    const end = rot.at + rot.bytes.length;
    // A flipped bit always leaves a sign.
    if (rot.bytes.length > 1 && end > this.#last) this.endDamaged = true;
  }

  /** Applies bit rot to data of which another node keeps a copy. */
  scatter(rot: Rot): void {
    this.#spoil(rot);
    this.rots.push(rot);
  }

  #spoil({ at, bytes, isUnreadable }: Rot): void {
    this.#spoiledAfter = this.#serial;
    if (isUnreadable === true) this.#badSectors.push(at);
    this.durable.write(at, bytes);
    if (at + bytes.length <= this.cached.length) this.cached.write(at, bytes);
  }

  #promise(changes: readonly Change[]): void {
    let first = Number.POSITIVE_INFINITY;
    for (const change of changes) if ("bytes" in change) first = Math.min(first, change.at);
    if (Number.isFinite(first)) this.#last = first;
  }

  #keep(change: Change): void {
    if ("size" in change) this.durable.resize(change.size);
    else if (change.stray === undefined) this.durable.write(change.at, change.bytes);
    else {
      change.stray.inode.durable.write(change.stray.at, change.bytes);
      // Another write may have cleared the marks since this one began.
      for (const inode of [this, change.stray.inode]) Object.assign(inode, { damaged: true, endDamaged: true });
    }
  }

  /** Updates the marks of damage after a synced write, which may have replaced the damaged bytes. */
  #heal(change: Change): void {
    // Rot that came after the write stays in the cache, where processes read it.
    if ("size" in change || change.stray !== undefined || change.serial <= this.#spoiledAfter) return;
    const left = this.rots.filter(({ at, before }) => before.some((byte, i) => this.durable.bytes[at + i] !== byte));
    // Later rot may have restored a byte by chance. The original bytes are known only from both.
    this.rots = this.rots.filter(({ at, bytes }) =>
      left.some((rot) => rot.at < at + bytes.length && at < rot.at + rot.bytes.length),
    );
    if (change.bytes.length < this.durable.length) return;
    this.damaged = false;
    this.endDamaged = false;
    this.rots = [];
  }

  #lose(change: Change, { faults, random }: Outcomes): void {
    faults.count("lost", () => `${describe(change)} is lost`);
    if ("size" in change || change.stray !== undefined || !random.oneIn(ZEROS)) return;
    const end = change.at + change.bytes.length;
    if (end > this.durable.length) this.durable.resize(end);
  }

  /** Keeps a random part of a torn write. `unit` is the number of bytes that the disk writes as a whole. */
  #keepPart(change: Change, unit: number, outcomes: Outcomes): void {
    const { faults, random } = outcomes;
    if ("size" in change || change.stray !== undefined) {
      this.#lose(change, outcomes);
      return;
    }
    const inOrder = !faults.has("reorder");
    const parts = [...partsOf(change, unit)];
    const reached = random.below(parts.length + 1);
    let kept = 0;
    for (const [i, part] of parts.entries()) {
      if (inOrder ? i >= reached : !random.oneIn(2)) continue;
      this.durable.write(part.at, part.bytes);
      kept++;
    }
    if (kept === parts.length) return;
    const end = change.at + change.bytes.length;
    if (end > this.durable.length && random.oneIn(ZEROS)) this.durable.resize(end);
    const fault = kept === 0 ? "lost" : unit === PAGE ? "torn-page" : "torn-sector";
    faults.count(fault, () => `of ${describe(change)} ${kept} of ${parts.length} parts are kept`);
  }
}

function overlaps(sector: number, at: number, length: number): boolean {
  return sector < at + length && at < sector + SECTOR;
}

/** The unit in which a lost change may survive partly; 0 if it cannot. */
function tornBy(isLost: boolean, { faults, site, random, sectorBytes = SECTOR }: Outcomes): number {
  const isPage = faults.befalls("torn-page", isLost && faults.chance("torn-page"), random, site);
  const isSector = faults.befalls("torn-sector", isLost && !isPage && faults.chance("torn-sector"), random, site);
  if (!isLost) return 0;
  return isPage ? PAGE : isSector ? sectorBytes : 0;
}

/** Extends a write backwards to the beginning of its first sector. */
function widen(change: Change, cache: Content, { sectorBytes = SECTOR }: Outcomes): Change {
  if ("size" in change || change.stray !== undefined) return change;
  const at = change.at - (change.at % sectorBytes);
  return { ...change, at, bytes: cache.bytes.slice(at, change.at + change.bytes.length) };
}

function describe(change: Change): string {
  if ("size" in change) return `a truncation to ${change.size} bytes`;
  return `a write of ${change.bytes.length} bytes at ${change.at}${change.stray === undefined ? "" : ", elsewhere"}`;
}

interface Part {
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** The parts of a write, one for each unit of the disk. */
function* partsOf({ at, bytes }: Part, unit: number): Generator<Part> {
  for (let from = 0; from < bytes.length; ) {
    const to = Math.min(bytes.length, from + unit - ((at + from) % unit));
    yield { at: at + from, bytes: bytes.subarray(from, to) };
    from = to;
  }
}

/** Whether a change is on disk, or has no effect. */
function holds(content: Content, change: Change, before: Uint8Array): boolean {
  if ("size" in change) return before.length === change.size;
  if (change.stray !== undefined) return false;
  return Buffer.compare(content.bytes.subarray(change.at, change.at + change.bytes.length), change.bytes) === 0;
}
