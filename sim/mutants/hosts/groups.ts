/** Mutants of the repair of group hosts: the table of heads, the rebuild, and the seals. */

import type { HostMutant } from "../mutant.js";

const WAL = "host/groups/wal";
const DAMAGE = ["tests/host/groups/damage.test.ts"];

export const GROUP_MUTANTS: readonly HostMutant[] = [
  {
    name: "group-vote-has-one-copy",
    rule: "A group's vote is reported durable only when the table of heads has it too.",
    file: `${WAL}/storage.ts`,
    text: "    this.#votes.push(this.#owner.sequence);\n",
    instead: "",
    tests: DAMAGE,
  },
  {
    name: "gap-hides-no-entries",
    rule: "A gap in the shared log may hide the end of any group's log.",
    file: `${WAL}/rebuild.ts`,
    text: "    for (const remains of this.groups.values()) remains.gap({ hidesVotes });\n",
    instead: "",
    tests: DAMAGE,
  },
  {
    name: "gap-hides-no-votes",
    rule: "Without a complete table of heads, a gap may hide any group's vote.",
    file: `${WAL}/rebuild.ts`,
    text: "const hidesVotes = !table.isComplete;",
    instead: "const hidesVotes = false;",
    tests: DAMAGE,
  },
  {
    name: "shared-log-ends-before-its-table",
    rule: "A shared log that ends before its table of heads is damaged, not torn.",
    file: `${WAL}/open.ts`,
    text: "if (last < durable) {",
    instead: "if (last < Math.min(0, durable)) {",
    tests: DAMAGE,
  },
  {
    name: "seal-vouches-for-any-entry",
    rule: "An entry of a damaged record counts only if its own checksum is right.",
    file: `${WAL}/format.ts`,
    text: "i * SLOT_BYTES + 4, true) ? entry : undefined;",
    instead: "i * SLOT_BYTES + 4, true) ? entry : entry;",
    tests: DAMAGE,
  },
  {
    name: "seal-fits-any-place",
    rule: "A damaged record counts only at the place in the log that its seal names.",
    file: `${WAL}/format.ts`,
    text: " || getInteger(view, SEAL_CARRIER) !== carrier",
    instead: "",
    tests: DAMAGE,
  },
  {
    name: "removed-group-fills-a-gap",
    rule: "The entries of a removed group never stand in for those of a later one with its number.",
    file: `${WAL}/remains.ts`,
    text: "carrier >= head.origin",
    instead: "carrier >= 0",
    tests: DAMAGE,
  },
  {
    name: "damaged-group-starts",
    rule: "A group that has lost something takes no part until it is repaired.",
    file: `${WAL}/storage.ts`,
    text: "    if (log.isDamaged(this.#group)) throw groupDamage(log, this.#group);\n",
    instead: "",
    tests: DAMAGE,
  },
];
