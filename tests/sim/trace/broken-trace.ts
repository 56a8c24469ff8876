/** A trace that breaks a rule on the shipped core. */

import { shippedCore } from "../../../host/core/module.js";
import { Api } from "../../../sim/explorer/api.js";

/** A run in which a disk says that an entry is safe while it is still being written. */
export function brokenTrace(): string {
  const api = new Api(shippedCore());
  api.begin({ nodes: 1, seed: 1 });
  const written = api.act(api.lead(), { do: "write", node: 1 });
  if (written === null) throw new Error("the node takes no write");
  api.act(written, { do: "lie", node: 1 });
  return api.save(0);
}
