/**
 * The responses to commands with a key or a client's session, for a durable machine. Its commands do not run again after a restart, so the responses
 * since the last snapshot would be lost.
 *
 *   responses-N   records of: u32 CRC-32C of the rest, u64 index, u32 length, the response. A later record of an index replaces an earlier one
 *
 * A record is written before the store commits, and synced before the caller hears of it. A missing record costs a repeat its outcome, and never
 * lets the command run twice. So a failure of these files does not stop the member.
 */

import { concat, FieldReader, FieldWriter } from "../../base/bytes.js";
import { crc32c } from "../../base/crc32c.js";
import type { FileSystem, WalFile } from "../../storage/fs/file-system.js";

const FILE_NAME = /^responses-(\d+)$/;
const FILE_BYTES = 4 << 20;
/** The size of a record's index and length. */
const HEAD_BYTES = 12;

export interface ResponseFilesOwner {
  /** The index up to which the newest snapshot has the responses. */
  snapshotIndex(): number;
  onError(error: unknown): void;
}

export class ResponseFiles {
  /** By index, the responses of earlier runs. */
  readonly #earlier = new Map<number, Uint8Array>();
  /** The highest index in each file of responses, by the file's number. */
  readonly #lastIndexes = new Map<number, number>();
  #owner: ResponseFilesOwner | undefined;
  #number = 0;
  #file: WalFile | undefined;
  #size = 0;
  #syncedSize = 0;
  #writes: Promise<void>[] = [];
  #failure: unknown;
  #isFailing = false;

  constructor(
    private readonly directory: string,
    private readonly fileSystem: FileSystem,
  ) {}

  /** Reads the files of earlier runs. */
  open(owner: ResponseFilesOwner): void {
    this.#owner = owner;
    const numbers = this.fileSystem.list(this.directory).flatMap((name) => FILE_NAME.exec(name)?.[1] ?? []);
    for (const number of numbers.map(Number).sort((one, other) => one - other)) {
      this.#number = number;
      try {
        this.#read(number);
      } catch (error) {
        owner.onError(error);
      }
    }
  }

  /** The response of an earlier run; null if it is lost. */
  find(index: number): Uint8Array | null {
    return this.#earlier.get(index) ?? null;
  }

  append(index: number, response: Uint8Array): void {
    if (this.#earlier.size > 0) this.#earlier.clear();
    const [checksum, content] = [new FieldWriter(4), new FieldWriter(HEAD_BYTES + response.length)];
    content.u64(index);
    content.value(response);
    const bytes = content.take();
    checksum.u32(crc32c(bytes));
    const record = concat([checksum.take(), bytes]);
    try {
      this.#file ??= this.fileSystem.open(this.#pathOf(++this.#number), "create");
      this.#lastIndexes.set(this.#number, index);
      if (this.#file.writeNow !== undefined) this.#file.writeNow(record, this.#size);
      else this.#writes.push(this.#file.write(record, this.#size).catch(this.#fail));
      this.#size += record.length;
    } catch (error) {
      this.#fail(error);
    }
  }

  get needsSync(): boolean {
    return this.#size > this.#syncedSize || this.#failure !== undefined;
  }

  /** Makes the records durable. Nothing may be appended meanwhile. */
  async sync(): Promise<void> {
    await this.#sync().catch(this.#fail);
    if (this.#failure !== undefined && !this.#isFailing) this.#owner?.onError(this.#failure);
    this.#isFailing = this.#failure !== undefined;
    this.#failure = undefined;
    if (this.#isFailing || this.#size >= FILE_BYTES) await this.close();
  }

  /** Closes the current file. The next record begins a new one. */
  async close(): Promise<void> {
    await Promise.all(this.#writes.splice(0));
    this.#file?.close();
    this.#file = undefined;
    this.#size = 0;
    this.#syncedSize = 0;
  }

  readonly #fail = (error: unknown): void => {
    this.#failure = error;
  };

  async #sync(): Promise<void> {
    await Promise.all(this.#writes.splice(0));
    await this.#file?.sync();
    const isNew = this.#syncedSize === 0;
    this.#syncedSize = this.#size;
    if (!isNew) return;
    await this.fileSystem.syncFolder(this.directory);
    for (const [number, lastIndex] of this.#lastIndexes) {
      if (number === this.#number || lastIndex > (this.#owner?.snapshotIndex() ?? 0)) continue;
      this.#lastIndexes.delete(number);
      await this.fileSystem.remove(this.#pathOf(number));
    }
  }

  #read(number: number): void {
    const file = this.fileSystem.open(this.#pathOf(number), "read");
    try {
      const bytes = new Uint8Array(file.size());
      file.read(bytes, 0);
      this.#lastIndexes.set(number, 0);
      for (const reader = new FieldReader(bytes); reader.left > 0 && reader.fault === undefined; ) {
        const [checksum, index, response] = [reader.u32(), reader.u64(), reader.part()];
        const end = bytes.length - reader.left;
        if (reader.fault !== undefined || checksum !== crc32c(bytes.subarray(end - response.length - HEAD_BYTES, end)))
          continue;
        this.#earlier.set(index, response);
        this.#lastIndexes.set(number, index);
      }
    } finally {
      file.close();
    }
  }

  #pathOf(number: number): string {
    return `${this.directory}/responses-${number}`;
  }
}
