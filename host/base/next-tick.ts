/** Runs tasks in a later tick of the event loop, in any JavaScript runtime. */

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
 * Runs a task once, after `ms` ms.
 * @returns a function that cancels it
 */
export function runAfter(ms: number, task: () => void): () => void {
  const timer = setTimeout(task, ms);
  return () => clearTimeout(timer);
}
