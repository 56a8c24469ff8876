/** Runs tasks in a later tick of the event loop, in any JavaScript runtime. */

import { MAX_MS } from "./checks.js";

/** A scheduler that uses a message channel, because browsers delay nested timeouts by 4 ms. */
function inBrowser(): (task: () => void) => void {
  const tasks: (() => void)[] = [];
  const { port1, port2 } = new MessageChannel();
  port1.addEventListener("message", () => tasks.shift()?.());
  port1.start();
  return (task) => {
    tasks.push(task);
    port2.postMessage(undefined);
  };
}

function choose(): (task: () => void) => void {
  if (typeof setImmediate === "function") return (task) => void setImmediate(task);
  return "document" in globalThis || "importScripts" in globalThis ? inBrowser() : (task) => void setTimeout(task, 0);
}

/** Runs a task in a later tick of the event loop. Tasks run in the order in which they were given. */
export const runInNextTick = choose();

/**
 * Runs a task once, after `ms` ms. Use it for any computed delay: `setTimeout` ends one above {@link MAX_MS} at once,
 * and prints a warning for one that is negative or NaN.
 * @returns a function that cancels it
 */
export function runAfter(ms: number, task: () => void): () => void {
  if (ms > MAX_MS) {
    let cancel = runAfter(MAX_MS, () => {
      cancel = runAfter(ms - MAX_MS, task);
    });
    return () => cancel();
  }
  const timer = setTimeout(task, Math.max(ms || 0, 0));
  return () => clearTimeout(timer);
}
