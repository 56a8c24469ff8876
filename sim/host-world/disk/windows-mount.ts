/** A volume with `isWindows` as a process sees it: behind the code that NodeFileSystem uses on Windows. */

import { WindowsDirectorySync } from "../../../host/storage/fs/windows.js";
import { Mount } from "./mount.js";

export class WindowsMount extends Mount {
  readonly #directories = new WindowsDirectorySync(
    (directory) => super.syncFolder(directory),
    (name) => this.#flushFile(name),
    this,
  );

  override rename(from: string, to: string): void {
    super.rename(from, to);
    this.#directories.renamed(to);
  }

  override syncFolder(directory: string): Promise<void> {
    return this.#directories.sync(directory);
  }

  async #flushFile(name: string): Promise<void> {
    const file = this.open(name, "update");
    await file.sync().finally(() => file.close());
  }
}
