/**
 * Checks the list of members in a member's settings against its data. The list only founds a cluster. If it is edited to name a majority of
 * strangers, those found a second one.
 */

import { sleep } from "../base/runtime.js";
import type { MemberInfo } from "../core/configuration.js";
import { OtherMembersError } from "../node/owner.js";
import type { NodeId } from "../traits/transport.js";
import { isIdentityMismatch } from "../transport/cluster-identity.js";
import type { ClusterContext } from "./context.js";
import type { Roster } from "./roster.js";

export interface ListOptions {
  /** The initial members in the operator's present settings; none for a member that joins. */
  readonly listed: readonly MemberInfo[];
  /** Whether the list may be out of date, as the flags of `serve` may. The node then has its initial members from its directory. */
  readonly mayBeOutdated?: boolean;
  /** Called when the list turns out to be wrong, so that the member must stop. */
  onFailure(error: Error): void;
}

export class ListCheck {
  constructor(
    private readonly context: ClusterContext,
    private readonly options: ListOptions,
  ) {}

  /**
   * Checks the list of members in the settings against the data.
   * @param initial the members that the directory names as the initial ones
   * @throws {RangeError} if the list was edited so that it could found a second cluster, or change the quorum
   */
  async check(initial: readonly NodeId[], roster: Pick<Roster, "announce" | "isForeign">): Promise<void> {
    const { node, notice, record, transport } = this.context;
    const { listed, mayBeOutdated = false } = this.options;
    const { index, members } = node.configuration();
    const actual = index === 0 ? initial : idsOf(members);
    const { formerMembers = [] } = record.facts;
    const joined = idsOf(listed).filter((id) => actual.includes(id) && ![...initial, ...formerMembers].includes(id));
    if (joined.length > 0) await record.update({ formerMembers: [...formerMembers, ...joined] });
    const known = [...actual, ...initial, ...formerMembers];
    const strangers = listed.filter(({ id }) => !known.includes(id));
    const couldFound = 2 * strangers.length > listed.length;
    // Without a stored configuration, the core would count a majority of a shorter list.
    const differs = strangers.length > 0 || (index === 0 && listed.length !== initial.length);
    if (!(mayBeOutdated ? couldFound : differs)) return;
    const message = this.#describe(actual);
    const isUnchanged = actual.length === initial.length && actual.every((id) => initial.includes(id));
    // The list may be newer than this member's log.
    const mayBeNewer = !isUnchanged && actual.length > 1;
    // A stored configuration overrides the list, and a minority founds nothing.
    const isHarmless = index > 0 && !couldFound;
    if (mayBeNewer || isHarmless) return notice({ kind: "members-ignored", message });
    if (couldFound) for (const { address = "", id } of strangers) transport.addresses.suggest(id, address);
    if (mayBeOutdated && (await this.#tolerates(idsOf(strangers)))) {
      // A directory without a roster may have no identity yet that would keep their leader from overwriting its log.
      transport.isAlone = node.members().length === 1;
      for (const { id } of strangers) this.#watch(id, roster).catch(this.options.onFailure);
      return notice({ kind: "members-ignored", message });
    }
    if (couldFound) await roster.announce(actual, idsOf(strangers));
    throw new OtherMembersError(message, actual);
  }

  /** Handles an unreachable peer. Stops this member if that is a tolerated unknown id that has founded a cluster. */
  unreachable(peer: NodeId, reason: string | undefined): void {
    if (isIdentityMismatch(reason)) this.#foundForeign(peer);
  }

  /** Keeps asking an unknown peer for its identity: the transport compares those only when it connects. */
  async #watch(peer: NodeId, roster: Pick<Roster, "isForeign">): Promise<void> {
    const { electionTimeout, node, runtime, signal } = this.context;
    for (; !signal.aborted && node.roles(peer) === 0; await sleep(runtime, electionTimeout, signal)) {
      if (await roster.isForeign(peer)) return this.#foundForeign(peer);
    }
  }

  #foundForeign(peer: NodeId): void {
    const { node, record } = this.context;
    if (node.roles(peer) !== 0 || !record.facts.toleratedMembers?.includes(peer)) return;
    this.options.onFailure(
      new RangeError(`member ${peer} belongs to a second cluster: ${this.#describe(idsOf(node.members()))}`),
    );
  }

  /** Whether these unknown ids were listed when the directory got its roster. Without one, they were allowed. */
  async #tolerates(strangers: readonly NodeId[]): Promise<boolean> {
    const { id, record } = this.context;
    if (!record.facts.hasLog && record.facts.storages[id] === undefined)
      await record.update({ toleratedMembers: strangers });
    return strangers.every((stranger) => record.facts.toleratedMembers?.includes(stranger));
  }

  #describe(actual: readonly NodeId[]): string {
    return (
      `member ${this.context.id} has the data of a cluster whose members are ${actual.join(", ")}, and is started with the members ` +
      `${idsOf(this.options.listed).join(", ")}. Editing the list does not change the membership: ` +
      "restore the previous list, and start each new member with join (serve --join) and an empty directory. " +
      'In a cluster of boards, start a new member without "members", and add it on the leader'
    );
  }
}

function idsOf(members: readonly MemberInfo[]): NodeId[] {
  return members.map(({ id }) => id);
}
