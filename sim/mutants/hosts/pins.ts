/** Mutants of the cluster version `PINNED`, of SQL's clock and randomness, and of the rules by which stored logs replay. */

import type { HostMutant } from "../mutant.js";

type Row = readonly [name: string, rule: string, file: string, text: string, instead: string];

const PIN = "host/machine/pin.ts";
const VERSIONS = "host/replica/state/versions.ts";
const INTERPRETER = "host/replica/state/interpreter.ts";
const UPGRADES = "host/replica/upgrades/upgrades.ts";
const OVERRIDES = "host/machine/sqlite/functions/overrides.ts";
const PINNED_SQL = "host/machine/sqlite/functions/pinned-sql.ts";

// biome-ignore format: a table
const SWITCH: readonly Row[] = [
  ["raised-without-all", "The cluster version rises only when all members support it.",
    UPGRADES, "Math.min(NEWEST_CLUSTER_VERSION, ...versions)", "Math.max(...versions)"],
  ["restore-waits-for-all", "A restored cluster has the new rules from its first command on.",
    UPGRADES, "interpreter.modifiedIndex <= (record.facts.restoredIndex ?? -1)", "record === undefined"],
  ["earlier-release-joins", "A release without the cluster's version cannot join.",
    VERSIONS, "(release.clusterVersion ?? 0) < this.clusterVersion", "false"],
  ["earlier-bundle-gets-new-rules", "A bundle of an earlier release keeps its rules.",
    VERSIONS, "chain[0]?.isEarlierBundle === true", "chain[0] === undefined"],
  ["snapshot-lacks-the-secret", "A snapshot has the cluster's random key.",
    INTERPRETER, "this.versions.randomKey = head.secret;", ""],
  ["ignores-the-seed", "A restored cluster repeats no id.",
    PIN, "{ index, seedHigh, seedLow } = this.origin", "{ index, seedHigh, seedLow } = { ...this.origin, seedHigh: 0, seedLow: 0 }"],
  ["atomic-before-the-switch", "Entries before the switch keep what a failed command has changed.",
    VERSIONS, "isAtomicByDefault !== true ||", "true ||"],
  ["not-atomic-by-default", "From the switch on, a command on SQLite that throws changes nothing.",
    "host/machine/durable.ts", "atomic = ISOLATION in definition", "atomic = false"],
  ["live-query-misses-a-kept-change", "Before the switch, a failed command reruns all live queries.",
    "host/replica/calls/watches.ts", "{ tags: code.tags, isAtomic }", "code"],
  ["activation-without-time", "A migration has the leader's time, however old the log's is.",
    UPGRADES, "signal, time)", "signal)"],
];

// biome-ignore format: a table
const FUNCTIONS: readonly Row[] = [
  ["sql-has-no-pin", "SQL in a handler has its entry's clock and randomness.",
    VERSIONS, "isolation?.pin(pin)", "isolation?.release()"],
  ["sql-has-real-randomness", "SQL's random() is equal on all members.",
    OVERRIDES, 'this.#pin?.bytes("sql", length) ??', ""],
  ["query-keeps-the-pin", "A query has the real clock.",
    "host/machine/sqlite/transaction-scope.ts", "connection.pinned?.end();", ""],
  ["scripts-share-a-stream", "Scripts of one activation draw different values, in whichever transaction they run.",
    PIN, "this.part = `script", "void `script"],
  ["index-takes-now", "An index refuses 'now'.",
    OVERRIDES, "this.#hasRead = true;", ""],
  ["new-index-takes-now", "A new index refuses 'now' in the rows that are there.",
    PINNED_SQL, "ONLY_STORES.test(words)", "false"],
  ["triggers-stay-lost", "The check of indexes outlasts a pragma that drops temporary triggers.",
    PINNED_SQL, "MAY_UNSETTLE.test(sql.text)", "false"],
];

// biome-ignore format: a table
const FAILURES: readonly Row[] = [
  ["highest-id-stops-members", "A table that has run out of ids fails only the command.",
    "host/machine/sqlite/exhausted-ids.ts", "tables.length === 0", "true"],
  ["explicit-id-refused", "A table that has used its highest id still takes given ones.",
    "host/machine/sqlite/exhausted-ids.ts", "NEW._rowid_ = -1 AND ", ""],
];

// biome-ignore format: a table
const STORED_LOGS: readonly Row[] = [
  ["first-sql-rewritten", "Entries of the first cluster version run their SQL unchanged.",
    INTERPRETER, '? "verbatim" : kind', "? kind : kind"],
  ["early-keys-merged", "Below the version of callers, a key differs from its quoted form.",
    "host/replica/state/deduplication.ts", "clusterVersion < ClusterVersion.CALLERS", "false"],
  ["version-never-rises", "The cluster version of a stored log rises.",
    UPGRADES, "this.#commonClusterVersion() > this.#context.interpreter.versions.clusterVersion", "false"],
  ["state-migrated-twice", "A snapshot says which version's shape its state has.",
    VERSIONS, "this.#migrate(stateVersion,", "this.#migrate(version,"],
];

/** More rules for stored data, each with its test file and a part of the test's title. */
// biome-ignore format: a table
const STORED_DATA: readonly (readonly [...Row, tests: string, title: string])[] = [
  ["one-script-run-stepwise", "An activation that has run several scripts as one does so in a replay.",
    INTERPRETER, "activation.isStepwise && changesState", "changesState",
    "tests/e2e/released/archived-replicas.test.ts", "its old result"],
  ["scripts-never-joined", "Scripts that can only have run as one still fill a new database.",
    "host/machine/sqlite/schema/stepwise.ts", "!(mayLeaveOrphans && plan.join(step, step + 1)) && !plan.joinBackwards()", "true",
    "tests/host/machine/sqlite/migration-routes.long.test.ts", "may leave orphans to later ones"],
  ["first-activation-stays-lost", "A recovery makes up an activation of which the record has no copy.",
    "host/recovery/replica-stand-ins.ts", "withoutVersion.size === 0", "true",
    "tests/host/recovery/stopped-member.test.ts", "of which there is no copy"],
  ["kind-only-from-the-record", "A directory whose record lacks the machine's kind shows it by its files.",
    "host/replica/start/machine-kind.ts", 'saved ?? noted ?? (isDurable || files.includes("state.db"))', "noted ?? isDurable",
    "tests/host/replica/start/machine-kind.test.ts", ""],
];

const caughtBy = (rows: readonly Row[], file: string, more?: Partial<HostMutant>): HostMutant[] =>
  rows.map(([name, rule, source, text, instead]) => ({
    name: `pin-${name}`,
    rule,
    file: source,
    text,
    instead,
    tests: [file],
    ...more,
  }));
const PROGRAMS = "tests/host/machine/sqlite/programs.test.ts";

export const PIN_MUTANTS: readonly HostMutant[] = [
  ...caughtBy(SWITCH, "tests/host/replica/upgrades/cluster-version.test.ts", { replicas: true }),
  ...caughtBy(FUNCTIONS, PROGRAMS, { title: "clock and randomness", replicas: true }),
  ...caughtBy(FAILURES, PROGRAMS, { title: "as the manual says" }),
  ...caughtBy(STORED_LOGS, "tests/host/replica/state/stored-logs.test.ts"),
  ...STORED_DATA.flatMap(([name, rule, file, text, instead, tests, title]) =>
    caughtBy([[name, rule, file, text, instead]], tests, title === "" ? {} : { title }),
  ),
];
