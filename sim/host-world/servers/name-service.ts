/** The host names of one cluster. Both clusters use the same names, and a stale record can lead into the other one. */

import { NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import type { Addressee } from "./context.js";

export class NameService {
  readonly #records = new Map<string, Addressee>();
  readonly #stale = new Map<string, Addressee>();

  set(name: string, host: Addressee): void {
    this.#records.set(name, host);
  }

  delete(name: string): void {
    this.#records.delete(name);
  }

  /**
   * Lets a name lead to a machine of another cluster.
   * @returns a function that corrects the name
   */
  misroute(name: string, to: Addressee): () => void {
    this.#stale.set(name, to);
    return () => this.#stale.delete(name);
  }

  correctAll(): void {
    this.#stale.clear();
  }

  /**
   * Resolves a host name. A stale record leads nowhere while either side has no identity. A node with an empty disk
   * cannot tell two clusters of one name apart, and no rule could hold it to that.
   * @param from the machine that asks; left out for an operator, who gets the right machine
   */
  resolve(name: string, from?: Addressee): Addressee | undefined {
    const wrong = this.#stale.get(name);
    if (wrong === undefined || from === undefined) return this.#records.get(name);
    return from.identity === NO_IDENTITY || wrong.identity === NO_IDENTITY ? undefined : wrong;
  }
}
