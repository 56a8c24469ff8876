/** A virtual cluster in which new members copy a state. */

import { sleep } from "../../../../host/base/runtime.js";
import type { Machine, Replica } from "../../../../host/index.js";
import { shop } from "../faulty-code/shop.js";
import { type Ledger, ledgers } from "../machines.js";
import { Deployment } from "../upgrades/deployment.js";

export interface Store {
  readonly id: number;
  readonly file: Ledger;
  readonly added: string[];
}

export class Copies extends Deployment {
  readonly files = ledgers();

  /** A durable list. */
  shop(more: object = {}): Machine {
    return shop(this.files, undefined, { isFatal: () => false, ...more }) as Machine;
  }

  /** For handlers. */
  wait(ms: number): Promise<void> {
    return sleep(this.runtime, ms);
  }

  /**
   * Founds the cluster, adds the line "first", and restarts all members, whose log may then have run with other code.
   */
  async found(machine: Machine, next = machine, more?: Parameters<Deployment["startAll"]>[1]): Promise<void> {
    await this.startAll(machine);
    await this.command(1, "add", "first");
    await this.stop(...this.ids);
    await this.startAll(next, more);
  }

  leader(): Promise<Replica> {
    return this.until(() => [...this.running.values()].find(({ id, isLeader }) => isLeader && !this.isolated.has(id)));
  }

  async linesOf(id: number): Promise<unknown> {
    await this.until(() => this.member(id).isReady);
    const { lines } = this.member(id).queries;
    return this.settle(Promise.resolve(lines?.()));
  }
}
