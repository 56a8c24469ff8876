/**
 * Repairs a disk on which a node cannot start. The core does not run meanwhile, so the node neither votes nor acknowledges. It asks its peers
 * for their inventories, round after round, until plan.ts finds a log for it. It answers their requests too, so any number of nodes can be
 * repaired at once. If no repair is possible, it keeps the peers' copies of its damaged entries, so that a recovery from its directory drops
 * only entries that nobody has.
 */

import { concat } from "../../base/bytes.js";
import { shortList } from "../../base/short-list.js";
import type { MemberInfo } from "../../core/configuration.js";
import { entriesIn } from "../../core/entry.js";
import type { SnapshotStore } from "../../storage/snapshot/store.js";
import { withoutHint } from "../../storage/wal/errors.js";
import type { LastRecord, Salvage, Span } from "../../traits/repair.js";
import { DamageError, type HardState, StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError } from "../../transport/requests/peer-requests.js";
import type { NodeNotice } from "../options.js";
import type { Snapshots } from "../snapshot/snapshots.js";
import { contains, describeRanges, type Inventory, isWitness } from "./inventory.js";
import { OWN, planLossyLog } from "./lossy-log.js";
import { type PlanResult, planRepair, type RepairPlan } from "./plan.js";
import type { RepairClient } from "./protocol.js";
import { Salvaged } from "./salvaged.js";

/** The pause between two rounds, in election timeouts. */
const PAUSE = 0.25;
/** A node that knows of no peer listens for so many rounds before it reports that, because the damage may hide its peers. */
const LONELY_ROUNDS = 12;
/** After so many failed fetches in a row, the node reports that it waits. */
const QUIET_FAILURES = 3;
/** The maximum number of damaged regions or sources that a notice names. */
const MAX_LISTED = 20;
const LONELY_HINT =
  "This node knows no other member, and has heard none: if there are any, start them, and then this node again";

export interface StartupRepairOptions {
  readonly id: NodeId;
  /** The damage on which the start failed. */
  readonly cause: DamageError;
  readonly salvage: Salvage;
  readonly store: SnapshotStore | undefined;
  readonly snapshots: Pick<Snapshots, "replace">;
  /** The first members; none for a node that joined. */
  readonly initialMembers: readonly MemberInfo[];
  /** Whether no other node can reach this one, so that the repair waits for none. */
  readonly isStandalone: boolean;
  readonly client: RepairClient;
  /** The nodes that are worth asking. The caller adds those that send a message. */
  readonly peers: Set<NodeId>;
  /** Gives the transport these members' addresses. */
  readonly dial: (members: readonly MemberInfo[]) => void;
  /** Waits for so many election timeouts. Rejects when the node is stopped. */
  readonly sleep: (timeouts: number) => Promise<void>;
  readonly notice: (kind: NodeNotice["kind"], message: string) => void;
  /** Called when the repair depends on peers that cannot help at present. */
  readonly onWaiting: () => void;
}

export class StartupRepair {
  /** The intact parts of the node's log and snapshots; undefined until the files have been read. */
  salvaged: Salvaged | undefined;
  readonly #options: StartupRepairOptions;
  #reported = "";
  /** The fetched snapshots so far, for the report. */
  readonly #received: string[] = [];

  constructor(options: StartupRepairOptions) {
    this.#options = options;
  }

  /**
   * Resolves when log and snapshots are intact.
   * @throws {StorageError} if the disk fails, or the only member has lost entries
   */
  async run(): Promise<void> {
    const { cause, notice, sleep } = this.#options;
    let salvaged = await this.#scan();
    const damage = salvaged.damage.length > 0 ? shortList(salvaged.damage, "; ", MAX_LISTED) : withoutHint(cause);
    notice("damage-found", `${damage}. This node takes no part until that is repaired`);
    for (let round = 0, failures = 0; ; round++) {
      const { inventories, verdict } = await this.#decide(salvaged, round);
      try {
        if (verdict.kind === "repair")
          return await this.#carryOut(salvaged, verdict.plan, verdict.hardState, inventories);
        const exact = await this.#identifyEnd(salvaged, inventories);
        if (exact !== undefined) {
          this.salvaged = salvaged = exact;
          continue;
        }
        await this.#keepCopies(salvaged, inventories);
        this.#report(salvaged, verdict, round);
        failures = 0;
      } catch (error) {
        // A peer has gone, or has compacted its log, or more of this disk has gone bad.
        if (!(error instanceof PeerRequestError) && !salvaged.isStale) throw error;
        if (error instanceof PeerRequestError && ++failures >= QUIET_FAILURES)
          this.#wait("repair-waits", `the repair failed, and will be tried again: ${error.message}`);
      }
      await sleep(salvaged.isStale ? 0 : PAUSE);
      if (salvaged.isStale) salvaged = await this.#scan();
    }
  }

