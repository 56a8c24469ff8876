/**
 * The clients of a run in real time. Everything they saw becomes a history for the linearizability checker. Each
 * response to a command is also compared with the log at once.
 */

import { SESSION_LIMITS, type SessionLimits } from "../../host/session/limits.js";
import type { Random } from "../base/random.js";
import { History } from "../checkers/history.js";
import type { KvAppliedLog } from "../host-world/kv/checked-kv-machine.js";
import type { Violate } from "../host-world/nodes/applied-log.js";
import { KvClient } from "./client.js";
import { WaitTimeoutError } from "./cluster.js";
import { type ClientCounts, noSessionCounts, type SessionCounts } from "./counts.js";
import { type KvCluster, MAX_INSISTENCE } from "./requester.js";
import { pause } from "./waiting.js";

/** Number of keys in use at a time. */
const KEYS = 8;
/** Operations after which new keys replace the old ones, so that the checker has little to search for each key. */
const OPERATIONS_PER_GENERATION = 4000;
/** Longest pause of a client between two requests, in ms. */
const LONGEST_PAUSE = 6;
/** How often a key is read at the end until somebody answers, and ms between two attempts. */
const MAX_LOOKS = 500;
const LOOK_INTERVAL = 10;

/**
 * Limits with sessions so short that some end while there is no leader, and so few idempotency keys that old ones are
 * removed. A key must be remembered for longer than its client repeats it; otherwise the command may be applied twice.
 */
export const REAL_TIME_SESSIONS: SessionLimits = {
  ...SESSION_LIMITS,
  sessionLifetime: 1000,
  maxKeys: 2048,
  keyPromise: 2 * MAX_INSISTENCE,
};

export interface KvClientsOptions {
  readonly clients: number;
  readonly cluster: KvCluster;
  readonly random: Random;
  readonly applications: KvAppliedLog;
  readonly violate: Violate;
  /** Whether the machines keep sessions and idempotency keys. */
  readonly isKept: boolean;
  /** Records the keys in use and the previous ones, which may still be written. */
  readonly keys: string[];
}

export class KvClients {
  readonly history = new History();
  readonly counts: ClientCounts = { answered: 0, failed: 0, unknown: 0 };
  readonly sessions: SessionCounts = noSessionCounts();
  readonly #options: KvClientsOptions;
  readonly #clients: readonly KvClient[];
  #generation: readonly string[] = [];
  #begun = 0;
  #over = false;

  constructor(options: KvClientsOptions) {
    const { counts, history, sessions } = this;
    const crowd = { ...options, counts, history, sessions, key: () => this.#key() };
    this.#options = options;
    this.#clients = Array.from({ length: options.clients }, (_, id) => new KvClient(crowd, id));
  }

  /** Has each client send one request after another until `end` is called. */
  async run(): Promise<void> {
    await Promise.all(this.#clients.map((client) => this.#one(client)));
  }

  /** Stops the clients from sending further requests. */
  end(): void {
    this.#over = true;
  }

  /**
   * Has one client read all keys, so that a lost acknowledged write is noticed.
   * @throws {WaitTimeoutError} if nobody answers
   */
  async look(): Promise<void> {
    for (const key of this.#options.keys) {
      for (let looks = 0; !(await this.#clients[0]?.look(key)); looks++) {
        if (looks === MAX_LOOKS) throw new WaitTimeoutError(`nobody reads ${key}\n${this.#options.cluster.describe()}`);
        await pause(LOOK_INTERVAL);
      }
    }
  }

  async #one(client: KvClient): Promise<void> {
    while (!this.#over) {
      await pause(this.#options.random.below(LONGEST_PAUSE));
      await client.request();
    }
  }

  #key(): string {
    if (this.#begun % OPERATIONS_PER_GENERATION === 0) this.#renew();
    this.#begun++;
    return this.#generation[this.#options.random.below(KEYS)] ?? "";
  }

  /** Replaces the keys in use with new ones. */
  #renew(): void {
    const { keys } = this.#options;
    const number = this.#begun / OPERATIONS_PER_GENERATION;
    const next = Array.from({ length: KEYS }, (_, key) => `${number}.${key}`);
    keys.splice(0, keys.length, ...this.#generation, ...next);
    this.#generation = next;
  }
}
