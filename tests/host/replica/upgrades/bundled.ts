/** A virtual cluster whose members keep the bundles with which they were started. */

import type { Machine } from "../../../../host/index.js";
import type { ReplicaParts } from "../../../../host/replica/parts.js";
import { Deployment } from "./deployment.js";

export class Bundled extends Deployment {
  readonly kept = new Map<number, Map<string, Machine>>();
  /** As "member:digest". */
  readonly loads: string[] = [];

  override open<State, C, Q>(machine: Machine<State, C, Q>, id: number, more: Partial<ReplicaParts> = {}) {
    const machines = this.kept.get(id) ?? new Map();
    this.kept.set(id, machines.set(machine.bundle, machine));
    const load = async (digest: string) => {
      this.loads.push(`${id}:${digest}`);
      return machines.get(digest);
    };
    const bundles = { digests: [...machines.keys()], load, remove: (digest: string) => void machines.delete(digest) };
    return super.open(machine, id, { bundles, ...more });
  }
}
