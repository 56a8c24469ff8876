/** A scenario's options, and the checks of its arguments. */

import { expectObject, expectWhole, isBytes, kindOf } from "../../host/base/checks.js";
import { MemberRole, PlanLimit } from "../../host/core/abi.js";
import { encodeConfiguration, type MemberInfo } from "../../host/core/configuration.js";
import type { Capacity } from "../../host/core/plan.js";
import { expectKnownFields } from "../../host/machine/machine.js";
import { type EntrySpec, encodeEntries } from "../base/messages.js";
import type { DiagramPart } from "./drawing.js";
import type { NodeSetup } from "./node/setup.js";
import { TINY_CAPACITY } from "./settings.js";

/** The initial state of a node in a scenario. Entries are written as in the Raft papers' figures. */
export interface Start extends Omit<NodeSetup, "entries"> {
  /** Terms of the log's entries, from index 1 on; the payload of each is "index/term". */
  readonly terms?: readonly number[];
  /** The entries themselves, in place of `terms`. */
  readonly log?: readonly EntrySpec[];
}

/** The cluster with which a scenario begins. */
export interface ScenarioOptions {
  /** The number of nodes, or what each starts with. */
  readonly nodes: number | readonly Start[];
  /** The bootstrap configuration; by default all nodes are voters. */
  readonly members?: readonly MemberInfo[];
  /** Bits of ConfigurationFlag for the bootstrap configuration; none by default. */
  readonly flags?: number;
  /** Differences from the default sizes and times, such as `electionTimeout` (100 ms) or `leaseDrift` (0). */
  readonly capacity?: Partial<Capacity>;
  /** Whether writes become durable only when the scenario says so. */
  readonly slowDisks?: boolean;
}

/** Capacities for scenarios: small, but enough for every figure. */
export const CAPACITY: Capacity = { ...TINY_CAPACITY, windowBytes: 4096, uncommittedBytes: 1024, nodes: 9 };

/** Entries with these terms; the payload of each is "index/term". */
export function entriesOf(terms: readonly number[]): EntrySpec[] {
  return terms.map((term, i) => ({ term, payload: `${i + 1}/${term}` }));
}

/** Checks the options, and turns them into those of a world. A witness may be named in `nodes` or in `members`. */
export function setUp(options: ScenarioOptions) {
  expectObject("options", options);
  checkKeys("Scenario", options, ["nodes", "members", "flags", "capacity", "slowDisks"]);
  checkKeys("capacity", options.capacity, Object.keys(CAPACITY));
  checkBoolean("slowDisks", options.slowDisks);
  const count = Array.isArray(options.nodes) ? options.nodes.length : options.nodes;
  expectWhole("the number of nodes", count, 1, PlanLimit.NODES);
  const starts = typeof options.nodes === "number" ? new Array<Start>(options.nodes).fill({}) : options.nodes;
  const { VOTER, WITNESS } = MemberRole;
  const members =
    options.members ?? starts.map((start, i) => ({ id: i + 1, roles: VOTER | (start.isWitness ? WITNESS : 0) }));
  const configuration = configurationOf(members, options.flags);
  const capacity = { ...CAPACITY, nodes: Math.max(CAPACITY.nodes, members.length), ...options.capacity };
  const nodes = starts.map((start, i) => {
    const setup = setupOf(`node ${i + 1}`, start, options.slowDisks !== true);
    return members.some((member) => member.id === i + 1 && isWitness(member)) ? { isWitness: true, ...setup } : setup;
  });
  return { members, configuration, capacity, nodes };
}

export function isWitness({ roles = 0 }: MemberInfo): boolean {
  return (roles & MemberRole.WITNESS) !== 0;
}

function setupOf(node: string, start: Start, synchronous: boolean): NodeSetup {
  const switches = ["synchronous", "isWitness", "isStranger"] as const;
  checkKeys(node, start, ["terms", "log", "term", "vote", "capacity", ...switches]);
  checkKeys(`the capacity of ${node}`, start.capacity, Object.keys(CAPACITY));
  for (const name of switches) checkBoolean(`${name} of ${node}`, start[name]);
  checkWhole(`the term of ${node}`, start.term, PlanLimit.NUMBER);
  checkWhole(`the vote of ${node}`, start.vote);
  const { terms, log, ...setup } = start;
  if (terms !== undefined && log !== undefined) throw new TypeError(`${node} has both terms and log: give one of them`);
  const entries = log ?? entriesOf(terms ?? []);
  for (const entry of entries) {
    const { kind, payload = "" } = entry;
    checkKeys(`an entry of ${node}`, entry, ["term", "kind", "payload"]);
    checkWhole(`the kind of an entry of ${node}`, kind, 0xff);
    if (typeof payload !== "string" && !isBytes(payload))
      throw new TypeError(`a payload of ${node} is ${kindOf(payload)}: give a string or a Uint8Array`);
  }
  const term = start.term ?? entries.reduce((highest, entry) => Math.max(highest, entry.term), 0);
  const series = [1, ...entries.map((entry) => entry.term), term];
  if (entries.length > 0 && series.some((each, i) => each < (series[i - 1] ?? 0))) {
    const advice = "give terms from 1 up that never fall, and none above the node's own term";
    throw new RangeError(
      `${node} has term ${term} and a log with the terms ${series.slice(1, -1).join(", ")}: ${advice}`,
    );
  }
  return { synchronous, ...setup, term, entries: encodeEntries(entries) };
}

/** Checks a configuration, and encodes it. */
export function configurationOf(members: readonly MemberInfo[], flags = 0): Uint8Array {
  const configuration = encodeConfiguration(members, flags);
  checkWhole("flags (bits of abi.ConfigurationFlag)", flags);
  for (const member of members) checkKeys(`member ${member.id}`, member, ["id", "roles", "address", "priority"]);
  return configuration;
}

/** Checks the argument of `diagram`. */
export function checkPart(part: DiagramPart | undefined): void {
  checkKeys("the argument of diagram", part, ["from", "to", "last"]);
  for (const [name, value] of Object.entries(part ?? {})) checkWhole(`${name} of diagram`, value);
}

/** Throws unless the value is left out, or is a whole number that reaches the core unchanged. */
export function checkWhole(what: string, value: unknown, max = 0xffffffff): void {
  if (value !== undefined) expectWhole(what, value, 0, max);
}

function checkBoolean(what: string, value: unknown = false): void {
  if (typeof value !== "boolean") throw new TypeError(`${what} is ${kindOf(value)}: give true or false`);
}

function checkKeys(what: string, value: object | undefined, known: readonly string[]): void {
  if (value === undefined) return;
  expectObject(what, value);
  expectKnownFields(what, value, known);
}

/**
 * Makes each method of a class refuse arguments beyond its parameters. A function's `length` does not count a
 * parameter with a default value, so the methods must write `count?: number` instead.
 */
export function refuseExtraArguments<T extends object>(prototype: T, variadic: readonly (keyof T)[]): void {
  for (const [name, { value: method }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (typeof method !== "function" || name === "constructor" || variadic.includes(name as keyof T)) continue;
    const { length } = method;
    Reflect.set(prototype, name, function (this: T, ...values: unknown[]): unknown {
      if (values.length > length)
        throw new TypeError(`${name} has no argument ${length + 1}: leave out ${kindOf(values[length])}`);
      return method.apply(this, values);
    });
  }
}
