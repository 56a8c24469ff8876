/** Mutants of the verdict on members that differ, and of the checks that keep them from differing. */

import type { HostMutant } from "../mutant.js";

const JUDGE = "host/node/repair/verdict.ts";
const COMPARISON = "host/node/repair/state-comparison.ts";
const VERDICTS = "host/replica/divergence/verdicts.ts";
const RESYNC = "host/replica/divergence/resync.ts";
const GUARDS = "host/replica/guards.ts";
const SUBMITTER = "host/replica/calls/submitter.ts";
const REHEARSALS = "host/replica/upgrades/rehearsals.ts";
const SCHEMA = "host/replica/upgrades/schema-guard.ts";
const IMPORT = "host/replica/upgrades/imported-database.ts";

type Row = readonly [name: string, rule: string, file: string, text: string, instead: string];

// biome-ignore format: a table
const BY_TEST: Readonly<Record<string, readonly Row[]>> = {
  "node/repair/verdict": [
    ["prefers-the-highest-id", "Among equal groups, the one with the lowest id serves.",
      JUDGE, "other.length - one.length)", "other.length - one.length || -1)"],
    ["prefers-a-small-group", "The largest group serves.", JUDGE, " || other.length - one.length", ""],
    ["lets-a-minority-clear-itself", "Only a majority of all members overturns a verdict.",
      JUDGE, 'rule === "majority" ? compared : members', "compared"],
  ],
  "replica/divergence/verdicts": [
    ["blames-previous-for-an-old-difference", "A member that differed before a roll-out keeps its state.",
      "host/replica/divergence/previous-guard.ts", "? [] : differingPeers;", "? [] : differingPeers.slice(0, 0);"],
    ["needs-a-majority", "Without a majority, only one group serves.", VERDICTS, 'return "largest group"', 'return "majority"'],
    ["ends-with-its-leader", "An outlier stays so, even if only its own note remembers the verdict.",
      COMPARISON, "sortedIds(outliers, noted)", "sortedIds(outliers, noted.slice(0, 0))"],
    ["is-sent-once", "The leader repeats a verdict.", COMPARISON, "sortedIds(this.result.outliers, this.decision", "sortedIds([], this.decision"],
    ["passes-the-lead-around", "A wrong leader hands over only to a better member.",
      COMPARISON, " || policy?.isCorrupt !== undefined", " || policy === null"],
    ["sends-a-corrupt-snapshot", "A corrupt member sends no snapshot.",
      "host/node/snapshot/snapshots.ts", " || this.#options.withholdsState()", ""],
    ["confirms-a-tie-break", "The winner of a tie-break sends no snapshot.", GUARDS, "node.tieBreak !== undefined", "node.tieBreak === null"],
    ["forgets-its-winners", "A member that has missed a tie-break does not displace its winner.",
      JUDGE, "return { outliers, winners, ...(isTie && { largestGroup: winners }) };", "return { outliers: sortedIds(losers, before.outliers.filter(isAbsent)) };"],
    ["forgets-a-tie-break", "The winners outlast a restart.", COMPARISON, "policy?.decisions?.load()", "undefined"],
    ["hides-a-tie-break", "Members tell each other of a tie-break.", GUARDS, "tieBreak: node.tieBreak,", ""],
    ["lets-a-learner-win", "A tie-break prefers a group that can lead.", JUDGE, "canLead(other) - canLead(one)", "canLead(one) - canLead(one)"],
    ["ignores-outcomes", "Without a digest, a majority's outcome stops a member.", VERDICTS, "{ isOutvoted: true }", "{}"],
    ["binds-after-one-agreement", "An agreement alone makes no difference binding.", VERDICTS, "machine.strict !== undefined", "machine !== null"],
    ["takes-the-minority", "A resync refuses a minority's state.", RESYNC, "refusesMinority === true", "refusesMinority === null"],
    ["waits-for-the-next-round", "Different outcomes start a comparison.", VERDICTS, "void this.#compare()", "void this.#compare"],
    ["spares-commands", "A wrong member takes no command.", SUBMITTER, "if (node.isCorrupt) throw", "if (node.term < 0) throw"],
    ["spares-commands-in-flight", "A wrong member gives up its pending commands.",
      "host/replica/calls/calls.ts", "this.submitter.giveUp(STATE_DIFFERS);", "void STATE_DIFFERS;"],
    ["spares-live-queries", "A wrong member ends its live queries.", "host/replica/calls/calls.ts", "this.watches.replaced();", ""],
    ["binds-before-the-upgrade", "An agreement counts only once all members can enforce a verdict.",
      VERDICTS, "if (clusterVersion >= ClusterVersion.PINNED)", "if (clusterVersion >= 0)"],
    ["binds-a-new-digest", "The default digest only reports until the members have agreed.",
      VERDICTS, '? "report" : "majority"', '? "majority" : "majority"'],
    ["report-bars-migrations", "A difference that is only reported bars no version.",
      VERDICTS, 'this.rule !== "report" || ', "true || "],
    ["never-binds-after-an-upgrade", "An agreement of all strict members makes differences binding.",
      VERDICTS, "differing.length === 0", "differing.length < 0"],
    ["is-not-passed-on", "Members tell each other that they have agreed.", VERDICTS, "if (isProven === true)", "if (isProven === null)"],
    ["needs-strict", "Databases are compared without any option.",
      "host/machine/durable.ts", "if (!(ISOLATION in definition)) return undefined;", "if (strict === undefined) return undefined;"],
    ["counts-migrators", "The tables of migrators are not compared.", "host/machine/durable.ts", "...MIGRATORS_TABLES, ", ""],
  ],
  "replica/divergence/resync": [
    ["outlasts-a-copy", "A member that has copied the chosen state may pass it on.",
      RESYNC, "(this.#isChosen || this.trusted?.length === 1)", "(this.#isChosen && isResyncSource(this.context))"],
  ],
  "node/repair/state-comparison": [
    ["repairs-with-a-corrupt-snapshot", "A corrupt member gives no snapshot to a peer's repair.",
      "host/node/repair/coordinator.ts", "storage.repair?.isOutlier === true", "storage.repair === null"],
  ],
  "replica/copying/transfers": [
    ["forgets-a-copy", "A local query waits for the commands of a copy that a crash has lost.",
      "host/replica/start/phases.ts", "record.facts.copiedIndex ?? 0", "record.facts.id * 0"],
  ],
  "replica/upgrades/compared-rehearsals": [
    ["ignores-rehearsals", "Rehearsed migrations are compared.", REHEARSALS, "hash !== one.hash", "hash !== hash"],
    ["keeps-an-old-rehearsal", "After a failure, all members rehearse again.", REHEARSALS, " || state.isOutdated", ""],
  ],
  "replica/upgrades/state-checks": [
    ["activates-a-forgotten-field", "A migration that leaves out a new field fails.", SCHEMA, "newFields !== undefined", "newFields === null"],
    ["activates-a-bundle-with-a-new-field", "A bundle with a new field needs a migration.",
      SCHEMA, "this.stateChecks.findNewFields(store.state)", "undefined"],
    ["starts-with-a-forgotten-field", "A program with a new field does not start on the old state.",
      "host/replica/upgrades/state-checks.ts", "if (gap) throw", "if (gap === null) throw"],
  ],
  "replica/upgrades/forgotten-migrations": [
    ["activates-a-forgotten-column", "A bundle with a new column needs a migration, also without strict.",
      "host/replica/start/start.ts", '? "strict" : "guarded"', '? "strict" : "strict"'],
  ],
  "replica/upgrades/imported-database": [
    ["precedes-the-founding", "States are compared only after the founding.",
      "host/replica/state/queued-machine.ts", "if (version === 0)", "if (version < 0)"],
    ["imports-an-old-schema", "An imported database has all columns.", IMPORT, "missing.length > 0", "missing.length < 0"],
    ["imports-an-old-version", "An imported database has run all migrations.", IMPORT, "applied.length !== wanted.length", "false"],
  ],
  "machine/sqlite/indexes": [
    ["ignores-indexes", "Each row is looked up in each index.", "host/machine/sqlite/indexes.ts", "(range)) > 0", "(range)) < 0"],
    ["keeps-the-indexes-of-a-snapshot", "Wrong indexes in a snapshot are rebuilt.",
      "host/machine/sqlite/database-file.ts", 'exec("REINDEX")', 'exec("SELECT 1")'],
    ["compares-without-checking-indexes", "A comparison verifies the indexes.",
      "host/machine/durable-store.ts", "await view?.verify();", ""],
  ],
};

export const VERDICT_MUTANTS: readonly HostMutant[] = Object.entries(BY_TEST).flatMap(([test, rows]) =>
  rows.map(([name, rule, file, text, instead]) => ({
    name: `replica-verdict-${name}`,
    rule,
    file,
    text,
    instead,
    replicas: true,
    tests: [`tests/host/${test}.test.ts`],
  })),
);
