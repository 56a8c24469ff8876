/** A client that guesses a password at one member. Once it has to wait, the right password must wait too. */

import { APP } from "../api-client.js";
import type { Addressee } from "../context.js";
import { Workload, type WorkloadParts } from "./workload.js";

/** The average ms between two series of guesses. */
const PAUSE_MS = 4000;
const MAX_GUESSES = 8;
/** The shortest delay of the login throttle, less the drift of a clock, in ms. */
const MIN_DELAY_MS = 900;

export class PasswordGuesser extends Workload {
  #series = 0;

  constructor(
    parts: WorkloadParts,
    private readonly members: () => readonly Addressee[],
  ) {
    super(parts);
  }

  protected override think(): Promise<void> {
    return this.world.sleep(1 + this.random.below(2 * PAUSE_MS));
  }

  protected async operate(): Promise<void> {
    const { world } = this;
    const members = this.members();
    const host = members[this.random.below(Math.max(1, members.length))];
    const endpoint = host?.endpoint;
    if (host === undefined || endpoint === undefined) return;
    const address = `10.${this.id}.${++this.#series >> 8}.${this.#series & 255}`;
    const logIn = async (password: string) => {
      const body = JSON.stringify({ name: APP.name, password });
      const outcome = await this.api.request("POST", "/v3/auth/authenticate", { host, address, body });
      return outcome.kind === "answer" ? outcome.response.status : undefined;
    };
    // The delay runs from the last wrong password that was checked.
    let lastCheckedAt = Number.NEGATIVE_INFINITY;
    for (let guesses = 0; guesses < MAX_GUESSES; guesses++) {
      const sentAt = world.milliseconds;
      const status = await logIn(`guess ${this.unique()}`);
      if (status === 400) lastCheckedAt = sentAt;
      else if (status !== 429) return;
      else {
        const isAccepted = (await logIn(APP.password)) === 200;
        // A restart empties the throttle.
        if (host.endpoint !== endpoint || world.milliseconds - lastCheckedAt >= MIN_DELAY_MS) return;
        if (isAccepted) world.violate("users", `node ${host.id} tells a throttled client that its password is right`);
        else world.probe("guessers throttled");
        return;
      }
    }
  }
}
