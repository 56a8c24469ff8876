/** `owner.json` in the directory of a log: whose log it is. Under another name, any other note in that directory. */

import type { OwnerNote } from "../../traits/storage.js";
import { readSectors } from "./bad-sectors.js";
import { CheckedFileSystem } from "./checked-file-system.js";
import { expectKind, isLogFile, listIfThere } from "./directory-kind.js";
import type { FileSystem } from "./file-system.js";
import { lacksChecksum, readMirrored, writeMirrored } from "./mirrored-file.js";
import { replaceFile } from "./replace-file.js";

export const OWNER_NAME = "owner.json";
const SERVER_CLUSTER = /"cluster":\s*"(0x[\da-f]+)"/i;

export class OwnerFile implements OwnerNote {
  readonly #file: string;

  constructor(
    private readonly directory: string,
    private readonly fileSystem: FileSystem,
    private readonly name = OWNER_NAME,
  ) {
    this.#file = `${directory}/${name}`;
  }

  read(): string | undefined {
    return this.#read().text;
  }

  peek(cluster: bigint): string | undefined {
    const fs = new CheckedFileSystem(this.fileSystem);
    const names = listIfThere(this.directory, fs);
    if (names.includes(this.name)) return this.read();
    // Without a log, a file with the name of a record may be the program's own.
    if (names.some(isLogFile) && !this.#isOfServerIn(cluster)) expectKind("node", this.directory, fs);
    return undefined;
  }

  /** Replaces the file durably. Only `owner.json` is mirrored: other notes have a checksum of their own. */
  write(text: string): Promise<void> {
    return (this.name === OWNER_NAME ? writeMirrored : replaceFile)(this.#file, text, this.fileSystem);
  }

  async repair(): Promise<boolean> {
    const { isFromCopy, isIntact, text } = this.#read();
    if (text === undefined || isIntact) return false;
    // A note with a wrong checksum and no intact copy is left as it is: it may be damaged.
    const isSealed = isFromCopy || text !== this.#readFile(this.#file);
    if (isSealed || lacksChecksum(this.#file, (file) => this.#readFile(file))) await this.write(text);
    return isFromCopy;
  }

  /** Whether the directory is a server's in this cluster. A program that names that cluster may run its log. */
  #isOfServerIn(cluster: bigint): boolean {
    const named = SERVER_CLUSTER.exec(this.#readFile(`${this.directory}/node.json`) ?? "")?.[1];
    return named !== undefined && BigInt(named) === cluster;
  }

  #read() {
    return readMirrored(this.#file, (file) => this.#readFile(file));
  }

  #readFile(name: string): string | undefined {
    const fs = new CheckedFileSystem(this.fileSystem);
    if (!fs.list(this.directory).includes(name.slice(this.directory.length + 1))) return undefined;
    const file = fs.open(name, "read");
    try {
      const bytes = new Uint8Array(file.size());
      readSectors(file, bytes, 0);
      return new TextDecoder().decode(bytes);
    } finally {
      file.close();
    }
  }
}
