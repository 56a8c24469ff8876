/**
 * The machine as its own model. After a run, one more copy applies the run's commands in order, without a cluster or a fault, and
 * answers its queries. A second copy does the same, but every few commands it moves to a new store through a snapshot,
 * or crashes inside a transaction of its durable store.
 */

import { TimeSlicer } from "../../../host/base/time-slicer.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { handlerOf, type Machine, type MaybePromise, type StateStore } from "../../../host/machine/machine.js";
import { MachineDirectory } from "../../host-world/replicas/machine-directory.js";
import { andThen, settle } from "../maybe-async.js";
import { type Completion, causeOf, differenceOfOutcomes, line } from "./history.js";
import { type CheckContext, type Envelope, ObservedMachine } from "./observed-machine.js";
import type { Call } from "./plan.js";

/** One call in this many has a snapshot, and one a crash. Its id decides, which does not change when a run is shrunk. */
const FAULT_INTERVAL = { inMemory: 5, durable: 13 };

/** In a run with an upgrade, the model has the older version, and stops where the cluster left that. */
export async function runModels(run: CheckContext, responses: readonly Completion[]): Promise<void> {
  for (const hasFaults of [false, true]) {
    const model = new Model(run, responses);
    try {
      if (!run.isBroken()) await model.follow(hasFaults);
    } finally {
      await model.close();
    }
  }
}

class Model {
  readonly #process = { id: 0, isRestart: false, isAlive: () => true };
  readonly #checked: ObservedMachine;
  #directory = new MachineDirectory();
  #store: StateStore | undefined;
  /** The member's response to the query that runs. */
  #expected: Completion | undefined;

  constructor(
    private readonly run: CheckContext,
    private readonly responses: readonly Completion[],
  ) {
    const { machine, previous } = run.simulation;
    this.#checked = new ObservedMachine(previous ?? machine, this.#process, {
      ...run,
      queried: (response) => this.#compare(response),
    });
  }

  async follow(hasFaults: boolean): Promise<void> {
    const { commands, queries, version } = this.#checked.machine;
    const { history } = this.run;
    const crashed = new Set<Call>();
    let store = await this.#open();
    let position = await this.#resume(store);
    const interval = store.durability === undefined ? FAULT_INTERVAL.inMemory : FAULT_INTERVAL.durable;
    while (!this.run.isBroken()) {
      for (const response of this.responses) {
        if (response.position !== position || response.version !== version) continue;
        this.#expected = response;
        await invoke(queries, store, response.call, 0, 0);
      }
      const next = history.commands[position++];
      if (next?.version !== version) return;
      const { call, index, now } = next;
      const crashes = hasFaults && store.durability !== undefined && call.id % interval === 1 && !crashed.has(call);
      const crash = () => (crashes ? this.#directory.crash(false) : undefined);
      await change(store, index, () => andThen(invoke(commands, store, call, index, now), crash));
      if (crashes) {
        crashed.add(call);
        await store.close?.();
        this.#process.isRestart = true;
        store = await this.#open();
        position = await this.#resume(store);
      } else if (hasFaults && call.id % interval === 0) {
        store = await this.#moveBySnapshot(store);
        await this.#checked.replaced(index, store.state, version);
      }
    }
  }

  /**
   * Sets up a store that holds nothing.
   * @returns the position at which it goes on
   */
  async #resume(store: StateStore): Promise<number> {
    const { initial, version } = this.#checked.machine;
    const index = (await store.durability?.appliedIndex()) ?? 0;
    const keep = (state: unknown) => {
      store.state = state ?? store.state;
    };
    if (index === 0) await change(store, 1, () => andThen(initial?.(store.state), keep));
    await this.#checked.replaced(index, store.state, version);
    return this.run.history.positionAt(index);
  }

  async close(): Promise<void> {
    await this.#store?.close?.();
    this.#store = undefined;
    this.#directory.remove();
    this.#directory = new MachineDirectory();
  }

  async #open(): Promise<StateStore> {
    // With a clock that stands still, there is always time.
    const slicer = new TimeSlicer(setImmediate, () => 0);
    this.#store = await this.#checked.machine.openStore({
      id: 0,
      directory: async () => this.#directory.open(),
      slicer,
    });
    return this.#store;
  }

  async #moveBySnapshot(old: StateStore): Promise<StateStore> {
    const pieces: Uint8Array[] = [];
    for await (const piece of old.snapshot(() => undefined)) pieces.push(new Uint8Array(piece));
    await this.close();
    const store = await this.#open();
    async function* stream() {
      yield* pieces;
    }
    await store.restore(stream());
    return store;
  }

  #compare({ call, outcome, runner }: Completion): void {
    const expected = this.#expected;
    const difference = expected && differenceOfOutcomes(expected.outcome, outcome);
    if (expected === undefined || difference === undefined) return;
    const text = `query "${call.name}" gives different results: ${causeOf(expected.runner, runner)}.`;
    this.run.report({ rule: "agreement", text: text + line("", difference, expected.runner, runner) });
  }
}

function change(store: StateStore, index: number, apply: () => MaybePromise<void>): unknown {
  return store.durability === undefined ? apply() : store.durability.transaction(index, apply);
}

/** The checked machine takes note of the outcome, and draws the call's own random numbers. */
function invoke(
  handlers: Machine["commands"],
  { state }: StateStore,
  call: Call,
  index: number,
  now: number,
): MaybePromise<void> {
  const envelope: Envelope = [call.id, decodeData(encodeData(call.input))];
  return settle(
    () => handlerOf(handlers, call.name)?.(state, envelope, { index, now, random: () => 0 }),
    () => undefined,
  );
}
