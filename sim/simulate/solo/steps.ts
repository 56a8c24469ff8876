/** The steps of a solo run. With an upgrade among them, the run starts on the machine before; without one, on the present machine. */

import type { Call } from "../calls.js";

/** `initial` runs at this index, and the steps at higher ones. */
export const SETUP_INDEX = 1;

export interface Placed {
  /** The time of day. It never goes back. */
  readonly now: number;
  /** The position in the log. It rises from step to step. */
  readonly index: number;
}

export interface SoloCall extends Call, Placed {}

export interface Upgrade extends Placed {
  readonly kind: "upgrade";
}

export type SoloStep = SoloCall | Upgrade;

/** From a millisecond to a month. Round steps of time meet round deadlines exactly. */
export const PACES = [1, 10, 100, 1e3, 5e3, 1e4, 3e4, 6e4, 3e5, 6e5, 36e5, 216e5, 864e5, 6048e5, 2592e6];
