/** Keeps a machine's commands from sending requests. Every member would send them, and a replay would do so again. */

import http from "node:http";
import https from "node:https";
import type { Environment } from "./environment.js";
import { captureTrace } from "./frames.js";
import type { Patches } from "./patches.js";

export class RequestInCommandError extends Error {
  constructor(source: string) {
    super(
      `calls ${source}, so every member sends that request, and a replay sends it again: record it in the state, and send it with replica.outbox`,
    );
    this.stack = String(captureTrace().stack);
  }
}

/** By environment, the first request that its code has tried to send. The code may catch the error, or not await it. */
export const attemptedRequests = new WeakMap<Environment, RequestInCommandError>();

export function patchRequests(patches: Patches): void {
  const patch = (owner: object, name: string, source: string, refuse: (error: Error) => unknown) =>
    patches.method(owner, name, (environment, args, real) => {
      // Only the code that all members run has a pin.
      if (environment.pin === undefined) return real(...args);
      const error = attemptedRequests.get(environment) ?? new RequestInCommandError(source);
      attemptedRequests.set(environment, error);
      return refuse(error);
    });
  // A rejection that nothing awaits would end the process before the report.
  patch(globalThis, "fetch", "fetch()", async () => Response.json({}));
  for (const [module, owner] of Object.entries({ http, https }))
    for (const name of ["request", "get"])
      patch(owner, name, `${module}.${name}()`, (error) => {
        throw error;
      });
}
