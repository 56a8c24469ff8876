/**
 * Decides from the members' inventories which log a damaged node takes, and where each part comes from. This file holds all safety rules of
 * a repair (docs/adr/R30-repair-from-peers.md). The node need not get its old log back, but it must keep every entry that was committed with
 * its help, and never vote twice in a term.
 *
 * Rule 1: a lost vote. A node that may have lost its term or vote waits for every voter, and moves to the term after the highest. It gave each
 * vote to a candidate, and each acknowledgement to a leader, whose term was durable by then. So some voter has the lost term or a later one,
 * and the node has promised nothing in the next.
 *
 * Rule 2: a valid log. The new log is one that some leader had. A term has one leader, so an index and a term identify an entry and all
 * entries before it. Spans of different members therefore fit together if each names the term before it, back to index 1 or to a snapshot
 * with that index and term. A witness has no commands, so its entries repair only another witness.
 *
 * Rule 3: the node's bound. A valid log suffices if it is at least as up to date as the bound. The node helped to commit an entry by
 * acknowledging it, so the bound is at or above that entry. A log of the same last term has the entry by its length, and a log of a later term
 * by Leader Completeness. If the bound is a snapshot whose term is lost, any committed position from that index on takes its place.
 *
 * Rule 4: a current leader. A valid log also suffices if it reaches the end of a leader whose term is at least the node's. That leader has
 * all entries that earlier terms have committed, and all that the node has acknowledged in its term. An earlier leader may lack some.
 *
 * Rule 5: an uncommitted end. If every voter has answered, the best valid log suffices when nothing after it can be committed: no member
 * knows a later commit, no leader has a later entry, and for no term a quorum may have had one. Quorums are those of the newest committed
 * configuration and of all later ones. Half of the voters count as a quorum if their lost entries may have removed a voter.
 *
 * Rule 6: no guess. Otherwise the node waits: for silent voters, and then for damaged peers that can be repaired, because their bounds are
 * exact once they run. If nobody is left to wait for, it names the entries as lost. Only an operator may drop them.
 */

import { invariant } from "../../base/invariant.js";
import { MemberRole } from "../../core/abi.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { IndexRange, Span } from "../../traits/repair.js";
import type { HardState } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { compare, contains, hasRole, type Inventory, isWitness, newest, type OfferedSnapshot } from "./inventory.js";

export interface Situation {
  /** The damaged node. */
  readonly id: NodeId;
  /** The damaged node's vote in the term of its inventory; undefined if damage may hide a later term or vote. */
  readonly vote: number | undefined;
  /** Whether the node's log is bounded by a snapshot's index, which is committed, while the term there is unknown. */
  readonly endsAtSnapshot: boolean;
  /** The damaged node's own inventory, and those of the peers that have answered. */
  readonly inventories: ReadonlyMap<NodeId, Inventory>;
}

/** Entries of one term from one node. */
export interface Fetch extends IndexRange {
  readonly from: NodeId;
  readonly term: number;
}

/** A complete log: a snapshot, unless it begins at index 1, and the entries after it in ascending order. */
export interface RepairPlan {
  readonly snapshot: (OfferedSnapshot & { readonly from: NodeId }) | undefined;
  readonly fetches: readonly Fetch[];
  readonly head: EntryPosition;
}

export type PlanResult =
  | { readonly kind: "repair"; readonly plan: RepairPlan; readonly hardState: HardState }
  /** The decision needs responses from the silent members, or needs those that are about to be repaired to run. */
  | { readonly kind: "wait"; readonly silent: readonly NodeId[]; readonly repairing?: readonly NodeId[] }
  /** Every voter has answered. These entries may have been committed, and have no usable copy. */
  | { readonly kind: "lost"; readonly entries: readonly IndexRange[] };

