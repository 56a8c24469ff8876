/**
 * Statements that a handler has started and not awaited. `Promise.all` rejects at the first error, while an ORM still has the other
 * statements in its queue. They must run in the scope of their own handler, or their effect would depend on a member's batches.
 *
 * So a scope stays open until its promise callbacks have run. The wait is counted in calls of `process.nextTick`, which is the same on
 * all members. A whole tick of the event loop would put each command behind a time slice of any snapshot or digest.
 */

import { realNextTick } from "../../base/fake-timers.js";
import type { StoreNotice } from "../machine.js";
import { outline } from "./sql-text.js";

/** The calls of `nextTick` without a statement that end a scope. Streams and loaders take a few between statements. */
const QUIET_ROUNDS = 32;
/** Matches the outline of a statement that writes, up to the name of the table. */
const WRITE =
  /^(?:WITH .*? )?((?:(?:INSERT(?: OR \w+)?|REPLACE) INTO|UPDATE(?: OR \w+)?|DELETE FROM|(?:CREATE|ALTER|DROP) (?!TEMP)\w+) [^ ]+)/is;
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

/** The notice for a statement that runs outside of any handler; undefined if it only reads. It quotes no values. */
export function strayWriteNotice(sql: string): StoreNotice | undefined {
  const write = WRITE.exec(outline(sql))?.[1];
  if (write === undefined) return undefined;
  return {
    kind: "stray-write",
    message:
      `the statement ${write} ... was run outside a command, so the members may now have different rows. Write only in commands, ` +
      "and await every statement that follows a timer or I/O",
  };
}
