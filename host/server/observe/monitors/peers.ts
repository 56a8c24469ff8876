/**
 * Notices when this node loses the connection to another member, and when it is back. Connections may break and be
 * replaced within moments; that is no event. So it looks at them once a second, and tolerates short gaps.
 */

import { PeriodicMonitor } from "./periodic-monitor.js";

const LOOK_MS = 1000;
/** Looks in a row without a connection after which a member is lost. */
const GRACE_CHECKS = 3;

export interface PeerMonitorOptions {
  /** The other members. */
  readonly members: () => readonly number[];
  /** The members with a connection to this node. */
  readonly connected: () => readonly number[];
  readonly onLost: (peer: number) => void;
  readonly onConnected: (peer: number) => void;
}

export class PeerMonitor extends PeriodicMonitor {
  readonly #options: PeerMonitorOptions;
  /** For each member, the looks in a row without a connection; 0 while there is one. */
  #misses = new Map<number, number>();

  constructor(options: PeerMonitorOptions) {
    super(LOOK_MS);
    this.#options = options;
  }

  look(): void {
    const { members, onConnected, onLost } = this.#options;
    const connected = new Set(this.#options.connected());
    const before = this.#misses;
    this.#misses = new Map(members().map((id) => [id, connected.has(id) ? 0 : (before.get(id) ?? 0) + 1]));
    for (const [id, misses] of this.#misses) {
      const earlier = before.get(id);
      if (misses === GRACE_CHECKS) onLost(id);
      if (misses === 0 && (earlier === undefined || earlier >= GRACE_CHECKS)) onConnected(id);
    }
  }
}
