/** A machine with a volume, and a supervisor that starts its program again whenever that ends. */

import type { Server } from "../../../host/server/server.js";
import { NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import { describeError, isSimulated } from "../disk/errors.js";
import { Mount } from "../disk/mount.js";
import { Volume } from "../disk/volume.js";
import type { ChaosTarget, Ending } from "../kernel/chaos.js";
import { EventLabel } from "../kernel/event-queue.js";
import { Incarnation } from "../kernel/incarnation.js";
import type { Addressee, Endpoint, ServerContext } from "./context.js";
import type { NameService } from "./name-service.js";
import { ServerProcess } from "./process.js";
import { MAX_DRIFT } from "./settings.js";

/** Longest time until a process is started again, in microseconds. */
const RESTART_TIME = 1_500_000;

/** The main function of a process. It may reject only because of an injected disk error. */
export type Program = (process: ServerProcess) => Promise<void>;

export class ServerHost implements ChaosTarget, Addressee {
  /** The supervisor runs the program of a "member". */
  state: "member" | "retired" = "retired";
  volume: Volume;
  /** The error of its time of day, in ms. */
  skew = 0;
  process: ServerProcess | undefined;
  /** How often its process has ended without being done. */
  crashes = 0;
  readonly #rate: number;
  #identity = NO_IDENTITY;
  #ending: Ending = "power";
  #outage = 0;

  constructor(
    private readonly world: ServerContext,
    readonly id: number,
    readonly name: string,
    private readonly names: NameService,
    private readonly program: Program,
  ) {
    this.volume = this.#newVolume();
    this.#rate = 1 + MAX_DRIFT * (2 * (world.random.next() / 2 ** 32) - 1);
    names.set(name, this);
  }

  get endpoint(): Endpoint | undefined {
    return this.process?.endpoint;
  }

  /** Its server, once that has started. */
  get up(): Server | undefined {
    return this.process?.isUp === true ? this.endpoint?.server : undefined;
  }

  get identity(): bigint {
    this.#identity = this.endpoint?.server.identity ?? this.#identity;
    return this.#identity;
  }

  /** Keeps the program running from now on. */
  start(): void {
    this.state = "member";
    this.#boot();
  }

  /** Asks the process to stop, and starts no other one. */
  retire(): void {
    this.state = "retired";
    this.stop();
  }

  /** Kills the process, and replaces the volume with an empty one. */
  loseVolume(): void {
    this.end("kill");
    this.volume = this.#newVolume();
    this.#identity = NO_IDENTITY;
  }

  /** Kills the process, and removes the files of its node that do not match. */
  loseLog(kept: RegExp): void {
    const { volume } = this;
    const directory = `${this.process?.data}/`;
    this.end("kill");
    for (const name of [...volume.names.keys()]) {
      if (name.startsWith(directory) && !kept.test(name)) volume.changeName({ remove: name });
    }
    volume.settle();
  }

  end(ending: Ending, calls = 0, outage = 0): void {
    if (this.process === undefined) {
      if (ending === "power") this.volume.powerLoss(outage);
      return;
    }
    this.#ending = ending;
    this.#outage = outage;
    if (calls === 0) this.#crash();
    else this.process.incarnation.endAfter(calls);
  }

  stop(): void {
    const { process } = this;
    process?.incarnation.enter(EventLabel.SUPERVISOR, () => process.requestStop());
  }

  pause(until: number): void {
    if (this.process !== undefined) this.process.incarnation.pausedUntil = until;
  }

  /** Faults stop: a planned end of the process is cancelled, and the disk has room. */
  spare(): void {
    this.process?.incarnation.endAfter(Number.POSITIVE_INFINITY);
    this.volume.room = Number.POSITIVE_INFINITY;
  }

  #boot(): void {
    if (this.process !== undefined || this.state !== "member") return;
    const { id, names, volume, world } = this;
    const incarnation = new Incarnation({
      id,
      queue: world.queue,
      random: world.fork(),
      rate: this.#rate,
      tickTime: world.settings.servers.tickTime,
      skew: () => this.skew,
      isTearable: () => volume.isTearable,
      onEvent: () => world.touched(this),
      onEnd: () => this.#crash(),
    });
    const mount = new Mount(volume, incarnation);
    const process = new ServerProcess(world, this, incarnation, mount, (name) => names.resolve(name, this));
    this.process = process;
    this.program(process).then(
      () => {
        if (incarnation.alive) this.#exit("kill");
      },
      (error: unknown) => {
        if (!incarnation.alive) return;
        if (isSimulated(error)) world.probe("servers ended by an error of the disk");
        else world.violate("server failure", `node ${id}: ${describeError(error)}`);
        this.end("kill");
      },
    );
  }

  #crash(): void {
    this.crashes++;
    this.#exit(this.#ending);
  }

  #exit(ending: Ending): void {
    const { process, volume, world } = this;
    if (process === undefined) return;
    this.#identity = this.identity;
    this.process = undefined;
    process.incarnation.alive = false;
    process.closeEndpoint();
    world.network.detach(process.incarnation);
    if (ending === "power") volume.powerLoss(this.#outage);
    else volume.kill();
    world.queue.at(world.queue.now + world.random.below(RESTART_TIME), EventLabel.SUPERVISOR, this.id, () =>
      this.#boot(),
    );
  }

  /** Synced data never rots here: the worlds of nodes cover that. */
  #newVolume(): Volume {
    const { faults, queue } = this.world;
    return new Volume({ node: this.id, queue, random: this.world.fork(), faults, mayDamage: () => false });
  }
}
