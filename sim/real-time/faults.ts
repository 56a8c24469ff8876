/** Faults in real time. Each kind comes and goes independently, so they may overlap. */

import { MemberRole } from "../../host/core/abi.js";
import type { KvResult } from "../../host/kv/machine.js";
import { RaftError } from "../../host/node/errors.js";
import type { RaftNode } from "../../host/node/raft-node.js";
import type { NodeId } from "../../host/traits/transport.js";
import type { FaultMix } from "../base/fault-list.js";
import type { Random } from "../base/random.js";
import type { Fault } from "../core-world/faults/faults.js";
import { WaitTimeoutError } from "./cluster.js";
import type { KvCluster } from "./requester.js";
import { pause } from "./waiting.js";

/** The simulator's faults that also exist in real time. */
export const REAL_TIME_FAULTS = [
  "crash",
  "drop",
  "partition",
  "transfer",
  "snapshot",
  "membership",
] as const satisfies readonly Fault[];
export type RealTimeFault = (typeof REAL_TIME_FAULTS)[number];

/** Longest pause between two faults of a kind, and longest duration of one, in ms. */
const LONGEST_QUIET = 900;
const LONGEST_FAULT = 500;
/** The largest share of messages that are lost, in percent. */
const MAX_LOST = 40;
/** ms between two checks of a membership change, and ms that a new member may take to catch up. */
const LOOK = 20;
const CATCH_UP = 500;
/** How long a change may take once the other faults are over, in ms, so that it cannot hang. */
const MAX_AFTER = 20_000;

/** Injects faults until told to stop. */
export class Operator {
  /** How often each fault had an effect: refused transfers and snapshots do not count. */
  readonly counts: Record<RealTimeFault, number> = {
    crash: 0,
    drop: 0,
    partition: 0,
    transfer: 0,
    snapshot: 0,
    membership: 0,
  };
  readonly #cluster: KvCluster;
  readonly #random: Random;
  readonly #waiting = new Set<() => void>();
  #over = false;
  /** When the other faults were over. */
  #end = Number.POSITIVE_INFINITY;

  constructor(cluster: KvCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /**
   * Injects faults until `end`. When it resolves, every node is up, every link works, and no replacement is in
   * progress.
   * @throws {WaitTimeoutError} if a member cannot be replaced although the other faults are over
   */
  async run(faults: FaultMix<RealTimeFault>): Promise<void> {
    const kinds = [...faults].map(([fault, factor]) => this.#go(fault, LONGEST_QUIET / factor));
    await Promise.all(kinds);
    this.#cluster.heal();
    this.#cluster.links.loss = 0;
  }

  end(): void {
    this.#over = true;
    this.#end = performance.now();
    for (const wake of this.#waiting) wake();
  }

  async #go(fault: RealTimeFault, calmMs: number): Promise<void> {
    for (;;) {
      await this.#pause(calmMs);
      if (this.#over) return;
      if (await this.#inject(fault)) this.counts[fault]++;
    }
  }

  /** Injects one fault, and returns whether it had an effect. */
  async #inject(fault: RealTimeFault): Promise<boolean> {
    const cluster = this.#cluster;
    // In a small cluster, all nodes are down for a moment.
    if (cluster.up().length === 0) return false;
    switch (fault) {
      case "crash": {
        const id = this.#somebody();
        await cluster.crash(id);
        await this.#pause(LONGEST_FAULT);
        await cluster.restart(id);
        return true;
      }
      case "drop":
        cluster.links.loss = this.#random.below(MAX_LOST) / 100;
        await this.#pause(LONGEST_FAULT);
        cluster.links.loss = 0;
        return true;
      case "partition":
        this.#cut(this.#somebody());
        await this.#pause(LONGEST_FAULT);
        cluster.heal();
        return true;
      case "transfer":
        // Clients that are refused meanwhile ask another node.
        return succeeds(cluster.get(this.#leader())?.node.transfer(this.#random.oneIn(2) ? 0 : this.#somebody()));
      case "snapshot":
        return succeeds(cluster.get(this.#somebody())?.node.snapshot());
      case "membership":
        return this.#replace(this.#somebody());
    }
  }

  /** Replaces a member with a new node, and stops the old one once it is no longer a member. False if a rule was broken
   * meanwhile. */
  async #replace(old: NodeId): Promise<boolean> {
    const cluster = this.#cluster;
    const by = await cluster.add();
    while (!(await this.#isReplaced(old, by))) {
      if (cluster.isBroken) return false;
      if (performance.now() - this.#end > MAX_AFTER) {
        throw new WaitTimeoutError(
          `node ${old} is not replaced by ${by} within ${MAX_AFTER} ms\n${cluster.describe()}`,
        );
      }
      await pause(LOOK);
    }
    await cluster.until(`node ${old} is up`, () => cluster.get(old));
    await cluster.retire(old);
    return true;
  }

  /** Takes the next step, if there is a leader and no change is in progress. Returns whether nothing remains to be
   * done. */
  async #isReplaced(old: NodeId, by: NodeId): Promise<boolean> {
    const node = this.#cluster.get(this.#cluster.leader() ?? 0)?.node;
    if (node === undefined) return false;
    const { joint, members, pending } = node.configuration();
    if (pending || joint) return false;
    const isOld = members.some(({ id }) => id === old);
    const roles = members.find(({ id }) => id === by)?.roles;
    if (!isOld && roles === MemberRole.VOTER) return true;
    await succeeds(this.#change(node, old, by, roles));
    return false;
  }

  /** The next change towards the goal, depending on the outcome of earlier ones. */
  #change(node: RaftNode<KvResult>, old: NodeId, by: NodeId, roles: number | undefined): Promise<void> {
    const [member] = this.#cluster.named([{ id: by }]);
    if (roles === MemberRole.VOTER) return node.removeMember(old);
    if (roles !== undefined || member === undefined) return node.promoteMember(by, { wait: true });
    if (this.#random.oneIn(2)) return node.addMember(member, { promote: true });
    return node.replaceMember(old, member, { catchUp: CATCH_UP });
  }

  /** Cuts a node off: in both directions, or only incoming or only outgoing messages. */
  #cut(id: NodeId): void {
    const { ids, links } = this.#cluster;
    const draw = this.#random.below(4);
    if (draw > 1) {
      this.#cluster.isolate(id);
      return;
    }
    for (const other of ids) {
      if (other !== id) links.cut(draw === 0 ? id : other, draw === 0 ? other : id);
    }
  }

  /** Draws a victim: the leader half of the time, and otherwise any running node. */
  #somebody(): NodeId {
    const up = this.#cluster.up();
    return this.#random.oneIn(2) ? this.#leader() : (up[this.#random.below(up.length)] ?? this.#leader());
  }

  #leader(): NodeId {
    return this.#cluster.leader() ?? this.#cluster.up()[0] ?? 0;
  }

  /** Waits for up to so many ms, or until the end. */
  #pause(longest: number): Promise<void> {
    if (this.#over) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, 1 + this.#random.below(longest));
      this.#waiting.add(wake);
    });
  }
}

/** Whether a request was done and not refused; false if there was nobody to ask. */
async function succeeds(request: Promise<unknown> | undefined): Promise<boolean> {
  try {
    await request;
    return request !== undefined;
  } catch (error) {
    if (error instanceof RaftError) return false;
    throw error;
  }
}
