/**
 * A quorum is lost for good, and the operator follows docs/guide/operations.md: stops every remaining node, takes the
 * directory with the newest log, recovers it, and starts it as a cluster, under a new name or the old one. The tool runs on that
 * node's simulated disk, with the same faults as the node: calls fail, power fails between any two of them, and the
 * operator starts again. Later the lost nodes may return with their old disks, as members of the old cluster, and the
 * new one must ignore them.
 */

import type { MemberInfo } from "../../../host/core/configuration.js";
import { StoppedNode, type StoppedState } from "../../../host/node/stopped-node.js";
import type { DirectoryLock, FileSystem } from "../../../host/storage/fs/file-system.js";
import { WalStorage } from "../../../host/storage/wal/wal.js";
import { shuffled } from "../../base/random.js";
import { CheckedStorage } from "../disk/checked-storage.js";
import { DIRECTORY } from "../disk/directory.js";
import { checkErrorMessage, describeError, isSimulated } from "../disk/errors.js";
import { Mount } from "../disk/mount.js";
import { EventLabel } from "../kernel/event-queue.js";
import { Incarnation } from "../kernel/incarnation.js";
import type { Rng } from "../kernel/rng.js";
import type { NodeContext, SimulatedHost } from "./context.js";
import { Generation } from "./generation.js";

/** ms between two attempts of the operator. */
const PAUSE = 200;
/** Power fails during the recovery tool's work after at most this many disk calls. */
const MAX_CALLS = 60;
/** The longest time until lost nodes return after a disaster, in microseconds. */
const MAX_ABSENCE = 3_000_000;
const MAX_PRESENCE = 6_000_000;

/** Thrown when power fails while the recovery tool runs. */
class Interrupted extends Error {}

/** A node that has survived a disaster, and the contents of its directory. */
interface RemainingNode {
  readonly host: SimulatedHost;
  readonly state: StoppedState;
}

export class Disaster {
  readonly #random: Rng;
  #lost: readonly SimulatedHost[] = [];
  /** The log that the recovery tool found before it wrote, and its last index. */
  #found: { readonly last: number; readonly termAt: (index: number) => number | "snapshot" | undefined } | undefined;
  #left: readonly SimulatedHost[] = [];

  /** `outage` is the number of the power failure that comes with the disaster. */
  constructor(
    private readonly world: NodeContext,
    private readonly outage: number,
  ) {
    this.#random = world.fork();
  }

  /** Destroys a quorum, and stops the other nodes. There must be two members or more, and no change in progress. */
  strike(): void {
    const { outage, world } = this;
    const random = this.#random;
    const members = shuffled(
      world.hosts.filter(({ id }) => world.members.includes(id)),
      random,
    );
    // The remaining nodes are not a quorum.
    const min = members.length - Math.floor(members.length / 2);
    const lost = min + random.below(members.length - min);
    this.#lost = members.slice(0, lost);
    this.#left = members.slice(lost);
    const ids = (hosts: readonly SimulatedHost[]) => hosts.map(({ id }) => id).join(" ");
    world.faults.count("disaster", () => `${ids(this.#lost)} are lost for good, ${ids(this.#left)} left`);
    for (const host of world.hosts) {
      if (host.state === "member" && host.generation === world.generation)
        host.halt(random.oneIn(2) ? "power" : "kill", outage);
    }
  }

