/**
 * The version monitor raises the cluster version. A member that cannot apply a request would get another state, so a request is
 * accepted only once all members support it. The leader asks each member for its version (kv/request.ts), and a log entry records
 * the lowest. From that entry on, the requests of that version are accepted.
 *
 * Before the leader proposes that entry, every member closes its data directory to older releases. So an older release never finds an
 * entry in its log that it cannot apply, whenever a node goes back to it.
 *
 * A new cluster does not wait for a member that has failed since its first start. If that member turns out to be of an
 * older release, the others refuse its connections.
 */

import type { MemberInfo } from "../../core/configuration.js";
import { CLUSTER_VERSION, encodeRequest } from "../../kv/request.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { ServerRuntime } from "../../port/runtime.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import type { ClusterRecord } from "../cluster/cluster-record.js";
import type { BackendNode } from "./node-backend.js";

/** The interval between rounds of asking the members for their versions, in ms. */
const ROUND_MS = 1000;
/** The time limit for a member's response, in ms. */
const RESPONSE_MS = 900;
/** The time limit for a member's response if it has to write to its disk, in ms. */
const PREPARE_MS = 2000;

/** A log that is no longer than this, and has written no key, is that of a new cluster. */
const BOOTSTRAP_ENTRIES = 16;
/** In a new cluster: the round from which the leader ignores silent members, and the last that clients wait for. */
const MAJORITY_ROUND = 3;
const LAST_BOOTSTRAP_ROUND = 6;

const UNASKED = "the members have not agreed yet that all of them understand this request: try again in a moment";

export interface VersionMonitorOptions {
  readonly node: BackendNode & Pick<RaftNode<unknown>, "requests">;
  readonly record: Pick<ClusterRecord, "keepVersion">;
  readonly runtime: Pick<ServerRuntime, "after">;
  /** The cluster version that the log records; 0 for none. */
  readonly version: () => number;
  /** Whether no key was ever written, as far as this node has applied. */
  readonly isUnwritten: () => boolean;
  /** Runs before the leader raises the version. A rejection ends the round. */
  readonly prepare: () => Promise<void>;
  /** Called when the cluster version has risen. */
  readonly onRaised: () => void;
  /** Puts a request into the log. */
  readonly take: (request: Uint8Array) => Promise<unknown>;
}

interface MemberVersion {
  readonly version: number;
  /** Why the member does not support the latest cluster version. */
  readonly problem?: string;
  /** The member did not respond. */
  readonly isSilent?: true;
}

export class VersionMonitor {
  readonly #options: VersionMonitorOptions;
  #reason = UNASKED;
  #cancel: () => void = () => undefined;
  #isStopped = false;
  #isAsking = false;
  #isKept = false;
  /** Whether this node has begun rounds of questions, and the cluster version has not settled since. */
  #hasAsked = false;
  /** The cluster version after the last round. */
  #known = 0;
  #rounds = 0;
  /** Whether the cluster was new in the first round, and no member has shown an older release since. */
  #isNew: boolean | undefined;

  constructor(options: VersionMonitorOptions) {
    this.#options = options;
    options.node.requests.handle(RequestKind.PREPARE_VERSION, async ([version = 0]) => {
      if (version > CLUSTER_VERSION) throw new RangeError(`this release lacks cluster version ${version}`);
      // Version 0 only asks.
      if (version > 0) await options.record.keepVersion(version);
      return Uint8Array.of(CLUSTER_VERSION);
    });
  }

  /** Why requests of a cluster version are not carried out yet; undefined if they are. */
  checkVersion(version: number): string | undefined {
    return this.#options.version() >= version ? undefined : this.#reason;
  }

  /** Whether the cluster may reach this version in a moment, as far as is known. */
  isVersionPending(version: number): boolean {
    return this.#options.version() < version && this.#reason === UNASKED;
  }

