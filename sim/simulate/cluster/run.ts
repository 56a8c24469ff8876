/** One run: a plan in a world of replicas, with all checks, and a record of what happened. */

import { reasonOf } from "../../../host/base/fs-errors.js";
import { EventLabel } from "../../host-world/kernel/event-queue.js";
import { type Injection, Script } from "../../host-world/kernel/script.js";
import type { MemberProcess, Program } from "../../host-world/replicas/context.js";
import { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import type { Simulation } from "../options.js";
import { interceptOutsideReads } from "../outside-reads.js";
import { Clients } from "./clients.js";
import { type Completion, type Finding, History } from "./history.js";
import { runModels } from "./model.js";
import { type CheckContext, type Observation, ObservedMachine } from "./observed-machine.js";
import { type Call, isCall, type Plan, type Step } from "./plan.js";

export interface Moment extends Observation {
  /** In ms of virtual time. */
  readonly at: number;
  /** 0 for the model. */
  readonly member: number;
}

export interface RunResult {
  /** The steps and faults that came before the end. */
  readonly plan: Required<Plan>;
  readonly finding: Finding | undefined;
  readonly history: History;
  /** The member that each call went to. */
  readonly members: ReadonlyMap<Call, number>;
  readonly responses: ReadonlyMap<Call, Completion>;
  readonly moments: readonly Moment[];
  readonly queries: number;
  readonly events: number;
  /** The asynchronous calls of durable stores. */
  readonly storeCalls: number;
  readonly virtualMs: number;
  /** How often each fault was injected, and each rare path reached. */
  readonly counts: Readonly<Record<string, number>>;
  readonly digest: string;
}

const MICROSECONDS = 1000;
/** Queries that every member answers once more at the end. */
const FINAL_QUERIES = 6;

export async function runPlan(simulation: Simulation, plan: Plan): Promise<RunResult> {
  const run = new Run(simulation, plan);
  const stopIntercepting = interceptOutsideReads();
  try {
    return await run.execute();
  } finally {
    stopIntercepting();
  }
}

class Run {
  readonly #script: Script;
  readonly #world: ReplicaWorld;
  readonly #clients: Clients;
  readonly #context: CheckContext;
  readonly #calls: Map<number, Call>;
  /** A member has a state, so the log has decided the first version. */
  #isFounded = false;
  readonly #taken: Step[] = [];
  readonly #moments: Moment[] = [];

  constructor(
    private readonly simulation: Simulation,
    private readonly plan: Plan,
  ) {
    const { duration, injections, settings, steps } = plan;
    const report = ({ rule, text }: Finding) => this.#world.violate(rule, text);
    const history = new History(report);
    this.#script = new Script(injections && { injections, end: { steps: 0, at: duration * MICROSECONDS } });
    this.#world = new ReplicaWorld(settings, (process) => this.#programOf(process), this.#script);
    this.#clients = new Clients(this.#world, history, report, plan.padding);
    this.#calls = new Map(steps.filter(isCall).map((call) => [call.id, call]));
    this.#context = {
      simulation,
      history,
      seed: settings.seed,
      calls: this.#calls,
      report,
      isBroken: () => this.#world.violation !== undefined,
      track: (result) => this.#world.realWork.track(result),
      observed: (member, observation) => {
        // Of the models, only the last state counts.
        if (this.#moments.at(-1)?.member === 0) this.#moments.pop();
        this.#moments.push({ ...observation, member, at: this.#world.milliseconds });
      },
      queried: (response) => this.#clients.queried(response),
    };
  }

  async execute(): Promise<RunResult> {
    const world = this.#world;
    // From here on this is a microtask, as the world's steps require.
    await Promise.resolve();
    try {
      await this.#live();
    } catch (error) {
      world.violate("machines run", `the machine throws outside a command: ${reasonOf(error)}`);
    }
    const result = this.#result();
    await world.close();
    return result;
  }

  async #live(): Promise<void> {
    const { previous } = this.simulation;
    const { isBroken } = this.#context;
    const [world, clients] = [this.#world, this.#clients];
    world.begin();
    for (const step of this.plan.steps)
      world.queue.at(step.at * MICROSECONDS, EventLabel.CLIENT, 0, () => this.#take(step));
    while (world.milliseconds <= this.plan.duration && (await world.step()));
    if (isBroken()) return;
    if (previous !== undefined) for (const host of world.hosts) host.upgrade();
    if ((await world.finish(() => clients.pending())) === undefined) return;
    this.#queryAllMembers();
    if ((await world.finish(() => clients.pending())) === undefined) return;
    clients.checkRefused();
    await runModels(this.#context, clients.responses);
  }

  #programOf(process: MemberProcess): Program {
    const { machine, previous } = this.simulation;
    const checked = new ObservedMachine(process.isUpgraded ? machine : (previous ?? machine), process, this.#context);
    const replaced = (index: number, state: unknown, version: number) => {
      this.#isFounded = true;
      void checked.replaced(index, state, version);
    };
    return { machine: checked.machine, observer: { replaced } };
  }

  #take(step: Step): void {
    const world = this.#world;
    // A new member would found the cluster with its version, and the others rightly stop. That is no rolling upgrade.
    if (step.kind === "upgrade" && !this.#isFounded) return;
    this.#taken.push(step);
    if (isCall(step)) {
      world.spawn(this.#clients.call(step));
      return;
    }
    world.probe(step.kind);
    if (step.kind === "upgrade")
      world.hosts.find(({ isUpgraded, state }) => !isUpgraded && state !== "retired")?.upgrade();
    else for (const host of world.hosts) if (step.member === 0 || step.member === host.id) host.skew += step.ms;
  }

  /** A store that cannot be compared shows its contents in its responses. */
  #queryAllMembers(): void {
    const queries = this.plan.steps.filter(isCall).filter(({ kind }) => kind === "query");
    let id = Math.max(0, ...this.#calls.keys());
    for (const query of queries.slice(-FINAL_QUERIES)) {
      for (const member of this.#world.members.keys()) {
        const call = { ...query, id: ++id, member };
        this.#calls.set(id, call);
        this.#world.spawn(this.#clients.call(call));
      }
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
      queries: this.#clients.responses.length,
      events: steps,
      storeCalls: this.#world.realWork.count,
      virtualMs: milliseconds,
      counts: { ...faults.counts, ...this.#world.reached() },
      digest: digest.hex(),
    };
  }
}
