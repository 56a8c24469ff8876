/**
 * Finds the command that ends the process at every start, or that loops until a supervisor kills it.
 *
 * Such a command is among the last that an earlier run has applied, or follows them. So a start notes each of those on the disk before it runs,
 * and gives it a tick of its own, at whose end Node reports an unhandled rejection. The next start reads the note. New commands are not traced.
 */

import { yieldTick } from "../../base/runtime.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramContext } from "../context.js";
import type { QueuedEntry } from "../state/batches.js";
import { decodeEntry, isEntry } from "../state/entry.js";
import type { EntryTracer } from "../state/queued-machine.js";
import type { NotedCommand, ProgressFile } from "./progress-file.js";
import { remedyFor } from "./remedies.js";

/** How many of the last applied entries are traced. If a start ends before it reaches them, the next traces all. */
const TRACED_TAIL = 256;
const UNTRACED: NotedCommand = { index: 0, name: "" };

export class ReplayTracer implements EntryTracer {
  /** The command during which the last run has ended, until this run has passed it. */
  suspect: NotedCommand | undefined;
  /** The entries after this index are traced, up to the end of the log at the start. */
  #after: number | undefined;
  #isUntracedNoted = false;

  constructor(
    private readonly context: ProgramContext,
    private readonly file: ProgressFile,
    private readonly monitor: PeerMonitor,
  ) {
    if (file.found?.index !== UNTRACED.index) this.suspect = file.found;
  }

  #tracedAfter(): number {
    if (this.#after !== undefined) return this.#after;
    const { interpreter, node, phases } = this.context;
    const { journal, storedIndex } = interpreter;
    const { snapshotIndex } = node.status;
    const tail = Math.min(journal.last - TRACED_TAIL, (this.file.found?.index ?? phases.logEnd) - 1);
    this.#after = Math.max(tail, storedIndex);
    if ((this.suspect?.index ?? 0) <= Math.max(snapshotIndex, storedIndex)) this.suspect = undefined;
    return this.#after;
  }

  covers(index: number): boolean {
    const { interpreter, phases, record } = this.context;
    if (index > phases.logEnd || !record.hasRun) return false;
    const after = this.#tracedAfter();
    if (index > after || index <= interpreter.storedIndex) return index > after;
    if (!this.#isUntracedNoted) void this.file.note(UNTRACED);
    this.#isUntracedNoted = true;
    return false;
  }

  async trace({ bytes, index }: QueuedEntry, apply: () => Promise<void>): Promise<void> {
    const { runtime } = this.context;
    const { name, seedLow } = isEntry(bytes) ? decodeEntry(bytes) : { name: "", seedLow: 0 };
    const isSuspect = index === this.suspect?.index;
    if (isSuspect) await this.#reportSuspect(name, index, seedLow);
    await yieldTick(runtime);
    if (name !== "") await this.file.note({ index, name });
    await apply();
    await yieldTick(runtime);
    await this.file.note(undefined);
    if (isSuspect) this.suspect = undefined;
  }

  /** Reports the command during which the last run ended. The peers may skip it, or may have finished it. */
  async #reportSuspect(name: string, index: number, seed: number): Promise<void> {
    const { id, interpreter, notice } = this.context;
    const { rules, skips, versions } = interpreter;
    const isSkipped = () =>
      skips.has({ seedLow: seed }, index) ||
      rules.isCommandOff(name, versions.bundle) ||
      rules.isGranted(index, seed) ||
      (rules.isRequested(index, seed) && interpreter.verdictOn(index, seed) === "open");
    if (!isSkipped()) await this.monitor.round();
    if (isSkipped() || index <= interpreter.index) return;
    const hasOutcome = this.monitor.statuses().some(([, status]) => (status?.code?.index ?? 0) >= index);
    const handler = { kind: "command", name, index, seed, bundle: versions.bundle } as const;
    const advice = hasOutcome
      ? "It has finished before, so its caller may have the result, and it must run again. If every start names it, give the member more " +
        "memory, or start it with NODE_OPTIONS=--unhandled-rejections=warn until you have corrected the command"
      : `It may loop for ever, exhaust the heap or leave a rejection unhandled. If every start names it, ${remedyFor(handler, { values: rules.values, directory: this.file.directory })}`;
    const message = `the last run of member ${id} ended during command "${name}" at index ${index}, which now runs again. ${advice}`;
    notice({ kind: "command-interrupted", message });
  }
}
