/** The log of a Node member among boards. Like a board's (firmware/node/machine/label.c), it names the machine of its first entry. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { type MemberNotice, TORN_TAIL } from "../member/notices.js";
import { readMirrored, writeMirrored } from "../storage/fs/mirrored-file.js";
import { readIfThere } from "../storage/fs/small-file.js";
import { snapshotIndex } from "../storage/fs/snapshot-names.js";
import { WalStorage } from "../storage/wal/wal.js";
import { type Recovered, StorageError, type StorageEvents } from "../traits/storage.js";

export class LabelledLog extends WalStorage {
  readonly #directory: string;
  readonly #machine: string;

  /** @param machine the name of the machine in its initial state */
  constructor(directory: string, machine: string, onNotice: (notice: MemberNotice | typeof TORN_TAIL) => void) {
    const waiting = { onWaiting: (message: string) => onNotice({ kind: "lock-waits", message }) };
    super({ directory, waiting, onNotice: () => onNotice(TORN_TAIL) });
    this.#directory = directory;
    this.#machine = machine;
  }

  /** @throws {StorageError} if another machine has written the log */
  override async open(events: StorageEvents): Promise<Recovered> {
    const recovered = await super.open(events);
    try {
      // A snapshot names its machine itself.
      const hasSnapshot = readdirSync(this.#directory).some((name) => (snapshotIndex(name) ?? 0) > 0);
      if (!hasSnapshot) await this.#label(recovered.lastIndex > 0);
      return recovered;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async #label(hasEntries: boolean): Promise<void> {
    const file = join(this.#directory, "machine.json");
    const { text } = readMirrored(file, (name) => {
      const bytes = readIfThere(name);
      return bytes && new TextDecoder().decode(bytes);
    });
    const stored = /"machine":\s*"([^"]*)"/.exec(text ?? "")?.[1];
    if (stored === this.#machine) return;
    // A stored log may lack the label.
    if (text === undefined || !hasEntries)
      return writeMirrored(file, `${JSON.stringify({ machine: this.#machine })}\n`);
    if (stored === undefined) throw new StorageError(`${file} is damaged: delete it, if the machine has not changed`);
    throw new StorageError(
      `the log in ${this.#directory} is that of another machine, "${stored}": go back to that one, build this one with --previous, ` +
        "or join with an empty directory and a new id",
    );
  }
}
