/** A machine in any world: it runs one process at a time on its disk, ends it when chaos says so, and starts the next one. */

import type { Ending } from "./chaos.js";
import { EventLabel } from "./event-queue.js";
import type { Incarnation } from "./incarnation.js";
import type { World } from "./world.js";

/** Longest time until a process is started again, in microseconds. */
const RESTART_TIME = 1_500_000;

export abstract class Supervisor<Context extends Pick<World, "network" | "queue" | "random">> {
  abstract readonly volume: { room: number; descriptors: number; kill(): void; powerLoss(outage: number): void };
  #planned: { readonly ending: Ending; readonly outage: number } = { ending: "kill", outage: 0 };
  #isOff = false;

  constructor(
    protected readonly world: Context,
    readonly id: number,
  ) {}

  /** Starts a process, unless one runs or none should. */
  boot(): void {
    if (!this.#isOff && this.incarnation?.alive !== true) this.launch();
  }

  /** Kills the process, and starts no other one until {@link switchOn}. */
  switchOff(): void {
    this.#isOff = true;
    this.end("kill");
  }

  switchOn(): void {
    if (!this.#isOff) return;
    this.#isOff = false;
    this.boot();
  }

  /**
   * Ends the process now, or within a few disk calls. Power may also fail while no process runs.
   * @param calls until then; negative: only calls made while a long write is unsynced count
   * @param outage the number of the power failure
   */
  end(ending: Ending, calls = 0, outage = 0): void {
    this.#planned = { ending, outage };
    if (this.incarnation?.alive !== true) {
      if (ending === "power") this.interruptDisk(ending, outage);
    } else if (calls === 0) this.crash();
    else this.incarnation.endAfter(calls);
  }

  /** Suspends the process until a time, in microseconds. */
  pause(until: number): void {
    if (this.incarnation !== undefined) this.incarnation.pausedUntil = until;
  }

  /** Like {@link pause}, but the process then fires its timers before it reads its messages. */
  stall(until: number): void {
    this.pause(until);
    if (this.incarnation !== undefined) this.incarnation.readsLast = true;
  }

  /** Stops this machine's faults: cancels a planned end of the process, and frees disk space and descriptors. */
  spare(): void {
    this.incarnation?.endAfter(Number.POSITIVE_INFINITY);
    this.volume.room = Number.POSITIVE_INFINITY;
    this.volume.descriptors = Number.POSITIVE_INFINITY;
  }

  /** The latest process. Its `onEnd` must call {@link crash}. */
  protected abstract get incarnation(): Incarnation | undefined;

  /** Starts a process, unless none should run. */
  protected abstract launch(): void;

  /** Ends the process as {@link end} has planned. */
  protected crash(): void {
    this.exit(this.#planned.ending);
  }

  protected exit(ending: Ending): void {
    const { incarnation } = this;
    const { network, queue } = this.world;
    if (incarnation === undefined) return;
    incarnation.alive = false;
    this.exited?.(ending);
    network.detach(incarnation);
    this.interruptDisk(ending, this.#planned.outage);
    queue.at(queue.now + this.drawRestartTime(), EventLabel.SUPERVISOR, this.id, () => this.boot());
  }

  /** Called when the process is dead, and its disk is still as it was. */
  protected exited?(ending: Ending): void;

  protected interruptDisk(ending: Ending, outage: number): void {
    if (ending === "power") this.volume.powerLoss(outage);
    else this.volume.kill();
  }

  /** Draws the time until the process is started again, in microseconds. */
  protected drawRestartTime(): number {
    return this.world.random.below(RESTART_TIME);
  }
}
