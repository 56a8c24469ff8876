/** The watches of this node's clients. */

import type { MemoryBudget } from "../../../base/memory-budget.js";
import type { KeySpace } from "../../../kv/key-space.js";
import type { Header } from "../../../kv/types.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import type { Access } from "../../auth/access.js";
import type { CallOptions } from "../../auth/access-control.js";
import { WatchHub } from "./watch-hub.js";
import { KeyWatchStream } from "./watch-stream.js";
import type { WatchStream } from "./watch-types.js";
import { withinTicks } from "./within-ticks.js";

/** The time per tick for notifying watches, in ms. Writing to their sockets takes about as long again. */
const FAN_OUT_MS = 1;

export interface WatchesOptions {
  readonly space: () => KeySpace;
  readonly runtime: ServerRuntime;
  readonly budget: MemoryBudget;
  readonly access: Access;
  readonly header: (revision: number) => Header;
  /** Why this node cannot serve a watch; undefined if it can. */
  readonly checkWatchable: () => string | undefined;
}

export class Watches {
  readonly #options: WatchesOptions;
  readonly #hub: WatchHub;
  readonly #streams = new Set<KeyWatchStream>();

  constructor(options: WatchesOptions) {
    this.#options = options;
    const { runtime, space } = options;
    const later = (action: () => void) => runtime.nextTurn(action);
    this.#hub = new WatchHub({ space, later, next: withinTicks(runtime, FAN_OUT_MS) });
  }

  get size(): number {
    return this.#hub.size;
  }

  open(caller: CallOptions["caller"]): WatchStream {
    const { access, budget, header, checkWatchable, runtime, space } = this.#options;
    const stream = new KeyWatchStream({
      hub: this.#hub,
      runtime,
      budget,
      space,
      header,
      checkWatchable,
      allow: ({ end, key }) => access.allow(() => [{ kind: "read", key, end }], { caller }),
      forbids: (permit, { end, key }) => access.checkPermit(permit, { kind: "read", key, end }),
      onClose: (closed) => this.#streams.delete(closed),
    });
    this.#streams.add(stream);
    return stream;
  }

  /** Call this when keys may have changed. */
  changed(): void {
    this.#hub.changed();
  }

  /** Call this when a snapshot has replaced the keys. */
  restored(): void {
    this.#hub.restored();
  }

  /** Ends the watches that the auth store no longer allows. */
  endForbidden(): void {
    for (const stream of this.#streams) stream.endForbidden();
  }

  async notifyProgress(): Promise<void> {
    for (const stream of this.#streams) await stream.notifyProgress();
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }
}
