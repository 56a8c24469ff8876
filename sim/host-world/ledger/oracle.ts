/**
 * The promises of one cluster, which hold however the operator's tasks overlap. The oracle sees each command that a
 * member runs and all that a caller is told, and never asks the members' own comparison.
 *
 *   state      the members                                            next
 *   equal      have the same version and state at the same index      drifting, exposed
 *   drifting   may differ in `Ledger.drift`, as a task has arranged   equal, after a resync or a healing
 *   exposed    may come to differ in a skip, as the manual warns      disputed, equal
 *   disputed   differ in a skip, so callers may be told anything      equal, after a resync
 *
 * A recovery or a restore founds another cluster, with an oracle of its own.
 */

import { invariant } from "../../../host/base/invariant.js";
import type { AppliedCommand } from "../../../host/replica/state/interpreter.js";
import type { World } from "../kernel/world.js";
import { type Ledger, NOT_DUE, withParity } from "./machine.js";

/** The furthest that the log's time may move from its start. A run is much shorter. */
const DAY_MS = 86_400_000;
/** The notices which say that members differ. */
const ALARMS = ["corrupt", "programs-differ", "skip-differs"];

/** The documented limits that a run may meet. A campaign counts them among its rare paths. */
export type Limit =
  | "a member loses its data, and reaches no peer at its next start"
  | "durable members without a digest come to have different data"
  | "a resync begins on a member that hears its peers, but cannot reach them"
  | "during a resync, the source or a new member loads the leader's snapshot"
  | "one member has run a command, and forgets it after the others have skipped it"
  | "you resync from a member that ran calls which the others had skipped"
  | "a member migrates, and is removed before it can tell its peers"
  | "every migrated member is lost before another member has copied its state"
  | "a member joins during a roll-out without the active release"
  | "a recovery drops a damaged entry, and a command then runs twice"
  | "a durable member crashes just after it has copied a peer's state"
  | "the power fails just after a durable member has skipped a command"
  | "a disk failure loses the stored result of a command with an idempotency key";

/** A member's state after an entry. */
export interface View extends Ledger {
  readonly index: number;
}

export interface OracleMember {
  readonly id: number;
  readonly state: string;
  readonly view: View | undefined;
  readonly up: { readonly operations: { readonly appliedIndex: number } } | undefined;
}

/** The knowledge of a caller at the beginning of its call. */
export interface Call {
  readonly era: number;
  /** The least length of the ledger that the call may see. */
  readonly length: number;
  /** The items that a read must have. */
  readonly promised: readonly number[];
}

interface Command {
  readonly text: string;
  readonly state: string;
  readonly isSkipped: boolean;
  /** The item of a client's command. */
  readonly item: number | undefined;
  /** The active version on each member that has run the command. */
  readonly versions: Map<OracleMember, number>;
}

export class Oracle {
  /** The items that must be in the ledger, each with the member that has acknowledged it; 0 if that is unknown. */
  readonly promised = new Map<number, number>();
  /** The items of the entries that a recovery has dropped. Only another entry may bring one back. */
  readonly dropped = new Set<number>();
  /** The kinds of the notices since the operator last cleared this set, and "resync" if a message has advised one. */
  readonly told = new Set<string>();
  /** The index up to which, after a dropped entry, commands meet another state than the one they were due in. */
  rewrittenUpTo = 0;
  /** The highest index at which a member has run a command. */
  lastIndex = 0;
  #state: "equal" | "drifting" | "exposed" | "disputed" = "equal";
  /** Rises when a dispute between members begins or ends. A call that spans such a moment proves nothing. */
  #era = 0;
  /** The greatest length of the ledger that a caller has seen. */
  #length = 0;
  /** The index up to which members may have differed in `Ledger.drift`. */
  #driftedUpTo = 0;
  #disputedUpTo = 0;
  /** The first index of the present dispute: one member has skipped its command, and another has run it. */
  #disputedFrom = Number.POSITIVE_INFINITY;
  #drift: number | undefined;
  #times: { readonly first: number; readonly last: number } | undefined;
  readonly #commands = new Map<number, Command>();
  /** By item, the result of its command. */
  readonly #results = new Map<number, number>();
  /** By item, the replica that was called for it, and the number of that call. */
  readonly #submissions = new Map<number, { readonly source: object; readonly number: number }>();
  readonly #latest = new Map<object, number>();
  /** The items whose commands have failed definitely. */
  readonly #denied = new Set<number>();

  /** `inherited` has the items that the cluster must begin with. */
  constructor(
    private readonly world: Pick<World, "probe" | "violate">,
    inherited: Iterable<number> = [],
  ) {
    for (const item of inherited) this.promised.set(item, 0);
  }

  get state() {
    return this.#state;
  }

  /** Whether a notice or an error has said that members differ. */
  get isNamed(): boolean {
    return ["resync", ...ALARMS].some((kind) => this.told.has(kind));
  }

