/** Mutants of the clock and the randomness in bundles. Each makes members differ, or pins code outside of commands. */

import type { HostMutant } from "../mutant.js";

const STAND_INS = "host/machine/bundle/stand-ins.ts";
const tests = ["tests/host/machine/bundle/pins.test.ts"];
const refusalTests = ["tests/host/machine/bundle/unpinned.test.ts"];

export const BUNDLE_MUTANTS: readonly HostMutant[] = [
  {
    name: "bundle-is-not-pinned",
    rule: "A replica runs the handlers of a bundle with their pins.",
    file: "host/machine/bundle/load.ts",
    text: "code.acceptsPins ? acceptingPins(machine) : machine",
    instead: "machine",
    tests,
  },
  {
    name: "bundle-loses-its-pin-at-an-await",
    rule: "A durable machine's command keeps its pin after an await.",
    file: STAND_INS,
    text: "machine.isDurable === true",
    instead: "false",
    tests,
  },
  {
    name: "bundle-starts-a-lazy-query-unpinned",
    rule: "A query of an ORM that a command returns runs with the command's pin.",
    file: STAND_INS,
    text: "isPromise(result) ?",
    instead: "isPromise(result) && false ?",
    tests,
  },
  {
    name: "bundle-keeps-a-pin-for-ever",
    rule: "Code that outlasts its command gets the real clock.",
    file: STAND_INS,
    text: "pin?.isInUse === true",
    instead: "true",
    tests,
  },
  {
    name: "bundle-refuses-in-older-entries",
    rule: "Entries below cluster version 7 draw random bytes as they did.",
    file: STAND_INS,
    text: "pin.rules.refusesUnpinned && draws(args)",
    instead: "draws(args)",
    tests: refusalTests,
  },
  {
    name: "bundle-serves-a-command-from-a-pool",
    rule: "A command is refused even if a package has random bytes left.",
    file: STAND_INS,
    text: "currentPin()?.rules.refusesUnpinned",
    instead: "false",
    tests: refusalTests,
  },
];
