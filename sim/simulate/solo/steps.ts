/** The steps of a solo run. With an upgrade among them, the run starts on the machine before; without one, on the present machine. */

import type { Call } from "../calls.js";

/** `initial` runs at this index, and the steps at higher ones. */
export const SETUP_INDEX = 1;

export interface Placed {
  /** The step's time of day. It never goes back. */
  readonly now: number;
  /** The position in the log. It rises from step to step. */
  readonly index: number;
}

export interface SoloCall extends Call, Placed {}

export interface Upgrade extends Placed {
  readonly kind: "upgrade";
}

export type SoloStep = SoloCall | Upgrade;
