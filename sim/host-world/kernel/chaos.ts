/** Injects the faults that come at a certain moment: power failures, kills, pauses, partitions, rot, full disks, and
 * what operators do. */

import type { NodeStatus } from "../../../host/node/raft-node.js";
import { EventLabel, type EventQueue } from "./event-queue.js";
import { type ChaosFault, type Faults, isChaos } from "./faults.js";
import type { Network } from "./network.js";
import { Rng } from "./rng.js";
import type { Injection } from "./script.js";

const MICROSECONDS = 1000;
/** The longest pause of a process, in microseconds. */
const MAX_PAUSE = 1_500_000;
const MAX_PARTITION = 3_000_000;
const MAX_SHORTAGE = 3_000_000;
/** The shortest time for which new leaders are hardly heard, in microseconds. */
const MIN_UNHEARD = 500_000;
const MAX_UNHEARD = 4_000_000;
/** The most bytes that still fit on a full disk. */
const LAST_ROOM = 600;
/** The most calls that still get a file descriptor in a shortage. So a shortage may begin within an operation. */
const LAST_DESCRIPTORS = 8;
/** A process that is to end between two disk calls ends after at most this many. */
const MAX_CALLS = 40;
const MAX_TEARABLE_CALLS = 3;

/** The faults of chaos that hit a single node. */
const OF_A_NODE: readonly ChaosFault[] = [
  "power",
  "kill",
  "pause",
  "bit-rot",
  "scattered-rot",
  "enospc",
  "emfile",
  "snapshot",
  "clock",
];

/** How a process ends: power fails, or only the process is gone. */
export type Ending = "power" | "kill";

/** A machine that faults can hit. */
export interface ChaosTarget {
  readonly id: number;
  /** The machine's state. Faults hit it only while that is "member". */
  readonly state: string;
  readonly volume: {
    readonly calls: number;
    readonly owes: boolean;
    readonly isDamaged: boolean;
    room: number;
    descriptors: number;
    rot(): boolean;
  };
  /** The process, while it is up. */
  readonly up: { readonly node: { readonly status: NodeStatus } } | undefined;
  /**
   * Ends the process now, or within a few disk calls.
   * @param calls until then; negative: only calls made while a long write is unsynced count
   * @param outage the number of the power failure
   */
  end(ending: Ending, calls?: number, outage?: number): void;
  /** Stops the process cleanly, and starts it again later. */
  stop(): void;
  /** Suspends the process until a time, in microseconds. */
  pause(until: number): void;
}

/** The operator's actions that the injection of faults can ask for. */
export interface ChaosOperator {
  snapshot(host: ChaosTarget): void;
  transfer(): void;
  /** Replaces a member, or changes the members in another way. */
  replaceAny(): void;
  /** Loses a majority for good, and recovers the cluster. `outage` is the number of that power failure. */
  meetDisaster(outage: number): Promise<void>;
  /** Lets a host name lead to a member of another cluster. Left out in a world without names. */
  misroute?(): void;
  stepClock?(host: ChaosTarget): void;
  /** Makes a member lose its log. Left out in a world whose members keep no record of themselves. */
  loseLog?(): void;
  emptyVolume?(): void;
  mixUp?(): void;
  editList?(): void;
  leaveBehind?(): void;
  /** Restarts members at new addresses. Left out in a world whose addresses are fixed. */
  move?(): void;
  /** Deploys another program. Left out in a world whose program is fixed. */
  deploy?(): void;
  split?(): void;
  skip?(): void;
  stall?(): void;
  deployBadRelease?(): void;
  migrate?(): void;
}

export interface ChaosWorld {
  readonly queue: EventQueue;
  readonly random: Rng;
  readonly faults: Faults;
  readonly network: Network;
  readonly hosts: readonly ChaosTarget[];
  readonly operator: ChaosOperator;
  /** The host that believes it leads; of several, the one with the latest term. */
  leaderId(): number | undefined;
  /** Whether durable data on a host's disk may be destroyed: only if a quorum of the voters does not need it. */
  mayDamage(host: ChaosTarget): boolean;
  /**
   * Damages a file of a host, if a copy of everything remains.
   * @returns what it did; undefined if nothing
   */
  scatterRot(host: ChaosTarget): string | undefined;
}

export class Chaos {
  /** Draws who hears a new leader; undefined while all members do. */
  #hearing: Rng | undefined;
  #lastLeader = 0;

  /** `interval` is the average time between two faults, in ms. */
  constructor(
    private readonly world: ChaosWorld,
    private readonly interval: number,
  ) {}

