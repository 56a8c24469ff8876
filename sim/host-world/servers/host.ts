/** A machine with a volume, and a supervisor that starts its program again whenever that ends. */

import { LostDataError } from "../../../host/member/roster.js";
import type { Server } from "../../../host/server/server.js";
import { NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import { describeError, isSimulated } from "../disk/errors.js";
import { Mount } from "../disk/mount.js";
import { Volume } from "../disk/volume.js";
import type { ChaosTarget } from "../kernel/chaos.js";
import { EventLabel } from "../kernel/event-queue.js";
import { Incarnation } from "../kernel/incarnation.js";
import { Supervisor } from "../kernel/supervisor.js";
import type { Addressee, Endpoint, ServerContext } from "./context.js";
import type { NameService } from "./name-service.js";
import { ServerProcess } from "./process.js";
import { MAX_DRIFT } from "./settings.js";

/** The main function of a process. It may reject only because of an injected disk error. */
export type Program = (process: ServerProcess) => Promise<void>;

export class ServerHost extends Supervisor<ServerContext> implements ChaosTarget, Addressee {
  /** The machine's state. Its program runs unless it is "retired". No fault ends the process of a "bystander". */
  state: "member" | "bystander" | "retired" = "retired";
  volume: Volume;
  /** The error of the machine's time of day, in ms. */
  skew = 0;
  process: ServerProcess | undefined;
  /** How often the machine's process has ended without being done. */
  crashes = 0;
  /** A command of the operator. It runs in place of the program, under the same faults, until it has succeeded. */
  tool: Program | undefined;
  readonly #rate: number;
  #identity = NO_IDENTITY;
  #isUnmounted = false;

  constructor(
    world: ServerContext,
    id: number,
    public name: string,
    private readonly names: NameService,
    private readonly program: Program,
  ) {
    super(world, id);
    this.volume = this.#newVolume();
    this.#rate = 1 + MAX_DRIFT * (2 * (world.random.next() / 2 ** 32) - 1);
    names.set(name, this);
  }

  get endpoint(): Endpoint | undefined {
    return this.process?.endpoint;
  }

  /** The machine's server, once that has started. */
  get up(): Server | undefined {
    return this.process?.isUp === true ? this.endpoint?.server : undefined;
  }

  get identity(): bigint {
    this.#identity = this.endpoint?.server.identity ?? this.#identity;
    return this.#identity;
  }

  /** Keeps the program running from now on. */
  start(state: "member" | "bystander" = "member"): void {
    this.state = state;
    this.boot();
  }

  /** Asks the process to stop, and starts no other one. */
  retire(): void {
    this.state = "retired";
    this.stop();
  }

  /** Kills the process. The next ones run under another host name. */
  rename(name: string): void {
    this.end("kill");
    this.names.delete(this.name);
    this.names.set(name, this);
    this.name = name;
  }

  /** Kills the process, and replaces the volume with an empty one. */
  loseVolume(): void {
    this.end("kill");
    this.volume = this.#newVolume();
    this.#identity = NO_IDENTITY;
  }

  /**
   * Kills the process. The next ones find an empty directory, as when the volume is not mounted.
   * @returns a function that mounts it again
   */
  unmount(): () => void {
    const { volume } = this;
    this.loseVolume();
    this.#isUnmounted = true;
    return () => {
      this.end("kill");
      this.volume = volume;
      this.#isUnmounted = false;
      this.spare();
    };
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

  stop(): void {
    const { process } = this;
    process?.incarnation.enter(EventLabel.SUPERVISOR, () => process.requestStop());
  }

  protected get incarnation(): Incarnation | undefined {
    return this.process?.incarnation;
  }

  protected launch(): void {
    if (this.state === "retired") return;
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
      onEnd: () => this.crash(),
    });
    const mount = new Mount(volume, incarnation);
    const process = new ServerProcess(world, this, incarnation, mount, (name) => names.resolve(name, this));
    this.process = process;
    this.#run(process).then(
      () => {
        if (incarnation.alive) this.exit("kill");
      },
      (error: unknown) => {
        if (!incarnation.alive) return;
        if (isSimulated(error)) world.probe("servers ended by an error of the disk");
        else if (this.#isUnmounted && error instanceof LostDataError) world.probe("empty volumes refused");
        else if (this.#isUnmounted && describeError(error).includes("metalraft create"))
          world.probe("empty founders refused");
        else world.violate("server failure", `node ${id}: ${describeError(error)}`);
        this.end("kill");
      },
    );
  }

  protected override crash(): void {
    this.crashes++;
    super.crash();
  }

  protected override exited(): void {
    const { process } = this;
    this.#identity = this.identity;
    this.process = undefined;
    process?.closeEndpoint();
  }

  async #run(process: ServerProcess): Promise<void> {
    if (this.tool === undefined) return await this.program(process);
    await this.tool(process);
    if (process.incarnation.alive) this.tool = undefined;
  }

  /** Makes an empty volume. Synced data never rots on it: the worlds of nodes cover that. */
  #newVolume(): Volume {
    const { faults, queue } = this.world;
    return new Volume({ node: this.id, queue, random: this.world.fork(), faults, mayDamage: () => false });
  }
}
