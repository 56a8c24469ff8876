/** A replica that serves calls on a port of its own. */

import * as v from "valibot";
import { onTestFinished } from "vitest";
import { defineMachine, InputError, NotAppliedError, type ReplicaOptions, startReplica } from "../../../host/index.js";
import { type ServeReplicaOptions, serveReplica } from "../../../host/server/index.js";
import { freePort } from "../../support/processes/ports.js";

export const counter = defineMachine({
  name: "counter",
  initial: () => ({ count: 0 }),
  inputs: { add: v.number() },
  commands: {
    add: (state, amount) => (state.count += amount),
    echo: (_, input) => input,
    addAndThrow(state, name: string) {
      state.count++;
      throw name === "InputError" ? new InputError("own", []) : new NotAppliedError("own");
    },
    refuse() {
      throw Object.assign(new RangeError("not today"), { code: "NO", expose: true });
    },
  },
  queries: {
    count({ count }, times?: number) {
      if (count < 0) throw Object.assign(new Error("negative"), { expose: true });
      return count * (times ?? 1);
    },
    kinds: () => [new Map([["a", 1n]]), new Set([new Date(0)]), Uint8Array.of(255)],
  },
});

export async function serve(options: Partial<ServeReplicaOptions> = {}, settings: ReplicaOptions = {}) {
  const replica = await startReplica(counter, settings);
  onTestFinished(() => replica.stop());
  // Some tests call the port after it has closed, so no other process may get it.
  const served = await serveReplica(replica, { listen: `127.0.0.1:${await freePort()}`, calls: true, ...options });
  onTestFinished(() => served.stop());
  const post = async (
    path: string,
    body: string | Uint8Array<ArrayBuffer> = "",
    headers: Record<string, string> = {},
  ) => {
    const response = await fetch(`${served.url}/v1/${path}`, {
      method: "POST",
      body,
      headers: { accept: "application/json", ...headers },
    });
    return { ...((await response.json()) as object), status: response.status };
  };
  return { replica, served, url: served.url, post };
}
