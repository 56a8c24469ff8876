/** The settings of the key-value application. */

import type { SessionLimits } from "../../../host/session/limits.js";
import type { HostMachine } from "./checked-kv-machine.js";

export interface KvSettings {
  readonly clients: number;
  readonly keys: number;
  /** Average pause of a client between two requests, in ms. */
  readonly thinking: number;
  readonly sessions: SessionLimits;
  readonly sabotage: { readonly machine?: (machine: HostMachine) => HostMachine };
}
