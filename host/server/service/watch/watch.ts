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
  /** Whether it got events since the last periodic progress message was due. */
  hadEvents = false;
  request: WatchRequest;
  end: Uint8Array | undefined;
  /** The watches of the same range, while the hub has this one. */
  group: Group | undefined;
  /** Its links among the watches of its stream that are unsynced, and among the synced ones of its group. */
  readonly inStream: Link<Watch> = new Link(this);
  readonly inGroup: Link<Watch> = new Link(this);
  /** The permission to watch the range. */
  permit: Permit | undefined;
  /** Which changes in its range it wants to see, and how: equal numbers stand for equal filters. */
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
  /** As the first of them asked for it. */
  readonly range: KeyRange;
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  readonly watches: Set<Watch>;
  /** The synced watches. */
  synced: Queue<Watch>;
  /** None of these has a lower `from`. */
  from: number;
  /** The same while the group is being told of a change: those that have not been looked at yet. */
  due: Queue<Watch>;
}

/** The watch has received everything before this revision. */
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
