/** The simulator of hosts notices a node that calls a write lost although another member may still commit it. */

import { afterEach, describe, expect, it, vi } from "vitest";
import { LostError } from "../../../host/node/errors.js";
import { PendingProposals } from "../../../host/node/proposals/pending.js";
import { drawNodeSwarm, runHostWorld } from "../../../sim/host-world/index.js";
import { findInWorlds, namedWorlds } from "../../../sim/mutants/worlds.js";
import { byExtent, longTest } from "../../support/extent.js";

/** One seed in three finds it. */
const seedCount = () => byExtent({ quick: 8, all: 15 });
/** More runs than there are before a mix comes again. */
const ROUND = 30;

const worlds = () =>
  [...namedWorlds(seedCount() * ROUND)].filter(({ name }) => name.startsWith("unheard leaders")).slice(0, seedCount());

/** A leader that uses a log index again says that the earlier command there is lost. */
function callLostTooEarly(): void {
  const add = PendingProposals.prototype.add;
  const waiting = new WeakMap<object, Map<number, { readonly term: number; readonly lose: () => void }>>();
  vi.spyOn(PendingProposals.prototype, "add").mockImplementation(function (this: PendingProposals<unknown>, ...asked) {
    const [index, term] = asked;
    const own = waiting.get(this) ?? new Map();
    waiting.set(this, own);
    const earlier = own.get(index);
    if (earlier !== undefined && earlier.term !== term) earlier.lose();
    const lost = new Promise<never>((_, reject) => {
      own.set(index, { term, lose: () => reject(new LostError()) });
    });
    return Promise.race([add.apply(this, asked), lost]);
  });
}

describe("a command whose index a leader uses again", () => {
  afterEach(() => void vi.restoreAllMocks());

  it("is not lost for that: a node that says so is found", async () => {
    callLostTooEarly();
    expect(await findInWorlds(worlds())).toMatch(/^definite answers: .* is lost, and has committed nothing/);
  });

  longTest("is not called lost by the nodes as they are", async () => {
    expect(worlds()).toHaveLength(seedCount());
    expect(await findInWorlds(worlds())).toBeUndefined();
  });
});

it("a promotion that is appended only when its learner has caught up may be lost", async () => {
  expect((await runHostWorld(drawNodeSwarm(326))).detail).toBeNull();
});