export function planRepair(situation: Situation): PlanResult {
  const { id, inventories, vote } = situation;
  const own = inventories.get(id) as Inventory;
  const all = [...inventories.values()];
  const quorums = voterSets(all);
  const voters = [...new Set(quorums.flat())];
  const silent = voters.filter((voter) => !inventories.has(voter));
  const isEveryoneHeard = quorums.length > 0 && silent.length === 0;
  // Rule 1.
  if (vote === undefined && !isEveryoneHeard) return { kind: "wait", silent };
  const term = vote === undefined ? Math.max(...all.map((inventory) => inventory.term)) : own.term;
  const logs = new Logs(id, inventories);
  const repair = (plan: RepairPlan): PlanResult => {
    invariant(isGapless(plan), "a plan has every entry from its snapshot to its head");
    const next = Math.max(vote === undefined ? term + 1 : term, plan.head.term);
    return { kind: "repair", plan, hardState: { term: next, vote: next === own.term ? (vote ?? 0) : 0 } };
  };
  // Rules 3 and 4.
  const bound = lowestBound(situation, term);
  const sufficient = logs.firstComplete(logs.positionsFrom(bound));
  if (sufficient !== undefined) return repair(sufficient);
  // Rule 5.
  if (!isEveryoneHeard) return { kind: "wait", silent };
  const best = logs.firstComplete(logs.ends());
  if (best !== undefined && isNothingCommittedAfter(best.head, inventories, quorums)) return repair(best);
  // Rule 6.
  const repairing = voters.filter((peer) => peer !== id && isRepairable(peer, inventories));
  if (repairing.length > 0) return { kind: "wait", silent, repairing };
  return { kind: "lost", entries: logs.missing(best?.head.index ?? 0, bound.index) };
}

function isGapless({ fetches, head, snapshot }: RepairPlan): boolean {
  const ends = [snapshot?.index ?? 0, ...fetches.map(({ last }) => last)];
  return fetches.every(({ first }, i) => first - 1 === ends[i]) && ends.at(-1) === head.index;
}

/** Whether a peer is damaged, and a log that reaches its bound can be put together. */
function isRepairable(peer: NodeId, inventories: Situation["inventories"]): boolean {
  if (inventories.get(peer)?.isRunning === true) return false;
  const term = Math.max(...[...inventories.values()].map((inventory) => inventory.term));
  const logs = new Logs(peer, inventories);
  const bound = lowestBound({ id: peer, endsAtSnapshot: false, inventories }, term);
  return logs.firstComplete(logs.positionsFrom(bound)) !== undefined;
}

/** The least that the node's new log must reach. */
function lowestBound({ endsAtSnapshot, id, inventories }: Omit<Situation, "vote">, term: number): EntryPosition {
  const { index, term: boundTerm } = (inventories.get(id) as Inventory).bound;
  const bounds = [{ index, term: Math.min(boundTerm, term) }];
  for (const peer of inventories.values()) {
    if (peer.isLeader && peer.term >= term) bounds.push(peer.bound);
    if (!endsAtSnapshot) continue;
    bounds.push(...peer.snapshots.filter((snapshot) => snapshot.index >= index));
    const span = peer.isRunning && peer.commit >= index ? peer.spans.find((one) => contains(one, index)) : undefined;
    if (span !== undefined) bounds.push({ index, term: span.term });
  }
  return bounds.reduce((a, b) => (compare(a, b) <= 0 ? a : b));
}

/** Whether nothing after `head` can be committed: for each term, every quorum has a node without later entries. */
function isNothingCommittedAfter(
  head: EntryPosition,
  inventories: Situation["inventories"],
  quorums: readonly (readonly NodeId[])[],
): boolean {
  const all = [...inventories.values()];
  if (all.some(({ commit }) => commit > head.index)) return false;
  // A leader could still commit it, and count this node's old acknowledgement.
  if (all.some((peer) => peer.isLeader && compare(peer.bound, head) > 0)) return false;
  const terms = new Set([head, ...all.flatMap(termEnds)].map(({ term }) => term).filter((term) => term >= head.term));
  return [...terms].every((term) =>
    quorums.every((voters) => {
      const holders = voters
        .map((voter) => inventories.get(voter) as Inventory)
        .filter((one) => mayHold(one, term, head));
      // Half of the voters are a quorum after an entry that removes one.
      const needed = voters.length + Number(!holders.some(({ mayHideConfiguration }) => mayHideConfiguration));
      return 2 * holders.length < needed;
    }),
  );
}

/** Whether a node may have acknowledged an entry of this term that is later than `head`. */
function mayHold(inventory: Inventory, term: number, head: EntryPosition): boolean {
  const ends = termEnds(inventory);
  const isOfTerm = (end: EntryPosition) => end.term === term || (end.term > term && end === ends.at(-1));
  return ends.some((end) => isOfTerm(end) && compare(end, head) > 0);
}

