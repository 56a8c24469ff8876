/**
 * The machine as its own model. After a run, one more copy applies the run's commands in order, without a cluster or a fault, and
 * answers its queries. A second copy does the same, but every few commands it moves to a new store through a snapshot,
 * or crashes inside a transaction of its durable store. If the state has held constants, a third copy gets them without views.
 */

import type { MaybePromise, StateStore } from "../../../host/machine/machine.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { type Call, subjectOf } from "../calls.js";
import { checkAgreement } from "../checks/agreement.js";
import { Constants, mayBeRefusedWrite, WITHOUT_VIEWS } from "../checks/constants.js";
import { handlersOf } from "../environment/invoke.js";
import { LoneStore } from "../lone-store.js";
import { andThen, settle } from "../maybe-async.js";
import { seal } from "./envelope.js";
import type { Applied, Completion } from "./history.js";
import { type CheckContext, ObservedMachine } from "./observed-machine.js";

/** The model takes a snapshot at one call in this many, and crashes at one. The call's id decides, even when shrunk. */
const FAULT_INTERVAL = { inMemory: 5, durable: 13 };

type ModelKind = "plain" | "with faults" | "without views";

/** Replays a run on the models. With an upgrade, they run the older version, and stop where the cluster left it. */
export async function runModels(run: CheckContext, responses: readonly Completion[]): Promise<void> {
  const { machine, previous = machine } = run.simulation;
  const constants = Constants.of(previous, machine);
  const replay = async (kind: ModelKind) => {
    if (run.isBroken()) return;
    const model = new Model(run, responses, kind, constants);
    await model.follow().finally(() => model.close());
  };
  await replay("plain");
  await replay("with faults");
  await constants?.withoutViews(() => replay("without views"));
}

class Model {
  readonly #process;
  readonly #observed: ObservedMachine;
  readonly #store = new LoneStore(0);
  /** The member's response to the query that the model is running. */
  #expected: Completion | undefined;
  #hasGivenUp = false;

  constructor(
    private readonly run: CheckContext,
    private readonly responses: readonly Completion[],
    private readonly kind: ModelKind,
    constants: Constants | undefined,
  ) {
    const { machine, previous } = run.simulation;
    const role = kind === "without views" ? WITHOUT_VIEWS : undefined;
    this.#process = { id: 0, isRestart: false, role, isAlive: (outcome?: Outcome) => this.#goesOn(outcome) };
    this.#observed = new ObservedMachine(previous ?? machine, this.#process, {
      ...run,
      observed: (moment, live) => {
        constants?.note(this, live);
        run.observed(moment, live);
      },
      queried: (response) => this.#compare(response),
    });
  }

  async follow(): Promise<void> {
    const hasFaults = this.kind === "with faults";
    const { machine } = this.#observed;
    const { history, simulation } = this.run;
    const lone = this.#store;
    const crashed = new Set<Call>();
    let store = await lone.open(machine);
    let position = await this.#resume(store);
    const interval = lone.isDurable ? FAULT_INTERVAL.durable : FAULT_INTERVAL.inMemory;
    while (!this.run.isBroken()) {
      for (const response of this.responses) {
        if (response.position !== position || response.code !== (simulation.previous ?? simulation.machine)) continue;
        this.#expected = response;
        await lone.read(() => this.#repeat(response));
      }
      const next = history.commands[position++];
      // Edited code may have gained the command.
      if (next?.code.version !== machine.version || !Object.hasOwn(machine.commands, next.call.name)) return;
      const { call, index } = next;
      const crashes = hasFaults && lone.isDurable && call.id % interval === 1 && !crashed.has(call);
      const crash = () => (crashes ? lone.directory.crash(false) : undefined);
      await lone.change(index, () => andThen(this.#repeat(next), crash));
      if (crashes) {
        crashed.add(call);
        this.#process.isRestart = true;
        store = await lone.open(machine);
        position = await this.#resume(store);
      } else if (hasFaults && call.id % interval === 0) {
        store = await lone.moveBySnapshot(machine);
        await this.#observed.replaced(index, machine.version);
      }
    }
  }

  close(): Promise<void> {
    return this.#store.discard();
  }

  /**
   * Sets up the model's store, if it holds nothing.
   * @returns the position at which it goes on
   */
  async #resume(store: StateStore): Promise<number> {
    const { machine } = this.#observed;
    const { initial, version } = machine;
    const index = (await store.durability?.appliedIndex()) ?? 0;
    if (index === 0) await this.#store.fill(1, machine, (state) => initial?.(state));
    await this.#observed.replaced(index, version);
    return this.run.history.positionAt(index);
  }

  /** Runs a recorded call again. The observed machine notes the outcome, and draws the call's own random numbers. */
  #repeat(executed: Applied | Completion): MaybePromise<void> {
    const { call, given } = executed;
    const handler = handlersOf(this.#observed.machine, call.kind)[call.name];
    const context =
      "index" in executed ? { index: executed.index, now: executed.now, random: () => 0, uuid: () => "" } : undefined;
    return settle(
      () => handler?.(this.#store.state, seal(call, given.input), { ...context, caller: given.caller }),
      (outcome) => {
        if ("error" in outcome && context !== undefined && this.#observed.machine.isAtomic === true)
          this.#store.undoCommand();
      },
    );
  }

  #goesOn(outcome: Outcome | undefined): boolean {
    this.#hasGivenUp ||= this.kind === "without views" && mayBeRefusedWrite(outcome);
    return !this.#hasGivenUp;
  }

  #compare(response: Completion): void {
    this.run.report(this.#expected && checkAgreement(subjectOf(response.call), this.#expected, response));
  }
}
