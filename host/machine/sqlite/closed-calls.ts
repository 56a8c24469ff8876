/**
 * Calls on a connection that the store has closed. They come from a cache of the application, and each member has filled its cache at
 * another moment. So such a call is never the outcome of a command, even if the command catches its error.
 *
 * A closed connection does not know which command is running. So each command looks at the latest such call of the process.
 */

import { ClosedConnectionError } from "../store-errors.js";

interface ClosedCall {
  readonly error: ClosedConnectionError;
  /** The database's directory, with a final separator. Empty for a digest, or a handler that a stop has cut off. */
  readonly directory: string;
}

let latest: ClosedCall | undefined;

export function refuseClosedCall(directory: string): never {
  latest = { error: new ClosedConnectionError(), directory };
  throw latest.error;
}

/**
 * Returns a function that gives the error of any call on a closed connection from now on. After an `await`, other
 * replicas of the process may have run, so it then takes the directory in or below which the connection must have been.
 */
export function watchClosedCalls(): (within?: string) => Error | undefined {
  const earlier = latest;
  return (within = "") => (latest !== earlier && latest?.directory.startsWith(within) ? latest.error : undefined);
}
