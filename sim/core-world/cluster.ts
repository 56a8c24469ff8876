/**
 * The nodes of a world, and their shared parts: the network, the tree of all logs, the rules, the random generator, and
 * the digest of everything that happens. Nothing happens here by itself; the possible actions are in world.ts. Each
 * node is checked after each input and each flush.
 */

import { EntryKind, EventKind } from "../../host/core/abi.js";
import { type Capacity, MICRO_CAPACITY } from "../../host/core/plan.js";
import { Digest } from "../base/digest.js";
import { EMPTY_LOG, LogTree } from "../base/log-tree.js";
import { voterSets } from "../base/messages.js";
import { Random } from "../base/random.js";
import { InvariantViolation, type Report } from "../base/violation.js";
import { Rules } from "../checkers/invariants.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { type Action, ActionLog } from "./action.js";
import type { NodeContext } from "./context.js";
import { RecordingMachine, type SimMachine } from "./machine.js";
import { Network } from "./network.js";
import { NodeChecker } from "./node/checker.js";
import type { Disk } from "./node/disk.js";
import { type NodeSetup, prepareDisk } from "./node/setup.js";
import { OperationCounts } from "./operation-counts.js";
import { SimNode } from "./sim-node.js";

export interface WorldOptions {
  readonly core: CoreUnderTest;
  /** The initial state of each node. Their ids are 1, 2, and so on. */
  readonly nodes: readonly NodeSetup[];
  /** The bootstrap configuration in wire form. */
  readonly configuration: Uint8Array;
  /** Capacity of every node. */
  readonly capacity?: Capacity;
  /** The seed for the jitter of timers, and for reports; null if a test decides everything. */
  readonly seed?: number | null;
  readonly cluster?: bigint;
  /** Whether to check the core's own invariants after each call; true by default. */
  readonly askInvariants?: boolean;
  /** Makes the state machine of a node; by default one that records. */
  readonly machine?: (id: number) => SimMachine;
  /** Called with what a node's core reports to its observer. */
  readonly onEvent?: (node: SimNode, kind: number, first: number, second: number) => void;
  /** Makes the error that is thrown for a broken rule; by default it is the violation itself. */
  readonly explain?: (violation: InvariantViolation) => Error;
}

/** The word that marks a crash between two effects in the digest. */
const DIED = 0x50;

/** The default id of the cluster. */
export const DEFAULT_CLUSTER = 0x4d52n;

/** A simulated cluster of started nodes, whose ids are 1, 2, and so on. */
export class Cluster implements NodeContext {
  readonly core: CoreUnderTest;
  readonly tree: LogTree;
  readonly network: Network;
  readonly rules: Rules;
  readonly random: Random;
  readonly digest = new Digest();
  /** Whether to check the core's own invariants after each call. */
  askInvariants: boolean;
  readonly nodes: readonly SimNode[];
  /** Whether a flush follows every input. A driver that flushes by itself disables it. */
  autoFlush = true;
  /** Whether clocks stay within the bound that leases rely on; if not, reads by lease are not checked. */
  leasesHold = true;
  /** The counts of leaders' membership operations. */
  readonly operations = new OperationCounts();
  /** Called after every crash. */
  onCrash: ((node: SimNode) => void) | null = null;
  /** Lets a run go on after one of the {@link rules} is broken, so that the later harm shows. */
  tolerates: ((rule: string, detail: string) => boolean) | null = null;
  /** How often each event was reported. */
  readonly events = new Float64Array(EventKind.COUNT);

  readonly #actions = new ActionLog();
  readonly #seed: number | null;
  readonly #onEvent: WorldOptions["onEvent"];
  readonly #explain: WorldOptions["explain"];
  readonly #byId: SimNode[] = [];
  readonly #bootstrap: Uint8Array;
  readonly #checker: NodeChecker;

