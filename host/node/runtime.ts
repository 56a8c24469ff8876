/**
 * The runtime of a node, which its process provides besides the traits: later ticks, alarms and randomness. A simulation
 * provides its own, and then nothing that a node does depends on the machine.
 */

import { runAfter, runInNextTick } from "../base/next-tick.js";
import { TIME_SLICER, type TimeSlicer } from "../base/time-slicer.js";

export interface Runtime {
  /** Runs a task in a later tick, never at once. Tasks run in the order in which they were given. */
  nextTurn(task: () => void): void;
  /**
   * Runs a task once, after `ms` ms.
   * @returns a function that cancels it
   */
  after(ms: number, task: () => void): () => void;
  /** Draws a number from [0, 1). */
  random(): number;
  /** For work that takes several ticks. Without it, each tick does one piece of it. */
  readonly turns?: TimeSlicer;
}

/** The event loop of this process. */
export const EVENT_LOOP: Runtime = {
  nextTurn: runInNextTick,
  after: runAfter,
  random: Math.random,
  turns: TIME_SLICER,
};
