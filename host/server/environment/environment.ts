/** Everything that a server takes from outside. `serve` passes the machine's own; the simulator passes simulated ones. */

import type { FileSystem } from "../../storage/wal/file-system.js";
import type { Timers } from "../../traits/timer.js";
import type { Transport } from "../../traits/transport.js";
import type { MemberClient } from "./member-client.js";
import type { ServerRuntime } from "./runtime.js";

export interface ServerEnvironment {
  /** Clocks, timers and randomness. */
  readonly runtime: ServerRuntime;
  /** The timers of the Raft core. */
  readonly timers: Timers;
  /** Holds the data directory. */
  readonly fileSystem: FileSystem;
  /** Carries Raft's messages. */
  readonly transport: Transport;
  /** Calls the HTTP API of other members. */
  readonly memberClient: MemberClient;
}