  constructor(options: WorldOptions) {
    const { seed = null, cluster = DEFAULT_CLUSTER, capacity = MICRO_CAPACITY } = options;
    this.core = options.core;
    this.askInvariants = options.askInvariants ?? true;
    this.tree = new LogTree(this.report);
    this.network = new Network(options.nodes.length);
    const report = (rule: string, detail: string) => this.tolerates?.(rule, detail) || this.report(rule, detail);
    this.rules = new Rules(report as Report, this.tree, EntryKind.NORMAL);
    this.random = new Random(seed ?? 0);
    this.#seed = seed;
    this.#onEvent = options.onEvent;
    this.#explain = options.explain;
    this.#bootstrap = options.configuration;
    const disks: Disk[] = [];
    const isPartial = voterSets(options.configuration).some((set) => set.some((id) => id > options.nodes.length));
    this.#checker = new NodeChecker(this, this.operations, disks, isPartial);
    const makeMachine = options.machine ?? (() => new RecordingMachine());
    this.nodes = options.nodes.map((setup, i) => {
      const id = i + 1;
      const plan = { ...capacity, ...setup.capacity, cluster, group: 0, id };
      const bootstrap = setup.isStranger === true ? new Uint8Array() : options.configuration;
      const node = new SimNode(id, plan, bootstrap, makeMachine(id), this);
      // If leases depend on clocks, their rates differ by no more than the bound.
      if (plan.leaseDrift > 0 && seed !== null) node.rate = this.#drawRate(plan.leaseDrift);
      this.#byId[id] = node;
      disks[id] = node.disk;
      prepareDisk(node, setup);
      return node;
    });
    for (const node of this.nodes) {
      node.start();
      node.flush();
    }
  }

  /** Reports a broken rule, with the latest actions. */
  readonly report: Report = (rule, detail) => {
    const actions = this.#actions.describe();
    const violation = new InvariantViolation(rule, detail, { seed: this.#seed, step: this.#actions.count, actions });
    throw this.#explain?.(violation) ?? violation;
  };

  /** Number of actions taken. */
  get steps(): number {
    return this.#actions.count;
  }
  /** Number of elections won. */
  get elections(): number {
    return this.#checker.elections;
  }
  /** The highest committed index. */
  get committed(): number {
    return this.rules.committed.last;
  }

  node(id: number): SimNode {
    const node = this.#byId[id];
    if (node === undefined) throw new RangeError(`there is no node ${id}`);
    return node;
  }

  // The building blocks of actions.

  /** Records the beginning of an action in the digest, and among the actions that a report shows. */
  begin(action: Action, a: number, b: number): void {
    this.#actions.add(action, a, b);
    this.digest.word(action);
    this.digest.word(a);
    this.digest.word(b);
  }

  /** Checks a node after an input, and flushes it unless the driver flushes by itself. */
  done(node: SimNode, status: number): number {
    this.digest.word(status);
    this.#checker.input(node);
    node.unflushed++;
    if (this.autoFlush) node.flush();
    return status;
  }

  /** Crashes a node. The oldest `keep` writes in flight survive, and `torn` entries of the next. */
  stop(node: SimNode, keep: number, torn: number): void {
    node.crash(keep, torn);
    this.onCrash?.(node);
  }

  /** Releases the nodes' memory: nothing can happen after that. */
  close(): void {
    for (const node of this.nodes) if (node.isUp) node.core.release();
  }

  // The world's interface to its nodes.

  event(node: SimNode, kind: number, first: number, second: number): void {
    this.events[kind] = (this.events[kind] as number) + 1;
    if (kind === EventKind.TRANSFER) this.operations.handsOver(node, first);
    this.#onEvent?.(node, kind, first, second);
  }

  configurationBytes(id: number): Uint8Array {
    return id === EMPTY_LOG ? this.#bootstrap : this.tree.payload(id).slice();
  }

  settled(node: SimNode): void {
    this.#checker.settled(node);
  }

  died(node: SimNode): void {
    this.#checker.died(node);
    const { keep, torn } = node.gate.death;
    this.digest.word(DIED);
    this.digest.word(node.id);
    node.counts.deaths++;
    this.stop(node, Math.min(keep, node.disk.pending.length), torn);
  }

  /** Draws a clock's rate between 1 and the highest that the drift bound allows. */
  #drawRate(drift: number): number {
    const fastest = 1000 / (1000 - drift);
    return 1 + ((fastest - 1) * this.random.below(5)) / 4;
  }
}
