/** The streaming reader of the store's snapshots (snapshot.ts). It takes pieces of any size. */

import type { SnapshotSink } from "../traits/machine.js";
import { readAuthStore } from "./auth/format.js";
import { ByteReader } from "./bytes.js";
import { KeySpace } from "./key-space.js";
import type { Allocator } from "./mvcc/allocator.js";
import type { KeyHistory } from "./mvcc/key-history.js";
import { FIRST_REVISION } from "./mvcc/revisions.js";
import { AUTH_FORMAT, IDENTITY_FORMAT, oldest, PLAIN_FORMAT, REVISION_FORMAT, Tag } from "./snapshot.js";

/** Bytes that are not a snapshot, or not a complete one. */
export class KvSnapshotError extends Error {
  override readonly name = "KvSnapshotError";
}

const NO_BYTES = new Uint8Array(0);
const encoder = new TextEncoder();

/** The parts of a snapshot. */
type Part = "head" | "key" | "lease" | "record" | "end";

export class SnapshotReader implements SnapshotSink {
  readonly #adopt: ((space: KeySpace) => void) | undefined;
  readonly #space: KeySpace;
  #next: Part = "head";
  /** The buffer, which begins with the unread bytes of an incomplete part. */
  #buffer: Uint8Array = NO_BYTES;
  #buffered = 0;
  /** Remaining parts of the present list, and the number of keys so far. */
  #left = 0;
  #keys = 0;
  #revision = 0;

  /** @param adopt receives the state when it is complete. Without it, the reader only checks, and keeps no keys */
  constructor(adopt?: (space: KeySpace) => void, allocator?: Allocator) {
    this.#adopt = adopt;
    this.#space = new KeySpace(allocator);
  }

  write(piece: Uint8Array): void {
    const bytes = this.#buffered === 0 ? piece : this.#append(piece);
    const left = this.#read(bytes, false);
    this.#buffered = 0;
    if (left > 0) this.#append(bytes.subarray(bytes.length - left));
  }

  end(): void {
    const left = this.#read(this.#buffer.subarray(0, this.#buffered), true);
    if (left > 0) throw damaged(`${left} bytes follow the end`);
    this.#adopt?.(this.#space);
  }

  /**
   * Appends bytes to the buffered ones.
   * @returns all of them
   */
  #append(bytes: Uint8Array): Uint8Array {
    const length = this.#buffered + bytes.length;
    if (length > this.#buffer.length) {
      const larger = new Uint8Array(2 * length);
      larger.set(this.#buffer.subarray(0, this.#buffered));
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.#buffered);
    this.#buffered = length;
    return this.#buffer.subarray(0, length);
  }

  /**
   * Reads all complete parts, or everything if no more will arrive.
   * @returns how many bytes are left
   */
  #read(bytes: Uint8Array, isAll: boolean): number {
    const reader = new ByteReader(bytes);
    let { left } = reader;
    while (this.#next !== "end") {
      const next = this.#part(reader);
      if (reader.isShort && !isAll) break;
      if (reader.fault !== undefined) throw damaged(reader.fault);
      ({ left } = reader);
      this.#next = next;
    }
    return left;
  }

  /**
   * Reads the next part, and keeps it if it is complete.
   * @returns the one that follows
   */
  #part(reader: ByteReader): Part {
    switch (this.#next) {
      case "head":
        return this.#head(reader);
      case "key":
        return this.#key(reader);
      case "lease":
        return this.#lease(reader);
      default:
        return this.#record(reader);
    }
  }

  #head(reader: ByteReader): Part {
    const format = reader.u8();
    if (format === PLAIN_FORMAT) {
      this.#left = reader.u32();
      return this.#left > 0 ? "key" : "end";
    }
    if (format < REVISION_FORMAT || format > IDENTITY_FORMAT) {
      const known = [PLAIN_FORMAT, REVISION_FORMAT, AUTH_FORMAT, IDENTITY_FORMAT].join(", ");
      reader.fail(`it has format ${format}, and this program reads ${known}`);
    }
    this.#revision = reader.u64();
    this.#space.compacted = reader.u64();
    this.#space.retained = this.#space.compacted;
    const clusterVersion = format >= AUTH_FORMAT ? reader.u32() : 1;
    if (format >= AUTH_FORMAT) this.#space.authStore = readAuthStore(reader);
    if (format >= IDENTITY_FORMAT) this.#space.identity = BigInt.asUintN(64, reader.i64());
    this.#left = reader.u32();
    if (reader.fault !== undefined) return "end";
    this.#space.raise(clusterVersion);
    return this.#left > 0 ? "lease" : "record";
  }

  #key(reader: ByteReader): Part {
    const key = encoder.encode(reader.key());
    const value = reader.part();
    const index = reader.u64();
    if (reader.fault !== undefined) return "end";
    this.#restore(reader, { key, value, index, lease: 0n, revision: 0, created: 0, version: 1 });
    return --this.#left > 0 ? "key" : "end";
  }

  #restore(reader: ByteReader, change: Parameters<KeyHistory["restore"]>[0]): void {
    if (this.#adopt === undefined) return;
    if (!this.#space.history.restore(change)) reader.fail(`key number ${this.#keys} is not above the one before it`);
    this.#keys++;
  }

  #lease(reader: ByteReader): Part {
    const lease = { id: reader.i64(), ttl: reader.u64(), renewal: reader.u64() };
    if (reader.fault !== undefined) return "end";
    if (this.#adopt !== undefined) this.#space.leases.restore(lease);
    return --this.#left > 0 ? "lease" : "record";
  }

  #record(reader: ByteReader): Part {
    const tag = reader.u8();
    // Nothing was read if no byte has arrived yet.
    if (reader.fault !== undefined) return "end";
    if (tag === Tag.END) return this.#finish(reader);
    if (tag > Tag.DELETE) reader.fail("a record is of no known kind");
    const key = reader.part();
    const isPut = tag !== Tag.DELETE;
    const value = isPut ? reader.part() : NO_BYTES;
    const lease = isPut ? reader.i64() : 0n;
    const index = reader.u64();
    const revision = this.#change(reader, reader.u64());
    const created = tag === Tag.KEPT ? this.#change(reader, reader.u64()) : 0;
    const version = tag === Tag.KEPT ? reader.u64() : 0;
    if (reader.fault !== undefined) return "end";
    if (this.#adopt === undefined) return "record";
    if (tag === Tag.KEPT) {
      this.#restore(reader, { key, value, index, lease, revision, created, version });
      this.#space.leases.attach(lease, key);
    } else if (revision < this.#space.history.revision) reader.fail("its changes are not in their order");
    else if (isPut) this.#space.put({ key, value, index, lease, revision });
    else this.#space.delete({ key, index, revision });
    return "record";
  }

  /** The number of the change that made a revision. */
  #change(reader: ByteReader, revision: number): number {
    if (revision < FIRST_REVISION || revision > this.#revision) reader.fail(`it has no revision ${revision}`);
    return this.#space.change(revision);
  }

  #finish(reader: ByteReader): Part {
    const { compacted, history } = this.#space;
    const latest = this.#change(reader, this.#revision);
    if (history.revision > latest) reader.fail("its last revision is not the one that it says");
    history.reach(latest);
    history.release(this.#space.change(oldest({ compacted })));
    return "end";
  }
}

function damaged(fault: string): KvSnapshotError {
  return new KvSnapshotError(`this is no snapshot of the store: ${fault}; take it again from another node`);
}
