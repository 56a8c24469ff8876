/**
 * A node's machine in the host world: its disk, and the processes that run on it, one after the other. It restarts them
 * when they end, and checks why they ended. A process may fail because of an injected disk error, but for no other
 * reason. It must repair a damaged disk, and keep all committed entries that it had.
 */

import { lacksDescriptor } from "../../../host/base/fs-errors.js";
import { Node as NodeLayout, Role } from "../../../host/core/abi.js";
import { NodeFailedError } from "../../../host/node/errors.js";
import type { NodeNotice } from "../../../host/node/options.js";
import { DamageError, StorageError } from "../../../host/traits/storage.js";
import { SnapshotRecord } from "../disk/checked-snapshots.js";
import { DIRECTORY } from "../disk/directory.js";
import { checkErrorMessage, describeError, isSimulated } from "../disk/errors.js";
import { type Finding, LogRecord, type LogView } from "../disk/log-record.js";
import { Volume } from "../disk/volume.js";
import { Votes } from "../disk/votes.js";
import type { Ending } from "../kernel/chaos.js";
import type { Incarnation } from "../kernel/incarnation.js";
import { Supervisor } from "../kernel/supervisor.js";
import type { NodeContext, Running, SimulatedHost } from "./context.js";
import type { Generation } from "./generation.js";
import { makeRunning } from "./running.js";
import { maxDrift } from "./settings.js";

/**
 * The most open files of one node: the segment being written, those being read, a snapshot being read, two being
 * written, and those of a repair.
 */
const MAX_OPEN_FILES = 10;

/** Thrown when a disk has lost durable data without a trace, which only the simulation knows. */
class SilentLoss extends Error {}

export class Host extends Supervisor<NodeContext> implements SimulatedHost {
  readonly volume: Volume;
  readonly log = new LogRecord();
  readonly snapshots: SnapshotRecord;
  readonly votes: Votes;
  readonly rate: number;
  /**
   * The host's state. `lost`: its disk cannot be trusted, and another node must replace it. `retired`: it is no longer
   * a member. `halted`: the operator keeps it from running.
   */
  state: "member" | "lost" | "retired" | "halted" = "member";
  /** The cluster that the host belongs to. */
  generation: Generation;
  /** The highest index that the node has ever applied. */
  applied = 0;
  #running: Running | undefined;
  /** Whether the disk was damaged when the process began. Its recovery may have replaced a damaged file since. */
  #wasDamaged = false;
  #wasEndDamaged = false;
  /** Whether the process waits for its peers to repair it, after its start or after it has left Raft. */
  #awaitsRepair = false;

  constructor(
    world: NodeContext,
    id: number,
    readonly joins: boolean,
  ) {
    super(world, id);
    const { generation, faults, queue, settings } = world;
    const random = world.fork();
    this.generation = generation;
    this.snapshots = new SnapshotRecord(this.log, joins ? undefined : generation.bootstrap);
    this.votes = new Votes(id);
    this.volume = new Volume({ node: id, queue, random, faults, mayDamage: () => world.mayDamage(this) });
    this.rate = 1 + maxDrift(settings) * (2 * (random.next() / 2 ** 32) - 1);
  }

  /** The node, while it is up. */
  get up(): Running | undefined {
    return this.#running?.isUp === true && this.#running.incarnation.alive ? this.#running : undefined;
  }

  protected launch(): void {
    if (this.state !== "member") return;
    const running = this.#make();
    this.#running = running;
    // An interrupted repair may have removed the damaged files already.
    this.#wasDamaged = this.volume.isDamaged || (this.log.isRepaired && this.#wasDamaged);
    this.#wasEndDamaged = this.volume.isEndDamaged || (this.log.isRepaired && this.#wasEndDamaged);
    this.#awaitsRepair = false;
    const { incarnation } = running;
    running.start().then(
      () => {
        if (!incarnation.alive) return;
        if (running.node.status.running) this.#started(running);
        else this.#awaitsRepair = true;
      },
      (error: unknown) => {
        if (incarnation.alive) this.#refused(error);
      },
    );
  }

  /** Stops the process cleanly, like an operator, and starts it again later. */
  stop(): void {
    const running = this.#running;
    if (running?.isUp !== true || !running.incarnation.alive) return;
    running.isUp = false;
    running.stop().then(
      () => this.#stopped(running.incarnation),
      (error: unknown) => {
        if (running.incarnation.alive) this.#failed(new Error("the node did not stop", { cause: error }));
      },
    );
  }

