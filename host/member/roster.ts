/**
 * Notices a member that returns without its data. Raft cannot: such a member could vote twice in a term, or elect a leader that lacks what it had
 * acknowledged.
 *
 * A replica draws a storage id at its first start, and members keep each other's. A replica with an empty log takes no part in Raft until it has
 * asked every member that it can reach, none knows another id for it, and a majority has stored this one. It goes on asking the others. So the loss is
 * noticed at once if any member that knows is up, and otherwise when the first of them returns.
 */

import type { NodeId } from "../traits/transport.js";
import { RequestKind } from "../transport/requests/peer-requests.js";
import { ask, type ClusterContext, serve } from "./context.js";
import type { Facts } from "./directory/replica-record.js";
import { sleep } from "./runtime.js";

/** Storage ids in one ms. Ids rise with the time of day, so that the older of two is known. */
const IDS_PER_MS = 1024;

type Storages = Facts["storages"];

interface Description<Release> {
  readonly storages: Storages;
  readonly release: Release;
}

/** A member id is used again, without the data that it had. */
export class LostDataError extends Error {
  override readonly name = "LostDataError";
  constructor(id: NodeId, evidence: string) {
    super(
      `member ${id} has run before, and its data is gone: ${evidence}. Under the same id it could undo acknowledged commands. Start it with its ` +
        "data directory, or remove the member and let it join under a new id, with an empty directory",
    );
  }
}

export class Roster<Release> {
  readonly #context: ClusterContext;
  /** The members that have stored this replica's storage id. */
  readonly #confirmed = new Set<NodeId>();
  /** Ends the request in flight to each peer. */
  readonly #asking = new Map<NodeId, AbortController>();
  /** Ends the pause between two rounds. */
  #wake = new AbortController();
  #isNew = false;

  constructor(context: ClusterContext, release: Release) {
    this.#context = context;
    context.transport.onUnreachable = (peer) => this.#asking.get(peer)?.abort();
    context.signal.addEventListener("abort", () => {
      this.#wake.abort();
      void this.#noteLog();
    });
    serve<Storages, Description<Release>>(context, RequestKind.DESCRIBE, async (storages, from) => {
      await this.#merge(storages, from);
      if (!this.#confirmed.has(from)) this.#wake.abort();
      return { storages: context.record.facts.storages, release };
    });
  }

  /**
   * @param isNew whether the log is empty.
   * @throws {LostDataError}
   */
  async begin(isNew: boolean): Promise<void> {
    const { id, record, runtime, transport } = this.#context;
    this.#isNew = isNew;
    transport.isOpen = !isNew;
    if (!isNew) return;
    const { hasLog, storages } = record.facts;
    if (hasLog) throw new LostDataError(id, "its directory has no log any more");
    const drawn = Math.floor((runtime.timeOfDay() + runtime.random()) * IDS_PER_MS);
    await record.update({ storages: { ...storages, [id]: storages[id] ?? drawn } });
  }

  /**
   * Asks the peers that have not confirmed yet, and admits this replica to Raft if they make a majority with it.
   * @throws {LostDataError}
   */
  async round(peers: readonly NodeId[] = this.peers()): Promise<void> {
    this.#wake = new AbortController();
    const open = peers.filter((peer) => !this.#confirmed.has(peer));
    const problems = await Promise.all(open.map((peer) => this.#confirm(peer)));
    const problem = problems.find((each) => each !== undefined);
    if (problem !== undefined) throw problem;
    if (2 * (this.#confirmed.size + 1) > peers.length + 1) this.#context.transport.isOpen = true;
  }

  /**
   * Repeats rounds until all members have confirmed and the log has begun, or the replica stops.
   * @throws {LostDataError}
   */
  async complete(): Promise<void> {
    const { electionTimeout, heartbeat, record, runtime, signal } = this.#context;
    for (let ms = heartbeat; !signal.aborted; ms = Math.min(2 * ms, electionTimeout)) {
      await this.round();
      if (signal.aborted) return;
      await this.#noteLog();
      if (record.facts.hasLog && this.peers().every((peer) => this.#confirmed.has(peer))) return;
      await sleep(runtime, ms, this.#wake.signal);
    }
  }

  /** The other members. */
  peers(): NodeId[] {
    const { id, node } = this.#context;
    return node.members().flatMap((member) => (member.id === id ? [] : [member.id]));
  }

  /** The release that a member runs; undefined if it does not respond. */
  async releaseOf(peer: NodeId): Promise<Release | undefined> {
    return (await ask<Description<Release>>(this.#context, peer, RequestKind.DESCRIBE, {}))?.release;
  }

  async #noteLog(): Promise<void> {
    const { node, record } = this.#context;
    if (!record.facts.hasLog && node.status.durable > 0) await record.update({ hasLog: true }).catch(() => undefined);
  }

  async #confirm(peer: NodeId): Promise<LostDataError | undefined> {
    const { id, record, signal } = this.#context;
    const controller = new AbortController();
    this.#asking.set(peer, controller);
    const response = await ask<Description<Release>>(
      this.#context,
      peer,
      RequestKind.DESCRIBE,
      record.facts.storages,
      controller.signal,
    );
    this.#asking.delete(peer);
    if (response === undefined || signal.aborted) return undefined;
    const [own, known] = [record.facts.storages[id], response.storages[id]];
    // A peer that knows a younger id has met a later, empty run of this member first.
    if (own !== undefined && known !== undefined && (this.#isNew ? known !== own : known < own)) {
      return new LostDataError(id, `member ${peer} knows it with other data`);
    }
    // A replica with a log and without a record takes its own id from its peers.
    await this.#merge(response.storages, peer, !this.#isNew).catch(() => undefined);
    if (!this.#isNew || known !== undefined) this.#confirmed.add(peer);
    return undefined;
  }

  /** Stores the ids that are new. A sender that contradicts a known one is believed only about itself. */
  #merge(theirs: Storages, sender: NodeId, takesOwn = false): Promise<void> {
    const { id, record, signal } = this.#context;
    const { storages } = record.facts;
    if (signal.aborted) return Promise.reject(new Error("the replica has stopped"));
    const entries = Object.entries(theirs).map(([member, storage]) => [Number(member), storage] as const);
    const isConsistent = entries.every(([member, storage]) => (storages[member] ?? storage) === storage);
    const isBelieved = (member: NodeId) => member === sender || (isConsistent && (takesOwn || member !== id));
    const added = entries.filter(([member]) => storages[member] === undefined && isBelieved(member));
    if (added.length === 0) return record.durable();
    return record.update({ storages: { ...storages, ...Object.fromEntries(added) } });
  }
}
