/** The options of `simulate`, and their checks. */

import { expectFunction, expectObject, expectWhole, kindOf } from "../../host/base/checks.js";
import { expectKnownFields, expectMachine, type Machine } from "../../host/machine/machine.js";
import { type FaultMix, parseFaultList } from "../base/fault-list.js";
import type { Random } from "../base/random.js";
import { HOST_FAULTS, type HostFault } from "../host-world/kernel/fault-kinds.js";

/** An arbitrary of fast-check. */
export interface Arbitrary<Input> {
  generate(random: never, biasFactor: number | undefined): { readonly value: Input };
}

/** Makes an input. It must draw only from `random`, so that a seed gives the same run. */
export type Generator<Input> = ((random: Random) => Input) | Arbitrary<Input>;

type Generators<Handlers> = {
  readonly [Name in keyof Handlers]?: Handlers[Name] extends (state: never, ...rest: infer Rest) => unknown
    ? Generator<Rest extends readonly [] ? unknown : Rest[0]>
    : never;
};

export interface SimulateOptions<State = unknown, C = AnyHandlers, Q = AnyHandlers> {
  /** The inputs, by name of the command or query. Only those that are named here are called. */
  readonly generate: Generators<C> & Generators<Q>;
  /** Conditions on the state, by name. Each must hold at first and after every command. It fails by returning false or by throwing. */
  readonly invariants?: Readonly<Record<string, (state: State) => unknown>>;
  /**
   * Returns the state as plain data, which is how a failure shows it. Members of a durable machine are compared by it; without it, only
   * their results are. A state in memory is always compared whole.
   */
  readonly view?: (state: State) => unknown;
  /** Decides all runs. Default 1. */
  readonly seed?: number;
  /** The number of runs. Default: as many as fit `seconds`; without that 20, and more until every kind of fault has occurred. */
  readonly runs?: number;
  /** A budget of real time: no run starts after it. */
  readonly seconds?: number;
  /** The size of the cluster, 1 to 7. Default: mostly 3, sometimes 5. */
  readonly members?: number;
  /** "all", "none", or names with commas between, each perhaps with a factor: "power,partition:3". Default "all". */
  readonly faults?: string | readonly string[];
  /** The version before. Each run starts with it, and upgrades one member after the other. */
  readonly upgradeFrom?: Pick<Machine, "name" | "version">;
}

type AnyHandlers = Readonly<Record<string, (state: never, input: unknown) => unknown>>;

/** These destroy data that a quorum has acknowledged, which no machine survives. */
const BEYOND_MODEL: readonly HostFault[] = ["fsync-lie", "misdirect", "disaster"];

/** Only the world of nodes knows which copies of an entry remain. To a machine, the repair is that of `bit-rot`. */
const NODES_ONLY: readonly HostFault[] = ["scattered-rot"];

/** `clock`: the time of day jumps, on one member or on all. */
export type MachineFault = HostFault | "clock";
export const MACHINE_FAULTS: readonly MachineFault[] = [
  ...HOST_FAULTS.filter((fault) => !BEYOND_MODEL.includes(fault) && !NODES_ONLY.includes(fault)),
  "clock",
];

/** A machine with options that have been checked. */
export interface Simulation {
  readonly machine: Machine;
  readonly previous: Machine | undefined;
  readonly generate: Readonly<Record<string, Generator<unknown>>>;
  readonly invariants: Readonly<Record<string, (state: unknown) => unknown>>;
  readonly view: ((state: unknown) => unknown) | undefined;
  readonly members: number | undefined;
  readonly faults: FaultMix<MachineFault>;
  /** In replays: an object that no state may hold; see shared-objects.ts. */
  readonly sharedObject?: object;
}

const MAX_MEMBERS = 7;
const FIELDS = ["generate", "invariants", "view", "seed", "runs", "seconds", "members", "faults", "upgradeFrom"];

/** @throws {TypeError | RangeError} that names the option */
export function checkSimulation(machine: Machine, options: SimulateOptions): Simulation {
  expectMachine("the first argument of simulate", machine);
  expectObject("the options object of simulate", options);
  expectKnownFields("the options object of simulate", options, FIELDS);
  const { faults = "all", invariants = {}, members, runs, seconds, seed, view } = options;
  const generate = checkGenerators(machine, options.generate);
  expectObject("invariants", invariants);
  for (const [name, invariant] of Object.entries(invariants))
    expectFunction(`the invariant "${name}"`, invariant ?? null);
  expectFunction("view", view);
  if (seed !== undefined) expectWhole("seed", seed, 0, Number.MAX_SAFE_INTEGER);
  if (runs !== undefined) expectWhole("runs", runs, 1, Number.MAX_SAFE_INTEGER);
  if (members !== undefined) expectWhole("members", members, 1, MAX_MEMBERS);
  if (seconds !== undefined && !(typeof seconds === "number" && seconds > 0)) {
    throw new RangeError(`seconds is ${kindOf(seconds)}: give a number above 0`);
  }
  const previous = checkPrevious(machine, options.upgradeFrom as Machine | undefined);
  return { machine, previous, generate, invariants, view, members, faults: parseFaults(faults) };
}

function checkGenerators({ commands, name, queries }: Machine, generate: object): Simulation["generate"] {
  expectObject("generate", generate);
  const known = [...Object.keys(commands), ...Object.keys(queries)];
  for (const [key, generator] of Object.entries(generate)) {
    if (!known.includes(key))
      throw new TypeError(`generate.${key} is no command or query of "${name}": there are ${known.join(", ")}`);
    if (typeof generator !== "function" && typeof generator?.generate !== "function") {
      throw new TypeError(
        `generate.${key} is ${kindOf(generator)}: give a function such as (random) => random.below(10), or an arbitrary`,
      );
    }
  }
  if (!Object.keys(commands).some((key) => Object.hasOwn(generate, key))) {
    throw new TypeError(`generate names no command: give the inputs of ${Object.keys(commands).join(" or ")}`);
  }
  return generate as Simulation["generate"];
}

function checkPrevious({ name, version }: Machine, previous: Machine | undefined): Machine | undefined {
  if (previous === undefined) return undefined;
  expectMachine("upgradeFrom", previous);
  if (previous.name === name && previous.version < version) return previous;
  throw new RangeError(
    `upgradeFrom is version ${previous.version} of "${previous.name}": give "${name}" in a version below ${version}`,
  );
}

function parseFaults(faults: string | readonly string[]): FaultMix<MachineFault> {
  const list = Array.isArray(faults) ? faults.join(",") || "none" : faults;
  if (typeof list !== "string")
    throw new TypeError(`faults is ${kindOf(list)}: give "all", "none", or names such as "power,partition"`);
  return parseFaultList(list, {
    faults: MACHINE_FAULTS,
    sets: { none: [], all: MACHINE_FAULTS },
    unknown: (name) => `there is no fault "${name}": choose among ${MACHINE_FAULTS.join(", ")}`,
  });
}
