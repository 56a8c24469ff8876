/** The promises of one cluster. A recovery or a restore founds another cluster, with an oracle of its own. */

import type { AppliedCommand } from "../../../host/replica/state/interpreter.js";
import { MARK_PERIOD } from "./machine.js";

/** A run is much shorter. */
const DAY_MS = 86_400_000;

export class Oracle {
  /** The greatest length of the ledger that a client has seen. */
  length = 0;
  /** The items that must be in the ledger. */
  readonly promised: Set<number>;
  /** The items whose commands failed definitely. */
  readonly denied = new Set<number>();
  /** The items of the entries that a recovery has dropped. Only another entry may bring one back. */
  readonly dropped = new Set<number>();
  /** After a dropped entry, the commands up to this index meet another state than that in which they were due. */
  rewrittenUpTo = 0;
  /** The highest index at which a member has run a command. */
  lastIndex = 0;
  /** Whether members may differ, and what all must have after an index otherwise (splits.ts). */
  isSplit = false;
  agreedDrift: { readonly value: number; readonly since: number } | undefined;
  #firstTime: number | undefined;
  readonly #commands = new Map<number, { readonly item: number | undefined; readonly text: string }>();

  /** @param inherited the items that the cluster must begin with */
  constructor(
    private readonly violate: (rule: string, detail: string) => void,
    inherited: Iterable<number> = [],
  ) {
    this.promised = new Set(inherited);
  }

  /** Every member and every replay must have the same command and outcome at an index. */
  applied(member: number, { caller, context, index, input, name, outcome }: AppliedCommand): void {
    const { now } = context();
    this.#firstTime ??= now;
    this.lastIndex = Math.max(this.lastIndex, index);
    if (now > this.#firstTime + DAY_MS)
      this.violate("time", `index ${index} has the time of a clock that is far ahead`);
    const text = `${name}(${JSON.stringify(input)}) by ${caller} = ${"result" in outcome ? outcome.result : outcome.error}`;
    const first = this.#commands.get(index)?.text ?? text;
    if (first !== text) this.violate("history", `index ${index} was ${first}, and at member ${member} it is ${text}`);
    this.dropped.delete(input as number);
    const length = "result" in outcome ? Number(outcome.result) : 0;
    if (name === "mark" && index > this.rewrittenUpTo && length % MARK_PERIOD !== 0)
      this.violate("timers", `the command at index ${index} was not due`);
    this.#commands.set(index, { item: name === "mark" || "error" in outcome ? undefined : (input as number), text });
  }

  checkDrift(member: number, index: number, drift: number): void {
    const { since = index, value } = this.agreedDrift ?? {};
    if (index > since && drift !== value)
      this.violate("resync", `at index ${index}, member ${member} has a state from before the resync`);
  }

  /** @param least the length that the call had to see, by the calls that ended before it */
  saw(member: number, length: number, least: number): void {
    if (length < least)
      this.violate("linearizability", `member ${member} reports ${length} items, and not ${least} or more`);
    this.length = Math.max(this.length, length);
  }

  /** The items of the clients' commands at some indexes. */
  itemsAt(isWanted: (index: number) => boolean): number[] {
    return [...this.#commands].flatMap(([index, { item }]) => (item !== undefined && isWanted(index) ? [item] : []));
  }

  /** @param promised as of the beginning of the read */
  checkItems(member: number, items: readonly number[], promised: readonly number[]): void {
    const present = new Set(items);
    const lost = promised.filter((item) => !present.has(item));
    if (lost.length > 0)
      this.violate("durability", `member ${member} lacks ${lost.length} acknowledged items, such as ${lost[0]}`);
    const denied = items.find((item) => this.denied.has(item));
    if (denied !== undefined)
      this.violate("definite errors", `member ${member} has item ${denied}, whose command failed definitely`);
    const ghost = items.find((item) => this.dropped.has(item));
    if (ghost !== undefined) this.violate("history", `member ${member} has item ${ghost}, which is not in its log`);
    if (present.size < items.length) this.violate("exactly once", `member ${member} has an item twice`);
  }
}