  #isSettled(): boolean {
    return this.#options.version() >= CLUSTER_VERSION;
  }

  /** Asks the members for their versions until all support the latest. Call this when the leader changes. */
  run(): void {
    this.#keepVersion();
    if (this.#isAsking || this.#isStopped || (this.#isSettled() && !this.#hasAsked)) return;
    this.#cancel();
    this.#isAsking = true;
    this.#hasAsked = true;
    const before = this.#known;
    this.#round()
      .catch(() => undefined)
      .finally(() => {
        this.#isAsking = false;
        this.#known = this.#options.version();
        this.#keepVersion();
        if (this.#known > before && !this.#isStopped) this.#options.onRaised();
        if (this.#isSettled()) this.#hasAsked = false;
        else if (!this.#isStopped) this.#cancel = this.#options.runtime.after(ROUND_MS, () => this.run());
      });
  }

  /** Records the latest version on a member that no leader has prepared, because it joined later or was down. */
  #keepVersion(): void {
    if (this.#isKept || this.#isStopped || !this.#isSettled()) return;
    this.#isKept = true;
    this.#options.record.keepVersion(CLUSTER_VERSION).catch(() => {
      this.#isKept = false;
    });
  }

  stop(): void {
    this.#cancel();
    this.#isStopped = true;
  }

  async #round(): Promise<void> {
    const { version, node, take } = this.#options;
    if (this.#isSettled()) return;
    const { index, members } = node.configuration();
    if (members.length === 0 || node.status.leader === 0) return;
    this.#isNew ??= version() === 0 && node.status.lastIndex <= BOOTSTRAP_ENTRIES && this.#options.isUnwritten();
    this.#rounds++;
    const all = await Promise.all(members.map(async ({ id }) => ({ id, ...(await this.#versionOf(id)) })));
    const started = all.filter(({ isSilent }) => isSilent !== true);
    if (started.some(({ version }) => version < CLUSTER_VERSION)) this.#isNew = false;
    const hasMajority = this.#isNew && this.#rounds >= MAJORITY_ROUND && 2 * started.length > all.length;
    const responses = hasMajority && node.isLeader ? started : all;
    const lowest = responses.reduce((one, other) => (other.version < one.version ? other : one));
    const mayPass = this.#isNew && this.#rounds <= LAST_BOOTSTRAP_ROUND;
    if (lowest.problem !== undefined && !mayPass) this.#reason = lowest.problem;
    if (lowest.version <= version() || !node.isLeader) return;
    await this.#prepare(lowest.version, responses);
    // A member that was added meanwhile has not been asked.
    if (node.configuration().index !== index) return;
    await take(encodeRequest({ kind: "clusterVersion", version: lowest.version }, { node: 0, number: 0 }));
  }

  /** Closes the members' data directories to older releases. Rejects unless all confirm it. */
  async #prepare(version: number, members: readonly Pick<MemberInfo, "id">[]): Promise<void> {
    const { node, prepare, record } = this.#options;
    const others = members.filter(({ id }) => id !== node.status.id);
    const options = { timeout: PREPARE_MS };
    const request = Uint8Array.of(version);
    await Promise.all([
      record.keepVersion(version),
      prepare(),
      ...others.map(({ id }) => node.requests.request(id, RequestKind.PREPARE_VERSION, request, options)),
    ]);
  }

  /** The cluster version that a member understands, and the reason if it is not the newest. */
  async #versionOf(id: number): Promise<MemberVersion> {
    const { node } = this.#options;
    if (id === node.status.id) return { version: CLUSTER_VERSION };
    // Raft's connection may work although the member's HTTP address leads elsewhere.
    const asked = node.requests.request(id, RequestKind.PREPARE_VERSION, Uint8Array.of(0), { timeout: RESPONSE_MS });
    const [version] = await asked.catch(() => []);
    if (version === undefined) {
      return {
        version: 0,
        isSilent: true,
        problem: `node ${id} does not say which requests it understands: this one waits until it is up`,
      };
    }
    if (version >= CLUSTER_VERSION) return { version: CLUSTER_VERSION };
    return { version, problem: `node ${id} runs an older release, which does not understand this request: upgrade it` };
  }
}
