/**
 * Statements that a handler has started and not awaited. `Promise.all` rejects at the first error, while an ORM still has the other
 * statements in its queue. They must run in the scope of their own handler, or their effect would depend on a member's batches.
 *
 * So a scope stays open until its promise callbacks have run. The wait is counted in calls of `process.nextTick`, which is the same on
 * all members. A whole tick of the event loop would put each command behind a time slice of any snapshot or digest.
 */

import { realNextTick } from "../../base/fake-timers.js";

/** The calls of `nextTick` without a statement that end a scope. Streams and loaders take a few between statements. */
const QUIET_ROUNDS = 32;
const RESOLVED = Promise.resolve();

/**
 * Resolves when the application has stopped calling the connection.
 * @param isAsync whether the handler has returned a promise. Otherwise, one round finds out whether it has forgotten an `await`
 */
export function lateStatements(connection: { readonly calls: number }, isAsync: boolean): Promise<void> {
  return new Promise((resolve) => {
    let { calls } = connection;
    let rounds = isAsync ? QUIET_ROUNDS : 1;
    // Called from a promise callback, `nextTick` waits for all others, including those that they add.
    const enqueue = () => realNextTick(check);
    const check = () => {
      rounds = connection.calls === calls ? rounds - 1 : QUIET_ROUNDS;
      calls = connection.calls;
      if (rounds === 0) resolve();
      else void RESOLVED.then(enqueue);
    };
    void RESOLVED.then(enqueue);
  });
}
