/**
 * The file `running` names the command in progress, for the case that the process ends meanwhile. Its first line is JSON, or empty if no
 * command is noted. It is never synced, and a failure of the disk only costs the note.
 */

import type { FileSystem, WalFile } from "../../storage/fs/file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";

const NAME = "running";

export interface NotedCommand {
  /** The command's index in the log; 0 while commands run that are not noted one by one. */
  readonly index: number;
  readonly name: string;
}

export class ProgressFile {
  /** The note that the last run has left. */
  readonly found: NotedCommand | undefined;
  #file: WalFile | undefined;

  /** Reads the note of the last run, and writes nothing. */
  constructor(
    readonly directory: string,
    private readonly fileSystem: FileSystem,
  ) {
    try {
      const { index, name } = JSON.parse(new OwnerFile(directory, fileSystem, NAME).read()?.split("\n")[0] ?? "");
      if (Number.isSafeInteger(index) && typeof name === "string") this.found = { index, name };
    } catch {
      // There is no note.
    }
  }

  async note(command: NotedCommand | undefined): Promise<void> {
    const line = new TextEncoder().encode(`${JSON.stringify(command) ?? ""}\n`);
    try {
      this.#file ??= this.fileSystem.open(`${this.directory}/${NAME}`, "create", { isNeverSynced: true });
      if (this.#file.writeNow === undefined) await this.#file.write(line, 0);
      else this.#file.writeNow(line, 0);
    } catch {
      // The log is on the same disk, and reports its failure.
    }
  }

  close(): void {
    this.#file?.close();
  }
}
