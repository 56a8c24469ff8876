/**
 * Takes random actions in a world. The seeded generator decides which action, on which node, with which message.
 * Faults are kinds of actions that can be left out. Everything that the driver may draw is bounded, and actions
 * depend on nothing but the seed and the options.
 */

import type { Random } from "../../base/random.js";
import { Agenda } from "../agenda.js";
import { CheckedActions } from "../checks/checked-actions.js";
import type { Clients } from "../clients/clients.js";
import { type Draw, type Fault, WEIGHTS, type Weights } from "../faults/faults.js";
import type { SimNode } from "../sim-node.js";
import type { World } from "../world.js";
import { RandomCrashes } from "./crashes.js";
import { RandomDisks } from "./disks.js";
import { RandomMessages } from "./messages.js";
import { RandomNetwork } from "./network.js";
import { RandomNodes } from "./nodes.js";
import { RandomOperator } from "./operator.js";
import { RandomProcess } from "./process.js";
import { RandomReplacement } from "./replacement.js";
import { RandomRequests } from "./requests.js";
import { RandomTimers } from "./timers.js";
import { type Act, type Choice, type DrawCounts, WeightedChoice } from "./weighted-choice.js";

export type { DrawCounts } from "./weighted-choice.js";

/** With more messages in flight than this, the driver only delivers: a network that loses nothing is bounded, too. */
const MAX_IN_FLIGHT = 256;
/** After this many draws without a possible action, time passes. */
const DRAWS = 8;

/** The action for each draw. */
type Acts = Partial<Record<Draw, Act>>;

export class RandomDriver {
  readonly #batches: boolean;
  readonly #actions: CheckedActions;
  readonly #agenda = new Agenda();
  readonly #process: RandomProcess;
  readonly #nodes: RandomNodes;
  readonly #timers: RandomTimers;
  readonly #choices: WeightedChoice;

  constructor(
    readonly world: World,
    readonly clients: Clients,
    readonly random: Random,
    faults: readonly Fault[],
    weights: Weights = WEIGHTS,
  ) {
    this.#batches = faults.includes("batch");
    this.#actions = new CheckedActions(world, clients);
    this.#process = new RandomProcess(world, random, this.#agenda, (node) => this.#awake(node));
    this.#nodes = new RandomNodes(world, random, this.#process);
    this.#timers = new RandomTimers(world, random, this.#nodes);
    const acts = {
      ...this.#onMessages(faults.includes("reorder")),
      ...this.#onLinks(),
      ...this.#onNodes(),
      ...this.#asked(),
    };
    this.#choices = new WeightedChoice({ faults, weights, sessions: clients.sessions !== null }, acts);
  }

  get counts(): DrawCounts {
    return this.#choices.counts;
  }