  /** Recovers a new cluster from a remaining node. Resolves when that cluster exists. */
  async recover(): Promise<void> {
    const { world } = this;
    const { host, state } = await this.#choose();
    const others = this.#random.oneIn(3) ? [world.addHost(), world.addHost()] : [];
    const members = [host, ...others].map(({ id }) => id);
    const infos = members.map((id) => ({ id, address: world.network.addressOf(id) }));
    await this.#write(host, state, infos);
    this.#begin(host, members);
    for (const one of others) one.release(world.generation);
    if (others.length > 0) world.probe("recoveries of several members");
    const gone = [...this.#lost, ...this.#left].filter((one) => one !== host);
    // Together, the lost nodes may well elect a leader.
    if (this.#random.oneIn(2)) this.#comeBack(gone);
    else for (const one of gone) if (this.#random.oneIn(2)) this.#comeBack([one]);
  }

  /** Chooses the remaining node whose last entry has the highest term and, among those, the highest index. */
  async #choose(): Promise<RemainingNode> {
    let best: RemainingNode | undefined;
    for (const host of this.#left) {
      const state = await this.#atLast(host, (node) => node.read());
      const isBetter =
        best === undefined ||
        state.lastTerm > best.state.lastTerm ||
        (state.lastTerm === best.state.lastTerm && state.lastIndex > best.state.lastIndex);
      if (isBetter) best = { host, state };
    }
    if (best === undefined) throw new Error("a disaster left nobody");
    return best;
  }

  async #write(host: SimulatedHost, state: StoppedState, members: readonly MemberInfo[]): Promise<void> {
    if (state.isLogSuperseded) this.world.probe("recoveries from a leader's snapshot");
    // An interrupted attempt may have changed the directory.
    const now = await this.#atLast(host, async (node) => {
      const read = await node.read();
      await node.write(members);
      return read;
    });
    this.#checkRead(host, now);
    if (!now.isLogSuperseded) this.#checkWritten(host);
  }

  /** Checks that the recovery tool's report matches the actual contents of the directory. */
  #checkRead({ id }: SimulatedHost, { isLogSuperseded, lastIndex, lastTerm }: StoppedState): void {
    const found = this.#found;
    if (found === undefined || isLogSuperseded) return;
    const term = found.termAt(lastIndex);
    if (found.last === lastIndex && (term === lastTerm || term === "snapshot" || lastIndex === 0)) return;
    const said = `node ${id} is said to end with entry ${lastIndex} of term ${lastTerm}`;
    this.world.violate("recovery", `${said}, and ends with ${found.last} of term ${found.termAt(found.last)}`);
  }

  /** Checks that every entry that the recovery tool found is still there, directly followed by the one it wrote. */
  #checkWritten({ id, log }: SimulatedHost): void {
    const found = this.#found;
    if (found === undefined) return;
    const termAt = log.terms();
    for (let index = 1; index <= found.last; index++) {
      if (termAt(index) === found.termAt(index)) continue;
      this.world.violate("recovery", `the recovery of node ${id} changes entry ${index}`);
    }
    if (log.last !== found.last + 1) {
      this.world.violate("recovery", `the recovery of node ${id} takes its log from ${found.last} to ${log.last}`);
    }
  }

  /** Begins the recovered cluster's generation, which replaces the previous one. */
  #begin(host: SimulatedHost, members: readonly number[]): void {
    const { world } = this;
    const { applications, number } = world.generation;
    const keepsName = host.id % 2 === 1;
    if (keepsName) world.probe("recoveries under the old name");
    const next = keepsName ? number : number + 1;
    const termAt = host.log.terms();
    const lost = applications.firstLost(termAt);
    // A node applies nothing before it is durable there.
    if (lost !== undefined && host.applied >= lost) {
      world.violate("recovery", `node ${host.id} had applied index ${host.applied}, and is recovered without ${lost}`);
    }
    if (lost !== undefined) world.probe("recoveries that lost writes");
    let last = host.applied;
    while (termAt(last + 1) !== undefined) last++;
    const end = lost ?? applications.last + 1;
    if (last > host.applied + 1) world.probe("recoveries that committed more");
    world.begins(new Generation(next, members, applications.upTo(end), { kept: end - 1, last }));
    world.probe("clusters recovered");
    host.release(world.generation);
  }

  /** Starts nodes of the old cluster again for a while, although they should not run any more. */
  #comeBack(hosts: readonly SimulatedHost[]): void {
    const { queue } = this.world;
    const from = queue.now + this.#random.below(MAX_ABSENCE);
    const to = from + this.#random.below(MAX_PRESENCE);
    for (const host of hosts) {
      const { generation } = host;
      queue.at(from, EventLabel.OPERATOR, host.id, () => host.release(generation));
      queue.at(to, EventLabel.OPERATOR, host.id, () => host.retire());
    }
  }

  /** Runs an operation of the recovery tool on a directory, and repeats it until it succeeds. */
  async #atLast<T>(host: SimulatedHost, act: (node: StoppedNode) => Promise<T>): Promise<T> {
    for (;;) {
      await this.world.sleep(PAUSE);
      try {
        return await this.#once(host, act);
      } catch (error) {
        if (error instanceof Interrupted) this.world.probe("recoveries interrupted");
        else this.#checkError(host, error);
      }
    }
  }

  /** Checks an error of the recovery tool: an injected disk error must have caused it, and it must say what to do. */
  #checkError({ id }: SimulatedHost, error: unknown): void {
    const problem = checkErrorMessage(error, DIRECTORY);
    if (!isSimulated(error)) this.world.violate("recovery", `node ${id} is refused: ${describeError(error)}`);
    else if (problem !== undefined) this.world.violate("errors", `recovery of node ${id}: ${problem}`);
    else this.world.probe("recoveries that met an error of the disk");
  }

  /**
   * Runs an operation of the recovery tool on a directory, once.
   * @throws {Interrupted} if power fails meanwhile
   */
  #once<T>(host: SimulatedHost, act: (node: StoppedNode) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const incarnation = this.#process(host, () => {
        incarnation.alive = false;
        host.volume.powerLoss(this.outage);
        reject(new Interrupted());
      });
      const ends = () => {
        incarnation.alive = false;
        host.volume.kill();
      };
      this.#use(host, incarnation, act).then(
        (value) => {
          ends();
          resolve(value);
        },
        (error: unknown) => {
          // Nothing more is heard from a process that lost power.
          if (!incarnation.alive) return;
          ends();
          reject(error);
        },
      );
    });
  }

  #process({ id, rate, volume }: SimulatedHost, onEnd: () => void): Incarnation {
    const { faults, queue } = this.world;
    const random = this.world.fork();
    const isTearable = () => volume.isTearable;
    const incarnation = new Incarnation({ id, queue, random, rate, isTearable, onEvent: () => undefined, onEnd });
    if (faults.on && this.#random.oneIn(2)) incarnation.endAfter(1 + this.#random.below(MAX_CALLS));
    return incarnation;
  }

  async #use<T>(host: SimulatedHost, incarnation: Incarnation, act: (node: StoppedNode) => Promise<T>): Promise<T> {
    const { id, volume } = host;
    const { sabotage } = this.world.settings;
    const mounted = new Mount(volume, incarnation);
    const fileSystem = sabotage.fileSystem?.(mounted) ?? mounted;
    const storage = (lock: DirectoryLock) => this.#storage(host, incarnation, fileSystem, lock);
    const node = new StoppedNode({ id, directory: DIRECTORY, fileSystem, storage });
    try {
      return await act(node);
    } finally {
      node.release();
      if (incarnation.alive && volume.openFiles > 0) {
        this.world.violate("leaks", `the recovery of node ${id} leaves ${volume.openFiles} files open`);
      }
    }
  }

  /** The storage that the recovery tool writes to, with the same checks as the node's. */
  #storage(host: SimulatedHost, incarnation: Incarnation, fileSystem: FileSystem, lock: DirectoryLock): CheckedStorage {
    const { world } = this;
    const { id, log, votes } = host;
    const random = this.#random;
    const { segmentBytes } = world.settings;
    const wal = new WalStorage({
      directory: DIRECTORY,
      notesOwner: false,
      fileSystem,
      lock,
      segmentBytes,
      random: () => random.next(),
    });
    return new CheckedStorage(wal, {
      record: log,
      votes,
      process: incarnation,
      starts: () => true,
      found: ({ detail, kind, repair }) => {
        // The disaster may have come between a repair and the node's next look at its log.
        const isSound = repair !== undefined && host.checkRepair(repair.before, repair.after) === undefined;
        if (kind !== "whole" && !isSound) world.violate("durability", `recovery of node ${id}: ${detail}`);
      },
      adopted: () => {
        this.#found = { last: log.last, termAt: log.terms() };
      },
      voted: (detail) => world.violate("votes", `node ${id} ${detail}`),
    });
  }
}