  async #scan(): Promise<Salvaged> {
    const { initialMembers, salvage, store } = this.#options;
    this.salvaged = await Salvaged.read(salvage, store, (await store?.open()) ?? [], initialMembers);
    this.#meet(this.salvaged.own);
    return this.salvaged;
  }

  #meet({ configuration }: Inventory): void {
    const { dial, id, peers } = this.#options;
    dial(configuration.members);
    for (const member of configuration.members) if (member.id !== id) peers.add(member.id);
  }

  /** Asks all peers, until their responses suffice. */
  async #decide(salvaged: Salvaged, round: number) {
    const { client, id, peers, store } = this.#options;
    const { endsAtSnapshot, own, vote } = salvaged;
    const inventories = new Map([[id, own]]);
    const plan = () => planRepair({ id, vote, endsAtSnapshot, inventories });
    let verdict = plan();
    if (verdict.kind === "repair") return { inventories, verdict };
    const ask = async (peer: NodeId) => ({ peer, inventory: await client.inventory(peer, round === 0 ? 1 : 2) });
    const asked = new Map([...peers].map((peer) => [peer, ask(peer)]));
    while (asked.size > 0 && verdict.kind !== "repair") {
      const { inventory, peer } = await Promise.race(asked.values());
      asked.delete(peer);
      if (inventory === undefined) continue;
      this.#meet(inventory);
      inventories.set(peer, store === undefined ? { ...inventory, snapshots: [] } : inventory);
      verdict = plan();
    }
    return { inventories, verdict };
  }

  /** Finds the exact end of a log whose last record is corrupt, from a peer's intact copy of its entries. */
  async #identifyEnd(salvaged: Salvaged, inventories: ReadonlyMap<NodeId, Inventory>): Promise<Salvaged | undefined> {
    const { id } = this.#options;
    const { lastRecord } = salvaged.log;
    if (lastRecord === undefined) return undefined;
    const witnesses = isWitness(id, inventories.values());
    for (const [peer, { spans }] of inventories) {
      if (peer === id || (!witnesses && isWitness(peer, inventories.values()))) continue;
      const exact = salvaged.endingWith(await this.#fetchCopy(lastRecord, peer, spans, witnesses));
      if (exact !== undefined) return exact;
    }
    return undefined;
  }

  /** A peer's entries in the place of a record. Empty if it has too few. */
  async #fetchCopy(
    { first, length }: LastRecord,
    from: NodeId,
    spans: readonly Span[],
    witnesses: boolean,
  ): Promise<Uint8Array> {
    let [copy, next]: [Uint8Array, number] = [new Uint8Array(0), first];
    for (const span of spans) {
      if (span.isLost === true || !contains(span, next)) continue;
      for await (const run of this.#options.client.entries({ ...span, first: next, from }, witnesses)) {
        copy = concat([copy, run]);
        if (copy.length >= length) return copy.subarray(0, length);
      }
      next = span.last + 1;
    }
    return new Uint8Array(0);
  }

  /** Stores the entries and the snapshot that the peers can add to this node's intact data. */
  async #keepCopies(salvaged: Salvaged, inventories: ReadonlyMap<NodeId, Inventory>): Promise<void> {
    const { client, id, salvage } = this.#options;
    const all = [...inventories.values()];
    // A cluster with a leader needs no recovery, and a witness cannot be recovered.
    if (salvage.keepCopies === undefined || all.some(({ isLeader }) => isLeader) || isWitness(id, all)) return;
    const peers = new Map([...inventories].filter(([peer]) => peer !== id && !isWitness(peer, all)));
    const { fetches, snapshot } = planLossyLog(salvaged, peers);
    async function* runs() {
      for (const fetch of fetches.filter(({ from }) => from !== OWN)) {
        let { first } = fetch;
        for await (const bytes of peers.has(fetch.from) ? client.entries(fetch, false) : salvaged.read(fetch)) {
          yield { first, bytes };
          first += [...entriesIn(bytes)].length;
        }
      }
    }
    try {
      if (snapshot !== undefined && snapshot.from !== OWN) {
        await this.#fetchSnapshot(snapshot, false);
        salvaged.isStale = true;
      }
      if (!fetches.some(({ from }) => peers.has(from))) return;
      await salvage.keepCopies(runs());
      salvaged.isStale = true;
    } catch (error) {
      // The next round tries again. A full disk must not end a node whose peers need its entries.
      if (!(error instanceof PeerRequestError) && !(error instanceof StorageError)) throw error;
    }
  }

  async #fetchSnapshot(snapshot: NonNullable<RepairPlan["snapshot"]>, witnesses: boolean): Promise<void> {
    const { client, snapshots, store } = this.#options;
    if (store === undefined) return;
    const writer = store.begin(snapshot);
    try {
      for await (const chunk of client.snapshot(snapshot.from, snapshot, witnesses)) await writer.write(chunk);
      await snapshots.replace(writer, snapshot.index);
      this.#received.push(`the snapshot of index ${snapshot.index} from node ${snapshot.from}`);
    } catch (error) {
      await writer.abort();
      throw error;
    }
  }

  async #carryOut(
    salvaged: Salvaged,
    { fetches, head, snapshot }: RepairPlan,
    hardState: HardState,
    inventories: ReadonlyMap<NodeId, Inventory>,
  ): Promise<void> {
    const { client, id, notice, salvage, store } = this.#options;
    const witnesses = isWitness(id, inventories.values());
    if (snapshot !== undefined && snapshot.from !== id) await this.#fetchSnapshot(snapshot, witnesses);
    const sources = [...new Set(this.#received)];
    async function* entries() {
      for (const fetch of fetches) yield* fetch.from === id ? salvaged.read(fetch) : client.entries(fetch, witnesses);
    }
    const compacted = snapshot?.index ?? 0;
    await salvage.replace({ term: hardState.term, vote: hardState.vote, compacted }, entries());
    for (const index of salvaged.damagedSnapshots) if (index !== compacted) await store?.remove(index);
    for (const fetch of fetches)
      if (fetch.from !== id) sources.push(`${describeRanges([fetch])} from node ${fetch.from}`);
    const how = sources.length === 0 ? "from this node's intact data" : `with ${shortList(sources, ", ", MAX_LISTED)}`;
    notice("repaired", `the log is intact up to entry ${head.index}: it was written again ${how}`);
  }

  #report(salvaged: Salvaged, verdict: Exclude<PlanResult, { kind: "repair" }>, round: number): void {
    const { cause, isStandalone, peers, salvage } = this.#options;
    const hint = salvage.lossHint ?? "stop all members and run metalraft recover";
    const message =
      verdict.kind === "lost"
        ? `no member has an intact copy of ${describeRanges(verdict.entries)}, which may have been committed. To go on without, ${hint}`
        : describeWait(verdict);
    if (peers.size > 0) {
      this.#wait(verdict.kind === "lost" ? "entries-lost" : "repair-waits", message);
      return;
    }
    if (round < LONELY_ROUNDS) return;
    if (isStandalone || (verdict.kind === "lost" && !mayHidePeers(salvaged, cause)))
      throw new DamageError(`${message}. ${LONELY_HINT}. ${cause.message}`, cause.file, cause.offset);
    this.#wait(
      "repair-waits",
      `this node has lost its list of members, and waits until one of them contacts it: start them. If there is no other one, ${hint}`,
    );
  }

  #wait(kind: NodeNotice["kind"], message: string): void {
    const { notice, onWaiting } = this.#options;
    if (message !== this.#reported) notice(kind, message);
    this.#reported = message;
    onWaiting();
  }
}

/** Whether a lost configuration may have named other members. */
function mayHidePeers({ log, own }: Salvaged, cause: DamageError): boolean {
  // A log may lack the record of its last configuration. Its only member must still refuse to start.
  const isUnrecorded = log.lastConfiguration === undefined && (log.spans.length > 0 || cause.offset !== undefined);
  return own.mayHideConfiguration === true && !isUnrecorded;
}

function describeWait({ repairing, silent }: Extract<PlanResult, { kind: "wait" }>): string {
  if (repairing !== undefined) return `the repair waits for that of node ${repairing.join(", ")}`;
  return `the repair needs an answer from ${silent.length === 0 ? "a member" : `node ${silent.join(", ")}`}`;
}
