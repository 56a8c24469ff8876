/** Mutants of the store's service. */

import type { HostMutant } from "../mutant.js";

const WORLD = ["tests/sim/host-world/servers.test.ts"];

export const STORE_MUTANTS: readonly HostMutant[] = [
  {
    name: "watch-misses-the-first-event",
    rule: "A watch that is told of a change goes on with that very change.",
    file: "host/server/service/watch/watch-batch.ts",
    text: "    const position = watch.position ?? positionOf(watch, space);",
    instead: "    const position = watch.taken > 0 ? watch.position : history.position(history.revision);",
    tests: WORLD,
    servers: true,
  },
  {
    name: "import-keeps-the-revision",
    rule: "An import raises the revision above that of its source.",
    file: "host/kv/executor.ts",
    text: "this.#space.skipTo(revision);",
    instead: "void revision;",
    tests: WORLD,
    servers: true,
  },
  {
    name: "import-keeps-the-history",
    rule: "After an import, a revision of the source counts as compacted.",
    file: "host/kv/key-space.ts",
    text: "    this.history.reach(this.change(revision));\n    this.compacted = revision;",
    instead: "    this.history.reach(this.change(revision));",
    tests: WORLD,
    servers: true,
  },
  {
    name: "lease-ends-early",
    rule: "A lease lives for its whole time after each renewal.",
    file: "host/server/service/lease/lessor.ts",
    text: "start + ttl * 1000;",
    instead: "start + ttl * 100;",
    tests: WORLD,
    servers: true,
  },
];