/** The last position of each term in a node's log, from its bound back as far as it knows their starts. Any terms may come before those. */
function termEnds({ bound, spans }: Inventory): EntryPosition[] {
  const ends = [bound];
  const startOf = (wanted: number) => spans.find(({ parent = wanted, term }) => term === wanted && parent < term);
  for (let start = startOf(bound.term); start?.parent !== undefined; start = startOf(start.parent)) {
    ends.push({ index: start.first - 1, term: start.parent });
  }
  return ends;
}

/** The term before a node's nth span, if that is certain although damage may hide a truncation there. */
function parentOf(node: NodeId, nth: number, inventories: Situation["inventories"]): number | undefined {
  const inventory = inventories.get(node) as Inventory;
  const { first, followsSnapshot, parent } = inventory.spans[nth] as Span;
  if (parent !== undefined) return parent;
  // No other leader can have replaced the entries of the only voter.
  const isFinal = inventory.configuration.index < first && isOnlyVoter(node, inventories);
  const previous = inventory.spans[nth - 1];
  const committed = isFinal || followsSnapshot === true ? committedTermAt(first - 1, inventories) : undefined;
  return committed ?? (isFinal && previous?.last === first - 1 ? previous.term : undefined);
}

/** Whether a node is the only voter. Damage may hide a later configuration from it, so the peers' newest counts too. */
function isOnlyVoter(node: NodeId, inventories: Situation["inventories"]): boolean {
  const own = inventories.get(node) as Inventory;
  const isNewest = [...inventories.values()].every(
    ({ configuration }) => configuration.index <= own.configuration.index,
  );
  return isNewest && `${voterSets([own])}` === `${node}`;
}

/** The term of a committed entry, if any member can tell. */
function committedTermAt(index: number, inventories: Situation["inventories"]): number | undefined {
  for (const { commit, isRunning, snapshots, spans } of inventories.values()) {
    const span = isRunning && commit >= index ? spans.find((one) => contains(one, index)) : undefined;
    const term = (span ?? snapshots.find((snapshot) => snapshot.index === index))?.term;
    if (term !== undefined) return term;
  }
  return undefined;
}

/** The sets of voters of all configurations that may be in effect: the newest committed one, and all later ones. */
export function voterSets(inventories: readonly Inventory[]): NodeId[][] {
  const committed = inventories.filter(({ commit, configuration }) => configuration.index <= commit);
  const oldest = Math.max(0, ...committed.map(({ configuration }) => configuration.index));
  const current = inventories.map(({ configuration }) => configuration).filter(({ index }) => index >= oldest);
  const sets = current.flatMap(({ members }) =>
    [MemberRole.VOTER, MemberRole.OUTGOING].map((role) =>
      members.filter((one) => hasRole(one, role)).map(({ id }) => id),
    ),
  );
  return sets.filter((voters) => voters.length > 0);
}

type Sourced<T> = T & { readonly from: NodeId };

/** The valid logs that can be put together from the members' spans (rule 2). */
class Logs {
  /** The lowest known index of each term, and the term before it if the term is known to begin there. */
  readonly #starts = new Map<number, { first: number; parent: number | undefined }>();
  /** The spans that can be fetched, by term; the node's own ones first. */
  readonly #spans = new Map<number, Sourced<Span>[]>();
  /** The snapshots that can be fetched: the node's own ones first, and otherwise the newest first. */
  readonly #snapshots: Sourced<OfferedSnapshot>[] = [];

