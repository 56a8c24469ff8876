/**
 * Notices when this node loses the connection to another member, and when it is back. Connections may break and be
 * replaced within moments; that is no event. So it looks at them once a second, and tolerates short gaps.
 */

import { PeriodicMonitor } from "./periodic-monitor.js";

const LOOK_MS = 1000;
/** The number of checks in a row without a connection after which a member counts as lost. */
const GRACE_CHECKS = 3;

export interface PeerMonitorOptions {
  /** The other members. */
  readonly members: () => readonly number[];
  /** The members with a connection to this node. */
  readonly connected: () => readonly number[];
  readonly onLost: (peer: number) => void;
  readonly onConnected: (peer: number) => void;
}

interface Peer {
  /** The number of checks in a row without a connection; 0 while there is one. */
  misses: number;
  reported: "nothing" | "connected" | "lost";
}

export class PeerMonitor extends PeriodicMonitor {
  readonly #options: PeerMonitorOptions;
  #peers = new Map<number, Peer>();

  constructor(options: PeerMonitorOptions) {
    super(LOOK_MS);
    this.#options = options;
  }

  look(): void {
    const { members, onConnected, onLost } = this.#options;
    const connected = new Set(this.#options.connected());
    this.#peers = new Map(members().map((id) => [id, this.#peers.get(id) ?? { misses: 0, reported: "nothing" }]));
    for (const [id, peer] of this.#peers) {
      peer.misses = connected.has(id) ? 0 : peer.misses + 1;
      if (peer.misses === GRACE_CHECKS) {
        peer.reported = "lost";
        onLost(id);
      } else if (peer.misses === 0 && peer.reported !== "connected") {
        peer.reported = "connected";
        onConnected(id);
      }
    }
  }
}
