/**
 * One thread for each process names a handler that blocks the process. A timer could not do that, because it never fires on a blocked thread.
 * The thread aborts nothing, and keeps no process alive. Where threads are forbidden, a replica runs without it.
 *
 * A handler may end the process before it is named, as by filling the heap. So once it has run for a tick, the thread
 * keeps a note in the data directory until it ends. The next start reads that note. Quick handlers never reach the
 * disk.
 *
 * The outboxes' sends in flight (send-table.ts) are suspects while the event loop is blocked, unless the synchronous
 * part of a handler blocks it. They are also noted while the heap is filling up.
 *
 * Each replica shares these numbers with the thread:
 *
 *   cells   [ changes so far | the running handler's text, or 0 | its index | its seed | 1 after its first await ]
 *   noted   [ the subjects of the note on the disk, as bits; or WRITING ]
 */

import { readFileSync, unlinkSync } from "node:fs";
import { resolve } from "node:path";
import { Worker } from "node:worker_threads";
import { INDEX, ITEMS, SEED, type Watchdog } from "../state/stall-monitor.js";
import { ROW_LENGTH, SendTable } from "./send-table.js";

const NOTE_FILE = "blocked";
const TICK_MS = 100;
/** The watchdog's extra ticks, which let the stall monitor's timer come first if the handler only waits. */
const GRACE_TICKS = 10;
const Noted = { HANDLER: 1, SENDS: 2, WRITING: -1 } as const;

/**
 * The code of the watchdog's thread, as a text, so that no bundler has to find a file. The thread counts its own ticks,
 * because a clock would also count the time for which the computer is suspended. It writes to the descriptor, because
 * `console.error` would wait for the main thread.
 */
const SOURCE = `Promise.all([import("node:worker_threads"), import("node:fs")]).then(([{ parentPort }, fs]) => {
  const replicas = new Map();
  parentPort.on("message", ({ id, shared, text, note }) => {
    if (shared) replicas.set(id, { ...shared, texts: [""], notes: [undefined], note: "", ticks: 0, loopTicks: 0 });
    else if (text) {
      replicas.get(id)?.texts.push(text);
      replicas.get(id)?.notes.push(note);
    } else replicas.delete(id);
  });
  function describeSends({ rows }, texts) {
    const outboxes = new Map();
    for (let at = 0; at < rows.length; at += ${ROW_LENGTH}) {
      const text = texts[rows[at]];
      if (!text) continue;
      const id = JSON.stringify(String.fromCharCode(...rows.subarray(at + 2, at + 2 + rows[at + 1]))).slice(1, -1);
      outboxes.set(text, (outboxes.get(text) ?? new Set()).add(id));
    }
    return [...outboxes].map(([text, ids]) => text.split(${JSON.stringify(ITEMS)}).join([...ids].join(", ")));
  }
  function keepNote(replica, handlerNote, suspectsSends) {
    const { cells, file, noted } = replica;
    if (!file || !(handlerNote || suspectsSends || replica.note)) return;
    // Work that has ended by now is left out. Work that ends later waits for the note, and removes it.
    Atomics.store(noted, 0, ${Noted.WRITING});
    const handlers = handlerNote && cells[0] === replica.changes ? [handlerNote] : [];
    const sends = suspectsSends ? describeSends(replica, replica.notes) : [];
    const note = [...handlers, ...sends].join("\\n");
    try {
      const exists = fs.existsSync(file);
      if (note && (note !== replica.note || !exists)) fs.writeFileSync(file, note, { mode: 0o600 });
      else if (!note && exists) fs.unlinkSync(file);
      replica.note = note;
    } catch {
      // The log is on the same disk, and reports its failure.
    }
    Atomics.store(noted, 0, (handlers.length && ${Noted.HANDLER}) | (sends.length && ${Noted.SENDS}));
    Atomics.notify(noted, 0);
  }
  function printAtLimit(replica, counter, compose) {
    try {
      if (replica[counter] === replica.limit) fs.writeSync(2, compose());
    } catch {
      // The pipe may be full. The next tick tries again.
      replica[counter]--;
    }
  }
  setInterval(() => {
    for (const replica of replicas.values()) {
      const [changes, text, index, seed, hasAwaited] = replica.cells;
      const [sends, beats, isHeapFilling] = replica.pulse;
      replica.ticks = text > 0 && changes === replica.changes ? replica.ticks + 1 : 0;
      const maySendRun = sends > 0 && (replica.ticks === 0 || hasAwaited);
      replica.loopTicks = maySendRun && beats === replica.beats ? replica.loopTicks + 1 : 0;
      replica.changes = changes;
      replica.beats = beats;
      const suspectsSends = replica.loopTicks > 0 || (maySendRun && isHeapFilling);
      keepNote(replica, replica.ticks > 0 ? replica.notes[text] : undefined, suspectsSends);
      printAtLimit(replica, "ticks", () =>
        replica.texts[text].replaceAll(${JSON.stringify(INDEX)}, index).replaceAll(${JSON.stringify(SEED)}, seed));
      printAtLimit(replica, "loopTicks", () => describeSends(replica, replica.texts).join(""));
    }
  }, ${TICK_MS});
});`;

