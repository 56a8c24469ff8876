/** Mutants of what replicas agree on outside the log, where that meets a crash, a change of members or another task. */

import type { HostMutant } from "../mutant.js";

const RESYNC = { file: "host/replica/divergence/resync.ts", tests: ["tests/host/replica/divergence/resync.test.ts"] };
const SKIPS = {
  file: "host/replica/faulty-code/skip-agreement.ts",
  tests: ["tests/host/replica/faulty-code/skip-rules.test.ts"],
};

export const OVERLAP_MUTANTS: readonly HostMutant[] = [
  {
    ...RESYNC,
    name: "overlap-minority-overrules-a-resync",
    rule: "A resync that a majority has begun overrules one that was begun without a majority.",
    text: "hasMajority ? node.term + 1 : 0",
    instead: "Math.max(0, node.term - this.order.term)",
    title: "yields to the order of a majority",
  },
  {
    ...RESYNC,
    name: "overlap-removed-member-orders-a-resync",
    rule: "Only a member's resync counts.",
    text: "if (peer !== node.status.leader && !peers().includes(peer)) return;",
    instead: "",
    title: "ends with the member that has given it",
  },
  {
    ...RESYNC,
    name: "overlap-resync-forgets-a-new-member",
    rule: "A member says so if a resync leaves it out.",
    text: "hadState && !next.unsaved.includes(id)",
    instead: "false",
    title: "names a member that has joined",
  },
  {
    ...RESYNC,
    name: "overlap-kept-state-counts-as-a-copy",
    rule: "If the source of a resync is removed before any copy, one member keeps its state and the others copy that.",
    text: 'if (result === "copied") {',
    instead: 'if (result !== "unwanted") {',
    also: [{ file: RESYNC.file, text: "&& !isAhead ", instead: "" }],
    title: "gives all members one state",
  },
  {
    ...SKIPS,
    name: "overlap-disputed-skip-lends-outcomes",
    rule: "A member borrows no outcomes from a peer that skips a command which it has finished.",
    file: "host/replica/divergence/edit-detector.ts",
    text: " && !disputesSkip(this.#context, status)",
    instead: "",
    title: "keeps its state until the operator has chosen",
  },
  {
    ...SKIPS,
    name: "overlap-snapshot-drops-a-command-silently",
    rule: "A member says so if a loaded state skips a command that it has finished.",
    text: "this.#reportLostCommands();",
    instead: "",
    title: "says that the effect is lost",
  },
  {
    ...SKIPS,
    name: "overlap-removed-member-silences-a-notice",
    rule: "Only an unfinished resync of the two members themselves holds back the notice that they dispute a skip.",
    text: "(member) => member === id || member === peer",
    instead: "() => true",
    title: "is named although a member that was removed",
  },
];
