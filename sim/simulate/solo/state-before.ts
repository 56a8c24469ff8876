/**
 * `step.before` in a solo run. A copy of the state at each step would take most of the run's time. So a further member stays one step behind
 * the first, from the moment at which a condition asks for it.
 */

import { isPromise } from "../../../host/machine/machine.js";
import { NO_STATE_BEFORE } from "../checks/conditions.js";
import type { Simulation } from "../options.js";
import { SoloMember, type Taken } from "./member.js";

export class StateBefore {
  member: SoloMember | undefined;
  #isWanted = false;
  #position = 0;

  /** `taken` is the run's own list of steps, which grows with the run. */
  constructor(
    private readonly simulation: Simulation,
    private readonly taken: readonly Taken[],
  ) {}

  /** Whether a condition has asked for `step.before` too early, and must run again after {@link catchUp}. */
  get isMissed(): boolean {
    return this.#isWanted && this.member === undefined;
  }

  readonly read = (): unknown => {
    this.#isWanted = true;
    if (this.member === undefined) throw NO_STATE_BEFORE;
    return this.member.store.state;
  };

  /** Makes the trailing member take all steps but the last, if a condition has asked for `step.before`. */
  catchUp(): unknown {
    while (this.#isWanted && this.#position < this.taken.length - 1) {
      const { code, given, step } = this.taken[this.#position++] as Taken;
      this.member ??= new SoloMember(this.simulation, 1, code, false);
      const taking = step?.kind === "query" ? undefined : this.member.take(step, given);
      if (isPromise(taking)) return taking.then(() => this.catchUp());
    }
    return undefined;
  }
}
