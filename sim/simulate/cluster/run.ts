/** One cluster run: a plan in a world of replicas, with all checks, and a record of what happened. */

import { describeError } from "../../../host/base/fs-errors.js";
import { EventLabel } from "../../host-world/kernel/event-queue.js";
import { type Injection, Script } from "../../host-world/kernel/script.js";
import type { MemberProcess, Program } from "../../host-world/replicas/context.js";
import { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import type { Call } from "../calls.js";
import { findBreach } from "../checks/conditions.js";
import { noteWarning } from "../checks/coverage.js";
import { show } from "../checks/difference.js";
import type { Finding } from "../checks/finding.js";
import { EPOCH } from "../environment/environment.js";
import { GeneratorError, Inputs } from "../inputs/inputs.js";
import type { Simulation } from "../options.js";
import type { Moment } from "../report.js";
import { CallTable } from "./call-table.js";
import { Clients } from "./clients.js";
import { type Completion, History } from "./history.js";
import { runModels } from "./model.js";
import { type CheckContext, ObservedMachine } from "./observed-machine.js";
import { type ClientCall, isCall, type Plan, type Step } from "./plan.js";
import { Programs } from "./programs.js";

export interface RunResult {
  /** The steps and faults that came before the end. */
  readonly plan: Required<Plan>;
  readonly finding: Finding | undefined;
  readonly history: History;
  /** The member that each call went to. */
  readonly members: ReadonlyMap<Call, number>;
  readonly responses: ReadonlyMap<Call, Completion>;
  readonly moments: readonly Moment[];
  /** The members' in-memory states themselves, not copies. */
  readonly liveStates: readonly unknown[];
  readonly completions: readonly Completion[];
  readonly timers: CallTable["timers"];
  readonly programs: Pick<Programs, "calls" | "faults" | "skips">;
  /** The time in ms at which the members were upgraded that no step of the plan had upgraded. */
  readonly lastUpgradeAt: number | undefined;
  readonly events: number;
  /** The number of asynchronous calls of durable stores. */
  readonly storeCalls: number;
  readonly virtualMs: number;
  /** How often each fault was injected, and each rare path reached. */
  readonly counts: Readonly<Record<string, number>>;
  readonly digest: string;
}

const MICROSECONDS = 1000;
/** The number of queries that every member answers once more at the end of a run. */
const FINAL_QUERIES = 6;
/** In the extra time at a run's end, the time of day runs this many times as fast, so dead processes' claims expire. */
const OVERTIME_CLOCK_RATE = 3600;
/** The extra time at a run's end is over after this many commands. */
const MAX_OVERTIME_COMMANDS = 500;
const MAX_IDLE_OVERTIME = 8000;
/** A lifetime of idempotency keys beyond all clock jumps together, so that none expires between two attempts. */
const LASTING_KEYS = { lifetime: 3650 * 864e5 };
/** The notices of a member that are the machine's fault, with their rules. */
const ALARMS: Readonly<Record<string, string>> = { corrupt: "agreement", "migration-failed": "machines run" };

export function runPlan(simulation: Simulation, plan: Plan): Promise<RunResult> {
  return new Run(simulation, plan).execute();
}

class Run {
  readonly #script: Script;
  readonly #world: ReplicaWorld;
  readonly #clients: Clients;
  readonly #context: CheckContext;
  readonly #calls: CallTable;
  readonly #inputs: Inputs;
  readonly #programs: Programs;
  /** The machine of each member's latest process, by the member's id. */
  readonly #machines = new Map<number, ObservedMachine>();
  readonly #liveStates = new Map<number, unknown>();
  /** Whether some member has a state, so that the log has decided the first version. */
  #isFounded = false;
  #lastUpgradeAt: number | undefined;
  readonly #taken: Step[] = [];
  readonly #moments: Moment[] = [];

  constructor(
    private readonly simulation: Simulation,
    private readonly plan: Plan,
  ) {
    const { duration, injections, settings } = plan;
    const report = (finding: Finding | undefined) => finding && this.#world.violate(finding.rule, finding.text);
    const history = new History(report);
    this.#script = new Script(injections && { injections, end: { steps: 0, at: duration * MICROSECONDS } });
    this.#world = new ReplicaWorld(
      { ...settings, keys: simulation.keys ?? LASTING_KEYS },
      (process) => this.#programOf(process),
      this.#script,
    );
    this.#clients = new Clients(simulation, this.#world, history, report, plan.padding);
    this.#calls = new CallTable(settings.seed, this.#world);
    this.#inputs = new Inputs(simulation);
    this.#programs = new Programs(simulation, this.#world);
    this.#context = {
      simulation,
      history,
      calls: this.#calls,
      report,
      isBroken: () => this.#world.violation !== undefined,
      track: (result) => this.#world.realWork.track(result),
      observed: (moment, live) => {
        this.#liveStates.set(moment.member, live);
        // Of the models, only the last state counts.
        if (this.#moments.at(-1)?.member === 0) this.#moments.pop();
        this.#moments.push({ ...moment, at: this.#world.milliseconds });
      },
      queried: (response) => this.#clients.queried(response),
    };
  }

  async execute(): Promise<RunResult> {
    const world = this.#world;
    // From here on this is a microtask, as the world's steps require.
    await Promise.resolve();
    try {
      await this.#live().catch((error: unknown) => {
        if (error instanceof GeneratorError) throw error;
        world.violate("machines run", `the machine throws outside a command: ${describeError(error)}`);
      });
      return this.#result();
    } finally {
      await world.close();
    }
  }

  async #live(): Promise<void> {
    const [world, clients] = [this.#world, this.#clients];
    world.begin();
    for (const step of this.plan.steps)
      world.queue.at(step.at * MICROSECONDS, EventLabel.CLIENT, 0, () => this.#take(step));
    while (world.milliseconds <= this.plan.duration && (await world.step()));
    world.calm();
    while (!this.#context.isBroken() && this.#programs.needsTime && (await world.step()));
    if (this.#context.isBroken()) return;
    if (this.simulation.previous !== undefined) {
      const old = world.hosts.filter(({ isUpgraded, state }) => !isUpgraded && state !== "retired");
      for (const host of old) host.upgrade();
      if (old.length > 0) this.#lastUpgradeAt = world.milliseconds;
    }
    if (!(await this.#comeToRest())) return;
    await this.#compareDigests();
    this.#queryAllMembers();
    if (!(await this.#comeToRest())) return;
    clients.checkRefused();
    await this.#checkEnd();
    await runModels(this.#context, clients.responses);
  }

  /** Lets the cluster finish its calls and its upgrade, without faults. Returns false if a rule was broken first. */
  async #comeToRest(): Promise<boolean> {
    const { version } = this.simulation.machine;
    const upgrading = () =>
      (this.#world.leader()?.version ?? version) === version ? undefined : `version ${version} is not active`;
    this.#programs.hold();
    return (
      (await this.#world.finish(() => this.#clients.pending() ?? this.#programs.pending() ?? upgrading())) !== undefined
    );
  }

  /** Has the members compare a machine's own digest, because a short run may end before their first comparison. */
  async #compareDigests(): Promise<void> {
    const { digest, isDurable } = this.simulation.machine;
    const world = this.#world;
    const leader = world.leader();
    if (!isDurable || digest === undefined || digest.isImplicit === true || leader === undefined) return;
    let isDone = false;
    const compare = async () => {
      await leader.node.compareStates();
      isDone = true;
    };
    world.spawn(compare());
    while (!isDone && world.leader() === leader && (await world.step()));
  }

  /** Checks the conditions of `atEnd`, with extra time for one that may only need it, such as "every mail is sent". */
  async #checkEnd(): Promise<void> {
    const world = this.#world;
    const { commands } = this.#context.history;
    const limit = commands.length + MAX_OVERTIME_COMMANDS;
    let finding = await this.#checkAtEnd();
    if (world.hosts.some(({ up }) => up?.outboxes.byQuery.size)) this.#undoBackwardJumps();
    for (const ms of this.plan.overtimes) {
      if (finding === undefined) return;
      if (this.simulation.faults.has("clock")) for (const host of world.hosts) host.skew += ms * OVERTIME_CLOCK_RATE;
      const before = commands.length;
      this.#calls.allowMoreTimers();
      this.#programs.release();
      for (const end = world.milliseconds + ms; world.milliseconds < end && (await world.step()); );
      if (this.#context.isBroken() || !(await this.#comeToRest())) return;
      finding = await this.#checkAtEnd();
      const isIdle = ms >= MAX_IDLE_OVERTIME && commands.length === before && !this.#programs.hasSleepers;
      if (isIdle || commands.length > limit) break;
    }
    this.#context.report(finding);
  }

  /** Undoes the clocks' backward jumps, after which `context.now` stands still, and no outbox's retry becomes due. */
  #undoBackwardJumps(): void {
    for (const step of this.#taken)
      if (step.kind === "clock" && step.ms < 0) for (const host of this.#world.hosts) host.skew -= step.ms;
  }

  async #checkAtEnd(): Promise<Finding | undefined> {
    const { atEnd } = this.simulation;
    const { outside } = this.#programs;
    const leader = this.#machines.get(this.#world.leaderId() ?? 0);
    const breach = atEnd.length > 0 ? await findBreach(atEnd, leader?.stateForConditions(), outside, true) : undefined;
    if (breach === undefined) return undefined;
    const values = Object.entries({ state: this.#moments.at(-1)?.shown(), outside });
    const details = values.flatMap(([name, value]) => (value === undefined ? [] : `${name}: ${show(value)}`));
    const lines = [
      `"${breach.name}" does not hold at the end.`,
      ...(breach.reason === undefined ? [] : [breach.reason]),
      ...details,
    ];
    return { rule: `atEnd "${breach.name}"`, text: lines.join("\n  ") };
  }

  #programOf(process: MemberProcess): Program {
    const { machine, previous } = this.simulation;
    const observed = new ObservedMachine(process.isUpgraded ? machine : (previous ?? machine), process, this.#context);
    this.#machines.set(process.id, observed);
    const replaced = (index: number, _: unknown, version: number) => {
      // A restarted member also shows a durable store that has only the entries before the founding.
      this.#isFounded ||= this.#world.hosts.some(({ replica }) => (replica?.version ?? 0) > 0);
      void observed.replaced(index, version);
    };
    const started: Program["started"] = (replica, runtime) => {
      replica.on("notice", ({ kind, message }) => {
        const rule = ALARMS[kind];
        if (rule !== undefined && process.isAlive()) this.#world.violate(rule, message);
        // Solo runs find the timers that generated calls leave stuck.
        const { coverage, generated } = this.simulation;
        if (kind === "due-stuck" && generated.length === 0) noteWarning(coverage, kind, "", message);
        if (kind === "outbox-stuck" && process.isAlive()) noteWarning(coverage, kind, "", message);
      });
      // The program is written for the present machine.
      if (previous === undefined || process.isUpgraded) this.#programs.start(process, replica, runtime);
    };
    return { machine: observed.machine, observer: { replaced }, started };
  }

  #take(step: Step): void {
    const world = this.#world;
    // A new member would found the cluster with its version, and the others rightly stop. That is no rolling upgrade.
    if (step.kind === "upgrade" && !this.#isFounded) return;
    if (isCall(step)) {
      world.spawn(this.#call(this.#inputs.resolve(step, this.#timeOfDay())));
      return;
    }
    this.#taken.push(step);
    if (step.kind === "aimed") {
      this.#programs.arm(step);
      return;
    }
    world.probe(step.kind);
    if (step.kind === "upgrade")
      world.hosts.find(({ isUpgraded, state }) => !isUpgraded && state !== "retired")?.upgrade();
    else for (const host of world.hosts) if (step.member === 0 || step.member === host.id) host.skew += step.ms;
  }

  async #call(call: ClientCall | undefined): Promise<void> {
    if (call === undefined) return;
    this.#taken.push(this.#calls.add(call));
    const outcome = await this.#clients.call(call);
    if (outcome !== undefined) this.#inputs.completed(call, outcome);
  }

  /** The earliest `context.now` that a later command can get, unless a clock jumps back. */
  #timeOfDay(): number {
    const { members, milliseconds } = this.#world;
    const slowest = EPOCH + milliseconds + Math.min(...members.map(({ skew }) => skew));
    return Math.max(slowest, this.#context.history.commands.at(-1)?.now ?? 0);
  }

  /** Repeats the last queries on every member: a store that cannot be compared shows its contents in its responses. */
  #queryAllMembers(): void {
    const queries = this.#taken.filter(isCall).filter(({ kind }) => kind === "query");
    for (const query of queries.slice(-FINAL_QUERIES)) {
      for (const member of this.#world.members.keys())
        this.#world.spawn(this.#clients.call(this.#calls.add({ ...query, id: this.#calls.nextQueryId(), member })));
    }
  }

  #result(): RunResult {
    const { digest, faults, milliseconds, steps, violation } = this.#world;
    const injections: Injection[] = [...this.#script.taken];
    return {
      plan: { ...this.plan, duration: Math.min(this.plan.duration, milliseconds), steps: this.#taken, injections },
      finding: violation && { rule: violation.rule, text: violation.detail },
      history: this.#context.history,
      members: this.#clients.members,
      responses: this.#clients.latestResponses,
      moments: this.#moments,
      liveStates: [...this.#liveStates.values()],
      completions: this.#clients.responses,
      timers: this.#calls.timers,
      lastUpgradeAt: this.#lastUpgradeAt,
      programs: this.#programs,
      events: steps,
      storeCalls: this.#world.realWork.count,
      virtualMs: milliseconds,
      counts: { ...faults.counts, ...this.#world.reached() },
      digest: digest.hex(),
    };
  }
}
