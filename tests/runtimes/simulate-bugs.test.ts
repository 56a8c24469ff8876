/** The machines of `npm run bench -- --simulate`, with default options. */

import { expect, it } from "vitest";
import { simulate } from "../../sim/index.js";
import { IN_MEMORY } from "../bench/simulate/bugs/in-memory.js";
import { IN_SQLITE } from "../bench/simulate/bugs/in-sqlite.js";

it.each(Object.entries({ ...IN_MEMORY, ...IN_SQLITE }))(
  "%s: the bug is found, and its twin passes",
  async (_, make) => {
    const run = (hasBug: boolean, options: object) => {
      const { holds, machine } = make(hasBug);
      return simulate(machine, { invariants: { holds }, ...options });
    };
    // Further runs make the search long enough on a slow computer.
    await expect(run(true, { runs: 20 })).rejects.toMatchObject({ rule: 'invariant "holds"' });
    await run(false, {});
  },
  300_000,
);
