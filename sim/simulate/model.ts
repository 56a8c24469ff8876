/**
 * The machine as its own model. After a run, one more copy applies the run's commands in order, without a cluster or a fault, and
 * answers its queries. A second copy does the same, but moves to a new store through a snapshot every few commands.
 */

import { TimeSlicer } from "../../host/base/time-slicer.js";
import { decodeData, encodeData } from "../../host/replica/machine/codec.js";
import { handlerOf, type Machine, type MaybePromise, type StateStore } from "../../host/replica/machine/machine.js";
import { MachineDirectory } from "../host-world/replicas/machine-directory.js";
import { type CheckContext, CheckedMachine, type Envelope } from "./checked-machine.js";
import { type Answer, causeOf, differenceOfOutcomes, line } from "./history.js";
import { andThen, settle } from "./maybe-async.js";
import type { Call } from "./plan.js";

/** A snapshot follows each call whose id is a multiple of this, which does not change when a run is shrunk. */
const SNAPSHOT_INTERVAL = { inMemory: 5, durable: 13 };

/** In a run with an upgrade, the model has the older version, and stops where the cluster left that. */
export async function runModels(run: CheckContext, answers: readonly Answer[]): Promise<void> {
  for (const takesSnapshots of [false, true]) {
    const model = new Model(run, answers);
    try {
      if (!run.isBroken()) await model.follow(takesSnapshots);
    } finally {
      await model.close();
    }
  }
}

class Model {
  readonly #checked: CheckedMachine;
  #directory = new MachineDirectory();
  #store: StateStore | undefined;
  /** The member's answer to the query that runs. */
  #expected: Answer | undefined;

  constructor(
    private readonly run: CheckContext,
    private readonly answers: readonly Answer[],
  ) {
    const { machine, previous } = run.simulation;
    const process = { id: 0, isRestart: false, isAlive: () => true };
    this.#checked = new CheckedMachine(previous ?? machine, process, {
      ...run,
      queried: (answer) => this.#compare(answer),
    });
  }

  async follow(takesSnapshots: boolean): Promise<void> {
    const { commands, initial, queries, version } = this.#checked.machine;
    let store = await this.#open();
    const keep = (state: unknown) => {
      store.state = state ?? store.state;
    };
    await change(store, 1, () => andThen(initial?.(store.state), keep));
    await this.#checked.replaced(0, store.state, version);
    const interval = store.durability === undefined ? SNAPSHOT_INTERVAL.inMemory : SNAPSHOT_INTERVAL.durable;
    for (let position = 0; !this.run.isBroken(); position++) {
      for (const answer of this.answers) {
        if (answer.position !== position || answer.version !== version) continue;
        this.#expected = answer;
        await invoke(queries, store, answer.call, 0, 0);
      }
      const next = this.run.history.commands[position];
      if (next?.version !== version) return;
      await change(store, next.index, () => invoke(commands, store, next.call, next.index, next.now));
      if (!takesSnapshots || next.call.id % interval !== 0) continue;
      store = await this.#moveBySnapshot(store);
      await this.#checked.replaced(next.index, store.state, version);
    }
  }

  async close(): Promise<void> {
    await this.#store?.close?.();
    this.#store = undefined;
    this.#directory.remove();
    this.#directory = new MachineDirectory();
  }

  async #open(): Promise<StateStore> {
    // With a clock that stands still, there is always time.
    const turns = new TimeSlicer(setImmediate, () => 0);
    this.#store = await this.#checked.machine.openStore({
      id: 0,
      directory: async () => this.#directory.open(),
      turns,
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

  #compare({ call, outcome, runner }: Answer): void {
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
