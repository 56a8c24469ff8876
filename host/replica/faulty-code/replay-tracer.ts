/**
 * Finds the command that ends the process at every start, or that loops until a supervisor kills it.
 *
 * Such a command is among the last that an earlier run has applied, or follows them. So a start notes each of those on the disk before it runs,
 * and gives it a tick of its own, at whose end Node reports an unhandled rejection. The next start reads the note. New commands are not traced.
 */

import { yieldTick } from "../../base/runtime.js";
import type { ProgramContext } from "../context.js";
import type { QueuedEntry } from "../state/batches.js";
import { decodeEntry, isEntry } from "../state/entry.js";
import type { EntryTracer } from "../state/queued-machine.js";
import type { NotedCommand, ProgressFile } from "./progress-file.js";
import { skipHint } from "./stuck-handlers.js";

/** The applied entries that are traced. If a start ends before it reaches them, the next one traces all. */
const TRACED_TAIL = 256;
const UNTRACED: NotedCommand = { index: 0, name: "" };

export class ReplayTracer implements EntryTracer {
  /** The command during which the last run has ended, until this run has passed it. */
  suspect: NotedCommand | undefined;
  /** The entries after this index are traced, up to the end of the log at the start. */
  #after: number | undefined;
  #isUntracedNoted = false;

  /** @param askPeers learns which commands the other members skip */
  constructor(
    private readonly context: ProgramContext,
    private readonly file: ProgressFile,
    private readonly askPeers: () => Promise<void>,
  ) {
    if (file.found?.index !== UNTRACED.index) this.suspect = file.found;
  }

  /** Call this once the node has read its disk. */
  start(): number {
    if (this.#after !== undefined) return this.#after;
    const { id, interpreter, node, notice, phases, record } = this.context;
    const { journal, storedIndex } = interpreter;
    const { snapshotIndex } = node.status;
    const tail = Math.min(journal.last - TRACED_TAIL, (this.file.found?.index ?? phases.logEnd) - 1);
    this.#after = Math.max(tail, storedIndex);
    if ((this.suspect?.index ?? 0) <= Math.max(snapshotIndex, storedIndex)) this.suspect = undefined;
    if (this.suspect === undefined || record.facts.skipped?.[this.suspect.index] !== undefined) return this.#after;
    const { index, name } = this.suspect;
    const message =
      `the last run of member ${id} ended during command "${name}" at index ${index}, which now runs again. If every start names this ` +
      `command, it may loop for ever, exhaust the heap or leave a rejection unhandled. ${skipHint(index, this.file)}`;
    notice({ kind: "command-interrupted", message });
    return this.#after;
  }

  covers(index: number): boolean {
    const { interpreter, phases, record } = this.context;
    if (index > phases.logEnd || !record.hasRun) return false;
    const after = this.start();
    if (index > after || index <= interpreter.storedIndex) return index > after;
    if (!this.#isUntracedNoted) void this.file.note(UNTRACED);
    this.#isUntracedNoted = true;
    return false;
  }

  async trace({ bytes, index }: QueuedEntry, apply: () => Promise<void>): Promise<void> {
    const { record, runtime } = this.context;
    const name = isEntry(bytes) ? decodeEntry(bytes).name : "";
    const isSuspect = index === this.suspect?.index;
    if (isSuspect && record.facts.skipped?.[index] === undefined) await this.askPeers();
    await yieldTick(runtime);
    if (name !== "") await this.file.note({ index, name });
    await apply();
    await yieldTick(runtime);
    await this.file.note(undefined);
    if (isSuspect) this.suspect = undefined;
  }
}
