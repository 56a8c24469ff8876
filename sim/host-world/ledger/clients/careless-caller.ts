/** A caller whose inputs end up in the fields of errors, and who shares its keys with another caller. No member may stop because of it. */

import { RaftError } from "../../../../host/node/errors.js";
import type { Rng } from "../../kernel/rng.js";
import { PROCESS_ENDED } from "../faulty-handlers.js";
import type { LedgerContext } from "../host.js";
import { REFUSE } from "../machine.js";

const CALL_MS = 1000;
const CALLERS = ["ada", "bob", undefined];
const DISK_FAILURE = "EIO: i/o error, write";
/** Inputs whose fields break a conversion to text, or look like a failure of the disk. */
const INPUTS = [
  { code: { toString: 1 } },
  { name: { toString: 1 } },
  { message: [{ toString: 1 }] },
  { coupon: "eio", syscall: "write" },
  { coupon: "sqlite_corrupt" },
  { reason: DISK_FAILURE, code: "EIO", syscall: "write", errno: -5 },
  { reason: "database or disk is full", code: "SQLITE_FULL" },
];

export class CarelessCaller {
  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {}

  async run(isServing: () => boolean): Promise<void> {
    const { random, world } = this;
    while (isServing()) {
      await world.sleep(1 + random.below(4 * world.settings.thinking));
      const replica = world.members[random.below(world.members.length)]?.up;
      if (replica === undefined) continue;
      const [at, caller] = [random.below(INPUTS.length), CALLERS[random.below(CALLERS.length)]];
      const isQuery = random.oneIn(4);
      const options = isQuery || random.oneIn(2) ? { caller } : { caller, key: `careless-${at}` };
      const call = async () => replica[isQuery ? "queries" : "commands"][REFUSE]?.(INPUTS[at], options);
      const outcome = await world.within(CALL_MS, call);
      if (outcome.kind !== "error" || outcome.error instanceof RaftError) continue;
      const { by, name } = outcome.error as { readonly by?: unknown; readonly name?: unknown };
      if (name === PROCESS_ENDED) continue;
      if (by !== (caller ?? null))
        world.violate("callers", `the caller ${caller} got an error that is meant for ${by}`);
      world.probe("errors of careless callers");
    }
  }
}
