/** The plan of a run: the cluster, and what clients and operators do at which time. It follows from the seed. */

import type { Capacity } from "../../../host/core/plan.js";
import { encodeData } from "../../../host/machine/codec.js";
import { Random } from "../../base/random.js";
import type { Injection } from "../../host-world/kernel/script.js";
import type { ReplicaWorldSettings } from "../../host-world/replicas/context.js";
import { HOST_CAPACITY } from "../../host-world/settings.js";
import type { Call } from "../calls.js";
import { EPOCH } from "../environment/environment.js";
import { Inputs } from "../inputs/inputs.js";
import type { Simulation } from "../options.js";
import { AIMED_FAULTS, type Aim, aimOf, drawFaultMix, focusOf, needsLongWrites } from "./focus.js";

/** A planned call of a client to a member. */
export interface ClientCall extends Call {
  /** When the client calls, in ms of virtual time. */
  readonly at: number;
  /** The member to call, as a position among those that are up. It wraps around. */
  readonly member: number;
}

/** A fault that strikes where a program waits. At a random time, it would rarely fall between an effect and its record. */
export interface AimedFault {
  readonly kind: "aimed";
  /** The virtual time from which the fault is armed, in ms. */
  readonly at: number;
  /** The kind of fault. "delay" leaves the outcome of a command unknown. */
  readonly fault: Aim;
  /** The number of chances to strike that the fault lets pass first. */
  readonly skip: number;
  /** The length of the pause, if the fault is one. */
  readonly ms: number;
  /** The extra ms that pass for clocks and programs during the pause, so that a lease expires. */
  readonly skippedMs: number;
  readonly needsLeader: boolean;
}

export type Step =
  | ClientCall
  | AimedFault
  /** The time of day jumps by `ms` on a member, or on all if `member` is 0. */
  | { readonly kind: "clock"; readonly at: number; readonly member: number; readonly ms: number }
  /** The next member restarts with the new version. */
  | { readonly kind: "upgrade"; readonly at: number };

export interface Plan {
  readonly settings: ReplicaWorldSettings;
  /** When faults stop, in ms. */
  readonly duration: number;
  /** Bytes that each command carries besides its input. They make the log's writes long enough to tear. */
  readonly padding: number;
  /** The ms that programs and timers get at the end, one after the other, as long as a condition of `atEnd` does not hold. */
  readonly overtimes: readonly number[];
  /** The calls, clock jumps and upgrades, in the order of their times. */
  readonly steps: readonly Step[];
  /** The faults to inject; undefined if the world draws them. */
  readonly injections?: readonly Injection[];
}

/** The time of the first call, in ms. By then a cluster without faults has a leader. */
export const FIRST_CALL = 500;

/** The cluster sizes that a run picks from. A size is as likely as it is frequent in this list. */
const MEMBERS = [3, 3, 3, 3, 5];
const DURATIONS = [2000, 3000, 5000];
const CALLS = [30, 100, 100, 400];
/** The numbers of calls that a run with a program picks from. They are low, as it may have to work off each call. */
const CALLS_WITH_PROGRAM = [30, 100];
/** The choices for the number of calls that clients make at the same moment. */
const BURSTS = [1, 4, 12];
const CHAOS_INTERVALS = [200, 500, 1000];
const PADDINGS = [0, 0, 0, 600];
const SNAPSHOT_ENTRIES = [0, 5, 20, 50];
const KEPT_ENTRIES = [0, 0, 10];
const WEIGHTS = [1, 1, 1, 3, 10];
/** The lengths of clock jumps, in ms: from a second to a month, so that the machine's own deadlines pass. */
const CLOCK_JUMPS = [1e3, 1e4, 6e4, 6e5, 36e5, 864e5, 2592e6];
const MAX_CLOCK_JUMPS = 8;
/** The interval between faults in a run that focuses on one kind: the shortest of all runs. */
const FOCUSED_CHAOS_INTERVAL = 200;
const LONG_PADDING = 2000;
/** The bytes of a message besides an input and its padding. */
const ENVELOPE_BYTES = 1024;
/** The bytes that are reserved for an input that is not known before the run. */
const OPEN_INPUT_BYTES = 12_000;
const MAX_AIMED_FAULTS = 10;
/** The lengths of aimed pauses, in ms: long enough for the others to elect a leader, and for that leader to act. */
const PAUSES = [600, 800, 1000, 2500];
export const OVERTIMES = [500, 1000, 2000, 4000, 8000, 16_000, 32_000, 64_000, 128_000];

/** When a step or a fault happens, in ms. */
export function msOf(part: Step | Injection): number {
  return "kind" in part ? part.at : part.at / 1000;
}

export function seedOfCall(seed: number, id: number): number {
  return new Random(new Random(seed).next() + id * 2 ** 32).next();
}

export function isCall(step: Step): step is ClientCall {
  return step.kind === "command" || step.kind === "query";
}