  /** Allows the members to differ, because a task gives them a cause. */
  allow(state: "drifting" | "exposed"): void {
    invariant(this.#state === "equal", "one task at a time lets members differ");
    this.#state = state;
    this.told.clear();
  }

  /**
   * Notes that the members agree again.
   * @param view their state; undefined if they have not differed after all
   * @param mayDrop whether the operator has given up acknowledged commands, from the first disputed one on
   */
  settle(view?: View, mayDrop = false): void {
    const { drift = this.#drift, items = [] } = view ?? {};
    if (this.#state === "disputed") {
      const present = new Set(items);
      for (const [index, { item = 0 }] of mayDrop ? this.#commands : [])
        if (index >= this.#disputedFrom && !present.has(item)) this.promised.delete(item);
      this.#disputedFrom = Number.POSITIVE_INFINITY;
      if (items.filter((item) => this.#denied.delete(item)).length > 0)
        this.meet("you resync from a member that ran calls which the others had skipped");
      this.#results.clear();
      for (const [at, item] of items.entries()) this.#results.set(item, at + 1);
      this.#length = items.length;
      this.#disputedUpTo = this.lastIndex;
      this.#era++;
    }
    this.#drift = drift;
    this.#driftedUpTo = this.lastIndex;
    this.#state = "equal";
  }

  meet(limit: Limit): void {
    this.world.probe(`limit: ${limit}`);
  }

  /** Whether members have the same state; undefined unless all of them are up, and at the same index. */
  areEqual(members: readonly OracleMember[]): boolean | undefined {
    const index = members[0]?.up?.operations.appliedIndex ?? -1;
    const isThere = ({ up, view }: OracleMember) =>
      up?.operations.appliedIndex === index && view && view.index <= index;
    if (!members.every(isThere)) return undefined;
    return new Set(members.map(({ view }) => view && stateOf(view))).size === 1;
  }

  noticed(member: number, kind: string, message: string, mayLoseWrites: boolean): void {
    this.told.add(kind).add(message.includes('run "metalraft resync') ? "resync" : kind);
    // A late message may repeat an alarm that has ended.
    if (this.#state !== "equal" || this.#driftedUpTo > 0 || !ALARMS.includes(kind)) return;
    if (mayLoseWrites && message.includes("which its store has applied"))
      this.meet("the power fails just after a durable member has skipped a command");
    else this.world.violate("false alarms", `member ${member} reports ${kind}: ${message}`);
  }

  /**
   * Checks that every member and every replay has the same command, outcome, state and version at an index.
   * @param version the member's active version
   */
  applied(member: OracleMember, command: AppliedCommand, view: View, version: number): void {
    const { caller, context, index, input, name, outcome } = command;
    const { now } = context();
    const error = "error" in outcome ? (outcome.error as Error) : undefined;
    const item = name === "append" || name === "added" ? (input as number) : undefined;
    const result = "result" in outcome ? outcome.result : undefined;
    const text = `${name}(${JSON.stringify(input)}) by ${caller} at ${now} = ${error ?? result}`;
    const own = { text, state: summaryOf(view), isSkipped: error?.name === "CommandSkippedError", item };
    const first = this.#commands.get(index) ?? { ...own, versions: new Map() };
    const violate = (rule: string, detail: string) =>
      this.world.violate(rule, `at index ${index}, member ${member.id} ${detail}`);
    this.#commands.set(index, first);
    this.#checkTime(index, now);
    this.#checkVersion(member, first, version, violate);
    if (view.shape !== command.version) violate("migrations", `runs version ${command.version} on shape ${view.shape}`);
    if (this.#state === "exposed" && first.isSkipped !== own.isSkipped) {
      this.#state = "disputed";
      this.#era++;
    }
    if (this.#state === "disputed" && first.isSkipped !== own.isSkipped)
      this.#disputedFrom = Math.min(this.#disputedFrom, index);
    if (this.#state === "disputed" || index <= this.#disputedUpTo) return;
    if (first.text !== text) violate("history", `has ${text}, and it was ${first.text}`);
    if (first.state !== own.state) violate("equal or named", `has ${own.state}, and it was ${first.state}`);
    if (this.#state !== "drifting" && index > this.#driftedUpTo) {
      this.#drift ??= view.drift;
      if (view.drift !== this.#drift) violate("equal or named", "has a state from other code, or from before a resync");
    }
    if (error?.message === NOT_DUE && index > this.rewrittenUpTo) violate("timers", "runs a timer that is not due");
    if (item === undefined) return;
    this.dropped.delete(item);
    if (error !== undefined) return;
    if (this.#denied.has(item)) violate("definite errors", `runs item ${item}, whose command has failed definitely`);
    if (view.items.indexOf(item) < view.items.length - 1) {
      if (index > this.rewrittenUpTo) violate("exactly once", `runs item ${item} a second time`);
      else this.meet("a recovery drops a damaged entry, and a command then runs twice");
    }
    const { number = 0, source } = this.#submissions.get(item) ?? {};
    if (source !== undefined && !this.#results.has(item)) {
      if (number < (this.#latest.get(source) ?? 0)) violate("order", `runs item ${item} after a later call's`);
      this.#latest.set(source, number);
    }
    this.#results.set(item, Number(result));
  }

  /** Whether a member's present state has the effect of the command at an index, which others have skipped. */
  hasFinished({ view }: OracleMember, index: number): boolean {
    return view?.items.includes(this.#commands.get(index)?.item ?? 0) === true;
  }

  /** The items of the clients' commands that have taken effect at some indexes. */
  itemsAt(isWanted: (index: number) => boolean): number[] {
    const items = [...this.#commands].flatMap(([index, { item }]) => (isWanted(index) ? (item ?? []) : []));
    return items.filter((item) => this.#results.has(item));
  }

  /** The promised items that a member has acknowledged. */
  promisedBy(id: number): number[] {
    const items: number[] = [];
    for (const [item, member] of this.promised) if (member === id) items.push(item);
    return items;
  }

  /**
   * Notes what a caller knows before a command or a query.
   * @param local set for a local query, which must have only the items that its own member has acknowledged
   */
  begin(local?: readonly number[]): Call {
    return { era: this.#era, length: local ? 0 : this.#length, promised: local ?? [...this.promised.keys()] };
  }

  /** Whether a call has run while the members agreed on the effect of every command. */
  counts({ era }: Call): boolean {
    return era === this.#era && this.#state !== "disputed";
  }

  /** Notes the order of a replica's calls, in which their commands must take effect. */
  submitted(source: object, item: number): void {
    this.#submissions.set(item, { source, number: this.#submissions.size });
  }

  /** Checks the result of a command that has returned, and notes that its item must stay in the ledger. */
  acknowledged(call: Call, member: number, item: number, result: unknown): void {
    if (call.era === this.#era || this.#state === "disputed") this.promised.set(item, member);
    if (!this.counts(call)) return;
    const own = this.#results.get(item);
    if (Number(result) !== own)
      this.world.violate("own results", `member ${member} returns ${result} for item ${item}, whose result is ${own}`);
    this.#saw(member, Number(result), call.length + 1);
  }

  /** Notes that a caller was told that this item's command has no effect, and checks that it had none. */
  denied(call: Call, item: number): void {
    if (call.era === this.#era || this.#state === "disputed") this.#denied.add(item);
    if (this.counts(call) && this.#results.has(item))
      this.world.violate("definite errors", `item ${item} has taken effect, and its command fails definitely`);
  }

  /** Checks a result of the query `items`, for all items or for those of one parity. */
  read(call: Call, member: number, items: readonly number[], parity?: number): void {
    if (!this.counts(call)) return;
    const present = new Set(items);
    const lost = withParity(call.promised, parity).filter((item) => !present.has(item));
    if (lost.length > 0)
      this.world.violate("durability", `member ${member} lacks ${lost.length} acknowledged items, such as ${lost[0]}`);
    const ghost = items.find((item) => this.dropped.has(item) || this.#denied.has(item));
    if (ghost !== undefined) this.world.violate("history", `member ${member} has item ${ghost}, which had no effect`);
    if (parity === undefined) this.#saw(member, items.length, call.length);
  }

  #saw(member: number, length: number, least: number): void {
    if (length < least)
      this.world.violate("linearizability", `member ${member} reports ${length} items, and not ${least} or more`);
    this.#length = Math.max(this.#length, length);
  }

  #checkTime(index: number, now: number): void {
    if (index <= this.lastIndex) return;
    const { first = now, last = now } = this.#times ?? {};
    if (now < last || now > first + DAY_MS) this.world.violate("time", `the time jumps to ${now} at index ${index}`);
    this.#times = { first, last: now };
    this.lastIndex = index;
  }

  #checkVersion(own: OracleMember, { versions }: Command, version: number, violate: World["violate"]): void {
    for (const [other, theirs] of versions) {
      if (theirs === version) continue;
      if (other !== own && [other, own].some(({ state }) => state !== "member"))
        this.meet("a member migrates, and is removed before it can tell its peers");
      else violate("equal or named", `runs version ${version}, and member ${other.id} has run version ${theirs}`);
    }
    versions.set(own, version);
  }
}

/** A text that is equal on members that do not differ. */
export function stateOf(view: View): string {
  return `${summaryOf(view)} ${view.drift}`;
}

/** A text for everything in a state but its drift, and its shape, which a canary changes early. */
function summaryOf({ dueAt, items, mail }: Ledger): string {
  const hash = [...items, ...mail.flatMap(({ at, id }) => [id, at])].reduce((sum, each) => (31 * sum + each) | 0, 0);
  return `${items.length} items and ${mail.length} letters with the hash ${hash}, due at ${dueAt}`;
}