let thread: Worker | undefined;
let lastId = 0;
/** The replicas that the thread watches. It ends with the last, as Jest loads this module anew for each test file. */
const watched = new Set<number>();

/** Connects a replica to the watchdog's thread, and starts that if necessary; undefined if it cannot be started. */
export function openWatchdog(limitMs: number, directory?: string): Watchdog | undefined {
  try {
    thread ??= startThread();
    return connect(thread, Math.ceil(limitMs / TICK_MS) + GRACE_TICKS, directory && resolve(directory, NOTE_FILE));
  } catch {
    return undefined;
  }
}

/**
 * Starts the watchdog's thread without the process's flags and NODE_OPTIONS, so no preloaded module runs again.
 * Bundlers would rewrite `new Worker`.
 */
function startThread(): Worker {
  const worker: Worker = Reflect.construct(Worker, [SOURCE, { eval: true, execArgv: [], env: {} }]);
  worker.on("error", () => undefined).unref();
  return worker;
}

/** Reads the note that the watchdog has left in a file, and removes it. */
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
  const cells = new Float64Array(new SharedArrayBuffer(5 * Float64Array.BYTES_PER_ELEMENT));
  const noted = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const sends = new SendTable();
  /** Removes a note about work that has just ended, because the process may exit before the thread's next tick. */
  const retract = (subject: number) => {
    if (((noted[0] ?? 0) & subject) === 0) return;
    const hasDiskStalled = Atomics.wait(noted, 0, Noted.WRITING, TICK_MS) === "timed-out";
    if ((Atomics.and(noted, 0, ~subject) & subject) !== 0 && !hasDiskStalled) takeNote(file);
  };
  let changes = 0;
  let texts = 0;
  worker.postMessage({ id, shared: { cells, noted, pulse: sends.pulse, rows: sends.rows, limit, file } });
  watched.add(id);
  return {
    lastNotes: takeNote(file)?.split("\n"),
    register(text, note) {
      worker.postMessage({ id, text, note });
      return ++texts;
    },
    show(text, index, seed, hasAwaited) {
      cells[0] = ++changes;
      cells[1] = text;
      cells[2] = index;
      cells[3] = seed;
      cells[4] = hasAwaited ? 1 : 0;
      retract(Noted.HANDLER);
    },
    showSend(text, item) {
      const row = sends.add(text, item);
      return () => {
        sends.remove(row);
        retract(Noted.SENDS);
      };
    },
    close() {
      if (!watched.delete(id)) return;
      sends.close();
      this.show(0, 0, 0);
      retract(Noted.SENDS);
      if (watched.size > 0) return worker.postMessage({ id });
      thread = undefined;
      void worker.terminate();
    },
  };
}
