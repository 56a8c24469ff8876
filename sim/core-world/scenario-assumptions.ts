/**
 * Tracks the assumptions of Raft that a script can break: about clocks, witnesses and given logs. Many useful scripts
 * break one without harm, so the mistake is reported only when a rule breaks too.
 */

import type { MemberInfo } from "../../host/core/configuration.js";
import type { NodeSetup } from "./node/setup.js";
import { isWitness } from "./scenario-arguments.js";
import type { Step } from "./step.js";
import type { World } from "./world.js";

export class Assumptions {
  /** The script's first mistake that has spoilt the logs. Any rule may break after it. */
  #mistake: string | undefined;
  /** The highest term in the given logs. */
  readonly #givenTerm: number;
  /** The nodes that are known to be witnesses, or known not to be. */
  readonly #decided: Set<number>;
  /** The ms that have passed on all clocks since one clock moved alone. */
  #sinceJump = Number.POSITIVE_INFINITY;
  /** Reads by lease that were requested while leases could not be trusted. */
  readonly #unsafeReads: { readonly state: string }[] = [];

  constructor(
    readonly world: World,
    setups: readonly NodeSetup[],
  ) {
    const given = world.nodes.filter(({ leads }) => !leads);
    this.#givenTerm = Math.max(0, ...given.map(({ disk }) => world.tree.term(disk.written.tip)));
    this.#decided = new Set(setups.flatMap((setup, i) => (setup.isWitness === undefined ? [] : i + 1)));
  }

  /** Notes the jumps of clocks in a step that is about to be taken. */
  step(step: Step): void {
    if (step.do === "ADVANCE") this.#sinceJump = step.node === 0 ? this.#sinceJump + step.ms : 0;
    if (step.do !== "TIMER") return;
    const { clock, deadlines } = this.world.node(step.node);
    if ((deadlines[step.timer] ?? 0) > clock) this.#sinceJump = 0;
  }

  /** Notes a lease read that a clock's jump, or unequal timeouts, may make unsafe. Only a recent jump counts. */
  readsByLease(read: { readonly state: string }): void {
    const timeout = this.world.node(1).plan.electionTimeout;
    const timeoutsDiffer = this.world.nodes.some(({ plan }) => plan.electionTimeout !== timeout);
    if (timeoutsDiffer || this.#sinceJump < timeout) this.#unsafeReads.push(read);
  }

  /** Decides whether a node is a witness by the first configuration that names it, unless its options do. */
  configures(members: readonly MemberInfo[]): void {
    for (const member of members) {
      const node = this.world.nodes[member.id - 1];
      if (node === undefined) continue;
      if (!this.#decided.has(node.id)) node.isWitness = isWitness(member);
      this.#decided.add(node.id);
      if (node.isWitness === isWitness(member)) continue;
      this.#mistake ??= `node ${node.id} is both a witness and a full member: give it the role WITNESS always or never`;
    }
  }

  /** Notes a mistake if a node is elected in a term that the given logs already have, which no majority would allow. */
  leads(id: number, term: number): void {
    if (term > this.#givenTerm) return;
    this.#mistake ??=
      `node ${id} was elected in term ${term}, but the given logs already have an entry of term ${this.#givenTerm}: ` +
      `start the nodes with { term: ${this.#givenTerm} }`;
  }

  /** The script's mistake that explains a broken rule, if there is one. */
  mistakeBehind(rule: string): string | undefined {
    // A new leader writes its first entry before it reports its role.
    for (const node of this.world.nodes) if (node.leads) this.leads(node.id, node.core.state.term);
    const isUnsafeRead = rule === "linearizable reads" && this.#unsafeReads.some(({ state }) => state === "waiting");
    if (!isUnsafeRead) return this.#mistake;
    return (
      "leases need clocks that stay within leaseDrift, and the same electionTimeout on all nodes: expire, heartbeat " +
      "and advance move only one clock, so let the time pass on all nodes first, with live or forgetLeaders"
    );
  }
}
