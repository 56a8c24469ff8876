/**
 * Random faults of processes, clocks and disks apart from crashes: nodes that stand still or are slow, clocks that jump
 * or run at other rates, nodes that are lost with their disks.
 */

import { Role } from "../../../host/core/abi.js";
import type { Random } from "../../base/random.js";
import type { Agenda } from "../agenda.js";
import { mayLoseDisk } from "../lost-disks.js";
import type { SimNode } from "../sim-node.js";
import type { World } from "../world.js";

const Hold = { NONE: 0, PAUSED: 1, SLOW: 2 } as const;
/** For how many actions a node stands still or is slow, as a power of two: the minimum, and the random part. */
const HOLD_BITS = 5;
const MORE_HOLD_BITS = 6;
/** A slow node runs once in this many draws. */
const SLOWNESS = 16;
/** The number of bits of a clock's jump in ms, exclusive. */
const JUMP_BITS = 13;
/** Rates of clocks without a drift bound, in thousandths. */
const RATES = [1500, 3000, 8000];
const TRUE_RATE = 1000;

export class RandomProcess {
  /** The number of nodes that are paused or slow. */
  held = 0;
  readonly #holds: number[] = [];
  /** By node, a count of its pauses and slow phases, so that the end of one does not end the next. */
  readonly #nth: number[] = [];

  /** @param onAwake called with a node that is no longer paused, and now receives everything at once */
  constructor(
    readonly world: World,
    readonly random: Random,
    readonly agenda: Agenda,
    readonly onAwake: (node: SimNode) => void,
  ) {
    for (const { id } of world.nodes) {
      this.#holds[id] = Hold.NONE;
      this.#nth[id] = 0;
    }
  }

  /**
   * Whether nothing reaches the node now. Ask only while some node is held, because for slow nodes the response is
   * drawn.
   */
  isHeld(node: SimNode): boolean {
    const hold = this.#holds[node.id];
    return hold === Hold.PAUSED || (hold === Hold.SLOW && !this.random.oneIn(SLOWNESS));
  }

  /** Pauses a node: usually one whose clock others rely on, or one that is about to be elected. */
  pause(): boolean {
    return this.#hold(this.#exposed(), Hold.PAUSED);
  }

  slow(): boolean {
    return this.#hold(this.#anyone(), Hold.SLOW);
  }

  /** Resumes all paused and slow nodes, for when nothing else can happen. */
  awakeAll(): void {
    for (const node of this.world.nodes) this.#awake(node);
  }

  /** A clock jumps ahead. Leases rely on followers' clocks, so with leases only a leader's clock may jump. */
  jump(): boolean {
    const node = this.#exposed();
    if (!node.isUp || (node.plan.leaseDrift > 0 && this.world.leasesHold && node.core.state.role !== Role.LEADER)) {
      return false;
    }
    this.world.advance(node, 1 + this.random.below(1 << this.random.below(JUMP_BITS)));
    return true;
  }

  /**
   * A clock changes its rate, or all clocks but a leader's do. In the second case, the others have long elected
   * another leader when its lease ends.
   */
  drift(): boolean {
    const { random, world } = this;
    const rate = RATES[random.below(RATES.length + 1)] ?? TRUE_RATE;
    const one = this.#exposed();
    if (random.oneIn(2)) world.setRate(one, rate);
    else for (const node of world.nodes) world.setRate(node, node === one ? TRUE_RATE : rate);
    return true;
  }

  /** Loses a node with its disk, and returns it; null if none may be lost. */
  loseDisk(): SimNode | null {
    const node = this.#exposed();
    if (!mayLoseDisk(this.world, node)) return null;
    this.#release(node);
    this.world.loseDisk(node);
    return node;
  }

  #hold(node: SimNode, hold: number): boolean {
    if (!node.isUp || this.#holds[node.id] !== Hold.NONE) return false;
    this.#holds[node.id] = hold;
    this.held++;
    const nth = ++(this.#nth[node.id] as number);
    const long = this.random.below(1 << (HOLD_BITS + this.random.below(MORE_HOLD_BITS)));
    this.agenda.add(this.world.steps + 1 + long, () => {
      if (this.#nth[node.id] === nth) this.#awake(node);
    });
    return true;
  }

  #awake(node: SimNode): void {
    const wasPaused = this.#holds[node.id] === Hold.PAUSED;
    this.#release(node);
    if (wasPaused && node.isUp) this.onAwake(node);
  }

  #release(node: SimNode): void {
    if (this.#holds[node.id] === Hold.NONE) return;
    this.#holds[node.id] = Hold.NONE;
    this.held--;
  }

  #anyone(): SimNode {
    return this.world.nodes[this.random.below(this.world.nodes.length)] as SimNode;
  }

  /** Draws the node for a fault: usually a leader or a candidate. */
  #exposed(): SimNode {
    const anyone = this.#anyone();
    if (this.random.oneIn(3)) return anyone;
    const isBusy = (node: SimNode) => node.isUp && node.core.state.role !== Role.FOLLOWER;
    const { nodes } = this.world;
    return [...nodes.slice(anyone.id - 1), ...nodes].find(isBusy) ?? anyone;
  }
}
