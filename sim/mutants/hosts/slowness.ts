/** Mutants that take a slow disk or a stalled process for a dead member. */

import type { HostMutant } from "../mutant.js";

const TIMER = "host/node/election-timer.ts";
const WRITER = "host/storage/wal/writer.ts";

// biome-ignore format: a table
const ROWS = [
  ["own-disk-is-not-awaited", "A candidate waits until its vote is durable.",
    TIMER, 'write.state === "pending" ? 0 :', 'write.state === "pending" ? Infinity :'],
  ["voter-is-taken-for-fast", "A candidate gives a voter's disk as much time as its own has needed.",
    TIMER, "at - write.since", "0"],
  ["late-vote-is-ignored", "After a vote has come too late, a candidate waits longer.",
    TIMER, "this.#patience + PATIENCE_STEP *", "this.#patience + 0 *"],
  ["late-timer-counts", "An election timer that fires late is put off.",
    "host/node/engine.ts", "postpone(late)", "postpone(0 * late)"],
  ["late-timer-never-counts", "A late election timer is put off only once.",
    TIMER, " && this.#postponedAfter !== lastHeard", ""],
  ["earlier-vote-counts", "A term is reported as durable only with its latest vote.",
    TIMER, " || sequence < write.sequence", ""],
  ["progress-is-ignored", "A disk that completes the syncs of a long batch does not hang.",
    "host/node/engine.ts", "progressed: () => this.disk.progressed(),", ""],
  ["groups-see-no-progress", "The shared log reports its progress to the groups that wait.",
    "host/groups/wal/wal.ts", "storage.progressed();", "void storage;"],
  ["other-batches-are-no-progress", "A batch of other groups shows that the disk works.",
    "host/groups/wal/wal.ts", "    this.#progressed();\n    this.#notify", "    this.#notify"],
  ["checkpoints-queue", "A vote waits for at most one older checkpoint.",
    WRITER, "if (this.unsaved === bytes) this.unsaved = undefined;", ""],
] as const;

export const SLOWNESS_MUTANTS: readonly HostMutant[] = ROWS.map(([name, rule, file, text, instead]) => ({
  name: `slow-${name}`,
  rule,
  file,
  text,
  instead,
  tests: ["tests/host/node/slow-cluster.test.ts", "tests/host/storage/wal/slow-disk.test.ts"],
}));
