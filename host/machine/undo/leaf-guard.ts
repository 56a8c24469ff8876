/**
 * The guard of a Date or a Uint8Array. Native code accepts no stand-in for these, and writes to bytes cannot be
 * intercepted. So the view is the object itself, and its value is copied when a handler first reaches it.
 */

import { equalBytes } from "../../base/bytes.js";
import { hashOfItem } from "./checksum.js";
import { current, type Edits, Guard } from "./guard.js";

export class LeafGuard extends Guard<Date | Uint8Array> {
  override enter(): object {
    if (current.run !== undefined) this.edit();
    return this.raw;
  }

  protected begin(): Edits {
    return new LeafEdits(this.raw);
  }
}

class LeafEdits implements Edits {
  readonly #before: number | Uint8Array;

  constructor(private readonly leaf: Date | Uint8Array) {
    this.#before = ArrayBuffer.isView(leaf) ? new Uint8Array(leaf) : leaf.getTime();
  }

  hasWrites(): boolean {
    const before = this.#before;
    if (typeof before === "number") return !Object.is(before, (this.leaf as Date).getTime());
    return !equalBytes(before, this.leaf as Uint8Array);
  }

  values(): unknown[] {
    return [];
  }

  undo(): void {
    const before = this.#before;
    if (typeof before === "number") (this.leaf as Date).setTime(before);
    // A buffer that was transferred has no bytes left.
    else if ((this.leaf as Uint8Array).length === before.length) (this.leaf as Uint8Array).set(before);
  }

  keep(): void {}

  replace(): void {}

  checksum(): number {
    const before = this.#before;
    if (typeof before === "number") return this.hasWrites() ? hashOfItem(0, this.leaf) : 0;
    const bytes = this.leaf as Uint8Array;
    let sum = 0;
    for (let at = 0; at < bytes.length; at++) if (bytes[at] !== before[at]) sum = (sum + hashOfItem(at, bytes[at])) | 0;
    return sum;
  }
}
