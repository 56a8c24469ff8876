/**
 * One thread for each process names a handler that blocks the process. A timer could not do that, because it never fires on a blocked thread.
 * The thread aborts nothing, and keeps no process alive. Where threads are forbidden, a replica runs without it.
 *
 * Each replica shares four numbers with the thread:
 *
 *   [ changes so far | the running handler's text, or 0 | its index | its seed ]
 */

import { Worker } from "node:worker_threads";
import { INDEX, SEED, type Watchdog } from "../state/stall-monitor.js";

const TICK_MS = 250;
/** These further ticks let the stall monitor's timer come first, if the handler only waits. */
const GRACE_TICKS = 4;

/**
 * A text, so that no bundler has to find a file. The thread counts its own ticks, because a clock would also count the time for which the
 * computer is suspended. It writes to the descriptor, because `console.error` would wait for the main thread.
 */
const SOURCE = `Promise.all([import("node:worker_threads"), import("node:fs")]).then(([{ parentPort }, { writeSync }]) => {
  const replicas = new Map();
  parentPort.on("message", ({ id, cells, limit, text }) => {
    if (cells) replicas.set(id, { cells, limit, texts: [""], changes: 0, ticks: 0 });
    else if (text) replicas.get(id)?.texts.push(text);
    else replicas.delete(id);
  });
  setInterval(() => {
    for (const replica of replicas.values()) {
      const [changes, text, index, seed] = replica.cells;
      replica.ticks = text > 0 && changes === replica.changes ? replica.ticks + 1 : 0;
      replica.changes = changes;
      if (replica.ticks !== replica.limit) continue;
      try {
        writeSync(2, replica.texts[text].replaceAll(${JSON.stringify(INDEX)}, index).replaceAll(${JSON.stringify(SEED)}, seed));
      } catch {
        // The pipe may be full. The next tick tries again.
        replica.ticks--;
      }
    }
  }, ${TICK_MS});
});`;

let thread: Worker | undefined;
let lastId = 0;

/** @returns undefined if no thread can be started */
export function openWatchdog(limitMs: number): Watchdog | undefined {
  try {
    thread ??= startThread();
    return connect(thread, Math.ceil(limitMs / TICK_MS) + GRACE_TICKS);
  } catch {
    return undefined;
  }
}

/** Without the process's flags and NODE_OPTIONS, the application's preloaded modules do not run again. Bundlers would rewrite `new Worker`. */
function startThread(): Worker {
  const worker: Worker = Reflect.construct(Worker, [SOURCE, { eval: true, execArgv: [], env: {} }]);
  worker.on("error", () => undefined).unref();
  return worker;
}

function connect(worker: Worker, limit: number): Watchdog {
  const id = ++lastId;
  const cells = new Float64Array(new SharedArrayBuffer(4 * Float64Array.BYTES_PER_ELEMENT));
  let changes = 0;
  let texts = 0;
  worker.postMessage({ id, cells, limit });
  return {
    register(text) {
      worker.postMessage({ id, text });
      return ++texts;
    },
    show(text, index, seed) {
      cells[0] = ++changes;
      cells[1] = text;
      cells[2] = index;
      cells[3] = seed;
    },
    close: () => worker.postMessage({ id }),
  };
}
