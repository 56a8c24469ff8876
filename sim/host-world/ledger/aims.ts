/**
 * Aimed faults. Random ones seldom hit a window of a few milliseconds. So the operator runs a task once while its steps
 * are listed, and then repeats it with disturbances at a few of those steps. steps.ts says what a step is.
 */

import { DiskError } from "../disk/mount.js";
import type { Rng } from "../kernel/rng.js";
import type { LedgerContext, LedgerHost } from "./host.js";
import type { StepListener } from "./steps.js";

/** The number of disturbed runs of a task, after which the operator turns to another one. */
const REPEATS = 5;
/** The most steps that are disturbed in one run of a task. */
const MAX_AIMS = 3;
/** The election timeouts that a slow step takes, and for which a member is cut off. */
const SLOW_TIMEOUTS = 10;
/** The choices for the longest delay between a step and its kill, in ms: at once, in its disk calls, or later. */
const LAGS = [1, 1, 10, 10, 100, 1000];

const DISTURBANCES = [
  ...["kill", "kill of all", "lost leader", "kill of a minority", "lost member", "removed member", "new member"],
  ...["failure", "delay", "delay and kill"],
] as const;
type Disturbance = (typeof DISTURBANCES)[number];

interface Aim {
  readonly step: string;
  readonly disturbance: Disturbance;
  /** The number of steps of the aimed kind that pass unharmed first. */
  spared: number;
  /** The member whose step the aimed fault has hit. */
  victim?: LedgerHost;
}

export class Aims {
  /** During a task's first, undisturbed run: how often each step has passed, and the disturbances that suit it. */
  #listed: Map<string, { count: number; readonly suited: readonly Disturbance[] }> | undefined;
  #aims: Aim[] = [];

  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {}

  /** Runs a task once to list its steps, and then with disturbances. `run` must make the same choices each time. */
  async repeat(run: () => Promise<void>): Promise<void> {
    const { random, world } = this;
    this.#listed = new Map();
    await run();
    const listed = [...this.#listed];
    this.#listed = undefined;
    // Each kind of step has the same chance, however often it passes.
    const draw = (): Aim => {
      const [step, { count, suited }] = random.pick(listed);
      return { step, disturbance: random.pick(random.oneIn(3) ? suited : DISTURBANCES), spared: random.below(count) };
    };
    for (let repeats = 0; repeats < REPEATS && listed.length > 0 && world.faults.on; repeats++) {
      this.#aims = Array.from({ length: 1 + random.below(MAX_AIMS) }, draw);
      await run();
      this.#aims = [];
    }
  }

  at(host: LedgerHost): StepListener {
    return { mark: (step) => this.#mark(host, step), pass: (step, staysSlow) => this.#pass(host, step, staysSlow) };
  }

  #mark(host: LedgerHost, step: string): void {
    const effect = this.#hit(
      host,
      step,
      step.startsWith("the entry") ? ["kill of a minority"] : ["kill", "kill of all"],
    );
    if (effect === "delay") host.pause(this.world.queue.now + 1000 * this.#slowMs);
    if (effect === "failure") this.#cutOff([host]);
  }

  #pass(host: LedgerHost, step: string, staysSlow = false): Promise<void> | undefined {
    const isSlow = (aim: Aim) => aim.victim === host && aim.step.endsWith(step) && aim.disturbance === "delay";
    const suited = ["failure", staysSlow ? "delay" : "delay and kill"] as const;
    const effect = staysSlow && this.#aims.some(isSlow) ? "delay" : this.#hit(host, step, suited);
    if (effect === "failure") return Promise.reject(new DiskError("EIO"));
    return effect && host.sleep(this.#slowMs);
  }

  get #slowMs(): number {
    return SLOW_TIMEOUTS * this.world.settings.capacity.electionTimeout;
  }

  /** Lists a member's step, or disturbs it if it is aimed at. Returns the effect that the step itself must suffer. */
  #hit(host: LedgerHost, name: string, suited: readonly Disturbance[]): "failure" | "delay" | undefined {
    const { world } = this;
    const step = host.isNew ? `on a new member, ${name}` : name;
    if (host.state !== "member") return undefined;
    this.#listed?.set(step, { count: (this.#listed.get(step)?.count ?? 0) + 1, suited });
    const [aim] = this.#aims.filter((each) => each.step === step && each.spared-- === 0);
    if (aim === undefined || !world.faults.on) return undefined;
    const { disturbance } = aim;
    aim.victim = host;
    world.probe(`disturbed step: ${step}`);
    world.probe(`disturbance: ${disturbance}`);
    world.log(`${disturbance} at the step "${step}" of member ${host.id}`);
    if (disturbance === "failure" || disturbance === "delay") return disturbance;
    world.spawn(this.#disturb(host, disturbance));
    return disturbance === "delay and kill" ? "delay" : undefined;
  }

  async #disturb(host: LedgerHost, disturbance: Disturbance): Promise<void> {
    const { random, world } = this;
    const leader = world.members.find(({ id }) => id === world.leaderId()) ?? host;
    if (disturbance === "kill of a minority") {
      // Only these two get the leader's next entries, and the others elect a leader without them.
      const minority = [leader, world.members.at(-1) as LedgerHost];
      this.#cutOff(minority);
      await world.sleep(world.settings.capacity.heartbeat);
      for (const each of minority) each.stayDown(this.#slowMs);
      return;
    }
    await world.sleep(random.below(disturbance === "delay and kill" ? this.#slowMs : random.pick(LAGS)));
    const ending = world.settings.faults.has("lost") && random.oneIn(2) ? "power" : "kill";
    if (disturbance === "kill" || disturbance === "delay and kill") host.end(ending);
    else if (disturbance === "kill of all") for (const each of world.members) each.end(ending);
    else if (disturbance === "lost leader") this.#cutOff([leader]);
    else if (!world.operator.changeMembers(disturbance, random.pick([host, host, leader]))) host.end(ending);
  }

  #cutOff(side: readonly LedgerHost[]): void {
    const { hosts, network } = this.world;
    const idsOf = (some: readonly LedgerHost[]) => some.map(({ id }) => id);
    network.isolate(idsOf(side), idsOf(hosts.filter((each) => !side.includes(each))));
    void this.world.sleep(this.#slowMs).then(() => network.heal());
  }
}