  constructor(
    private readonly id: NodeId,
    inventories: Situation["inventories"],
  ) {
    const isOwn = ({ from }: Sourced<object>) => Number(from === id);
    const needsData = !isWitness(id, inventories.values());
    for (const [from, { snapshots, spans }] of inventories) {
      for (const { index, term } of snapshots) this.#learn(term, index, undefined);
      for (const [nth, { first, term }] of spans.entries()) {
        const parent = parentOf(from, nth, inventories);
        if (parent === term) this.#learn(term, first - 1, undefined);
        else this.#learn(term, first, parent);
      }
      if (needsData && isWitness(from, inventories.values())) continue;
      this.#snapshots.push(...snapshots.map((snapshot) => ({ ...snapshot, from })));
      for (const span of spans.filter(({ isLost }) => isLost !== true)) {
        this.#spans.set(span.term, [...(this.#spans.get(span.term) ?? []), { ...span, from }]);
      }
    }
    this.#snapshots.sort((a, b) => isOwn(b) - isOwn(a) || b.index - a.index);
    for (const spans of this.#spans.values()) spans.sort((a, b) => isOwn(b) - isOwn(a) || a.first - b.first);
  }

  /** For each span and snapshot, its lowest position that is at least `bound`; the lowest first. */
  positionsFrom(bound: EntryPosition): EntryPosition[] {
    const inSpans = [...this.#spans.values()].flat().map(({ first, last, term }) => ({
      index: term === bound.term ? Math.min(last, Math.max(first, bound.index)) : first,
      term,
    }));
    const all = [{ index: 0, term: 0 }, ...inSpans, ...this.#snapshots];
    return all.filter((position) => compare(position, bound) >= 0).sort(compare);
  }

  /** The ends of all spans and snapshots, the highest first. */
  ends(): EntryPosition[] {
    const ends = [...this.#spans.values()].flat().map(({ last, term }) => ({ index: last, term }));
    return [{ index: 0, term: 0 }, ...ends, ...this.#snapshots].sort((a, b) => compare(b, a));
  }

  firstComplete(heads: readonly EntryPosition[]): RepairPlan | undefined {
    for (const head of heads) {
      const plan = this.#planUpTo(newest([head]));
      if (plan !== undefined) return plan;
    }
    return undefined;
  }

  /** The indexes in (after, last] that no span holds. If every one has some entry, but not of the same log, all of them. */
  missing(after: number, last: number): IndexRange[] {
    const ranges: IndexRange[] = [];
    let next = after + 1;
    for (const span of [...this.#spans.values()].flat().sort((a, b) => a.first - b.first)) {
      if (span.first > next && next <= last) ranges.push({ first: next, last: Math.min(last, span.first - 1) });
      next = Math.max(next, span.last + 1);
    }
    if (next <= last) ranges.push({ first: next, last });
    return ranges.length > 0 ? ranges : [{ first: Math.min(after + 1, last), last }];
  }

  #learn(term: number, first: number, parent: number | undefined): void {
    const known = this.#starts.get(term);
    if (known === undefined || first < known.first) this.#starts.set(term, { first, parent });
    else if (first === known.first) known.parent ??= parent;
  }

  /** Walks from the head towards index 0, as far as each entry is identified and has a copy. */
  #planUpTo(head: EntryPosition): RepairPlan | undefined {
    const fetches: Fetch[] = [];
    const bases: Sourced<OfferedSnapshot>[] = [];
    const endingAt = (snapshot: RepairPlan["snapshot"]): RepairPlan => {
      const first = (snapshot?.index ?? 0) + 1;
      const needed = fetches.filter(({ last }) => last >= first).reverse();
      return { snapshot, head, fetches: needed.map((fetch) => ({ ...fetch, first: Math.max(first, fetch.first) })) };
    };
    for (let { index, term } = head; index > 0; ) {
      const fetch = this.#fetchOf(index, term);
      const known = { first: fetch?.first ?? index, last: index };
      if (fetch !== undefined) fetches.push(fetch);
      const start = this.#starts.get(term);
      bases.push(...this.#snapshots.filter((snapshot) => snapshot.term === term && contains(known, snapshot.index)));
      const own = bases.find(({ from }) => from === this.id);
      if (own !== undefined) return endingAt(own);
      index = known.first - 1;
      const previous = start !== undefined && start.first <= index ? term : start?.parent;
      if (fetch === undefined || (previous === undefined && index > 0)) {
        return bases[0] === undefined ? undefined : endingAt(bases[0]);
      }
      term = previous ?? 0;
    }
    return endingAt(undefined);
  }

  /** A run of entries that ends with this one. A peer is asked only for those that this node lacks. */
  #fetchOf(index: number, term: number): Fetch | undefined {
    const spans = this.#spans.get(term) ?? [];
    const span = spans.find((one) => contains(one, index));
    if (span === undefined) return undefined;
    const ownBefore = spans.filter(({ from, last }) => from === this.id && span.from !== from && last < index);
    return {
      from: span.from,
      term,
      first: Math.max(span.first, ...ownBefore.map(({ last }) => last + 1)),
      last: index,
    };
  }
}
