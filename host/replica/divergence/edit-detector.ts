/**
 * Notices members that run different code under one version. Different outcomes raise the alarm. Different source texts only cause a
 * notice, and explain an alarm: a minifier changes them, and an edit of a helper function does not.
 */

import { hashOf } from "../../machine/equality.js";
import type { Machine } from "../../machine/machine.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerSubscriber } from "../cluster/peer-monitor.js";
import type { CodeStatus, OutcomeRange, Poll, PollResponse, ProgramStatus } from "../cluster/peer-status.js";
import type { Platforms } from "../cluster/platforms.js";
import { isResyncPending, nameCommands, nameMembers, type ProgramContext, RESYNC_HINT } from "../context.js";
import { endOfLap, SLOTS } from "../state/outcome-journal.js";
import type { PreviousGuard } from "./previous-guard.js";
import { disputesSkip, foretellsDispute } from "./skip-disputes.js";

/** The most records of outcomes that one response passes to a peer. */
const MAX_LENT = 1 << 16;
const CURE =
  "A resync mends the states, but not a cause in the code or the settings: the members would soon differ again";
const HINT =
  `Go back to the earlier program on all members, and ${RESYNC_HINT}: one that never ran the edit. Then deploy the edit as a ` +
  "bundle, or with a higher version and previous";

export class EditDetector implements PeerSubscriber {
  readonly #context: ProgramContext;
  readonly #sources = new Map<Machine, CodeStatus["sources"]>();
  /** By peer, the index up to which the outcomes have been compared. */
  readonly #compared = new Map<NodeId, number>();
  /** By peer, the commands whose source has differed during this run. */
  readonly #edited = new Map<NodeId, string[]>();
  /** The peers that have had another outcome. */
  readonly #reported = new Set<NodeId>();

  /** By peer, the index of a different outcome. It counts until either member has loaded a later state. */
  readonly #differences = new Map<NodeId, number>();
  /** By peer, its first outcome that differs from this member's. Peers with the same one agree with each other. */
  readonly #otherOutcomes = new Map<NodeId, string>();

  constructor(
    context: ProgramContext,
    private readonly previous: PreviousGuard,
    private readonly platforms: Platforms,
  ) {
    this.#context = context;
  }

