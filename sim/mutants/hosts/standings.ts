/** Mutants of the table of standings, and of the code that finds a member's standing. A test on the virtual clock catches each. */

import type { Rights, StandingName } from "../../../host/replica/standing.js";
import type { HostMutant } from "../mutant.js";

const TABLE = "host/replica/standing.ts";
const HAND_OVER = "host/replica/cluster/hand-over.ts";
const LAG = "host/replica/cluster/apply-lag.ts";
const AFTER_THE_TABLE = "export interface Standing extends";
const TESTED = { replicas: true, tests: ["tests/host/replica/standing.test.ts"] } as const;

/** Changes one cell in the rows of some standings, each in a mutant of its own. */
function cells(standings: readonly StandingName[], name: string, right: string, cell: Partial<Rights>): HostMutant[] {
  const [key, value] = Object.entries(cell)[0] as [string, unknown];
  return standings.map((standing) => ({
    name: `replica-standing-${standing}-${name}`,
    rule: `A member that is ${standing} ${right}.`,
    file: TABLE,
    text: AFTER_THE_TABLE,
    instead: `Object.assign(RIGHTS.${standing}, { ${key}: ${JSON.stringify(value)} });\n${AFTER_THE_TABLE}`,
    title: `a leader that is ${standing}`,
    ...TESTED,
  }));
}

export const STANDING_MUTANTS: readonly HostMutant[] = [
  ...cells(["wrong", "copying", "stalled", "starting", "misfit", "behind"], "is-ready", "is not ready", {
    isReady: true,
  }),
  ...cells(["wrong", "copying"], "appends", "appends no commands", { leads: true }),
  ...cells(["stalled", "misfit", "behind"], "appends-nothing", "appends commands while it leads", { leads: false }),
  ...cells(["wrong", "copying", "stalled", "behind"], "keeps-the-lead", "hands over", { handsOverTo: undefined }),
  ...cells(["wrong", "copying", "stalled"], "sends-its-state", "sends no state", { sendsState: "now" }),
  ...cells(["misfit", "behind"], "keeps-its-state", "sends its state", { sendsState: "never" }),
  {
    name: "replica-standing-appends-behind-a-stalled-command",
    rule: "No command enters the log behind a stalled one.",
    file: TABLE,
    text: "!isCommandStalled",
    instead: "true",
    title: "hangs everywhere",
    ...TESTED,
  },
  {
    name: "replica-standing-of-the-successor-ignored",
    rule: "A leader prefers a sound successor.",
    file: HAND_OVER,
    text: "other.rank - one.rank",
    instead: "0",
    title: "prefers a sound successor",
    ...TESTED,
  },
  {
    name: "replica-hold-ignores-a-stalled-member",
    rule: "A stalled or slow leader keeps the lead while another member is stalled.",
    file: HAND_OVER,
    text: "STALL_REPORT_TIMEOUTS * electionTimeout",
    instead: "0",
    title: "beside a stalled member",
    ...TESTED,
  },
  {
    name: "replica-hold-ignores-a-hand-over",
    rule: "The successor of a stalled or slow leader keeps the lead.",
    file: HAND_OVER,
    text: "this.#hold(SUCCESSOR_HOLD_MS)",
    instead: "this.#hold(0)",
    title: "for ten minutes",
    ...TESTED,
  },
  {
    name: "replica-hold-never-ends",
    rule: "A successor may hand over again after ten minutes.",
    file: HAND_OVER,
    text: "this.#inheritedTerm === node.term",
    instead: "false",
    title: "for ten minutes",
    ...TESTED,
  },
  {
    name: "replica-hold-binds-a-wrong-leader",
    rule: "A leader whose state is unusable always hands over.",
    file: HAND_OVER,
    text: "appendsCommands && runtime.now()",
    instead: "(appendsCommands || !leads) && runtime.now()",
    title: "beside a stalled member",
    ...TESTED,
  },
  {
    name: "replica-hold-binds-behind-a-stalled-command",
    rule: "A leader whose command is stalled always hands over to a sound voter.",
    file: HAND_OVER,
    text: "appendsCommands && runtime.now()",
    instead: "leads && runtime.now()",
    title: "whose command is stalled",
    ...TESTED,
  },
  {
    name: "replica-standing-behind-the-fastest",
    rule: "A member is behind only if a majority is ahead, so overload leaves a majority ready.",
    file: LAG,
    text: "Math.floor(voters.length / 2)",
    instead: "0",
    title: "overload",
    ...TESTED,
  },
  {
    name: "replica-standing-behind-in-a-snapshot",
    rule: "The pause of a snapshot does not make a member behind.",
    file: LAG,
    text: "runtime.now() - queue.pausedMs",
    instead: "runtime.now()",
    title: "pause of a snapshot",
    ...TESTED,
  },
  {
    name: "replica-standing-flickers",
    rule: "A member that is behind stays so until it has nearly caught up.",
    file: LAG,
    text: "this.fault === undefined ? BEHIND_MS : RECOVERED_MS",
    instead: "BEHIND_MS",
    title: "does not flicker",
    ...TESTED,
  },
];
