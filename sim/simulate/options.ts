/** Checks the options of `simulate`. */

import { expectFunction, expectObject, expectWhole, kindOf } from "../../host/base/checks.js";
import { findUnpinnedCommand } from "../../host/machine/command-text.js";
import { expectKnownFields, expectMachine, type Machine } from "../../host/machine/machine.js";
import { checkKeySettings } from "../../host/replica/start/start.js";
import { type FaultMix, parseFaultList } from "../base/fault-list.js";
import { HOST_FAULTS, type HostFault } from "../host-world/kernel/fault-kinds.js";
import type { Example, GivenOptions, MachineStep, SimulateOptions, StepContext } from "./api.js";
import type { Call } from "./calls.js";
import { type Coverage, openGoals } from "./checks/coverage.js";
import { isSetting, SETTINGS, type Variation } from "./environment/environment.js";
import { handlersOf } from "./environment/invoke.js";
import { noteDroppedFields } from "./inputs/dropped-fields.js";
import { InitialValues } from "./inputs/initial-values.js";
import { keepingDefault } from "./inputs/parameters.js";
import { type Sources, sourcesOf } from "./inputs/sources.js";
import { checkMachineFile, type MachineFile } from "./solo/isolated/option.js";

/** The faults that destroy data that a quorum has acknowledged, which no machine survives. */
const BEYOND_MODEL: readonly HostFault[] = ["fsync-lie", "misdirect", "disaster"];

/** Faults left to the world of nodes, which knows what copies remain. To a machine, the repair is that of `bit-rot`. */
const NODES_ONLY: readonly HostFault[] = ["scattered-rot"];

/** A fault that `simulate` can inject. With `clock`, the time of day jumps, on one member or on all. */
export type MachineFault = HostFault | "clock";
export const MACHINE_FAULTS: readonly MachineFault[] = [
  ...HOST_FAULTS.filter((fault) => !BEYOND_MODEL.includes(fault) && !NODES_ONLY.includes(fault)),
  "clock",
];

export type Condition<Argument> = readonly [name: string, holds: (state: unknown, argument: Argument) => unknown];

/** A machine with options that have been checked. */
export interface Simulation extends Variation {
  readonly machine: Machine;
  readonly previous: Machine | undefined;
  readonly sources: Sources;
  /** The texts and numbers of the initial state, for inputs to reuse. Filled before the first run. */
  readonly initialValues: InitialValues;
  /** The commands and queries that have a source of inputs. */
  readonly generated: readonly Pick<Call, "kind" | "name">[];
  readonly invariants: readonly Condition<(MachineStep & StepContext) | undefined>[];
  readonly sometimes: readonly Condition<(MachineStep & StepContext) | undefined>[];
  readonly atEnd: readonly Condition<unknown>[];
  readonly examples: readonly Example[];
  readonly outside: SimulateOptions["outside"];
  readonly program: SimulateOptions["program"];
  /** The goals that no run has reached yet. Every run updates them. */
  readonly coverage: Coverage;
  readonly view: ((state: unknown) => unknown) | undefined;
  readonly members: number | undefined;
  readonly faults: FaultMix<MachineFault>;
  readonly keys: SimulateOptions["keys"];
  readonly machineFile: MachineFile | undefined;
  readonly harmlessReads: readonly string[];
  /** Set in fast solo runs, where SQLite keeps its database in memory. */
  readonly isTransient?: boolean;
  /** An object that members share, and that no state may hold. Set only in replays; see shared-objects.ts. */
  readonly sharedObject?: object;
}

export const MAX_MEMBERS = 7;
/** The options that describe a test, as opposed to its file, seed and budget. */
export const TEST_FIELDS = [
  "generate",
  "fromSchemas",
  "caller",
  "invariants",
  "sometimes",
  "examples",
  "outside",
  "program",
  "atEnd",
  "view",
  "members",
  "faults",
  "keys",
  "alike",
  "harmlessReads",
  "upgradeFrom",
  "bundle",
];

