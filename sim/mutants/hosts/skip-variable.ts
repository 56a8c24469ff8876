/** Mutants of METALRAFT_SKIP. A test on the virtual clock catches each. */

import type { HostMutant } from "../mutant.js";

const RULES = "host/replica/state/skip-rules.ts";
const INTERPRETER = "host/replica/state/interpreter.ts";
const AGREEMENT = "host/replica/faulty-code/skip-agreement.ts";
const TESTS = ["tests/host/replica/faulty-code/skip-rules.test.ts"];

// biome-ignore format: a table
const ROWS: readonly (readonly [name: string, rule: string, title: string, file: string, text: string, instead: string])[] = [
  ["undoes-an-outcome", "A value is ignored if its entry has an outcome.", "takes the transactions",
    INTERPRETER, "this.hasOutcome({ seedLow }, index)", "false"],
  ["undoes-a-stored-command", "A value is ignored if the store holds its entry.", "only the store knows",
    INTERPRETER, "this.#finishedIndex >= index", "false"],
  ["asks-no-peer", "A member copies the state of a peer that has finished the command.", "hung on one member",
    AGREEMENT, '(await this.#askPeers(index, seed)).includes("finished")', "false"],
  ["needs-no-majority", "A member waits for the verdicts of a majority.", "before a majority",
    AGREEMENT, "hasMajority || verdicts", "true || verdicts"],
  ["lets-an-open-command-finish", "A member that has called a request open does not finish the command.", "finishes after a peer",
    INTERPRETER, "!this.rules.isRequested(index, seedLow)", "true"],
  ["hides-a-difference", "A notice names the members that disagree about a rule.", "say that they differ",
    "host/replica/divergence/skip-disputes.ts", "one !== other", "false"],
  ["stays-on-one-member", "A request on one member reaches its peers.", "while its bundle is active, also",
    AGREEMENT, "interpreter.rules.request(key)", "undefined"],
  ["misses-a-stored-entry", "Passing the entry turns the command off, also if a durable store holds the entry.", "while its bundle is active, also",
    INTERPRETER, "this.rules.isGranted(index, entry.seedLow)", "index > this.#storedIndex && this.rules.isGranted(index, entry.seedLow)"],
  ["is-lost-in-a-snapshot", "A snapshot restores the rules that are in effect.", "while its bundle is active, also",
    RULES, "this.#inEffect = rules", "this.#inEffect = []"],
  ["passes-before-the-record", "A rule is durable before its entry is passed.", "by the log",
    RULES, "this.record.durable?.()", "undefined"],
  ["restores-before-the-record", "The rules of a peer's state are durable before a store has that state.", "by the transfer",
    INTERPRETER, "if (skipRules.length > 0) await", "if (false) await"],
  ["ignores-the-seed", "The seed identifies the entry.", "another seed",
    RULES, "seeds.has(seed)", "true"],
  ["stores-a-key", "A skipped call stores no new key.", "while its bundle is active, also",
    "host/replica/state/deduplication.ts", "known === undefined && isOff", "false"],
  ["forgets-a-key", "An earlier key keeps its result while its command is off.", "while its bundle is active, also",
    "host/replica/state/deduplication.ts", "known === undefined && isOff", "isOff"],
  ["keeps-the-old-snapshot", "A snapshot with a rule has a format of its own.", "would refuse",
    INTERPRETER, "Math.max(clusterVersion, SNAPSHOT_WITH_RULES)", "clusterVersion"],
  ["outlasts-its-bundle", "A command is off only while the faulty bundle is active.", "while its bundle is active, also",
    RULES, "rule.bundle === bundle", "true"],
  ["outlasts-the-bundle-of-a-query", "A query is off only while the faulty bundle is active.", "a query is off only",
    RULES, 'this.#allValues.has(skipValueOf(kind, name, bundle ?? ""))', '[...this.#allValues].some((value) => value.startsWith(skipValueOf(kind, name, "")))'],
  ["leaves-the-timer-on", "The timer of a command that is off rests.", "that is off rests",
    "host/replica/calls/scheduler.ts", "rules.isCommandOff(name, bundle)", "false"],
  ["leaves-due-on", "A timer's function that is off does not run.", "a query and a timer",
    "host/replica/calls/scheduler.ts", 'rules.isReaderOff("due", name, bundle)', "false"],
  ["leaves-a-query-on", "A query that is off fails at once.", "a query is off only",
    "host/replica/calls/queries.ts", 'interpreter.rules.isReaderOff("query", name, bundle)', "false"],
  ["of-a-query-stays-on-one-member", "A query is off while a peer has its value.", "a query and a timer",
    AGREEMENT, "interpreter.rules.learnValues(peer, skipValues)", "undefined"],
  ["drops-earlier-values", "The printed variable keeps its earlier values.", "a query and a timer",
    "host/replica/faulty-code/remedies.ts", "[...options.values, skipValueOf(kind, name, place)]", "[skipValueOf(kind, name, place)]"],
];

export const SKIP_VARIABLE_MUTANTS: readonly HostMutant[] = ROWS.map(([name, rule, title, file, text, instead]) => ({
  name: `replica-variable-${name}`,
  rule,
  file,
  text,
  instead,
  replicas: true,
  tests: TESTS,
  title,
}));
