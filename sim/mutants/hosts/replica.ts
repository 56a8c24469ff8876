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
];
