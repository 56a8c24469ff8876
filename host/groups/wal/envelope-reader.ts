/** Reads the groups' entries back from the envelopes of the underlying log, also from damaged ones. */

import { entrySizeAt } from "../../core/entry.js";
import type { LogLayout } from "../../storage/wal/wal.js";
import { READ_LATER, type Storage, StorageError } from "../../traits/storage.js";
import { type Chunk, type Run, selectRun } from "./chunk.js";
import { BODY, decodeRecord, entriesOffset, rescueRecord } from "./format.js";
import type { Location } from "./record-locations.js";
import type { RecoveredRuns } from "./recovered-runs.js";

const INITIAL_BYTES = 8192;

/** A read failed because the underlying log has failed. That log has reported why. */
export class ReadFailure extends StorageError {}

/**
 * Reads groups' entries from the underlying log. A result is valid until the next call. The methods throw a
 * {@link ReadFailure}, or another StorageError while no file descriptor is free.
 */
export class EnvelopeReader {
  /** The read buffer, as large as the largest envelope so far. */
  #buffer = new Uint8Array(INITIAL_BYTES);

  constructor(
    private readonly storage: Storage,
    private readonly options: { readonly layout?: LogLayout; readonly failure?: () => Error | undefined },
    /** The envelopes that were kept in memory when the log was opened; undefined once they are no longer needed. */
    public recovered: RecoveredRuns | undefined,
  ) {}

  /**
   * The entries of a record from `next` on, before `end`, as many as fit `limit` bytes.
   * @returns undefined if the record is damaged
   */
  entries(
    location: Location,
    next: number,
    end = Number.POSITIVE_INFINITY,
    limit = Number.POSITIVE_INFINITY,
  ): { readonly bytes: Uint8Array; readonly count: number } | undefined {
    const envelope = this.#load(location.envelope, BODY + location.bytes);
    if (envelope === undefined) return undefined;
    const view = new DataView(envelope.buffer, envelope.byteOffset, envelope.length);
    let from = entriesOffset(view);
    for (let skipped = location.first; skipped < next; skipped++) from += entrySizeAt(view, from);
    let to = from;
    let count = 0;
    while (next + count <= location.last && next + count < end) {
      const after = to + entrySizeAt(view, to);
      if (after - from > limit) break;
      to = after;
      count++;
    }
    return { bytes: envelope.subarray(from, to), count };
  }

  /** The entries of a run. If its record is damaged, only those without a matching checksum in its seal are lost. */
  chunks(run: Run): Chunk[] {
    const envelope = this.#load(run.envelope, run.size);
    const unverified = () => this.options.layout?.readUnverified(run.envelope, run.size) ?? new Uint8Array(0);
    const record = envelope === undefined ? rescueRecord(unverified(), run.envelope) : decodeRecord(envelope);
    return selectRun(typeof record === "object" && "chunks" in record ? record.chunks : [], run);
  }

  /** @returns undefined if the envelope is damaged */
  #load(envelope: number, size: number): Uint8Array | undefined {
    const kept = this.recovered?.find(envelope);
    if (kept !== undefined) return kept;
    if (size > this.#buffer.length) this.#buffer = new Uint8Array(size);
    const length = (this.options.layout ?? this.storage).read(envelope, 1, this.#buffer);
    if (length < 0) {
      const cause = this.options.failure?.();
      throw new ReadFailure(`the log of the groups has failed: ${cause?.message}`, undefined, undefined, { cause });
    }
    return length === READ_LATER ? undefined : this.#buffer.subarray(0, length);
  }
}
