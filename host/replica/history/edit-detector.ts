/**
 * Notices members that run different code under one version. Different outcomes raise the alarm. Different source texts only explain one:
 * a minifier changes them, and an edit of a helper function does not.
 */

import { hashOf } from "../../machine/equality.js";
import type { Machine } from "../../machine/machine.js";
import type { NodeId } from "../../traits/transport.js";
import { nameCommands, nameMembers, type ProgramContext } from "../context.js";
import { endOfLap, SLOTS } from "../state/outcome-journal.js";

/** The records that one response lends. */
const MAX_LENT = 1 << 16;
const HINT =
  "Go back to the earlier program on all members, and deploy the edit with a higher version and previous. The members that never ran the " +
  "edit have the right state";

export interface CodeStatus {
  /** Of the machine that runs. */
  readonly version: number;
  /** By command, a hash of its source text. */
  readonly sources: ReadonlyMap<string, number>;
  /** The member has recorded its outcomes up to here. */
  readonly index: number;
}

/** Slots of the journal, with their hash. */
export interface OutcomeRange {
  readonly first: number;
  readonly last: number;
  readonly hash: number;
}

export class EditDetector {
  readonly #context: ProgramContext;
  readonly #sources = new Map<Machine, CodeStatus["sources"]>();
  /** By peer, the index up to which the outcomes have been compared. */
  readonly #compared = new Map<NodeId, number>();
  /** By peer, the commands whose source has differed during this run. */
  readonly #edited = new Map<NodeId, string[]>();
  /** The peers that have had another outcome. */
  readonly #reported = new Set<NodeId>();

  constructor(context: ProgramContext) {
    this.#context = context;
  }

  get hasSeenEdit(): boolean {
    return this.#edited.size > 0;
  }

  status(): CodeStatus {
    const { journal, versions } = this.#context.interpreter;
    const { machine } = versions;
    const sources =
      this.#sources.get(machine) ??
      new Map(Object.entries(machine.commands).map(([name, handler]) => [name, hashOf(String(handler)).low]));
    this.#sources.set(machine, sources);
    return { version: machine.version, sources, index: journal.last };
  }

  compareSources(peer: NodeId, theirs: CodeStatus): void {
    const { sources, version } = this.status();
    if (theirs.version !== version) return;
    const names = [...sources].flatMap(([name, hash]) => ((theirs.sources.get(name) ?? hash) === hash ? [] : [name]));
    if (names.length > 0) this.#edited.set(peer, names);
  }

  /** The outcomes that both members have, and have not compared yet. */
  nextRange(peer: NodeId, theirs: CodeStatus | undefined): OutcomeRange | undefined {
    const { journal, resumedAt } = this.#context.interpreter;
    const first = Math.max(this.#compared.get(peer) ?? 0, resumedAt, journal.last - SLOTS) + 1;
    const last = Math.min(journal.last, theirs?.index ?? 0, endOfLap(first));
    if (last < first || this.#reported.has(peer)) return undefined;
    return { first, last, hash: hashOf(journal.slots(first, last)).low };
  }

  /** @returns this member's slots, if they are not the peer's */
  respond({ first, hash, last }: OutcomeRange): Uint8Array | undefined {
    const slots = this.#context.interpreter.journal.slots(first, last);
    return hashOf(slots).low === hash ? undefined : slots;
  }

  /**
   * Members stop at different indexes, and may all return with edited code. A peer that is behind gets the outcomes from before this
   * member's start, to check its own against them.
   */
  lend(first: number): Uint8Array | undefined {
    const { journal, resumedAt } = this.#context.interpreter;
    const last = Math.max(resumedAt, journal.lastAtStart);
    return first > last ? undefined : journal.slots(first, Math.min(last, first + MAX_LENT - 1));
  }

  compareOutcomes(peer: NodeId, { first, last }: OutcomeRange, slots: Uint8Array | undefined): void {
    const { id, interpreter, notice } = this.#context;
    this.#compared.set(peer, last);
    const found = slots && interpreter.journal.compare(first, slots);
    if (found === undefined || this.#reported.has(peer)) return;
    this.#reported.add(peer);
    const command = found.name === undefined ? "the command" : nameCommands([found.name]);
    const message = `${command} at index ${found.index} has different outcomes on ${nameMembers([id, peer])}: ${this.explain()}`;
    notice({ kind: "programs-differ", message });
  }

  /** The likely cause of a difference between members, with a hint. */
  explain(): string {
    if (this.hasSeenEdit) {
      const [members, names] = [[...this.#edited.keys()], [...new Set([...this.#edited.values()].flat())]];
      return `the programs differ in ${nameCommands(names)}, between member ${this.#context.id} and ${nameMembers(members)}. ${HINT}`;
    }
    if (this.#reported.size > 0)
      return `the programs differ, unless a command is not deterministic or a state is damaged. ${HINT}`;
    return "if the programs differ, go back to the earlier one. Otherwise remove the member that is wrong, and let a new one join";
  }
}
