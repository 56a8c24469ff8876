/** The flag for a port of its own for metrics and health. */

import type { Command } from "#included/commander";
import type { SocketAddress } from "../../transport/address.js";
import { address } from "./flags.js";

export interface MetricsFlags {
  /** The address of the metrics' port. False turns it off, whatever the data directory has recorded. */
  readonly metrics?: SocketAddress | false;
}

/** Adds the flags for the metrics' port to a command. */
export function addMetricsFlags(command: Command): Command {
  return command
    .option(
      "--metrics <host:port>",
      "serve /metrics, /healthz and /readyz here, too: over plain HTTP, to everyone who can reach this port",
      address,
    )
    .option("--no-metrics", "do not do so any more");
}
