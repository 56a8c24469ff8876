/** The plan of a run: the cluster, and what clients and operators do at which time. It follows from the seed. */

import type { Capacity } from "../../../host/core/plan.js";
import { encodeData } from "../../../host/machine/codec.js";
import { Random } from "../../base/random.js";
import type { Injection } from "../../host-world/kernel/script.js";
import type { ReplicaWorldSettings } from "../../host-world/replicas/context.js";
import { HOST_CAPACITY } from "../../host-world/settings.js";
import { drawInput } from "../inputs.js";
import type { Simulation } from "../options.js";
import { interceptOutsideReads } from "../outside-reads.js";
import { drawFaultMix, focusOf, needsLongWrites } from "./focus.js";

/** A client calls a member. */
export interface Call {
  readonly kind: "command" | "query";
  /** In ms of virtual time. */
  readonly at: number;
  /** Unique in a run. It also seeds `context.random()`, so that the call draws the same numbers when others are removed. */
  readonly id: number;
  /** A position among the members that are up, which wraps around. */
  readonly member: number;
  readonly name: string;
  readonly input: unknown;
}

export type Step =
  | Call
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
  /** By time. */
  readonly steps: readonly Step[];
  /** The faults to inject; undefined if the world draws them. */
  readonly injections?: readonly Injection[];
}

/** By then a cluster without faults has a leader, in ms. */
export const FIRST_CALL = 500;

/** The choices of a run, each as likely as it is frequent here. */
const MEMBERS = [3, 3, 3, 3, 5];
const DURATIONS = [2000, 3000, 5000];
const CALLS = [30, 100, 100, 400];
/** Calls that clients make at the same moment. */
const BURSTS = [1, 4, 12];
const CHAOS_INTERVALS = [200, 500, 1000];
const PADDINGS = [0, 0, 0, 600];
const SNAPSHOT_ENTRIES = [0, 5, 20, 50];
const KEPT_ENTRIES = [0, 0, 10];
const WEIGHTS = [1, 1, 1, 3, 10];
/** From a second to a month, so that the machine's own deadlines pass. */
const CLOCK_JUMPS = [1e3, 1e4, 6e4, 6e5, 36e5, 864e5, 2592e6];
const MAX_CLOCK_JUMPS = 8;
/** A run with a focus has the most frequent chaos. If it needs long writes, every other one crosses the end of a page. */
const FOCUSED_CHAOS_INTERVAL = 200;
const LONG_PADDING = 2000;
/** The bytes of a message besides an input and its padding. */
const ENVELOPE_BYTES = 1024;

export function isCall(step: Step): step is Call {
  return step.kind === "command" || step.kind === "query";
}

export function drawPlan(simulation: Simulation, seed: number): Plan {
  const random = new Random(new Random(seed).next());
  const members = simulation.members ?? random.pick(MEMBERS);
  const duration = random.pick(DURATIONS);
  const moment = () => random.between(FIRST_CALL, duration - 1);
  const calls = drawCalls(simulation, random, moment);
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
  const padding = needsLongWrites(focus) ? LONG_PADDING : random.pick(PADDINGS);
  const settings = {
    seed,
    members,
    faults,
    chaos: focus === undefined ? random.pick(CHAOS_INTERVALS) : FOCUSED_CHAOS_INTERVAL,
    snapshotEntries: simulation.faults.has("snapshot") ? random.pick(SNAPSHOT_ENTRIES) : 0,
    capacity: { ...capacityFor(calls, padding), keepEntries: random.pick(KEPT_ENTRIES) },
  };
  return { settings, duration, padding, steps: steps.sort((one, other) => one.at - other.at) };
}

function drawCalls({ generate, machine }: Simulation, random: Random, moment: () => number): Call[] {
  const choices = Object.entries(generate).flatMap(([name, generator]) => {
    const kinds = (["command", "query"] as const).filter((kind) =>
      Object.hasOwn(kind === "command" ? machine.commands : machine.queries, name),
    );
    return kinds.flatMap((kind) =>
      Array.from({ length: random.pick(WEIGHTS) * (kind === "command" ? 2 : 1) }, () => ({ kind, name, generator })),
    );
  });
  const burst = random.pick(BURSTS);
  const times: number[] = [];
  for (const count = random.pick(CALLS); times.length < count; )
    times.push(...Array<number>(random.between(1, burst)).fill(moment()));
  // Inputs are drawn in the order of their calls, for generators that count.
  times.sort((one, other) => one - other);
  const stopIntercepting = interceptOutsideReads();
  try {
    return times.map((at, id) => {
      const { generator, kind, name } = random.pick(choices);
      const member = random.below(MEMBERS.length * 3);
      return { kind, at, id, member, name, input: drawInput(name, generator, random) };
    });
  } finally {
    stopIntercepting();
  }
}

/** Small limits, so that windows fill and snapshots travel in chunks, but large enough for every input. */
function capacityFor(calls: readonly Call[], padding: number): Capacity {
  const longest = padding + Math.max(...calls.map(({ input }) => encodeData(input).length));
  const scale = 2 ** Math.max(0, Math.ceil(Math.log2((longest + ENVELOPE_BYTES) / HOST_CAPACITY.maxMessage)));
  const { inflightBytes, maxMessage, uncommittedBytes, windowBytes } = HOST_CAPACITY;
  return {
    ...HOST_CAPACITY,
    maxMessage: maxMessage * scale,
    windowBytes: windowBytes * scale,
    inflightBytes: inflightBytes * scale,
    uncommittedBytes: uncommittedBytes * scale,
  };
}