  begin(): void {
    const { faults, queue, random } = this.world;
    const pause = 2 * random.below(this.interval * MICROSECONDS);
    const planned = faults.script?.takeChaos();
    queue.at(planned?.at ?? queue.now + pause, EventLabel.CHAOS, 0, () => {
      if (planned === undefined) this.#draw();
      else if (faults.on && isChaos(planned.fault)) this.#bring(planned.fault, planned);
    });
  }

  /**
   * Handles the election of a node. While leaders are hardly heard, at most one other member gets its messages, often
   * the leader before it. So an entry may be on few members when others elect the next leader, which may or may not
   * have it.
   */
  elected(id: number): void {
    const { faults, hosts, network } = this.world;
    const hearing = faults.on ? this.#hearing : undefined;
    const before = this.#lastLeader;
    this.#lastLeader = id;
    if (hearing === undefined) return;
    network.heal();
    const others = membersOf(hosts).filter((host) => host.id !== id);
    const any = others[hearing.below(Math.max(1, others.length))]?.id;
    const listener = hearing.oneIn(4) ? any : before;
    const isAnswered = hearing.oneIn(4);
    for (const { id: other } of others) {
      if (other !== listener) network.cut(id, other);
      if (other !== listener || !isAnswered) network.cut(other, id);
    }
  }