export function drawPlan(simulation: Simulation, seed: number): Plan {
  const random = new Random(new Random(seed).next());
  const members = simulation.members ?? random.pick(MEMBERS);
  const duration = random.pick(DURATIONS);
  const moment = () => random.between(FIRST_CALL, duration - 1);
  const calls = drawCalls(simulation, seed, random, moment);
  const jumps = simulation.faults.has("clock") ? random.below(MAX_CLOCK_JUMPS + 1) : 0;
  const steps: Step[] = [
    ...calls,
    ...Array.from({ length: jumps }, () => {
      const member = random.oneIn(2) ? 0 : random.between(1, members);
      return {
        kind: "clock",
        at: moment(),
        member,
        ms: random.pick(CLOCK_JUMPS) * (random.oneIn(5) ? -1 : 1),
      } as const;
    }),
    ...Array.from({ length: simulation.previous === undefined ? 0 : members }, () => {
      return { kind: "upgrade", at: random.between(FIRST_CALL, Math.floor((duration * 2) / 3)) } as const;
    }),
  ];
  const focus = focusOf(seed);
  const faults = new Map(drawFaultMix(simulation.faults, focus, random));
  // The plan has the jumps of the clocks.
  faults.delete("clock");
  const aim = aimOf(seed);
  if (simulation.program !== undefined && aim !== undefined) faults.clear();
  const padding = needsLongWrites(focus) ? LONG_PADDING : random.pick(PADDINGS);
  const settings = {
    seed,
    members,
    faults,
    chaos: focus === undefined ? random.pick(CHAOS_INTERVALS) : FOCUSED_CHAOS_INTERVAL,
    snapshotEntries: simulation.faults.has("snapshot") ? random.pick(SNAPSHOT_ENTRIES) : 0,
    capacity: { ...capacityFor(simulation, calls, padding), keepEntries: random.pick(KEPT_ENTRIES) },
  };
  steps.push(...drawAimedFaults(simulation, aim, random, moment));
  return { settings, duration, padding, overtimes: OVERTIMES, steps: steps.sort((one, other) => one.at - other.at) };
}

function drawAimedFaults(
  { faults, program }: Simulation,
  aim: Aim | undefined,
  random: Random,
  moment: () => number,
): AimedFault[] {
  const allowed = AIMED_FAULTS.filter((fault) => faults.has(fault));
  if (program === undefined || allowed.length === 0) return [];
  const kinds = aim !== undefined && faults.has(aim) ? [aim] : allowed;
  return Array.from({ length: random.between(aim === undefined ? 1 : MAX_AIMED_FAULTS / 2, MAX_AIMED_FAULTS) }, () => ({
    kind: "aimed",
    // A program may do all its work at its start.
    at: random.oneIn(4) ? 0 : moment(),
    fault: random.pick(kinds),
    skip: random.below(6),
    ms: random.pick(PAUSES),
    skippedMs: faults.has("clock") && random.oneIn(2) ? random.pick(CLOCK_JUMPS) : 0,
    needsLeader: !random.oneIn(4),
  }));
}

function drawCalls(simulation: Simulation, seed: number, random: Random, moment: () => number): ClientCall[] {
  const choices = simulation.generated.flatMap((call) =>
    Array<typeof call>(random.pick(WEIGHTS) * (call.kind === "command" ? 2 : 1)).fill(call),
  );
  if (choices.length === 0) return [];
  const burst = random.pick(BURSTS);
  const times: number[] = [];
  for (const count = random.pick(simulation.program === undefined ? CALLS : CALLS_WITH_PROGRAM); times.length < count; )
    times.push(...Array<number>(random.between(1, burst)).fill(moment()));
  // Inputs are drawn in the order of their calls, for generators that count.
  times.sort((one, other) => one - other);
  const inputs = new Inputs(simulation);
  return times.map((at, id) => {
    const { kind, name } = random.pick(choices);
    const member = random.below(MEMBERS.length * 3);
    return { kind, at, id, member, name, seed: seedOfCall(seed, id), ...inputs.plan(name, random, EPOCH + at) };
  });
}

/** A run's capacity: small, so that windows fill and snapshots travel in chunks, but enough for every input. */
function capacityFor({ machine, program }: Simulation, calls: readonly Call[], padding: number): Capacity {
  const isOpen = program !== undefined || machine.inputs !== undefined || calls.some(({ recipe }) => recipe?.isOpen);
  const longest =
    padding + Math.max(isOpen ? OPEN_INPUT_BYTES : 0, ...calls.map(({ input }) => encodeData(input).length));
  return capacityOf(longest + ENVELOPE_BYTES);
}

export function capacityOf(messageBytes: number): Capacity {
  const scale = 2 ** Math.max(0, Math.ceil(Math.log2(messageBytes / HOST_CAPACITY.maxMessage)));
  const { inflightBytes, maxMessage, uncommittedBytes, windowBytes } = HOST_CAPACITY;
  return {
    ...HOST_CAPACITY,
    maxMessage: maxMessage * scale,
    windowBytes: windowBytes * scale,
    inflightBytes: inflightBytes * scale,
    uncommittedBytes: uncommittedBytes * scale,
  };
}
