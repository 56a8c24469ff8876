/** Mutants of the repair of damaged disks: the rules of the plan, the checkpoint, the rewrite, and the comparison of states. */

import type { HostMutant } from "../mutant.js";

const PLAN = "host/node/repair/plan.ts";
const SURVEY = "host/storage/wal/survey.ts";
const WRITER = "host/storage/wal/writer.ts";
const PLANS = ["tests/host/node/repair/plan.test.ts"];
const STARTS = ["tests/host/node/repair/startup-repair.test.ts"];
const BAD_SECTORS = ["tests/host/node/repair/bad-sectors.test.ts"];
const UNAPPLIED = ["tests/host/node/repair/unapplied-entries.test.ts"];
const COMPARISONS = ["tests/host/node/repair/state-comparison.test.ts"];

export const REPAIR_MUTANTS: readonly HostMutant[] = [
  {
    name: "repair-takes-any-log",
    rule: "A repaired log is at least as up to date as everything that the node has acknowledged.",
    file: PLAN,
    text: "logs.firstComplete(logs.positionsFrom(bound));",
    instead: "logs.firstComplete(logs.ends());",
    tests: PLANS,
  },
  {
    name: "repair-trusts-an-earlier-leader",
    rule: "Only a leader of the node's own term, or of a later one, has all that it acknowledged.",
    file: PLAN,
    text: "peer.isLeader && peer.term >= term",
    instead: "peer.isLeader",
    tests: PLANS,
  },
  {
    name: "repair-drops-what-a-quorum-may-have-had",
    rule: "Lost entries are dropped only if every quorum has an intact node that lacks them.",
    file: PLAN,
    text: "2 * voters.filter(lacks).length >= voters.length",
    instead: "voters.some(lacks)",
    tests: PLANS,
  },
  {
    name: "repair-drops-what-a-leader-may-commit",
    rule: "Lost entries are not dropped while a leader has them.",
    file: PLAN,
    text: "peer.isLeader && isLater(peer)",
    instead: "peer.term < 0",
    tests: PLANS,
  },
  {
    name: "repair-guesses-a-lost-vote",
    rule: "A node that has lost its vote hears every voter's term.",
    file: PLAN,
    text: "if (vote === undefined && !isEveryoneHeard)",
    instead: "if (vote === -1)",
    tests: PLANS,
  },
  {
    name: "repair-votes-again-in-the-lost-term",
    rule: "A node that has lost its vote moves beyond every voter's term.",
    file: PLAN,
    text: "vote === undefined ? term + 1 : term",
    instead: "term",
    tests: PLANS,
  },
  {
    name: "repair-takes-a-snapshot-of-another-log",
    rule: "A snapshot is the base of a log only if that log has its index and term.",
    file: PLAN,
    text: "contains(known, snapshot.index)",
    instead: "snapshot.index <= known.last",
    tests: PLANS,
  },
  {
    name: "repair-takes-entries-from-a-witness",
    rule: "A witness's entries have no commands, and repair no other member.",
    file: PLAN,
    text: "if (needsData && isWitness(from, inventories.values())) continue;",
    instead: "if (needsData && from < 0) continue;",
    tests: PLANS,
  },
  {
    name: "survey-forgets-a-bad-last-record",
    rule: "A bad record at the end of a log may hold acknowledged entries.",
    file: SURVEY,
    text: "    this.suspects.push(suspect);\n",
    instead: "    if (this.suspects.push(suspect) > 0) return this.#interrupt();\n",
    tests: STARTS,
  },
  {
    name: "survey-trusts-the-vote-before-a-gap",
    rule: "A gap in a log may hide a later vote.",
    file: SURVEY,
    text: "    this.isVoteKnown = false;\n",
    instead: "",
    tests: ["tests/host/storage/wal/survey.test.ts"],
  },
  {
    name: "vote-with-one-copy",
    rule: "A new term or vote is in the checkpoint before it is reported durable.",
    file: WRITER,
    text: "    if (isNew) await this.save(this.reached);\n",
    instead: "    if (isNew && offset < 0) await this.save(this.reached);\n",
    tests: STARTS,
  },
  {
    name: "bad-last-record-taken-for-torn",
    rule: "A complete record with a wrong checksum is damage.",
    file: "host/storage/wal/tail.ts",
    text: "return isTorn(tail, bad) ? undefined",
    instead: "return isTorn(tail, bad) || bad > 0 ? undefined",
    tests: ["tests/host/storage/wal/damage.test.ts"],
  },
  {
    name: "checkpoint-ignored-at-the-tail",
    rule: "A log that ends before its checkpoint is damaged.",
    file: "host/storage/wal/tail.ts",
    text: "if (bad < tail.durable)",
    instead: "if (bad < 0)",
    tests: STARTS,
  },
  {
    name: "rewrite-committed-before-it-is-durable",
    rule: "The segments of a rewrite are durable before they replace the old ones.",
    file: "host/storage/wal/rewrite.ts",
    text: "      await this.#file?.sync();\n    } finally {",
    instead: "    } finally {",
    tests: STARTS,
  },
  {
    name: "mended-record-not-verified",
    rule: "A record that is put together from unverified copies must have its old checksum.",
    file: "host/storage/wal/suspect.ts",
    text: "else if (isRecordSound(record, view, 0)) return record;",
    instead: "else if (isRecordSound(record, view, 0) || tried === 0) return record;",
    tests: STARTS,
  },
  {
    name: "digest-of-a-later-state",
    rule: "Members compare their states at the same index.",
    file: "host/node/repair/state-comparison.ts",
    text: "context.core.applied >= this.#wanted.index && isSettled()",
    instead: "isSettled()",
    tests: COMPARISONS,
  },
  {
    name: "bad-sector-stops-the-node",
    rule: "A sector that cannot be read is damage, and is repaired.",
    file: "host/storage/fs/bad-sectors.ts",
    text: "    if (isIoError(error)) return undefined;\n",
    instead: "",
    tests: BAD_SECTORS,
  },
  {
    name: "bad-sector-taken-for-torn",
    rule: "A log whose last record cannot be read is damaged.",
    file: "host/storage/wal/tail.ts",
    text: "tail.window.findBadSector(bad) !== undefined",
    instead: "bad < 0",
    tests: BAD_SECTORS,
  },
  {
    name: "commands-applied-again-after-a-repair",
    rule: "A machine that keeps its state through a repair skips the commands that it has applied.",
    file: "host/node/engine.ts",
    text: "this.#applier.skip(applied);",
    instead: "",
    tests: UNAPPLIED,
  },
  {
    name: "outlier-forgotten-at-a-restart",
    rule: "An outlier remains one after a restart.",
    file: "host/node/engine.ts",
    text: "this.healer.comparison?.load();",
    instead: "",
    tests: COMPARISONS,
  },
  {
    name: "outlier-serves-reads",
    rule: "A member whose state differs from a majority's serves no reads.",
    file: "host/node/raft-node.ts",
    text: "    if (this.isCorrupt) return",
    instead: "    if (this.isCorrupt && this.term < 0) return",
    tests: COMPARISONS,
  },
];