  get peersWithOtherOutcomes(): NodeId[] {
    const { interpreter, peers } = this.#context;
    return peers().filter((peer) => (this.#differences.get(peer) ?? 0) > interpreter.resumedAt);
  }

  /** The peers that agree on an outcome which this member has not had, if they are a majority of the members. */
  get outvotedBy(): NodeId[] | undefined {
    const peers = this.#context.peers();
    return [...this.#otherOutcomes.values()]
      .map((outcome) => peers.filter((peer) => this.#otherOutcomes.get(peer) === outcome))
      .find((group) => 2 * group.length > peers.length + 1);
  }

  /** Forgets a difference once either member has loaded a later state. The comparison of states then takes over. */
  learn(peer: NodeId, { code, resumedAt }: ProgramStatus): void {
    const loaded = Math.max(resumedAt, this.#context.interpreter.resumedAt);
    if ((this.#differences.get(peer) ?? 0) <= loaded) this.#differences.delete(peer);
    this.#compareSources(peer, code);
  }

  /** Whether two members are known to have had different outcomes. */
  haveDiffered(one: NodeId, other: NodeId): boolean {
    return this.#differences.get(one) !== this.#differences.get(other);
  }

  /** Forgets the differences so far, which a resync makes void. Any later one is reported again. */
  forget(): void {
    for (const each of [this.#differences, this.#otherOutcomes, this.#edited, this.#reported]) each.clear();
    this.#keepDifferingPeers([]);
    this.platforms.forgetEarlier();
  }

  /** Forgets removed members, whose programs explain no later difference. Call this regularly. */
  forgetRemovedPeers(): void {
    const peers = this.#context.peers();
    for (const each of [this.#compared, this.#differences, this.#otherOutcomes, this.#edited, this.#reported])
      for (const peer of each.keys()) if (!peers.includes(peer)) each.delete(peer);
    this.#keepDifferingPeers(this.#differingPeers.filter((peer) => peers.includes(peer)));
  }

  get #differingPeers(): readonly NodeId[] {
    return this.#context.record.facts.differingPeers ?? [];
  }

  /** Stores the peers that differ in the member's record. A write that fails is made up for by the next one. */
  #keepDifferingPeers(differingPeers: readonly NodeId[]): void {
    if (String(differingPeers) === String(this.#differingPeers)) return;
    this.#context.record.update({ differingPeers }).catch(() => undefined);
  }

  /** Records the result of a comparison of states, which a restart of all members would otherwise forget. */
  noteComparison(differing: readonly NodeId[], compared: readonly NodeId[]): void {
    const { id, peers } = this.#context;
    const isEqual = (peer: NodeId) => compared.includes(id) && compared.includes(peer) && !this.#differences.has(peer);
    const differs = (peer: NodeId) =>
      differing.includes(id) || differing.includes(peer) || (this.#differingPeers.includes(peer) && !isEqual(peer));
    this.#keepDifferingPeers(peers().filter(differs));
  }

  /** Whether members have differed, in this run or an earlier one, and the operator has yet to choose a state. */
  get awaitsChoice(): boolean {
    return this.#differingPeers.length > 0 || this.#context.node.isCorrupt;
  }

  status(): CodeStatus {
    const { journal, versions } = this.#context.interpreter;
    const { machine } = versions;
    // A bundler rewrites the source text, and a digest tells bundles apart.
    if (versions.hasBundles) return { version: machine.version, sources: new Map(), index: journal.last };
    const sources =
      this.#sources.get(machine) ??
      new Map(Object.entries(machine.commands).map(([name, handler]) => [name, hashOf(String(handler)).low]));
    this.#sources.set(machine, sources);
    return { version: machine.version, sources, index: journal.last };
  }

  #compareSources(peer: NodeId, theirs: CodeStatus): void {
    const { sources, version } = this.status();
    if (theirs.version !== version) return;
    const names = [...sources].flatMap(([name, hash]) => ((theirs.sources.get(name) ?? hash) === hash ? [] : [name]));
    if (names.length === 0 || String(names) === String(this.#edited.get(peer) ?? [])) return;
    this.#edited.set(peer, names);
    const message =
      `${nameMembers([this.#context.id, peer])} have different source text for ${nameCommands(names)} under version ${version}. If the ` +
      "behaviour differs too, their states drift apart: go back to the deployed program. To deploy any edit safely, build the machine " +
      "with metalraft bundle, and start the members with the option bundle";
    this.#context.notice({ kind: "sources-differ", message });
  }

  /** The outcomes that both members have, and have not compared yet. */
  nextRange(peer: NodeId, theirs: ProgramStatus | undefined): OutcomeRange | undefined {
    const { journal, resumedAt } = this.#context.interpreter;
    const { fault, previousSince = resumedAt } = this.previous;
    // A restart does not hide the outcomes of `previous`.
    const first = Math.max(this.#compared.get(peer) ?? 0, Math.min(resumedAt, previousSince), journal.last - SLOTS) + 1;
    const last = Math.min(journal.last, theirs?.code?.index ?? 0, endOfLap(first));
    if (last < first || this.#differences.has(peer) || fault !== undefined) return undefined;
    if (isResyncPending(this.#context) || isResyncPending(this.#context, peer)) return undefined;
    return { first, last, hash: hashOf(journal.slots(first, last)).low };
  }

  respond({ next, range }: Poll): Pick<PollResponse, "lent" | "slots"> {
    const slots = range && this.#context.interpreter.journal.slots(range.first, range.last);
    return { slots: slots && hashOf(slots).low !== range?.hash ? slots : undefined, lent: this.#lend(next) };
  }

  polled(peer: NodeId, { next, range }: Poll, { lent, slots, status }: PollResponse): void {
    const { interpreter, machine } = this.#context;
    // A member that misses a borrowed outcome takes a peer's state, which would forestall the operator's choice.
    const mayBorrow = lent !== undefined && !this.awaitsChoice && !disputesSkip(this.#context, status);
    if (mayBorrow && !foretellsDispute(this.#context, status, next, lent)) interpreter.journal.borrow(next, lent);
    const isUpgraded = interpreter.versions.bundle === undefined && status.release.version > machine.version;
    if (range !== undefined) this.#compareOutcomes(peer, range, slots, isUpgraded);
  }

  /**
   * The outcomes from before this member's start, for a peer that is behind to check its own against. Members stop at
   * different indexes, and may all return with edited code.
   */
  #lend(first: number): Uint8Array | undefined {
    const { journal, resumedAt } = this.#context.interpreter;
    if (isResyncPending(this.#context)) return undefined;
    // Outcomes of `previous` are no standard for others.
    const last = Math.min(Math.max(resumedAt, journal.lastAtStart), this.previous.deployedUpTo);
    return first > last ? undefined : journal.slots(first, Math.min(last, first + MAX_LENT - 1));
  }

  /** Compares a peer's outcomes with this member's. `isUpgraded`: the peer's program has a later version. */
  #compareOutcomes(
    peer: NodeId,
    { first, last }: OutcomeRange,
    slots: Uint8Array | undefined,
    isUpgraded: boolean,
  ): void {
    const { id, interpreter, notice } = this.#context;
    this.#compared.set(peer, last);
    const found = slots && interpreter.journal.compare(first, slots);
    if (found === undefined) return;
    this.#differences.set(peer, found.index);
    const command = found.name === undefined ? "the command" : nameCommands([found.name]);
    const evidence = `${command} at index ${found.index} has different outcomes on ${nameMembers([id, peer])}`;
    this.previous.outcomeDiffers(peer, found.index, evidence);
    // A peer that runs `previous` is no standard for this member.
    if (!isUpgraded) this.#otherOutcomes.set(peer, `${found.index} ${found.checksum}`);
    if (this.#reported.has(peer) || this.previous.fault !== undefined) return;
    this.#reported.add(peer);
    // A peer with a wrong `previous` is healed without a resync.
    if (!isUpgraded) this.#keepDifferingPeers([...new Set(this.#differingPeers).add(peer)]);
    const cause = isUpgraded
      ? `member ${peer} runs this version with the code of a later program. Go back to the deployed program on member ${peer}${this.platforms.note()}`
      : this.explain();
    const hint = found.isSkipped ? `only one of them has skipped it, so ${RESYNC_HINT}` : cause;
    notice({ kind: "programs-differ", message: `${evidence}: ${hint}` });
  }

  /** The likely causes of a difference between members, the likeliest first, with a hint. */
  explain(): string {
    const { id, interpreter, node, record } = this.#context;
    const { disputed = [], outliers = [] } = node.health.corruption ?? {};
    const unmended = [...outliers, ...disputed].filter((member) => !isResyncPending(this.#context, member));
    const from = record.facts.resync?.from;
    if (outliers.length > 0 && unmended.length === 0) return `a resync from member ${from} is in progress`;
    if (this.#edited.size > 0) {
      const [members, names] = [[...this.#edited.keys()], [...new Set([...this.#edited.values()].flat())]];
      return `the programs differ in ${nameCommands(names)}, between member ${id} and ${nameMembers(members)}. ${HINT}${this.platforms.note()}`;
    }
    const except = interpreter.versions.machine.digest?.method
      ? " If a table may differ, list it in strict.except."
      : "";
    const platforms = this.platforms.explain();
    if (platforms !== undefined) {
      const cause = `${platforms}, which can change the results of arithmetic and of SQL.${except}`;
      return `${cause} ${CURE}. Give all members the same platform and program, and ${RESYNC_HINT}`;
    }
    const causes = [
      "a command, initial() or a migration reads the clock or randomness, perhaps through a package",
      interpreter.versions.bundle === undefined
        ? "the members' programs or environment variables differ"
        : "it reads an environment variable, or a package outside the bundle, that differs between the members",
      "a state is damaged or was edited by hand",
    ];
    const list = causes.map((cause, at) => `(${at + 1}) ${cause}`).join(", ");
    const likely = `the likely causes are ${list}. simulate() finds most of the first kind.${except}`;
    return `${likely} ${CURE}. Remove the cause, and then ${RESYNC_HINT}`;
  }
}