  /** Ends the process, and keeps the node from running until {@link release}. */
  halt(ending: Ending, outage: number): void {
    this.state = "halted";
    this.end(ending, 0, outage);
  }

  /** Lets a halted node run again, as a member of this cluster. */
  release(generation: Generation): void {
    this.state = "member";
    this.generation = generation;
    this.boot();
  }

  protected get incarnation(): Incarnation | undefined {
    return this.#running?.incarnation;
  }

  /** Stops this host's faults, and makes everything on its disk durable. */
  override spare(): void {
    super.spare();
    this.volume.settle();
  }

  /** Ends the node's process for good. */
  retire(): void {
    this.state = "retired";
    this.end("kill");
  }

  /** Checks the node after an event. */
  look(): void {
    const running = this.#running;
    if (running?.incarnation.alive !== true) return;
    if (this.#awaitsRepair && running.node.status.running) this.#started(running);
    const { handle, exports } = running.instance;
    const broken = exports.invariants(handle);
    if (broken !== 0) this.world.violate("core invariant", `node ${this.id} breaks invariant ${broken} of the core`);
    this.applied = Math.max(this.applied, running.instance.u64(handle + NodeLayout.applied));
    if (running.isUp && running.instance.u32(handle + NodeLayout.role) === Role.LEADER) {
      const term = running.instance.u64(handle + NodeLayout.term);
      // A sole voter leads before its term is durable. Nobody sees that term, so after a crash another may lead in it.
      const durable = running.instance.u64(handle + NodeLayout.durable);
      const isSeen = durable >= running.instance.u64(handle + NodeLayout.soleVoteIndex);
      if (isSeen) this.world.leads(this.id, term, this.generation);
      const configuration = running.instance.u64(handle + NodeLayout.configurationIndex);
      running.contacts.leads(term, configuration, this.world.queue.now);
    }
    if (this.volume.openFiles > MAX_OPEN_FILES) {
      this.world.violate("leaks", `node ${this.id} has ${this.volume.openFiles} open files`);
    }
  }

  #make(): Running {
    return makeRunning(this.world, this, {
      onEvent: () => this.world.touched(this),
      onEnd: () => this.crash(),
      onFound: (finding) => this.#found(finding),
      onSalvage: () => this.#salvages(),
      onNotice: (notice) => this.#noticed(notice),
      onFailure: (error) => (this.#awaitsRepair ? this.#refused(error.cause) : this.#failed(error)),
    });
  }

  #started(running: Running): void {
    this.#awaitsRepair = false;
    running.isUp = true;
    this.volume.brokeWord = false;
    this.world.probe("starts");
  }

  #salvages(): void {
    const { world } = this;
    if (this.#running?.isUp === true) {
      world.probe("repairs of entries that no peer's log has");
      this.#running.isUp = false;
      this.#awaitsRepair = true;
      this.#wasDamaged ||= this.volume.isDamaged;
      this.#wasEndDamaged ||= this.volume.isEndDamaged;
    }
    if (!this.#isDamaged) world.violate("torn tails", `node ${this.id} takes a crash for damage, and needs its peers`);
    if (this.#couldFallBack()) world.violate("fallback", `node ${this.id} has an older snapshot, and needs its peers`);
    const damaged = world.hosts.filter(({ id, volume }) => world.members.includes(id) && volume.isDamaged);
    world.probe(2 * damaged.length > world.members.length ? "repairs with a majority damaged" : "repairs at a start");
  }

  #noticed({ kind, message }: NodeNotice): void {
    this.world.probe(`notice: ${kind}`);
    if (kind === "corrupt") this.world.violate("convergence", message);
    if (kind === "repaired" && this.#running?.isUp === true) this.world.probe("repairs while running");
  }

  checkRepair(before: LogView, after: LogView): string | undefined {
    if (after.term < before.term) return `its term fell from ${before.term} to ${after.term}`;
    const [had, has] = [before, after].map((log) =>
      this.generation.applications.firstLost((index) => log.termAt(index)),
    );
    return has !== undefined && has < (had ?? Number.POSITIVE_INFINITY)
      ? `it has lost the committed entry ${has}`
      : undefined;
  }

  /** Checks that a node which was stopped cleanly has released its files and its lock. */
  #stopped(incarnation: Incarnation): void {
    if (!incarnation.alive) return;
    if (this.volume.openFiles > 0 || this.volume.owner !== undefined) {
      this.world.violate("leaks", `node ${this.id} was stopped and holds ${this.volume.openFiles} files or the lock`);
    }
    this.world.probe("stops");
    this.end("kill");
  }