/** Checks the arguments of `simulate`. Throws a TypeError or RangeError that names a bad option. */
export function checkSimulation(machine: Machine, options: GivenOptions): Simulation {
  expectMachine("the first argument of simulate", machine);
  expectObject("the options object of simulate", options);
  expectKnownFields("the options object of simulate", options, [
    ...TEST_FIELDS,
    "machineFile",
    "seed",
    "runs",
    "seconds",
  ]);
  const { alike = [], examples = [], faults = "all", members, outside, program, runs, seconds, seed, view } = options;
  for (const [name, value] of Object.entries({ outside, program, view })) expectFunction(name, value);
  if (!Array.isArray(examples)) throw new TypeError(`examples is ${kindOf(examples)}: give an array`);
  if (!Array.isArray(alike) || !alike.every(isSetting))
    throw new TypeError(`alike is ${kindOf(alike)}: give an array with some of ${SETTINGS.join(", ")}`);
  if (seed !== undefined) expectWhole("seed", seed, 0, Number.MAX_SAFE_INTEGER);
  if (runs !== undefined) expectWhole("runs", runs, 1, Number.MAX_SAFE_INTEGER);
  if (members !== undefined) expectWhole("members", members, 1, MAX_MEMBERS);
  if (seconds !== undefined && !(typeof seconds === "number" && seconds > 0)) {
    throw new RangeError(`seconds is ${kindOf(seconds)}: give a number above 0`);
  }
  checkKeySettings(options.keys);
  // A typed .wasm file carries the machine that it replaces.
  const carried = machine.previous?.generate === undefined ? undefined : machine.previous;
  const previous = checkPrevious(machine, (options.upgradeFrom as Machine | undefined) ?? carried);
  const sources = sourcesOf(machine, options);
  const generated = [...sources.calls.keys()].flatMap((name) =>
    (["command", "query"] as const)
      .filter((kind) => Object.hasOwn(handlersOf(machine, kind), name))
      .map((kind) => ({ kind, name })),
  );
  // A program without invariants may test only what a leader does outside the state.
  const goals = openGoals(Object.keys(options.sometimes ?? {}), sources, machine, !!program && !options.invariants);
  const coverage = { ...goals, startRefusal: options.bundle === undefined ? findUnpinnedCommand(machine) : undefined };
  if (previous !== undefined) noteDroppedFields(coverage, machine, previous);
  return {
    machine,
    previous,
    sources,
    initialValues: new InitialValues(),
    generated,
    invariants: listConditions("invariants", options.invariants).map(([name, holds]) => [
      name,
      keepingDefault(holds, "step"),
    ]),
    sometimes: listConditions("sometimes", options.sometimes),
    atEnd: listConditions("atEnd", options.atEnd),
    examples,
    outside,
    program,
    coverage,
    view,
    members,
    faults: parseFaults(faults),
    keys: options.keys,
    alike,
    machineFile: checkMachineFile(options.bundle ?? options.machineFile, options.bundle !== undefined),
    harmlessReads: checkHarmlessReads(options.harmlessReads),
  };
}

function checkHarmlessReads(reads: readonly string[] = []): readonly string[] {
  const advice = `give the names that a warning prints, such as ["Date.now() in startTime"]`;
  if (!Array.isArray(reads)) throw new TypeError(`harmlessReads is ${kindOf(reads)}: ${advice}`);
  for (const [at, name] of reads.entries())
    if (typeof name !== "string" || !name.includes(" in "))
      throw new TypeError(`harmlessReads[${at}] is ${kindOf(name)}: ${advice}`);
  return reads;
}

function listConditions<Holds>(option: string, conditions: Readonly<Record<string, Holds>> = {}): [string, Holds][] {
  expectObject(option, conditions);
  for (const [name, holds] of Object.entries(conditions)) expectFunction(`"${name}" of ${option}`, holds ?? null);
  return Object.entries(conditions);
}

function checkPrevious({ name, version }: Machine, previous: Machine | undefined): Machine | undefined {
  if (previous === undefined) return undefined;
  expectMachine("upgradeFrom", previous);
  if (previous.name === name && previous.version <= version) return previous;
  throw new RangeError(
    `upgradeFrom is version ${previous.version} of "${previous.name}": give "${name}" in a version up to ${version}`,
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
