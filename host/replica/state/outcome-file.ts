/**
 * Keeps a journal of outcomes in the data directory. Records reach the operating system before their callers continue, so a killed process
 * loses none that it has acknowledged. No command waits for the disk, and a failure of the disk only costs records.
 */

import type { FileSystem, WalFile } from "../../storage/fs/file-system.js";
import { JOURNAL_BYTES, OUTCOMES_FILE, OutcomeJournal } from "./outcome-journal.js";

export class OutcomeFile {
  readonly journal: OutcomeJournal;
  #file: WalFile | undefined;
  #writing: Promise<void> | undefined;

  /** Reads the journal of earlier runs, and writes nothing. */
  constructor(
    private readonly directory: string,
    private readonly fileSystem: FileSystem,
  ) {
    this.journal = new OutcomeJournal(this.#read());
  }

  /** Starts writing new records to the file. */
  start(): void {
    this.journal.onFlush = () => {
      this.#writing ??= this.#write();
    };
  }

  async close(): Promise<void> {
    this.journal.flush();
    this.journal.onFlush = undefined;
    await this.#writing;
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
    const mode = this.fileSystem.list(this.directory).includes(OUTCOMES_FILE) ? "update" : "create";
    return this.fileSystem.open(this.#path, mode, { isNeverSynced: true });
  }

  async #write(): Promise<void> {
    // This microtask runs after the rest of the node's batch, and before the microtasks of the callers.
    await undefined;
    while (this.journal.hasChanges) {
      try {
        this.#file ??= this.#open();
        for (const { at, bytes } of this.journal.takeChanges()) {
          if (this.#file.writeNow === undefined) await this.#file.write(bytes, at);
          else this.#file.writeNow(bytes, at);
        }
      } catch {
        // The log is on the same disk, and reports its failure. But it outlasts a shortage of file descriptors, so
        // the changes then wait for the next flush. One of them may replace the record of a command that is skipped.
        if (this.#file === undefined) break;
      }
    }
    this.#writing = undefined;
  }
}