  protected override exited(ending: Ending): void {
    if (ending === "power" && this.volume.isTearable) this.world.probe("power failed over long writes");
  }

  /** Checks the log that the node has opened: it may lack something only if the disk was damaged. */
  #found({ detail, kind, repair }: Finding): void {
    if (kind === "whole") return;
    const { world, volume } = this;
    const lack = repair === undefined ? undefined : this.checkRepair(repair.before, repair.after);
    if (repair !== undefined && lack === undefined) return;
    const what = `node ${this.id}: ${lack === undefined ? "" : `after a repair, ${lack}; `}${detail}`;
    if (!this.#isDamaged) {
      world.violate("durability", `${what}, and its disk kept all that was synced`);
      return;
    }
    // Until the checkpoint has passed it, the loss of the sector in which the log ends looks like a torn tail (R11).
    const looksTorn = (this.#wasEndDamaged || volume.isEndDamaged) && (kind !== "alien" || repair !== undefined);
    if (!volume.brokeWord && !looksTorn) {
      world.violate(repair === undefined ? "damage goes unnoticed" : "repair", what);
      return;
    }
    world.probe(volume.brokeWord ? "silent losses by lying syncs" : "silent losses at the tail");
    if (world.settings.sabotage.trustsLiars === true) return;
    throw new SilentLoss(what);
  }

  /** Handles the error of a node that did not start, and checks that it had a reason. */
  #refused(error: unknown): void {
    if (error instanceof SilentLoss) {
      this.#lose();
    } else if (isSimulated(error) || lacksDescriptor(error)) {
      this.world.probe("starts that met an error of the disk");
      // The log may fail by itself, while the start waits for something else.
      this.#checkMessage(error instanceof NodeFailedError ? error.cause : error);
      this.end("kill");
    } else if (error instanceof DamageError && this.#isDamaged) {
      // More has rotted since the log was opened. The next start repairs it, or the run ends without this node.
      this.world.probe("damage met while starting");
      this.end("kill");
    } else if (error instanceof StorageError && this.#isDamaged && this.volume.isUnreliable) {
      // A misdirected write has put a sound header into another file.
      this.world.probe("damaged disks refused");
      this.#checkMessage(error);
      this.#lose();
    } else {
      this.world.violate("start", `node ${this.id} does not start: ${describeError(error)}`);
    }
  }

  /** Whether only the newest snapshot is damaged, which the node took itself, and the previous one exists: the log is
   * kept back to that one. */
  #couldFallBack(): boolean {
    const { snapshots, volume } = this;
    const [newest, older] = volume.snapshots();
    if (newest === undefined || older === undefined || volume.hasBrokenWord || volume.owes) return false;
    // A snapshot that replaces damaged files keeps no log.
    if (this.log.terms()(older.index + 1) === "snapshot") return false;
    const isOnlyOne = volume.damaged().every((name) => name === newest.name);
    return isOnlyOne && volume.damaged().length === 1 && snapshots.own.has(newest.index);
  }

  /** Handles the error that has stopped a node, and checks that it had a reason. */
  #failed(error: Error): void {
    const { cause } = error;
    if (isSimulated(cause)) {
      this.world.probe("nodes stopped by an error of the disk");
      this.#checkMessage(cause);
    } else this.world.violate("node failure", `node ${this.id}: ${describeError(error)}`);
    this.end("kill");
  }

  #checkMessage(error: unknown): void {
    const problem = checkErrorMessage(error, DIRECTORY);
    if (problem !== undefined) this.world.violate("errors", `node ${this.id}: ${problem}`);
  }

  get #isDamaged(): boolean {
    return this.#wasDamaged || this.volume.isDamaged;
  }

  #lose(): void {
    this.state = "lost";
    this.end("kill");
    if (this.world.members.includes(this.id)) this.world.operator.replaceLost(this);
  }
}
