/** The user's programs in one cluster run: their shared world, the faults that are aimed at them, and their end. */

import type { MemberRuntime } from "../../../host/member/runtime.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { Random } from "../../base/random.js";
import type { MemberProcess } from "../../host-world/replicas/context.js";
import type { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import type { Simulation } from "../options.js";
import type { Listed } from "../report.js";
import type { AimedFault } from "./plan.js";
import { type AwaitPoint, type ProgramCall, ProgramProcess, type ProgramWorld } from "./program-process.js";

const MICROSECONDS = 1000;
/** A run goes on for programs that sleep long, until they have woken so often or it has lasted so many ms. */
const MAX_LONG_SLEEPS = 12;
const MAX_DURATION = 130_000;

const TEXTS = {
  call: "before its program's call is sent",
  response: "before its program gets a response",
  sleep: "before its program wakes",
};

export class Programs implements ProgramWorld {
  readonly outside: unknown;
  readonly calls: ProgramCall[] = [];
  /** The aimed faults that have struck. */
  readonly faults: Listed[] = [];
  isHeld = false;
  readonly #processes: ProgramProcess[] = [];
  /** Each with the number of chances that it still lets pass. */
  readonly #armed = new Map<AimedFault, number>();
  #pausedUntil = -1;

  constructor(
    private readonly simulation: Simulation,
    readonly world: ReplicaWorld,
  ) {
    this.outside = simulation.outside?.();
  }

  /** Whether the run should go on, because a program stands still or has hardly acted yet. */
  get needsTime(): boolean {
    if (this.#isPaused) return true;
    const woken = this.#processes.reduce((sum, { longSleeps }) => sum + longSleeps, 0);
    return woken < MAX_LONG_SLEEPS && this.#processes.some((process) => process.wakesBefore(MAX_DURATION));
  }

  get hasSleepers(): boolean {
    return this.#processes.some((process) => process.wakesBefore(this.world.milliseconds + MAX_DURATION));
  }

  start(member: MemberProcess, replica: RunningReplica, runtime: MemberRuntime): void {
    const { program } = this.simulation;
    if (program === undefined) return;
    const restarts = this.#processes.filter(({ id }) => id === member.id).length;
    const random = new Random(
      new Random(this.world.settings.seed).fork().next() + (restarts * 256 + member.id) * 2 ** 32,
    );
    const process = new ProgramProcess(this, { member, replica, runtime, random });
    this.#processes.push(process);
    process.run(program);
  }

  arm(fault: AimedFault): void {
    this.#armed.set(fault, fault.skip);
  }

  /** Stops the programs at their next sleep, so that the cluster can come to rest. */
  hold(): void {
    this.isHeld = true;
    this.#armed.clear();
  }

  release(): void {
    this.isHeld = false;
    for (const process of this.#processes) process.resume();
  }

  pending(): string | undefined {
    return this.#processes.some(({ isBusy }) => isBusy) ? "a program's call has no response" : undefined;
  }

  strike({ id, isLeader }: RunningReplica, point: AwaitPoint, isCommand: boolean): boolean {
    for (const [aimed, skip] of this.#armed) {
      const { fault, ms, needsLeader } = aimed;
      if (fault === "pause" ? this.#isPaused || (needsLeader && !isLeader) : !isCommand) continue;
      this.#armed.set(aimed, skip - 1);
      if (skip > 0) continue;
      this.#armed.delete(aimed);
      const what = {
        pause: `${isLeader ? "the leader " : ""}stands still for ${ms} ms`,
        kill: "the process is killed",
        delay: "the time limit ends",
      }[fault];
      this.faults.push({
        at: this.world.milliseconds,
        kind: "fault",
        member: id,
        text: `${what} ${TEXTS[point]} [${fault}]`,
      });
      this.world.probe(`aimed ${fault}`);
      if (fault === "pause") this.#pause(id, ms);
      if (fault === "kill") this.kill(id);
      return fault === "delay";
    }
    return false;
  }

  kill(id: number): void {
    this.#host(id)?.end("kill");
  }

  /** One at a time, so that the others have a quorum. */
  get #isPaused(): boolean {
    return this.world.queue.now <= this.#pausedUntil;
  }

  #pause(id: number, ms: number): void {
    this.#pausedUntil = this.world.queue.now + ms * MICROSECONDS;
    this.#host(id)?.pause(this.#pausedUntil);
  }

  #host(id: number) {
    return this.world.hosts.find((host) => host.id === id);
  }
}
