/** The contexts of a simulated node: its view of the world, and its parts' view of the node. */

import type { Plan } from "../../host/core/plan.js";
import type { Digest } from "../base/digest.js";
import type { LogTree } from "../base/log-tree.js";
import type { Random } from "../base/random.js";
import type { Report } from "../base/violation.js";
import type { Rules } from "../checkers/invariants.js";
import type { CoreUnderTest, NodeUnderTest } from "../engines/core-under-test.js";
import type { SimMachine } from "./machine.js";
import type { Network } from "./network.js";
import type { NodeCounts } from "./node/counts.js";
import type { Disk } from "./node/disk.js";

/** A node, as seen by its parts and by the world's rules. */
export interface SimulatedNode {
  readonly id: number;
  readonly plan: Plan;
  /** The bootstrap configuration, empty for a node that is to be added. */
  readonly bootstrap: Uint8Array;
  readonly machine: SimMachine;
  readonly context: NodeContext;
  readonly disk: Disk;
  readonly counts: NodeCounts;
  /** The running core; throws while the node is down. */
  readonly core: NodeUnderTest;
  readonly leads: boolean;
  /** This node's clock, in ms. */
  readonly clock: number;
  /** When each timer fires, by this node's clock. */
  readonly deadlines: number[];
  /** Whether every storage effect is durable when it returns. */
  readonly synchronous: boolean;
  /** Whether reads of the disk answer "later". */
  readonly readsDeferred: boolean;
  /** Whether the node is a witness, which stores terms and no payloads. */
  readonly isWitness: boolean;
  /** Term and role at the last check. */
  readonly seenTerm: number;
  readonly seenRole: number;
}

/** The context that all nodes of a world share. */
export interface NodeContext {
  readonly core: CoreUnderTest;
  readonly tree: LogTree;
  readonly network: Network;
  readonly rules: Rules;
  readonly random: Random;
  readonly digest: Digest;
  readonly report: Report;
  /** Whether to check the core's invariants after each call. */
  readonly askInvariants: boolean;
  node(id: number): SimulatedNode;
  /** Checks a node whose state will not change until its next input. */
  settled(node: SimulatedNode): void;
  /** Checks and crashes a node that has reached the effect after which it dies. */
  died(node: SimulatedNode): void;
  /** Takes an event that the node reported to its observer. */
  event(node: SimulatedNode, kind: number, first: number, second: number): void;
  /** The configuration at an entry of the tree, in wire form. */
  configurationBytes(id: number): Uint8Array;
  /** The highest committed index. */
  readonly committed: number;
  /** Whether clocks stay within the bound that leases rely on. */
  readonly leasesHold: boolean;
}
