/**
 * The handlers that METALRAFT_SKIP turns off. Each is off whenever the bundle in which it was faulty is active.
 *
 *   checkOut@INDEX.SEED    a command, from the entry with this index and seed on
 *   search@DIGEST          a query
 *   due.expire@DIGEST      a timer's function
 *
 * The last two are off while this member or a peer has the value. The first is only a request, which the members agree on when they reach
 * that entry (faulty-code/skip-agreement.ts). A request that is granted becomes a rule in the record, before the entry is applied. Applying the
 * entry turns the command off. That is replicated state, like the sessions: snapshots hold it, and the variable plays no further part.
 */

import type { SkippedCommands } from "../../member/directory/record.js";
import type { NodeId } from "../../traits/transport.js";

export const SKIP_VARIABLE = "METALRAFT_SKIP";

const MAX_SLOW_COMMANDS = 32;

/** A rule in effect that turns a command off, from a certain entry on. */
export interface SkipRule {
  readonly index: number;
  readonly seed: number;
  readonly command: string;
  readonly bundle: string;
}

interface RuleFacts {
  readonly skipRules?: SkippedCommands | undefined;
  readonly slowCommands?: SkippedCommands | undefined;
}

interface RuleRecord {
  readonly facts: RuleFacts;
  update?(change: RuleFacts): Promise<void>;
  durable?(): Promise<void>;
}

/** The value of METALRAFT_SKIP for a handler. Its name is escaped, so it needs no quotes in a shell or in YAML. */
export function skipValueOf(kind: "command" | "query" | "due", name: string, place: string): string {
  const encode = (char: string) => [...new TextEncoder().encode(char)].map((byte) => `+${byte.toString(16)}`).join("");
  return `${kind === "due" ? "due." : ""}${name.replace(/[^\w-]/gu, encode)}@${place}`;
}

/** The index and the seed of the entry that a text ends with; undefined if it ends otherwise. */
export function entryIn(text: string): [index: number, seed: number] | undefined {
  const [, index, seed] = /(?:^|@)(\d{1,15})\.(\d{1,10})$/.exec(text) ?? [];
  return index === undefined ? undefined : [Number(index), Number(seed)];
}

export class SkipRules {
  #inEffect: readonly SkipRule[] = [];
  /** By index, the seeds of the requests. A restored cluster reaches the same index with another seed. */
  readonly #requests = new Map<number, Set<number>>();
  readonly #peerValues = new Map<NodeId, readonly string[]>();
  /** The METALRAFT_SKIP values of this member and of its peers. */
  #allValues: ReadonlySet<string>;

  /** A `record` without `update` is only read. `values` are those of this member's METALRAFT_SKIP. */
  constructor(
    private readonly record: RuleRecord,
    readonly values: readonly string[] = [],
  ) {
    this.#allValues = new Set(values);
    for (const value of values) this.request(value);
  }

  isCommandOff(command: string, bundle: string | undefined): boolean {
    return (
      this.#inEffect.length > 0 && this.#inEffect.some((rule) => rule.command === command && rule.bundle === bundle)
    );
  }

  /** Whether METALRAFT_SKIP has turned off a query or a timer's function, which only read the state. */
  isReaderOff(kind: "query" | "due", name: string, bundle: string | undefined): boolean {
    return this.#allValues.size > 0 && this.#allValues.has(skipValueOf(kind, name, bundle ?? ""));
  }

  learnValues(peer: NodeId, values: readonly string[]): void {
    this.#peerValues.set(peer, values);
    this.#allValues = new Set([this.values, ...this.#peerValues.values()].flat());
  }

  keepValuesOf(peers: readonly NodeId[]): void {
    for (const peer of this.#peerValues.keys()) if (!peers.includes(peer)) this.learnValues(peer, []);
  }

  /** Notes a request to skip a command. A text that names no entry is ignored. */
  request(text: string): void {
    const entry = entryIn(text);
    if (entry !== undefined) this.#requests.set(entry[0], new Set(this.#requests.get(entry[0])).add(entry[1]));
  }

  /** Whether a request names the entry at this index; with any seed, if none is given. */
  isRequested(index: number, seed?: number): boolean {
    const seeds = this.#requests.size === 0 ? undefined : this.#requests.get(index);
    return seeds !== undefined && (seed === undefined || seeds.has(seed));
  }

  /** The index and the seed of each entry that a request or a rule names. */
  entries(): [index: number, seed: number][] {
    const requested = [...this.#requests].flatMap(([index, seeds]) => [...seeds].map((seed) => [index, seed]));
    return [...requested, ...Object.entries(this.#granted).map((entry) => entry.map(Number))] as [number, number][];
  }

  isGranted(index: number, seed: number): boolean {
    return this.record.facts.skipRules?.[index] === seed;
  }

  /** Turns requests into rules, durably. Else a durable store could pass the entry, and a restart forget the rule. */
  async grant(rules: readonly Pick<SkipRule, "index" | "seed">[]): Promise<void> {
    this.#keep({ ...this.#granted, ...seedsOf(rules) });
    await this.record.durable?.();
  }

  /** Records that a command has finished after its remedy was printed. The journal may lose that at a power failure. */
  noteSlow(index: number, seed: number): void {
    const latest = Object.entries({ ...this.record.facts.slowCommands, [index]: seed }).slice(-MAX_SLOW_COMMANDS);
    this.record.update?.({ slowCommands: Object.fromEntries(latest) }).catch(() => undefined);
  }

  wasSlow(index: number, seed: number): boolean {
    return this.record.facts.slowCommands?.[index] === seed;
  }

  turnOff(rule: SkipRule): void {
    this.#inEffect = [...this.#inEffect, rule];
  }

  /** The rules that are in effect, for the head of a snapshot. */
  get inEffect(): readonly SkipRule[] {
    return this.#inEffect;
  }

  /** Adopts the rules of a loaded state. Of this member's own rules, only those for entries after `last` remain. */
  load(last: number, rules: readonly SkipRule[]): void {
    const later = Object.entries(this.#granted).filter(([index]) => Number(index) > last);
    this.#inEffect = rules;
    this.#keep({ ...seedsOf(rules), ...Object.fromEntries(later) });
  }

  get #granted(): SkippedCommands {
    return this.record.facts.skipRules ?? {};
  }

  /** Stores the rules in the member's record. A write that fails is made up for by the next one. */
  #keep(rules: SkippedCommands): void {
    if (JSON.stringify(rules) === JSON.stringify(this.#granted)) return;
    this.record.update?.({ skipRules: Object.keys(rules).length === 0 ? undefined : rules }).catch(() => undefined);
  }
}

function seedsOf(rules: readonly Pick<SkipRule, "index" | "seed">[]): SkippedCommands {
  return Object.fromEntries(rules.map(({ index, seed }) => [index, seed]));
}
