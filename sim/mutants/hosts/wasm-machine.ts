/** Mutants of the sessions and the upgrades of typed `.wasm` machines, on Node's side. */

import type { HostMutant } from "../mutant.js";

const TYPED = { tests: ["tests/host/wasm-machine/typed.test.ts"] } as const;

export const WASM_MACHINE_MUTANTS: readonly HostMutant[] = [
  {
    name: "typed-trap-is-forgotten",
    rule: "The repeat of a refused command is refused too.",
    file: "host/wasm-machine/program.ts",
    text: "if (outcome.trap && refuse)",
    instead: "if (outcome.code < 0 && refuse)",
    ...TYPED,
  },
  {
    name: "typed-switch-at-any-index",
    rule: "A switch is valid only at the index for which it was rehearsed.",
    file: "host/boards/board-machine.ts",
    text: "!== BigInt(index))",
    instead: "< BigInt(index))",
    ...TYPED,
  },
  {
    name: "typed-doubt-is-dropped",
    rule: "A command that may have reached the log is never reported as not done.",
    file: "host/boards/board-calls.ts",
    text: "&& error.definite) progress.doubts--;",
    instead: ") progress.doubts--;",
    tests: ["tests/host/boards/board-calls.long.test.ts"],
  },
];
