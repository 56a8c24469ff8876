/** `owner.json` in the folder of a log: whose log it is. Under another name, any other note in that folder. */

import type { OwnerNote } from "../../traits/storage.js";
import { replaceFile } from "../replace-file.js";
import { CheckedFileSystem } from "./checked-file-system.js";
import type { FileSystem } from "./file-system.js";

const NAME = "owner.json";

export class OwnerFile implements OwnerNote {
  readonly #file: string;

  constructor(
    private readonly folder: string,
    private readonly fileSystem: FileSystem,
    private readonly name = NAME,
  ) {
    this.#file = `${folder}/${name}`;
  }

  read(): string | undefined {
    const fs = new CheckedFileSystem(this.fileSystem);
    if (!fs.list(this.folder).includes(this.name)) return undefined;
    const file = fs.open(this.#file, "read");
    try {
      const bytes = new Uint8Array(file.size());
      file.read(bytes, 0);
      return new TextDecoder().decode(bytes);
    } finally {
      file.close();
    }
  }

  write(text: string): Promise<void> {
    return replaceFile(this.#file, text, this.fileSystem);
  }
}
