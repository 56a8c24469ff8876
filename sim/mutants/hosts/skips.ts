/** Mutants of `metalraft skip`. Worlds of replicas with the fault `skip` find them. */

import type { HostMutant } from "../mutant.js";
import { FOUND_BY_REPLICAS } from "./replica.js";

export const SKIP_MUTANTS: readonly HostMutant[] = [
  {
    name: "replica-keeps-a-skip-to-itself",
    rule: "A member takes over the skips of its peers.",
    file: "host/replica/faulty-code/skip-exchange.ts",
    text: "interpreter.skips.add({ [index]: seedLow });",
    instead: "",
    ...FOUND_BY_REPLICAS,
  },
  {
    name: "replica-skips-a-wrong-index",
    rule: "A member whose last run has ended in one command refuses to skip another.",
    file: "host/recovery/skip.ts",
    text: "if (force === true || suspect === index)",
    instead: "if (force === true || suspect > 0)",
    ...FOUND_BY_REPLICAS,
  },
];
