/**
 * Finds peers that have moved, in a cluster with a key. firmware/node/routes.c has the same rules, and their times.
 *
 * A peer that stops responding gets a handshake by broadcast, and one that speaks from another address gets it there. Only the
 * agreement to that handshake moves the peer: it has this node's latest challenge, so it is no recording.
 */

import type { NodeId } from "../../traits/transport.js";

const SILENT_AFTER = 2;
const SILENCE_MS = 1000;
const SEARCH_INTERVAL_MS = 2000;
const CHALLENGE_INTERVAL_MS = 200;
const LOST_AFTER = 8;

export interface Endpoint {
  readonly ip: string;
  readonly port: number;
}

export function isSameEndpoint(one: Endpoint | undefined, other: Endpoint): boolean {
  return one?.ip === other.ip && one.port === other.port;
}

export interface RoutesOptions {
  /** A monotonic clock in ms. */
  readonly now: () => number;
  /** Sends a peer a request for a session: to an endpoint, or by broadcast. */
  readonly challenge: (peer: NodeId, at: Endpoint | "broadcast") => void;
  readonly onMoved: (peer: NodeId, to: Endpoint) => void;
}

interface Route {
  found: Endpoint | undefined;
  /** Datagrams and searches since the peer was last heard. */
  unanswered: number;
  searches: number;
  searchAt: number;
  challengeAt: number;
}

export class Routes {
  readonly #options: RoutesOptions;
  readonly #routes = new Map<NodeId, Route>();

  constructor(options: RoutesOptions) {
    this.#options = options;
  }

  add(peer: NodeId): void {
    this.#routes.set(peer, { found: undefined, unanswered: 0, searches: 0, searchAt: 0, challengeAt: 0 });
  }

  remove(peer: NodeId): void {
    this.#routes.delete(peer);
  }

  /** The new endpoint at which a peer was found; undefined if it has not moved. */
  found(peer: NodeId): Endpoint | undefined {
    return this.#routes.get(peer)?.found;
  }

  sent(to: NodeId): void {
    const route = this.#routes.get(to);
    if (route === undefined || ++route.unanswered < SILENT_AFTER) return;
    const now = this.#options.now();
    if (route.unanswered === SILENT_AFTER) route.searchAt = now + SILENCE_MS;
    if (now < route.searchAt) return;
    route.searchAt = now + SEARCH_INTERVAL_MS;
    if (++route.searches === LOST_AFTER) route.found = undefined;
    this.#options.challenge(to, "broadcast");
  }

  /** Records that an authentic datagram has come from `source`, while this node sends to `known`. */
  heard(from: NodeId, source: Endpoint, known: Endpoint | undefined, isAgreement: boolean): void {
    const route = this.#routes.get(from);
    if (route === undefined) return;
    const isElsewhere = !isSameEndpoint(known, source);
    if (isElsewhere && !isAgreement) {
      const now = this.#options.now();
      if (now < route.challengeAt) return;
      route.challengeAt = now + CHALLENGE_INTERVAL_MS;
      this.#options.challenge(from, source);
      return;
    }
    route.unanswered = 0;
    route.searches = 0;
    if (!isElsewhere) return;
    route.found = source;
    this.#options.onMoved(from, source);
  }
}
