/** Some members compute other values for a while, as another release of Node would, and the operator mends that with a resync. */

import type { RunningReplica } from "../../../../host/replica/replica.js";
import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext, LedgerHost } from "../host.js";

/** ms between two looks, and the time limit of a request. */
const POLL_MS = 100;
const REQUEST_MS = 10_000;
/** The number of indexes at which the members differ. */
const SPLIT_LENGTH = 3;
/** The operator's own items begin here, above those of the clients and of deployments. */
const OWN_ITEMS = 2e12;

export class Split {
  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {}

  async run(): Promise<void> {
    const { random, world } = this;
    const { oracle, members } = world;
    const drifting = members.filter(() => random.oneIn(2));
    if (drifting.length === 0 || members.length < 2) return;
    world.faults.count("split", () => `members ${drifting.map(({ id }) => id).join(", ")} compute other values`);
    const first = oracle.lastIndex + 1;
    const drift = { first, last: first + SPLIT_LENGTH, changesOutcomes: random.oneIn(2) };
    oracle.agreedDrift = undefined;
    oracle.isSplit = true;
    for (const host of drifting) host.drifts.push(drift);
    while (oracle.lastIndex <= drift.last) {
      await world.within(REQUEST_MS, async () => this.#pick().up?.commands["append"]?.(OWN_ITEMS + world.queue.now));
      await world.sleep(POLL_MS);
    }
    await world.sleep(random.below(20 * POLL_MS));
    // Its replay has other outcomes than its first run, which may stop it at every start.
    const [upgraded] = random.oneIn(3) ? drifting : [];
    upgraded?.drifts.pop();
    upgraded?.end("kill");
    // A member that needs a snapshot gets the leader's, which may have another state.
    while (!(await this.#resync(upgraded))) world.probe("resyncs repeated");
    oracle.agreedDrift = { value: this.#pick().drift, since: oracle.lastIndex };
    oracle.isSplit = false;
    while (!world.members.every(({ up }) => up?.isReady === true && !up.operations.seesDifference))
      await world.sleep(POLL_MS);
    this.#pick().end("kill");
    world.probe("splits mended");
  }

  /** @returns whether the members agree afterwards */
  async #resync(unfit: LedgerHost | undefined): Promise<boolean> {
    const { world } = this;
    const order = async () => {
      const source = this.#pick();
      const through = source === unfit ? undefined : this.#pick().up;
      const outcome = await world.within(REQUEST_MS, async () => through?.operations.resync(source.id, REQUEST_MS));
      return outcome.kind === "ok" ? outcome.value : undefined;
    };
    let given = await order();
    for (; given === undefined; given = await order()) await world.sleep(POLL_MS);
    const { number } = given;
    const isDone = ({ id, operations }: RunningReplica) => {
      const { resync } = operations.parts.record.facts;
      return resync !== undefined && resync.number >= number && !resync.unsaved.includes(id);
    };
    const hasCaughtUp = ({ up }: LedgerHost) => up !== undefined && isDone(up) && up.node.status.leader !== 0;
    while (!world.members.every(hasCaughtUp)) await world.sleep(POLL_MS);
    return new Set(world.members.map(({ drift }) => drift)).size === 1;
  }

  #pick(): LedgerHost {
    const { members } = this.world;
    return members[this.random.below(members.length)] as LedgerHost;
  }
}
