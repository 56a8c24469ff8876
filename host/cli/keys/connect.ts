/** The client of the commands for keys. */

import { KeyClient } from "../../client/key-client.js";
import { type AdminFlags, nodesOf } from "../admin/flags.js";
import { sentence, tell } from "../process/output.js";

/** A client for the nodes that the flags name. It says on standard error when it has to retry. */
export function keyClientOf(flags: AdminFlags): KeyClient {
  return new KeyClient(nodesOf(flags), flags.timeout, ({ message }) =>
    tell(`${sentence(message)} Trying again for up to ${flags.timeout} s`),
  );
}
