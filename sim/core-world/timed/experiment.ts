/** The common base of the timed experiments: opening a world, and drawing from a seed. */

import { StatusCode } from "../../../host/core/abi.js";
import type { Capacity } from "../../../host/core/plan.js";
import type { Random } from "../../base/random.js";
import type { SimMachine } from "../machine.js";
import type { NodeSetup } from "../node/setup.js";
import type { SimNode } from "../sim-node.js";
import type { Timeline } from "./timeline.js";

export const KIB = 1024;

/** The differences between an experiment's world and the default one. */
export interface Setup {
  readonly nodes: number | readonly NodeSetup[];
  readonly capacity?: Partial<Capacity>;
  /** The size of every state machine's snapshot; 0 by default. */
  readonly stateBytes?: number;
}

export interface ExperimentContext {
  readonly random: Random;
  /** The election timeout, in ms. */
  readonly timeout: number;
  /** Creates the world; once per run. */
  open(setup: Setup): Timeline;
  /** Adds a line to the run's report. */
  note(line: string): void;
  /** Says that the run has met a documented limit, which a campaign counts. */
  meet(limit: string): void;
}

/** Runs to its end, or reports a broken rule through its world. */
export type Experiment = (context: ExperimentContext) => void;

export function pick<T>(random: Random, values: readonly T[]): T {
  return values[random.below(values.length)] as T;
}

/** Proposes up to `count` commands of `bytes` each, until the node refuses one. */
export function propose({ world }: Timeline, node: SimNode, bytes: number, count = 1): void {
  const command = COMMAND.subarray(0, bytes);
  for (let i = 0; i < count; i++) if (world.propose(node, command) !== StatusCode.OK) return;
}

const COMMAND = new Uint8Array(64 * KIB).fill(0x5a);

/** A state machine that ignores its commands: only the size of its snapshot matters. */
export class OpaqueMachine implements SimMachine {
  constructor(readonly bytes: number) {}

  apply(): void {}
  save(): Uint8Array {
    return new Uint8Array(this.bytes);
  }
  load(): void {}
}
