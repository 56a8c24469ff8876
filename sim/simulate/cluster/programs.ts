/** The user's programs in one cluster run: their shared world, the faults that are aimed at them, and their end. */

import type { MemberRuntime } from "../../../host/member/runtime.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { DEFAULT_KEY_LIFETIME } from "../../../host/replica/state/deduplication.js";
import { Random } from "../../base/random.js";
import type { MemberProcess } from "../../host-world/replicas/context.js";
import type { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import { noteWarning } from "../checks/coverage.js";
import { formatDuration } from "../failure-file.js";
import type { Simulation } from "../options.js";
import type { Listed } from "../report.js";
import type { AimedFault } from "./plan.js";
import { type AwaitPoint, type ProgramCall, ProgramProcess, type ProgramWorld } from "./program-process.js";

const MICROSECONDS = 1000;
/** A run goes on for programs that sleep long, until they have woken this many times. */
const MAX_LONG_SLEEPS = 12;
const MAX_DURATION = 130_000;
/** The virtual ms for which the cluster runs before time may jump ahead, while all simulated callers sleep. */
const SKIP_INTERVAL = 100;
/** The longest sleep that is skipped, in ms. A longer one is meant to last for ever. */
const MAX_SKIP = 31 * 864e5;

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
  /** The idle times that were skipped. */
  readonly skips: Listed[] = [];
  isHeld = false;
  readonly #processes: ProgramProcess[] = [];
  /** The aimed faults that are armed, each with the number of chances that it still lets pass. */
  readonly #armed = new Map<AimedFault, number>();
  /** The time of each idempotency key's first use. */
  readonly #keys = new Map<string, number>();
  /** The skipped time that every program has asked for. It leaves out faults, which no program can avoid. */
  #sleptMs = 0;
  #pausedId = 0;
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
    return this.#waitsForSleeper(MAX_DURATION);
  }

  /** Whether a sleeping program has had no chance to act since the last `release`. */
  get hasSleepers(): boolean {
    const until = this.world.milliseconds + MAX_DURATION;
    return this.#waitsForSleeper(until) || this.#processes.some((process) => process.endsOldSleepBefore(until));
  }

  start(member: MemberProcess, replica: RunningReplica, runtime: MemberRuntime): void {
    const { program } = this.simulation;
    if (program === undefined) return;
    const restarts = this.#processes.filter(({ id }) => id === member.id).length;
    const random = new Random(
      new Random(this.world.settings.seed).fork().next() + (restarts * 256 + member.id) * 2 ** 32,
    );
    const process = new ProgramProcess(this, { member, replica, runtime, random });
    if (this.#processes.push(process) === 1 && this.simulation.faults.has("clock"))
      this.world.spawn(this.#skipIdleTimes());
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
      const { fault, ms, needsLeader, skippedMs } = aimed;
      if (fault === "pause" ? this.#isPaused || (needsLeader && !isLeader) : !isCommand) continue;
      this.#armed.set(aimed, skip - 1);
      if (skip > 0) continue;
      this.#armed.delete(aimed);
      const what = {
        pause: `${isLeader ? "the leader " : ""}stands still for ${formatDuration(ms + skippedMs)}`,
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
      if (fault === "pause") this.#pause(id, aimed);
      if (fault === "kill") this.kill(id);
      return fault === "delay";
    }
    return false;
  }

  kill(id: number): void {
    this.#host(id)?.end("kill");
  }

  usesKey(name: string, key: string): void {
    const { coverage, keys: { lifetime = DEFAULT_KEY_LIFETIME } = {} } = this.simulation;
    const now = this.world.milliseconds + this.#sleptMs;
    const first = this.#keys.get(key) ?? now;
    this.#keys.set(key, first);
    if (now - first < lifetime) return;
    const text = `a program repeats the key ${JSON.stringify(key)} of "${name}" after ${formatDuration(now - first)}, but keys expire after ${formatDuration(lifetime)}, and the command then runs again: raise keys.lifetime, here and on the real members`;
    noteWarning(coverage, "key-expired", name, text);
  }

  #waitsForSleeper(until: number): boolean {
    const woken = this.#processes.reduce((sum, { longSleeps }) => sum + longSleeps, 0);
    return woken < MAX_LONG_SLEEPS && this.#processes.some((process) => process.wakesBefore(until));
  }

  /** Whether an aimed fault has paused a process. Only one is paused at a time, so the others have a quorum. */
  get #isPaused(): boolean {
    return this.world.queue.now <= this.#pausedUntil;
  }

  #pause(id: number, { ms, skippedMs }: AimedFault): void {
    this.#pausedId = id;
    this.#pausedUntil = this.world.queue.now + ms * MICROSECONDS;
    this.#host(id)?.pause(this.#pausedUntil);
    if (skippedMs > 0) this.#skip(skippedMs);
  }

  /**
   * An hourly job would never meet a fault or another program. So time jumps while all programs sleep: to the first waking, or in every
   * other run until all of them wake at once, and race.
   */
  async #skipIdleTimes(): Promise<void> {
    const { world } = this;
    const wakesAll = world.settings.seed % 2 === 0;
    while (world.isRunning) {
      await world.sleep(SKIP_INTERVAL);
      if (this.isHeld || world.leader() === undefined) continue;
      const running = this.#processes.filter(
        ({ id, isAlive }) => isAlive && !(this.#isPaused && id === this.#pausedId),
      );
      const times = running.map(({ idleMs }) => idleMs).filter((ms) => ms <= MAX_SKIP);
      if (times.length === 0 || Math.min(...times) < SKIP_INTERVAL) continue;
      const ms = Math.floor(wakesAll && world.faults.on ? Math.max(...times) : Math.min(...times));
      if (!this.#isPaused) this.#sleptMs += Math.min(...times);
      this.skips.push({
        at: world.milliseconds,
        kind: "fault",
        member: null,
        text: `the programs sleep for ${formatDuration(ms)}`,
      });
      this.#skip(ms);
    }
  }

  /** Advances the programs' clocks and the time of day, but not Raft's timers, which would only send heartbeats. */
  #skip(ms: number): void {
    for (const host of this.world.hosts) host.skew += ms;
    for (const process of this.#processes) if (process.isAlive) process.skip(ms);
  }

  #host(id: number) {
    return this.world.hosts.find((host) => host.id === id);
  }
}
