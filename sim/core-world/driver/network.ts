/**
 * Random actions on links: partitions of known shapes, and single links that are cut or hindered for a while. They heal
 * by themselves, or when everything does. Single messages are in messages.ts.
 */

import { MessageKind } from "../../../host/core/abi.js";
import { type Random, shuffled } from "../../base/random.js";
import type { Agenda } from "../agenda.js";
import { type Hindrance, kindOf, type Link, UNHINDERED } from "../network.js";
import type { SimNode } from "../sim-node.js";
import type { World } from "../world.js";

/** Number of kinds of messages; they begin with 1. */
const KINDS = Object.keys(MessageKind).length;
/** The exclusive bound on how many messages a congested link has room for. */
const MAX_ROOM = 6;
/** How often an unstable link is cut: the minimum, and the random part. */
const FLAPS = 4;
const MORE_FLAPS = 16;
/** Number of actions between two changes of an unstable link, as a power of two: the minimum, and the random part. */
const FLAP_BITS = 2;
const MORE_FLAP_BITS = 6;
/** The maximum number of links in a swizzle, which cuts them one by one and heals them in another order. */
const MAX_SWIZZLED = 16;
/** The exclusive bound on the number of actions between two links of a swizzle. */
const SWIZZLE_PACE = 32;

/**
 * For how many actions a partition of a known shape, or a hindrance of the whole network, lasts at least, as a power
 * of two: the minimum, and the random part. Sometimes it is long enough for the isolated nodes to elect a leader.
 */
const LASTING_BITS = 6;
const MORE_LASTING_BITS = 6;

export class RandomNetwork {
  /** The action count until which nothing heals. */
  #lastsTo = 0;

  constructor(
    readonly world: World,
    readonly random: Random,
    readonly agenda: Agenda,
  ) {}

  /** Cuts a group off from the others, in both directions or in one. */
  partition(): boolean {
    const { nodes, network } = this.world;
    if (nodes.length === 1) return false;
    const group = 1 + this.random.below(2 ** nodes.length - 2);
    const directions = this.random.below(4);
    for (const link of network.links) {
      const fromInside = ((group >> (link.from - 1)) & 1) === 1;
      const toInside = ((group >> (link.to - 1)) & 1) === 1;
      if (fromInside === toInside || link.blocked) continue;
      if (directions < 2 || (directions === 2) === fromInside) this.world.block(link);
    }
    return true;
  }

