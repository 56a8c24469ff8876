/** The base of the simulated clients: a loop of operations that ends when faults stop or the cluster is lost. */

import type { Rng } from "../../kernel/rng.js";
import type { ApiClient } from "../api-client.js";
import type { ServerContext } from "../context.js";
import type { Observations } from "../observations.js";

export interface WorkloadParts {
  readonly world: ServerContext;
  readonly api: ApiClient;
  readonly seen: Observations;
  /** The client's id, which is unique in the world. */
  readonly id: number;
}

export abstract class Workload {
  protected readonly world: ServerContext;
  protected readonly api: ApiClient;
  protected readonly seen: Observations;
  protected readonly id: number;
  protected readonly random: Rng;
  #isBusy = false;
  #count = 0;

  constructor({ api, id, seen, world }: WorkloadParts) {
    this.world = world;
    this.api = api;
    this.seen = seen;
    this.id = id;
    this.random = api.random;
  }

  /** The request that the client still waits for. After faults stop, this must become undefined. */
  get pending(): string | undefined {
    return this.#isBusy ? `client ${this.id} (${this.constructor.name}) waits for a response` : undefined;
  }

  async run(): Promise<void> {
    for (await this.think(); this.isActive; await this.think()) {
      this.#isBusy = true;
      await this.operate();
      this.#isBusy = false;
    }
  }

  protected abstract operate(): Promise<void>;

  protected get isActive(): boolean {
    return this.world.isServing && !this.seen.isOver;
  }

  protected think(): Promise<void> {
    return this.world.sleep(1 + this.random.below(2 * this.world.settings.thinking));
  }

  /** A number that no other call of any client gets. */
  protected unique(): number {
    return this.id * 1_000_000 + ++this.#count;
  }

  /** A unique value to write, which begins with its cluster's tag. */
  protected uniqueValue(): string {
    return `${this.seen.tag}${this.unique()}`;
  }
}
