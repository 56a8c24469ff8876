/** The package's `Scenario`, with the steps and helpers that only the contract needs. */

import type { Address } from "../../../sim/base/messages.js";
import { Scenario as PublicScenario } from "../../../sim/core-world/scenario.js";
import { DEFAULT_CLUSTER } from "../../../sim/core-world/world.js";

export { CAPACITY, entriesOf, type Read, type ScenarioOptions } from "../../../sim/core-world/scenario.js";

export class Scenario extends PublicScenario {
  /** A stopped node's disk loses its log from an index on, like a directory that is replaced by an older copy. */
  loseLog(id: number, from: number): void {
    this.node(id).disk.rollBack(from);
  }

  /**
   * The leader's request to campaign arrives, the target asks whether it is still valid, and gets the leader's
   * consent.
   */
  handOver(leader: number, target: number): void {
    this.askConsent(leader, target);
    this.deliverOnly(leader, target, "PRE-VOTE t");
  }
  /** The same, but the leader's consent is still in flight. */
  askConsent(leader: number, target: number): void {
    this.deliverOnly(leader, target, "TIMEOUT NOW");
    this.deliverOnly(target, leader, "PRE-VOTE?");
  }

  /** A leader's heartbeats are lost, until it steps down. */
  depose(id: number): void {
    const links = this.world.network.links.filter((link) => link.from === id && !link.blocked);
    for (const link of links) this.world.block(link);
    const { electionTimeout, heartbeat } = this.node(id).plan;
    for (let ms = 0; ms <= 2 * electionTimeout && this.node(id).leads; ms += heartbeat) this.heartbeat(id);
    for (const link of links) this.world.unblock(link);
  }

  /** Commits this many commands: "c1", "c2", ... */
  commitMany(id: number, count: number): void {
    this.commit(id, ...Array.from({ length: count }, (_, i) => `c${i + 1}`));
  }
}

/** Sender and receiver of a message that a scenario makes. */
export function from(sender: number, to: number, term: number): Address {
  return { from: sender, to, term, cluster: DEFAULT_CLUSTER };
}

/** The status code of an accepted input. */
export const OK = "OK";

/** A transcript as written in a test, without its first and last line and without the common indentation. */
export function text(written: string): string {
  const lines = written.split("\n").slice(1, -1);
  const indentation = Math.min(...lines.map((line) => line.search(/\S/)));
  return lines.map((line) => line.slice(indentation)).join("\n");
}
