/** The initial state of a simulated node. */

import type { Capacity } from "../../../host/core/plan.js";
import { EMPTY_LOG } from "../../base/log-tree.js";
import type { SimNode } from "../sim-node.js";

/** The initial state of one node; empty by default. */
export interface NodeSetup {
  /** The durable term. In a scenario, the default is the highest term in the node's log. */
  readonly term?: number;
  /** The node that got this node's vote in that term; by default none (0). */
  readonly vote?: number;
  /** The durable log, as whole entries in wire form. */
  readonly entries?: Uint8Array;
  /** Differences from the world's capacity. */
  readonly capacity?: Partial<Capacity>;
  /** Whether every storage effect is durable when it returns. */
  readonly synchronous?: boolean;
  /** Whether the node is a witness, which stores terms and no payloads. */
  readonly isWitness?: boolean;
  /** Whether the node starts without a configuration, and is to be added. */
  readonly isStranger?: boolean;
}

/** Writes to a disk what its node starts with. */
export function prepareDisk(node: SimNode, setup: NodeSetup): void {
  const { disk, context } = node;
  node.synchronous = setup.synchronous ?? false;
  node.isWitness = setup.isWitness ?? false;
  if (setup.term !== undefined || setup.vote !== undefined) disk.hardState(setup.term ?? 0, setup.vote ?? 0);
  if (setup.entries !== undefined && setup.entries.length > 0) {
    const bytes = setup.entries.slice();
    const memory = { bytes, words: new Int32Array(bytes.buffer) };
    const ids: number[] = [];
    for (let offset = 0; offset < bytes.length; ) {
      const id = context.tree.add(ids.at(-1) ?? EMPTY_LOG, memory, offset);
      ids.push(id);
      offset += context.tree.bytesOf(id);
    }
    disk.append(Int32Array.from(ids), ids.length);
  }
  while (disk.pending.length > 0) disk.completeOne();
}
