/** A watch: a client's range and filters, and its position in the history. */

import { endOf } from "../../../kv/key-range.js";
import type { Position } from "../../../kv/mvcc/key-history.js";
import { compareBytes } from "../../../kv/mvcc/key-order.js";
import type { KeyRange } from "../../../kv/types.js";
import type { Permit } from "../../auth/access-control.js";
import { Link, type Queue } from "./watch-queue.js";
import type { WatchRequest } from "./watch-types.js";

export class Watch {
  /** The first revision whose events it has not received. */
  from: number;
  /** How many changes of that revision it has already read. */
  taken = 0;
  /** The position of the next change, if it is already known. */
  position: Position | undefined;
  /** Whether there may be events for it. */
  isUnsynced = true;
  /** Whether the watch got events since the last periodic progress message was due. */
  hadEvents = false;
  request: WatchRequest;
  end: Uint8Array | undefined;
  /** The watches of the same range, while the hub has this one. */
  group: Group | undefined;
  /** The watch's links in its stream's queue of unsynced watches, and in its group's queue of synced ones. */
  readonly inStream: Link<Watch> = new Link(this);
  readonly inGroup: Link<Watch> = new Link(this);
  /** The permission to watch the range. */
  permit: Permit | undefined;
  /** The watch's filters and options as one number: equal numbers stand for equal filters. */
  readonly filters: number;

  constructor(
    readonly id: number,
    request: WatchRequest,
    from: number,
    /** Called when there are events again. */
    readonly wake: (watch: Watch) => void,
  ) {
    this.from = from;
    this.request = request;
    this.end = endOf(request);
    const { fragment, noDelete, noPut, prevKv } = request;
    this.filters = [fragment, noDelete, noPut, prevKv].reduce((bits, filter) => 2 * bits + Number(filter ?? false), 0);
  }

  /** Joins the watches of the same range. They share its bytes, which would be most of the memory that a watch takes. */
  join(group: Group): void {
    const { end, key, range } = group;
    this.group = group;
    this.end = end;
    this.request = { ...this.request, key, end: range.end };
  }
}

/** All watches of one range. */
export interface Group {
  /** The range, as the group's first watch requested it. */
  readonly range: KeyRange;
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  readonly watches: Set<Watch>;
  synced: Queue<Watch>;
  /** A lower bound on the `from` of the synced watches. */
  from: number;
  /** While the group is being notified of a change: the synced watches that have not been looked at yet. */
  due: Queue<Watch>;
}

/** Moves a watch to the start of a revision. */
export function goTo(watch: Watch, revision: number): void {
  watch.from = revision;
  watch.taken = 0;
  watch.position = undefined;
}

/** Whether a watch of this range could ever have events. */
export function isEmptyRange({ end, key }: Pick<WatchRequest, "key" | "end">): boolean {
  const last = endOf({ key, end });
  return last !== undefined && compareBytes(key, last) >= 0;
}
