/** The types of watches for protocols: requests, messages, and the stream that carries both. */

import type { StoreError } from "../../../kv/errors.js";
import type { Header, KeyRange, KeyValue } from "../../../kv/types.js";

export interface WatchEvent {
  readonly kind: "put" | "delete";
  readonly kv: KeyValue;
  /** The previous entry of the key, if it was requested and existed, and the event is after the compacted revision. */
  readonly prevKv?: KeyValue | undefined;
}

export interface WatchRequest extends KeyRange {
  /** The watch's id, not yet used on its stream; by default, the stream chooses one. */
  readonly id?: number | undefined;
  /** The first revision whose events are sent; 0 or omitted for future events only. A negative one is refused. */
  readonly startRevision?: number | undefined;
  readonly prevKv?: boolean | undefined;
  /** Filters that leave out put events, and delete events. */
  readonly noPut?: boolean | undefined;
  readonly noDelete?: boolean | undefined;
  /** Send "progress" from time to time if there are no events. */
  readonly progressNotify?: boolean | undefined;
  /** Allow the events of one revision in several messages if there are many. */
  readonly fragment?: boolean | undefined;
}

/** The machine-readable reason why a watch cannot be created. */
export type WatchRejection = "duplicate id" | "empty range" | "negative revision" | "not capable" | "not allowed";

export type WatchMessage = { readonly header: Header } & (
  | { readonly kind: "created"; readonly id: number }
  /**
   * Events of whole revisions, in order. If `fragment` is true, the next message has more events of the last
   * revision.
   */
  | { readonly kind: "events"; readonly id: number; readonly events: readonly WatchEvent[]; readonly fragment: boolean }
  /** The watch has received all events up to the header's revision; if `id` is -1, all watches of the stream have. */
  | { readonly kind: "progress"; readonly id: number }
  /** The watch has ended, or was never created. */
  | {
      readonly kind: "canceled";
      readonly id: number;
      /** If events that the watch needs are compacted, the first revision from which a watch is still possible. */
      readonly compactRevision?: number | undefined;
      /** Why the watch was not created. */
      readonly reason?: string | undefined;
      readonly problem?: WatchRejection | undefined;
      /** The error if the client may not watch these keys, or no longer may. */
      readonly error?: StoreError | undefined;
    }
);

/**
 * Several watches that share one sequence of messages. Messages are made on request, from the store's history. So a
 * slow reader costs no memory. It misses nothing unless a compaction removes events that it needs; then its watch
 * ends with that reason.
 */
export interface WatchStream {
  /** Adds a watch. A message says whether it was created. */
  create(request: WatchRequest): void;
  /** Ends a watch; a "canceled" message confirms it. Does nothing if there is no watch with this id. */
  cancel(id: number): void;
  /** Requests a "progress" message with id -1 for the moment when all watches are synced. None comes if a watch starts later. */
  requestProgress(): void;
  /** The next message, as soon as there is one; undefined once the stream is closed. Only one call at a time. */
  next(): Promise<WatchMessage | undefined>;
  /**
   * Takes the next messages, as long as they differ from this one only in their id.
   * @returns the id of `message`, and those of the messages taken
   */
  alike(message: WatchMessage): number[];
  /** Ends all watches; pending calls return undefined. */
  close(): void;
}
