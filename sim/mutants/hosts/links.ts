/** Mutants that take a slow link for a dead one. */

import type { HostMutant } from "../mutant.js";

const DOWNLOAD = "host/transport/requests/download.ts";
const WINDOW = "host/transport/requests/window.ts";
const TRANSFER = "host/replica/copying/state-transfer.ts";

// biome-ignore format: a table
const ROWS = [
  ["forwarding-has-a-fixed-deadline", "A forwarded command may take as long as it advances.",
    "host/replica/calls/forwarding.ts", "{ probeInterval: this", "{ timeout: this"],
  ["late-fragments-are-fetched-again", "A fragment is fetched again only when a probe has overtaken it.",
    DOWNLOAD, "fetch(this.bytes - this.#probeBytes);", "this.#fetchLost(Number.POSITIVE_INFINITY);"],
  ["window-ignores-the-link", "A transfer leaves room for heartbeats.",
    WINDOW, "Math.min(this.#bytes, this.maxBytes,", "Math.min(this.maxBytes,"],
  ["jitter-shrinks-the-window", "A short delay does not count as a queue.",
    WINDOW, "BASE_BYTES * this.#downloads.size)", "0)"],
  ["late-copy-overtakes-the-window", "The fragment of a repeated fetch does not show that others are lost.",
    WINDOW, "isRepeat ? Math.min(position, this.arrived + size) : position", "position"],
  ["reordered-fetches-count-as-lost", "A fragment may queue behind those that were fetched just after it.",
    DOWNLOAD, " || window.mayBeQueued(fetched, now())", ""],
  ["first-fragment-is-sent-once", "A payload is offered until it is fetched.",
    "host/transport/requests/channel.ts", "payload.length <= fragmentBytes) return", "fragmentBytes > 0) return"],
  ["copy-waits-after-each-piece", "One response carries many pieces of a state.",
    TRANSFER, "if (!isBatch) return next.value;", "if (bytes === 0) return next.value;"],
  ["join-ignores-the-round-trip", "A distant leader gets the time that a change needs.",
    "host/member/context.ts", "ROUND_TRIPS_OF_A_CHANGE = 4", "ROUND_TRIPS_OF_A_CHANGE = 0"],
] as const;

export const LINK_MUTANTS: readonly HostMutant[] = ROWS.map(([name, rule, file, text, instead]) => ({
  name: `link-${name}`,
  rule,
  file,
  text,
  instead,
  replicas: true,
  tests: [
    "tests/sim/host-world/transfers.test.ts",
    "tests/host/transport/requests/slow-links.test.ts",
    "tests/bench/links/random.test.ts",
    "tests/bench/links/links.test.ts",
  ],
}));
