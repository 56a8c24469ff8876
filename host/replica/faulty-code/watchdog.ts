/**
 * One thread for each process names a handler that blocks the process. A timer could not do that, because it never fires on a blocked thread.
 * The thread aborts nothing, and keeps no process alive. Where threads are forbidden, a replica runs without it.
 *
 * A handler may end the process before it is named, as by filling the heap. So once it has run for a tick, the thread
 * keeps a note in the data directory until it ends. The next start reads that note. Quick handlers never reach the
 * disk.
 *
 * Each replica shares four numbers with the thread:
 *
 *   [ changes so far | the running handler's text, or 0 | its index | its seed ]
 */

import { readFileSync, unlinkSync } from "node:fs";
import { resolve } from "node:path";
import { Worker } from "node:worker_threads";
import { INDEX, SEED, type Watchdog } from "../state/stall-monitor.js";

const NOTE_FILE = "blocked";
const TICK_MS = 100;
/** These further ticks let the stall monitor's timer come first, if the handler only waits. */
const GRACE_TICKS = 10;

/**
 * A text, so that no bundler has to find a file. The thread counts its own ticks, because a clock would also count the time for which the
 * computer is suspended. It writes to the descriptor, because `console.error` would wait for the main thread.
 */
const SOURCE = `Promise.all([import("node:worker_threads"), import("node:fs")]).then(([{ parentPort }, fs]) => {
  const replicas = new Map();
  parentPort.on("message", ({ id, cells, limit, file, text, note }) => {
    if (cells) replicas.set(id, { cells, limit, file, texts: [""], notes: [undefined], changes: 0, ticks: 0 });
    else if (text) {
      replicas.get(id)?.texts.push(text);
      replicas.get(id)?.notes.push(note);
    } else replicas.delete(id);
  });
  function keepNote(replica, note) {
    if (!replica.file || note === replica.note) return;
    try {
      if (note) fs.writeFileSync(replica.file, note, { mode: 0o600 });
      else if (fs.existsSync(replica.file)) fs.unlinkSync(replica.file);
      replica.note = note;
    } catch {
      // The log is on the same disk, and reports its failure.
    }
  }
  setInterval(() => {
    for (const replica of replicas.values()) {
      const [changes, text, index, seed] = replica.cells;
      replica.ticks = text > 0 && changes === replica.changes ? replica.ticks + 1 : 0;
      replica.changes = changes;
      keepNote(replica, replica.ticks > 0 ? replica.notes[text] : undefined);
      if (replica.ticks !== replica.limit) continue;
      try {
        fs.writeSync(2, replica.texts[text].replaceAll(${JSON.stringify(INDEX)}, index).replaceAll(${JSON.stringify(SEED)}, seed));
      } catch {
        // The pipe may be full. The next tick tries again.
        replica.ticks--;
      }
    }
  }, ${TICK_MS});
});`;

let thread: Worker | undefined;
let lastId = 0;
/** The thread ends with the last of these replicas, because Jest loads this module anew for each test file. */
const watched = new Set<number>();

/** @returns undefined if no thread can be started */
export function openWatchdog(limitMs: number, directory?: string): Watchdog | undefined {
  try {
    thread ??= startThread();
    return connect(thread, Math.ceil(limitMs / TICK_MS) + GRACE_TICKS, directory && resolve(directory, NOTE_FILE));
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

/** Reads a note, and removes it. */
function takeNote(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  try {
    const note = readFileSync(file, "utf8");
    unlinkSync(file);
    return note || undefined;
  } catch {
    return undefined;
  }
}

function connect(worker: Worker, limit: number, file: string | undefined): Watchdog {
  const id = ++lastId;
  const cells = new Float64Array(new SharedArrayBuffer(4 * Float64Array.BYTES_PER_ELEMENT));
  let changes = 0;
  let texts = 0;
  worker.postMessage({ id, cells, limit, file });
  watched.add(id);
  return {
    lastNote: takeNote(file),
    register(text, note) {
      worker.postMessage({ id, text, note });
      return ++texts;
    },
    show(text, index, seed) {
      cells[0] = ++changes;
      cells[1] = text;
      cells[2] = index;
      cells[3] = seed;
    },
    close() {
      if (!watched.delete(id)) return;
      // The thread may not have seen the last handler end.
      takeNote(file);
      if (watched.size > 0) return worker.postMessage({ id });
      thread = undefined;
      void worker.terminate();
    },
  };
}
