/**
 * A data directory of release 0.1.0 keeps that release's defaults, which are less strict. Its node.json shows the release only until it is
 * rewritten. From then on, a marker file does.
 */

import { join } from "node:path";
import { isOfFirstRelease, LEGACY_DEFAULTS_NAME, readIfThere } from "../../member/directory/node-record.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { replaceFile } from "../../storage/fs/replace-file.js";

const MEANING = "the node answers to every Host name without --allowed-hosts, and its default quota is 8 GiB";

export class LegacyDefaults {
  readonly isInEffect: boolean;
  readonly #file: string;
  readonly #isMarked: boolean;

  constructor(
    directory: string,
    private readonly fileSystem: FileSystem,
  ) {
    this.#file = join(directory, LEGACY_DEFAULTS_NAME);
    this.#isMarked = readIfThere(this.#file, fileSystem) !== undefined;
    this.isInEffect = this.#isMarked || isOfFirstRelease(directory, fileSystem);
  }

  get warning(): string {
    return `this directory keeps the defaults of 0.1.0: ${MEANING}. For the present defaults, delete ${this.#file} and restart`;
  }

  /** Call it before node.json is written. */
  async mark(): Promise<void> {
    if (!this.isInEffect || this.#isMarked) return;
    await replaceFile(this.#file, `While this file exists, ${MEANING}.\n`, this.fileSystem);
  }
}
