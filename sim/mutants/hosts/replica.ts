/** Mutants of replicas and of the rules of members. A campaign of worlds of replicas finds each within a minute. */

import type { HostMutant } from "../mutant.js";

const FOUND_BY_REPLICAS = { replicas: true, tests: ["tests/sim/host-world/ledger.test.ts"] } as const;

export const REPLICA_MUTANTS: readonly HostMutant[] = [
  {
    name: "replica-query-skips-the-leader",
    rule: "A linearizable query waits until a leader has confirmed that the member is up to date.",
    file: "host/replica/calls/queries.ts",
    text: 'node.read("index")',
    instead: "Promise.resolve()",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-stop-takes-no-snapshot",
    rule: "A clean stop leaves no command for edited code to replay.",
    file: "host/replica/program/guards.ts",
    text: "node.snapshot().then(abort, abort);",
    instead: "abort();",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-replay-ignores-outcomes",
    rule: "A replay that changes a recorded outcome stops.",
    file: "host/replica/state/outcome-journal.ts",
    text: "recorded !== undefined && recorded !== checksum",
    instead: "false",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-activates-a-failed-migration",
    rule: "A version is activated only if its migration has passed on all members.",
    file: "host/replica/program/rehearsals.ts",
    text: 'verdicts.every((verdict) => verdict === "passed")',
    instead: "true",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-rehearses-on-the-state-itself",
    rule: "A rehearsal leaves the state as it was.",
    file: "host/machine/plain.ts",
    text: "migrate(copy.state)",
    instead: "migrate(this.state)",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-canary-cannot-go-back",
    rule: "No snapshot has the state of a version that is not active.",
    file: "host/replica/state/versions.ts",
    text: "if (!this.isMigratedEarly)",
    instead: "if (this.isMigratedEarly) return { ...this.active, stateVersion: this.#machine.version }; else",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-rollback-stops-at-a-newer-command",
    rule: "A member whose program lacks a command of the log takes the state of a peer.",
    file: "host/replica/program/guards.ts",
    text: "isDamage || error instanceof StateNeededError",
    instead: "isDamage",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-leader-trusts-its-clock",
    rule: "A leader stamps no time far beyond the clocks of a majority.",
    file: "host/replica/program/cluster-clock.ts",
    text: "own - this.#lead",
    instead: "own",
    ...FOUND_BY_REPLICAS,
  },
];
