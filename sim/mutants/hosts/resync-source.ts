/** Mutants of the checks of a resync's source. Each lets the wrong state spread without a word. */

import type { HostMutant } from "../mutant.js";

const IN_THE_COMMAND = { file: "host/cli/admin/resync-source.ts", tests: ["tests/host/cli/admin/resync.test.ts"] };

export const RESYNC_SOURCE_MUTANTS: readonly HostMutant[] = [
  {
    name: "resync-accepts-an-overwritten-source",
    rule: "A resync refuses a source whose state a leader's snapshot has replaced.",
    text: "yes !== true && !canAsk) throw new UsageError(`",
    instead: "yes === false) throw new UsageError(`",
    ...IN_THE_COMMAND,
  },
  {
    name: "resync-overtakes-its-source",
    rule: "A resync waits until its source has caught up.",
    text: "lastIndex >= asked.commit",
    instead: "lastIndex >= 0",
    ...IN_THE_COMMAND,
  },
  {
    name: "resync-loses-its-source-unnoticed",
    rule: "A resync fails if a snapshot replaces the state of its source meanwhile.",
    text: "overwritten.afterResync >= number",
    instead: "number > 0",
    ...IN_THE_COMMAND,
  },
  {
    name: "resync-asks-its-source-once",
    rule: "A resync asks for the status of its source until it has one.",
    text: "{ within: attempts.remaining() }",
    instead: "{ waitsFor: () => false }",
    ...IN_THE_COMMAND,
  },
  {
    name: "resync-forgets-an-overwritten-state",
    rule: "A member records that a leader's snapshot has replaced its state.",
    file: "host/replica/divergence/resync.ts",
    text: "await this.#noteOverwrite(index);",
    instead: "await this.#noteOverwrite(0);",
    tests: ["tests/host/replica/divergence/recipes.test.ts"],
    title: "remembers",
  },
];
