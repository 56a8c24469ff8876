/** The leader's attempts to compare the states of all members, for one reason at a time. */

import type { NodeId } from "../../traits/transport.js";
import type { ProgramContext } from "../context.js";

/** The most attempts for one reason. A member that is down, or has `compare: "never"`, must not keep them going. */
const MAX_ATTEMPTS = 3;

export class ComparisonAttempts {
  #reason = "";
  #left = 0;

  constructor(private readonly node: ProgramContext["node"]) {}

  /** @param reason a text that changes whenever a comparison may have another result than the last; "" for none */
  isDue(reason: string): boolean {
    if (reason !== this.#reason) this.#left = reason === "" ? 0 : MAX_ATTEMPTS;
    this.#reason = reason;
    return this.#left > 0;
  }

  /** Compares the states once. Resolves with whether another attempt is due. */
  async run(onDigests?: (digests: ReadonlyMap<NodeId, string>) => void): Promise<boolean> {
    this.#left = (await this.node.compareStates(onDigests)) ? 0 : this.#left - 1;
    return this.#left > 0;
  }
}