  /** Injects a random fault; does nothing if all faults are planned. */
  #draw(): void {
    const { faults, hosts, random } = this.world;
    const fault = faults.script?.plan === undefined ? faults.drawChaos() : undefined;
    if (fault === undefined) return;
    const members = membersOf(hosts);
    // If a drive has not done what it said was done, power fails more often than usual before it is done.
    const liars = fault === "power" && random.oneIn(2) ? members.filter(({ volume }) => volume.owes) : [];
    const among = liars.length > 0 ? liars : members;
    const host = among[random.below(among.length)];
    this.#bring(fault, undefined, host?.id);
  }

  #bring(fault: ChaosFault, planned: Injection | undefined, chosen = planned?.node ?? 0): void {
    const { faults, hosts, queue, random } = this.world;
    const node = OF_A_NODE.includes(fault) ? chosen : 0;
    const { nth } = faults.script?.bring(fault, node, random, queue.now, planned) ?? { nth: 0 };
    const host = membersOf(hosts).find(({ id }) => id === node);
    if (host !== undefined) this.#befall(host, fault, nth);
    else if (node === 0 && membersOf(hosts).length > 0) this.#befallAll(fault, nth);
    this.begin();
  }

  #befall(host: ChaosTarget, fault: ChaosFault, nth: number): void {
    const { faults, operator, queue, random } = this.world;
    switch (fault) {
      case "power":
      case "kill":
        this.#end(host, fault, nth);
        return;
      case "pause": {
        const pause = random.below(MAX_PAUSE);
        faults.count(fault, () => `stands still for ${Math.round(pause / MICROSECONDS)} ms`);
        host.pause(queue.now + pause);
        return;
      }
      case "bit-rot":
        if (!host.volume.isDamaged && this.world.mayDamage(host) && host.volume.rot()) faults.count(fault);
        return;
      case "scattered-rot":
        // Several nodes at once, so that a majority is damaged before any has been repaired.
        for (const target of [host, ...this.world.hosts.filter(({ state }) => state === "member")]) {
          const what = this.world.scatterRot(target);
          if (what !== undefined) faults.count(fault, () => `node ${target.id} loses ${what}`);
        }
        return;
      case "enospc":
        this.#fill(host);
        return;
      case "emfile":
        this.#exhaustDescriptors(host);
        return;
      case "clock":
        operator.stepClock?.(host);
        return;
      case "snapshot":
        operator.snapshot(host);
    }
  }

  #befallAll(fault: ChaosFault, nth: number): void {
    const { faults, hosts, operator, random } = this.world;
    switch (fault) {
      case "blackout":
        faults.count(fault);
        for (const each of membersOf(hosts)) each.end("power", random.oneIn(2) ? 0 : 1 + random.below(3), nth);
        return;
      case "partition":
        this.#partition();
        return;
      case "unheard":
        this.#muteLeaders();
        return;
      case "transfer":
        operator.transfer();
        return;
      case "membership":
        operator.replaceAny();
        return;
      case "misroute":
        operator.misroute?.();
        return;
      case "empty-volume":
        operator.emptyVolume?.();
        return;
      case "mix-up":
        operator.mixUp?.();
        return;
      case "edited-list":
        operator.editList?.();
        return;
      case "lag":
        operator.leaveBehind?.();
        return;
      case "log-loss":
        operator.loseLog?.();
        return;
      case "split":
        operator.split?.();
        return;
      case "deploy":
        operator.deploy?.();
        return;
      case "skip":
        operator.skip?.();
        return;
      case "stall":
        operator.stall?.();
        return;
      case "bad-release":
        operator.deployBadRelease?.();
        return;
      case "migration":
        operator.migrate?.();
        return;
      case "move":
        operator.move?.();
        return;
      case "disaster":
        void operator.meetDisaster(nth);
    }
  }

  #end(host: ChaosTarget, fault: "power" | "kill", nth: number): void {
    const { faults, random } = this.world;
    if (host.up === undefined && (fault === "kill" || random.oneIn(2))) return;
    if (fault === "kill" && random.oneIn(3)) {
      faults.count(fault, () => "is stopped in good order");
      host.stop();
      return;
    }
    // Most writes are within a sector, and cannot be torn.
    const isTearing = fault === "power" && host.up !== undefined && random.oneIn(2);
    const max = isTearing ? MAX_TEARABLE_CALLS : MAX_CALLS;
    const count = !isTearing && random.oneIn(3) ? 0 : 1 + random.below(max);
    const calls = isTearing ? -count : count;
    const when = count === 0 ? "" : ` after ${count} calls of the disk${isTearing ? " over a long write" : ""}`;
    faults.count(fault, () => `${fault === "power" ? "power fails" : "the process is killed"}${when}`);
    host.end(fault, calls, nth);
  }

  #partition(): void {
    const { faults, hosts, network, queue, random } = this.world;
    if (!network.isWhole) return;
    const isOneWay = random.oneIn(3);
    const side = new Map(hosts.map(({ id }) => [id, random.oneIn(2)]));
    for (const { id: from } of hosts) {
      for (const { id: to } of hosts) {
        if (side.get(from) === true && side.get(to) === false) network.cut(from, to);
        if (!isOneWay && side.get(from) === false && side.get(to) === true) network.cut(from, to);
      }
    }
    const pause = random.below(MAX_PARTITION);
    faults.count("partition", () => describeSides(side, isOneWay, pause));
    queue.at(queue.now + pause, EventLabel.CHAOS, 0, () => network.heal());
  }

  #muteLeaders(): void {
    const { faults, network, queue, random } = this.world;
    if (!network.isWhole) return;
    const pause = MIN_UNHEARD + random.below(MAX_UNHEARD - MIN_UNHEARD);
    this.#hearing = new Rng(random.next());
    faults.count("unheard", () => `hardly any member hears a new leader for ${Math.round(pause / MICROSECONDS)} ms`);
    const leader = this.world.leaderId();
    if (leader !== undefined) this.elected(leader);
    queue.at(queue.now + pause, EventLabel.CHAOS, 0, () => {
      this.#hearing = undefined;
      network.heal();
    });
  }

  #exhaustDescriptors({ id, up, volume }: ChaosTarget): void {
    if (up === undefined) return;
    const { faults, queue, random } = this.world;
    volume.descriptors = random.below(LAST_DESCRIPTORS);
    const pause = random.below(MAX_SHORTAGE);
    faults.count("emfile", () => `no file descriptor is free for ${Math.round(pause / MICROSECONDS)} ms`);
    queue.at(queue.now + pause, EventLabel.CHAOS, id, () => {
      volume.descriptors = Number.POSITIVE_INFINITY;
    });
  }

  #fill({ id, volume }: ChaosTarget): void {
    const { faults, queue, random } = this.world;
    volume.room = random.below(LAST_ROOM);
    const pause = random.below(MAX_SHORTAGE);
    const what = `${volume.room} bytes are left on the disk for ${Math.round(pause / MICROSECONDS)} ms`;
    faults.script?.tell("enospc", what);
    queue.at(queue.now + pause, EventLabel.CHAOS, id, () => {
      volume.room = Number.POSITIVE_INFINITY;
    });
  }
}

function membersOf(hosts: readonly ChaosTarget[]): readonly ChaosTarget[] {
  return hosts.filter(({ state }) => state === "member");
}

function describeSides(side: ReadonlyMap<number, boolean>, isOneWay: boolean, pause: number): string {
  const ids = (which: boolean) => [...side].filter(([, is]) => is === which).map(([id]) => id);
  const arrow = isOneWay ? "not to" : "and";
  return `${ids(true).join(" ")} ${arrow} ${ids(false).join(" ")} are cut off for ${Math.round(pause / MICROSECONDS)} ms`;
}