  /** Heals all cut and hindered links. */
  heal(): boolean {
    if (this.world.steps < this.#lastsTo) return false;
    let healed = false;
    for (const link of this.world.network.links) {
      if (link.hindrance !== null) this.world.hinder(link, null);
      else if (!link.blocked) continue;
      if (link.blocked) this.world.unblock(link);
      healed = true;
    }
    return healed;
  }

  // Partitions of known shapes. Each replaces the previous cuts.

  /** Cuts two halves of the cluster off from each other. */
  halves(): boolean {
    if (this.world.nodes.length < 2) return false;
    const side = this.#sides();
    return this.#cut((from, to) => side[from] !== side[to]);
  }

  /** Cuts two halves off from each other, and leaves one node connected to both. */
  bridge(): boolean {
    if (this.world.nodes.length < 3) return false;
    const side = this.#sides();
    const middle = this.#anyone().id;
    return this.#cut((from, to) => side[from] !== side[to] && from !== middle && to !== middle);
  }

  /** Arranges the nodes in a ring, where each hears its nearest neighbours: as few as form a majority with it. */
  ring(): boolean {
    const { length } = this.world.nodes;
    const reach = (length + 2) >> 2;
    // In smaller clusters, all would hear each other.
    if (2 * reach + 1 >= length) return false;
    const rank = this.#ranks();
    return this.#cut((from, to) => {
      const apart = Math.abs((rank[from] as number) - (rank[to] as number));
      return Math.min(apart, length - apart) > reach;
    });
  }

  /** Cuts one node off, usually the leader. */
  alone(): boolean {
    if (this.world.nodes.length < 2) return false;
    const { id } = this.#leaderOrAnyone();
    return this.#cut((from, to) => from === id || to === id);
  }

  /** Cuts one node's links in one direction: it receives nothing, or its messages are lost. */
  oneway(): boolean {
    if (this.world.nodes.length < 2) return false;
    const { id } = this.#leaderOrAnyone();
    const hears = this.random.oneIn(2);
    return this.#cut((from, to) => (hears ? from : to) === id);
  }

  /** All links of a node, or a single link, are cut and heal many times. */
  flap(): boolean {
    if (this.world.nodes.length < 2) return false;
    const { random } = this;
    const { id } = this.#leaderOrAnyone();
    const all = this.world.network.links.filter((link) => link.from === id || link.to === id);
    const links = random.oneIn(2) ? all : [all[random.below(all.length)] as Link];
    this.#flap(links, true, FLAPS + random.below(MORE_FLAPS));
    return true;
  }

  /** Links are cut one after the other, and heal one after the other in another order ("swizzle-clogging", FoundationDB). */
  swizzle(): boolean {
    const { random } = this;
    const links = shuffled(this.world.network.links, random);
    if (links.length === 0) return false;
    const chosen = links.slice(0, 1 + random.below(Math.min(MAX_SWIZZLED, links.length)));
    let due = this.world.steps;
    const soon = (link: Link, blocked: boolean) => {
      due += random.below(SWIZZLE_PACE);
      this.agenda.add(due, () => this.#set(link, blocked));
    };
    for (const link of chosen) soon(link, true);
    for (const link of shuffled(chosen, random)) soon(link, false);
    return true;
  }

  // Hindered links.

  burst(): boolean {
    // Three in four messages of a burst are lost.
    const losses = (this.random.next() | this.random.next()) >>> 0;
    return this.#hinderOne({ losses: losses >>> this.random.below(28) });
  }

  /** Messages of one kind are lost, usually of a kind that is in flight. */
  kinds(): boolean {
    const { links } = this.world.network;
    if (links.length === 0) return false;
    const [message] = (links[this.random.below(links.length)] as Link).messages;
    const kinds = 1 << (message === undefined ? 1 + this.random.below(KINDS) : kindOf(message));
    return this.random.oneIn(2) ? this.#hinderOne({ kinds }) : this.#hinderAll({ kinds });
  }

  queue(): boolean {
    const hindrance = { room: 1 + this.random.below(MAX_ROOM), losesOldest: this.random.oneIn(2) };
    return this.random.oneIn(2) ? this.#hinderOne(hindrance) : this.#hinderAll(hindrance);
  }

  /** A node uses another version: no node understands it, and perhaps it understands no other. */
  version(): boolean {
    if (this.world.nodes.length < 2) return false;
    const { id } = this.#anyone();
    const both = this.random.oneIn(2);
    for (const link of this.world.network.links) {
      if (link.from === id || (both && link.to === id)) this.#hinder(link, { otherVersion: true });
    }
    this.#last();
    return true;
  }

  #flap(links: readonly Link[], cut: boolean, left: number): void {
    for (const link of links) this.#set(link, cut);
    if (left === 0 && !cut) return;
    const pause = this.random.below(1 << (FLAP_BITS + this.random.below(MORE_FLAP_BITS)));
    this.agenda.add(this.world.steps + 1 + pause, () => this.#flap(links, !cut, Math.max(0, left - 1)));
  }

  #hinderOne(changed: Partial<Hindrance>): boolean {
    const { links } = this.world.network;
    if (links.length === 0) return false;
    this.#hinder(links[this.random.below(links.length)] as Link, changed);
    return true;
  }

  #hinderAll(changed: Partial<Hindrance>): boolean {
    for (const link of this.world.network.links) this.#hinder(link, changed);
    this.#last();
    return this.world.network.links.length > 0;
  }

  #hinder(link: Link, changed: Partial<Hindrance>): void {
    this.world.hinder(link, { ...(link.hindrance ?? UNHINDERED), ...changed });
  }

  #cut(isCut: (from: number, to: number) => boolean): boolean {
    for (const link of this.world.network.links) this.#set(link, isCut(link.from, link.to));
    this.#last();
    return true;
  }

  #last(): void {
    const long = this.random.below(1 << (LASTING_BITS + this.random.below(MORE_LASTING_BITS)));
    this.#lastsTo = Math.max(this.#lastsTo, this.world.steps + long);
  }

  #set(link: Link, blocked: boolean): void {
    if (link.blocked === blocked) return;
    if (blocked) this.world.block(link);
    else this.world.unblock(link);
  }

  #anyone(): SimNode {
    return this.world.nodes[this.random.below(this.world.nodes.length)] as SimNode;
  }

  #leaderOrAnyone(): SimNode {
    const leader = this.world.nodes.find((node) => node.leads);
    return leader !== undefined && !this.random.oneIn(3) ? leader : this.#anyone();
  }

  /** Each node's position in a random order, by id. */
  #ranks(): number[] {
    const ranks: number[] = [];
    for (const [rank, { id }] of shuffled(this.world.nodes, this.random).entries()) ranks[id] = rank;
    return ranks;
  }

  /** Which of two halves each node belongs to, by id. */
  #sides(): number[] {
    return this.#ranks().map((rank) => (rank < this.world.nodes.length >> 1 ? 0 : 1));
  }
}
