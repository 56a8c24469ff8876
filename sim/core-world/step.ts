/**
 * The steps of a trace: every action of a world, and the few other things that a driver does, with everything needed to
 * repeat them. A message is identified by its link, its kind and the number of messages on the link before it. So a
 * trace keeps its meaning when earlier steps are removed.
 */

import * as v from "#included/valibot";

const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const node = v.pipe(whole, v.minValue(1));
const base64 = v.pipe(v.string(), v.base64());

/** The fields by which a step identifies a message in flight. */
const message = {
  from: node,
  to: node,
  // A MessageKind.
  kind: whole,
  // The number of messages on the link up to and including this one.
  nth: node,
  // Its position among messages of its kind on the link, used if there is no such `nth`.
  at: whole,
} as const;

/** The faults of a link; see Hindrance. */
const hindrance = {
  losses: whole,
  kinds: whole,
  room: whole,
  losesOldest: v.boolean(),
  otherVersion: v.boolean(),
} as const;

/** A client's request. */
const request = { client: whole, key: whole } as const;

const schemas = [
  v.object({ do: v.literal("DELIVER"), ...message }),
  v.object({ do: v.literal("DROP"), ...message }),
  v.object({ do: v.literal("DUPLICATE"), ...message }),
  v.object({ do: v.literal("HOLD_UP"), ...message }),
  /** A message that was held up is sent on; its position is that among those of its link and kind. */
  v.object({ do: v.literal("LET_GO"), ...message }),
  /** A message is delivered damaged; see damage.ts. */
  v.object({ do: v.literal("CORRUPT"), ...message, way: whole, draw: whole }),
  v.object({ do: v.literal("HINDER"), from: node, to: node, ...hindrance }),
  v.object({ do: v.literal("RELIEVE"), from: node, to: node }),
  /** A node's clock changes its rate, in its ms per second of true time. */
  v.object({ do: v.literal("RATE"), node, rate: v.pipe(whole, v.minValue(1000)) }),
  /** A node is lost together with its disk. */
  v.object({ do: v.literal("LOSE_DISK"), node }),
  v.object({ do: v.literal("TIMER"), node, timer: whole }),
  /** Time passes on a node's clock, or on all clocks if `node` is 0. */
  v.object({ do: v.literal("ADVANCE"), node: whole, ms: whole }),
  v.object({ do: v.literal("PROPOSE"), node, ...request, write: v.boolean(), length: whole }),
  // The actions of clients with sessions.
  v.object({ do: v.literal("REGISTER"), node, client: whole }),
  v.object({ do: v.literal("BEGIN"), node, ...request, write: v.boolean() }),
  v.object({ do: v.literal("RETRY"), node, client: whole, sequence: whole }),
  v.object({ do: v.literal("KEEP_ALIVE"), node, client: whole }),
  v.object({ do: v.literal("CLOSE"), node, client: whole }),
  /** The request that the client sent to a node this many requests ago arrives again. */
  v.object({ do: v.literal("ECHO"), node, client: whole, back: whole }),
  /** A proposal of no client. */
  v.object({ do: v.literal("COMMAND"), node, payload: base64 }),
  /** A message that nobody sent. */
  v.object({ do: v.literal("INJECT"), message: base64 }),
  v.object({ do: v.literal("FLUSH"), node }),
  v.object({ do: v.literal("DURABLE"), node, count: whole }),
  v.object({ do: v.literal("REPORT"), node, index: whole, term: whole }),
  v.object({ do: v.literal("CRASH"), node, keep: whole, torn: whole }),
  /** A crash that comes after so many more effects. */
  v.object({ do: v.literal("BOUNDARY"), node, effects: whole, keep: whole, torn: whole }),
  v.object({ do: v.literal("RESTART"), node }),
  v.object({ do: v.literal("FAIL"), node, effect: whole, kept: v.boolean() }),
  v.object({ do: v.literal("UNREACHABLE"), node, peer: node }),
  v.object({ do: v.literal("BLOCK"), from: node, to: node }),
  v.object({ do: v.literal("UNBLOCK"), from: node, to: node }),
  /** A read outside the log; without a client if none is named. */
  v.object({ do: v.literal("READ"), node, kind: whole, client: v.optional(whole), key: v.optional(whole) }),
  v.object({ do: v.literal("RECONFIGURE"), node, configuration: base64 }),
  v.object({ do: v.literal("TRANSFER"), node, target: whole }),
  v.object({ do: v.literal("END_TERM"), node }),
  v.object({ do: v.literal("SNAPSHOT"), node }),
  v.object({ do: v.literal("TELL"), node }),
  v.object({ do: v.literal("INSTALL"), node }),
  v.object({ do: v.literal("LOSE"), node }),
  // Steps that do not count as actions, because nothing happens at once.
  v.object({ do: v.literal("GIVE_UP"), client: whole }),
  v.object({ do: v.literal("ABANDON"), client: whole, sequence: whole }),
  v.object({ do: v.literal("DEFER_READS"), node, on: v.boolean() }),
  v.object({ do: v.literal("REFUSE_CHUNKS"), node, on: v.boolean() }),
] as const;

/** The schema of a trace's step. */
export const stepSchema = v.variant("do", [...schemas]);

/** One step of a trace. */
export type Step = v.InferOutput<typeof stepSchema>;
export type StepName = Step["do"];

/** A step together with whether a flush follows it. */
export interface TraceStep {
  readonly step: Step;
  /** Whether the step is taken without a flush after it. */
  readonly hold: boolean;
}

/** Called with every step of a world before it is done. */
export type Tap = (step: Step, hold: boolean) => void;
