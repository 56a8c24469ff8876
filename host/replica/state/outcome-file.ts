/** Keeps a journal of outcomes in the data directory. No command waits for it, and a failure of the disk only costs records. */

import { type MemberRuntime, sleep } from "../../member/runtime.js";
import type { FileSystem, WalFile } from "../../storage/fs/file-system.js";
import { JOURNAL_BYTES, OUTCOMES_FILE, OutcomeJournal } from "./outcome-journal.js";

/** The shortest time between two writes. A killed process loses the records of about this time. */
const PAUSE_MS = 10;

export class OutcomeFile {
  readonly journal: OutcomeJournal;
  readonly #closing = new AbortController();
  #file: WalFile | undefined;
  #writing: Promise<void> | undefined;
  #inFlight: ReturnType<OutcomeJournal["takeChanges"]> = [];
  #removeExitHook: (() => void) | undefined;

  /** Only reads. */
  constructor(
    private readonly directory: string,
    private readonly fileSystem: FileSystem,
  ) {
    this.journal = new OutcomeJournal(this.#read());
  }

  /** From now on, new records are written. */
  start(runtime: MemberRuntime): void {
    if (this.#closing.signal.aborted) return;
    this.#removeExitHook ??= this.fileSystem.onExit?.(() => this.#flushNow());
    const write = async () => {
      // The other commands of this batch come first.
      await undefined;
      while (this.journal.hasChanges) {
        await this.#flush();
        await sleep(runtime, PAUSE_MS, this.#closing.signal);
      }
      this.#writing = undefined;
    };
    this.journal.onChange = () => {
      this.#writing ??= write();
    };
  }

  async close(): Promise<void> {
    this.journal.onChange = undefined;
    this.#closing.abort();
    await this.#writing;
    await this.#flush();
    this.#removeExitHook?.();
    this.#file?.close();
  }

  get #path(): string {
    return `${this.directory}/${OUTCOMES_FILE}`;
  }

  #read(): Uint8Array | undefined {
    let file: WalFile | undefined;
    try {
      file = this.fileSystem.open(this.#path, "read");
      const bytes = new Uint8Array(Math.min(file.size(), JOURNAL_BYTES));
      file.read(bytes, 0);
      return bytes;
    } catch {
      return undefined;
    } finally {
      file?.close();
    }
  }

  #open(): WalFile {
    const { directory, fileSystem } = this;
    this.#file ??= fileSystem.open(
      this.#path,
      fileSystem.list(directory).includes(OUTCOMES_FILE) ? "update" : "create",
    );
    return this.#file;
  }

  async #flush(): Promise<void> {
    this.#inFlight = this.journal.takeChanges();
    try {
      for (const { at, bytes } of this.#inFlight) await this.#open().write(bytes, at);
    } catch {
      // The log is on the same disk, and reports its failure.
    }
    this.#inFlight = [];
  }

  /** Repeats the writes in flight, because an exiting process does not complete them. */
  #flushNow(): void {
    try {
      for (const { at, bytes } of [...this.#inFlight, ...this.journal.takeChanges()])
        this.#open().writeNow?.(bytes, at);
    } catch {
      // An error here would hide the cause of the exit.
    }
  }
}