  /** Takes actions until the world has taken `steps`. */
  run(steps: number): void {
    while (this.world.steps < steps) {
      if (this.#agenda.due <= this.world.steps) this.#agenda.run(this.world.steps);
      this.#act();
    }
  }

  #act(): void {
    const { all } = this.#choices;
    if (this.world.network.count > MAX_IN_FLIGHT) {
      if (!this.#take(all.deliver)) this.#process.awakeAll();
      return;
    }
    for (let i = 0; i < DRAWS; i++) if (this.#take(this.#choices.draw(this.random))) return;
    const isRestarted = this.#take(all.restart);
    if (!this.#take(all.time) && !isRestarted) this.#process.awakeAll();
  }

  #take(choice: Choice): boolean {
    this.world.autoFlush = !this.#batches || !this.random.oneIn(4);
    const taken = choice.act();
    if (taken) choice.taken++;
    return taken;
  }

  // The possible draws.

  #onMessages(reorders: boolean) {
    const messages = new RandomMessages(this.random, this.#agenda, this.#actions, this.#nodes, reorders);
    return {
      deliver: () => messages.deliver(),
      drop: () => messages.drop(),
      duplicate: () => messages.duplicate(),
      delay: () => messages.delay(),
      stale: () => messages.stale(),
      corrupt: () => messages.corrupt(),
    } satisfies Acts;
  }

  #onLinks() {
    const network = new RandomNetwork(this.world, this.random, this.#agenda);
    return {
      heal: () => network.heal(),
      partition: () => network.partition(),
      halves: () => network.halves(),
      alone: () => network.alone(),
      oneway: () => network.oneway(),
      bridge: () => network.bridge(),
      ring: () => network.ring(),
      flap: () => network.flap(),
      swizzle: () => network.swizzle(),
      burst: () => network.burst(),
      kinds: () => network.kinds(),
      queue: () => network.queue(),
      version: () => network.version(),
    } satisfies Acts;
  }

  #onNodes() {
    const crashes = new RandomCrashes(this.world, this.random, this.#actions, this.#nodes);
    const disks = new RandomDisks(this.world, this.random, this.#nodes);
    return {
      time: () => this.#timers.time(),
      timer: () => this.#timers.fireAny(),
      flush: () => this.#flush(),
      unreachable: () => this.#unreachable(),
      crash: () => crashes.crash(),
      boundary: () => crashes.dieAtBoundary(),
      restart: () => crashes.restart(),
      durable: () => disks.makeDurable(),
      storage: () => disks.fail(),
      read: () => disks.deferReads(),
      pause: () => this.#process.pause(),
      slow: () => this.#process.slow(),
      jump: () => this.#process.jump(),
      drift: () => this.#process.drift(),
    } satisfies Acts;
  }

  /** The requests of clients and operators. */
  #asked() {
    const nodes = this.#nodes;
    const operator = new RandomOperator(this.world, this.clients, this.random, this.#actions);
    const requests = new RandomRequests(this.clients, this.random, this.#actions, nodes, operator);
    const replacement = new RandomReplacement(this.random, this.#agenda, nodes, operator);
    return {
      propose: () => requests.propose(),
      giveUp: () => requests.giveUp(),
      session: () => requests.session(),
      abandon: () => requests.abandon(),
      query: () => requests.query(),
      leaderQuery: () => requests.queryLeader(),
      snapshot: () => nodes.onAny((node) => operator.snapshot(node)),
      membership: () => nodes.withLeader((leader) => operator.reconfigure(leader)),
      transfer: () => nodes.withLeader((leader) => operator.transfer(leader)),
      endTerm: () => nodes.withLeader((leader) => operator.endTerm(leader)),
      disk: () => replacement.loseDisk(),
    } satisfies Acts;
  }

  #flush(): boolean {
    const node = this.#nodes.any();
    if (!this.#nodes.isDirty(node) || !node.isUp || this.#nodes.isHeld(node)) return false;
    this.world.autoFlush = true;
    this.world.flush(node);
    this.#nodes.touched(node);
    return true;
  }

  #unreachable(): boolean {
    const node = this.#nodes.any();
    const peer = this.#nodes.any();
    if (!node.isUp || node === peer || this.#nodes.isHeld(node)) return false;
    this.world.unreachable(node, peer.id);
    this.#nodes.touched(node);
    return true;
  }

  /** Wakes a paused node. It gets its waiting messages at once, and before or after them the timers that are due. */
  #awake(node: SimNode): void {
    const { random, world } = this;
    const timersFirst = random.oneIn(2);
    if (timersFirst) this.#timers.fireDue(node);
    for (const link of world.network.links) {
      if (link.to !== node.id) continue;
      for (let left = link.messages.length; left > 0 && node.isUp; left--) {
        world.autoFlush = random.oneIn(2);
        this.#actions.deliver(link, 0);
      }
    }
    world.autoFlush = true;
    if (!timersFirst) this.#timers.fireDue(node);
    if (!node.isUp) return;
    world.flush(node);
    this.#nodes.touched(node);
  }
}
