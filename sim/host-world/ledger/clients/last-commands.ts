/**
 * The end of a run in which the cluster falls silent. Every command wakes the timer, the outbox and the live queries, so
 * steady calls hide a wake-up that was lost. Here each short burst of commands is the last until all its work is done.
 */

import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext, LedgerHost } from "../host.js";
import type { Callers } from "./callers.js";

const MAX_BURSTS = 40;
/** No burst begins after this many ms, because waiting for a timer costs many heartbeats. */
const BURSTS_MS = 5000;
const POLL_MS = 20;

export class LastCommands {
  /** What the silent clients wait for; undefined when all bursts are over. */
  pending: string | undefined = "a command has not ended";

  /** `findWork` names something that is left to do without any further call. */
  constructor(
    private readonly world: LedgerContext,
    private readonly callers: Callers,
    private readonly findWork: () => string | undefined,
  ) {}

  async run(random: Rng): Promise<void> {
    const { world } = this;
    await this.#awaitWork();
    for (
      let [count, end] = [0, world.milliseconds + BURSTS_MS];
      count < MAX_BURSTS && world.milliseconds < end;
      count++
    ) {
      const calls: Promise<unknown>[] = [];
      // Short gaps let a command arrive while the leader still reacts to the one before.
      for (let left = random.below(4); left >= 0; left--, await world.sleep(random.below(6)))
        calls.push(this.callers.append(random.pick(world.members)));
      await Promise.all(calls);
      if (this.findWork() !== undefined && random.oneIn(10)) this.#changeLeader(random);
      await this.#awaitWork();
    }
    this.pending = undefined;
  }

  /** The next leader finds work that no command will announce to it. */
  #changeLeader(random: Rng): void {
    const leader = this.world.members.find(({ id }: LedgerHost) => id === this.world.leaderId());
    if (random.oneIn(3)) leader?.end("kill");
    else leader?.up?.node.transfer(0).catch(() => undefined);
  }

  async #awaitWork(): Promise<void> {
    for (let work = this.findWork(); work !== undefined; work = this.findWork()) {
      this.pending = `the clients are silent, and ${work}`;
      await this.world.sleep(POLL_MS);
    }
    this.world.probe("silences");
  }
}
