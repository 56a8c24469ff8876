/**
 * Checks a node's state after each input and each flush: whether it may lead, whether it may commit what it commits,
 * and whether what it has applied is committed.
 */

import { MemberRole, Role } from "../../../host/core/abi.js";
import type { LogTree } from "../../base/log-tree.js";
import { membersOf, voterSets } from "../../base/messages.js";
import type { Rules } from "../../checkers/invariants.js";
import { checkMemory } from "../checks/bounded-memory.js";
import type { NodeContext } from "../context.js";
import type { OperationCounts } from "../operation-counts.js";
import type { SimNode } from "../sim-node.js";
import type { Disk } from "./disk.js";

export class NodeChecker {
  /** Number of elections won. */
  elections = 0;
  readonly #rules: Rules;
  readonly #tree: LogTree;
  /** Sets of voters by configuration entry. */
  readonly #voterSets = new Map<number, readonly (readonly number[])[]>();

  /**
   * @param disks nodes' disks, by id
   * @param isPartial whether the test plays some of the voters: then the disks do not show what may be committed
   */
  constructor(
    readonly context: NodeContext,
    readonly operations: OperationCounts,
    readonly disks: readonly Disk[],
    readonly isPartial: boolean,
  ) {
    this.#rules = context.rules;
    this.#tree = context.tree;
  }

  /**
   * Checks a node that has handled an input and has not flushed yet. A leader may step down before the flush, so what
   * it commits is checked at once.
   */
  input(node: SimNode): void {
    const { state } = node.core;
    if (state.commit !== node.seenCommit && this.#leads(node)) this.#checkCommit(node, state.commit);
    if (state.configurationIndex !== node.seenConfiguration) this.operations.changed(node);
    node.seenConfiguration = state.configurationIndex;
  }

  /** Checks a node that died within a flush: others may already know its new state. */
  died(node: SimNode): void {
    const { state } = node.core;
    this.#checkLeadership(node);
    if (state.commit !== node.seenCommit && this.#leads(node)) this.#checkCommit(node, state.commit);
  }

  /** Checks a node that has emitted all its effects. */
  settled(node: SimNode): void {
    const { state } = node.core;
    // The log in memory of a stopped node is no longer its log, because it could not write it. But it may have told
    // others what it committed before.
    if (state.failure !== 0) {
      if (state.commit !== node.seenCommit && this.#leads(node)) this.#checkCommit(node, state.commit);
      return;
    }
    checkMemory(node);
    this.#checkLeadership(node);
    if (state.commit !== node.seenCommit) this.#checkCommit(node, state.commit);
    if (state.role === Role.LEADER && state.configurationIndex <= state.commit) this.#checkRemoval(node);
    node.seenConfiguration = state.configurationIndex;
    if (state.applied !== node.seenApplied) {
      const { durable, snapshot } = node.disk;
      const id = snapshot?.index === state.applied ? snapshot.id : durable.at(state.applied);
      this.#rules.machine.holdsCommitted(node.id, state.applied, id);
      node.seenApplied = state.applied;
    }
  }

  /** Checks that the node may lead, if it has become leader since the last check. */
  #checkLeadership(node: SimNode): void {
    const { role, term } = node.core.state;
    if (role === Role.LEADER && (node.seenRole !== Role.LEADER || node.seenTerm !== term)) {
      if (this.#rules.election.leads(node.id, term)) {
        this.elections++;
        this.operations.elected(node);
        this.#checkElection(node, term);
      }
    }
    node.seenRole = role;
    node.seenTerm = term;
  }

  /** Checks that the node may continue to lead, now that its configuration is committed. */
  #checkRemoval(node: SimNode): void {
    const { core, disk, id } = node;
    const { commit, configurationIndex, term } = core.state;
    if (this.#tree.term(disk.written.at(commit)) !== term) return;
    const promotes = () => membersOf(core.configuration()).some(({ roles }) => (roles & MemberRole.PROMOTE) !== 0);
    this.#rules.removal.leads(id, configurationIndex, this.#votersFor(node), promotes);
  }

  /** Checks a new leader by its log at the election, which ends before the first entry of its term. */
  #checkElection(node: SimNode, term: number): void {
    const { written } = node.disk;
    let index = written.last;
    while (index > 0 && this.#tree.term(written.at(index)) === term) index--;
    this.#rules.completeness.elected(node.id, term, written.at(index));
  }

  /** Whether the node commits as leader. A leader that is no longer a voter steps down when it commits. */
  #leads(node: SimNode): boolean {
    const { role, term } = node.core.state;
    return role === Role.LEADER || (node.seenRole === Role.LEADER && node.seenTerm === term);
  }

  #checkCommit(node: SimNode, commit: number): void {
    const id = node.disk.written.at(commit);
    if (this.#leads(node) || this.isPartial) this.#checkCommitOfLeader(node, commit, id);
    this.#rules.machine.holdsCommitted(node.id, commit, id);
    node.seenCommit = commit;
  }

  #checkCommitOfLeader(node: SimNode, commit: number, id: number): void {
    const { committed, completeness, machine, quorum } = this.#rules;
    const { term } = node.core.state;
    const before = committed.last;
    if (commit > before) {
      if (before > 0) machine.holdsCommitted(node.id, before, node.disk.written.at(before));
      if (!this.isPartial) {
        quorum.commits(node.id, id, term, this.#votersFor(node), this.disks, this.#votersBefore(node));
      }
      committed.extend(id, term);
    } else if (committed.termAt(commit) > term) {
      committed.confirm(commit, term);
    } else return;
    completeness.commits(term, id);
  }

  /** The sets of voters of the newest configuration in a node's log, which may not be written yet. */
  #votersFor(node: SimNode): readonly (readonly number[])[] {
    if (node.core.state.configurationIndex > node.disk.written.last) return voterSets(node.core.configuration());
    return this.#votersAt(node.disk.written.tip);
  }

  /**
   * The voters of the previous configuration, if the newest is new since the last check: a leader that commits a change
   * may append the next one by itself, within the same input.
   */
  #votersBefore(node: SimNode): readonly (readonly number[])[] | undefined {
    const { commit, configurationIndex } = node.core.state;
    if (configurationIndex === node.seenConfiguration || configurationIndex <= commit) return undefined;
    const { written } = node.disk;
    return this.#votersAt(written.at(Math.max(0, Math.min(configurationIndex - 1, written.last))));
  }

  /** The sets of voters of the configuration in force at an entry. */
  #votersAt(entry: number): readonly (readonly number[])[] {
    const id = this.#tree.configuration(entry);
    let sets = this.#voterSets.get(id);
    if (sets === undefined) {
      sets = voterSets(this.context.configurationBytes(id));
      this.#voterSets.set(id, sets);
    }
    return sets;
  }
}
