/**
 * The file `last-batch`: the log before and after its newest batch. It is written beside each batch, and both are durable before the batch is
 * reported. So whatever damage does to the end of the log, the node still knows how much it may have acknowledged.
 *
 *     0  a checkpoint's slot for the end of the previous batch, which is durable
 *    80  a slot for the end of this batch, which a crash may have torn
 *   160  u64 index and u64 term of the last configuration entry
 *   176  u32 CRC32C of bytes 0..176
 *  4096  the same
 *
 * A crash may also tear this file, and leave a copy of zeros or an older one. That lacks only a batch that was never reported.
 */

import { invariant } from "../../base/invariant.js";
import { crc32cInView } from "../../base/portable-crc32c.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { TermStart } from "../../traits/repair.js";
import { PAGE_BYTES, readStored } from "../fs/bad-sectors.js";
import { withDescriptor } from "../fs/descriptors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { replaceFileWith } from "../fs/replace-file.js";
import {
  CHECKPOINT_NAME,
  type Checkpoint,
  decodeSlot,
  isSound,
  newestFirst,
  putSlot,
  readCheckpoint,
  SLOT_BYTES,
} from "./checkpoint.js";
import { getInteger, putInteger } from "./format.js";

export const LAST_BATCH_NAME = "last-batch";
/** The offsets of the file's two copies, which are in different pages. */
const COPIES = [0, PAGE_BYTES] as const;
const CONFIGURATION = 2 * SLOT_BYTES;
const CRC = CONFIGURATION + 16;
const COPY_BYTES = CRC + 4;

export interface LastBatch {
  readonly before: Checkpoint;
  readonly after: Checkpoint;
  /** The last configuration entry up to this batch: see `LogIndex.configuration`. */
  readonly configuration: EntryPosition;
}

/** A second record of each batch's end, outside the segments: the file `last-batch`, or a group host's table of heads. */
export interface BatchBound {
  /** Called at the moment when a batch takes no more writes, before {@link write}. */
  batchClosed?(): void;
  /**
   * Resolves when the bound is durable; only then is the batch reported. Also called if the batch moves to another segment, and for a new log
   * without a batch.
   */
  write(batch: LastBatch): Promise<void>;
  /** Gives up an open file. The next write makes a new one. */
  close?(): void;
  /** False if the bound on disk is damaged, and the log has to write it again. */
  readonly isIntact?: boolean;
}

/** The facts about the end of the log that the files beside the segments record. */
export interface LogEnd {
  /** The latest point that is known to have been durable. */
  readonly checkpoint: Checkpoint | undefined;
  /** The last batch: nothing after it was reported durable. Undefined if the checkpoint shows that it is stale. */
  readonly lastBatch: LastBatch | undefined;
  readonly termStarts: readonly TermStart[];
  /** Whether the checkpoint file exists, and is not intact. A stored log may have none. */
  readonly isCheckpointBad: boolean;
  /** Whether a copy in the file `last-batch` has damage that no crash explains. */
  readonly isLastBatchBad: boolean;
}

export function readLogEnd(fs: FileSystem, directory: string): LogEnd {
  const { checkpoint: saved, isIntact, termStarts } = readCheckpoint(fs, directory);
  const copies = readCopies(fs, directory);
  const [batch] = copies.filter((copy) => typeof copy === "object").sort((a, b) => newestFirst(a.after, b.after));
  const [checkpoint] = [saved, batch?.before].filter((point) => point !== undefined).sort(newestFirst);
  const isCurrent = batch !== undefined && checkpoint !== undefined && reaches(batch.after, checkpoint);
  return {
    checkpoint,
    lastBatch: isCurrent ? batch : undefined,
    termStarts,
    isCheckpointBad: !isIntact && fs.list(directory).includes(CHECKPOINT_NAME),
    isLastBatchBad: copies.includes("bad"),
  };
}

/** Whether a bound is in the segment of a durable point, and not before it. */
function reaches(bound: Checkpoint, durable: Checkpoint): boolean {
  return bound.number === durable.number && bound.salt === durable.salt && bound.offset >= durable.offset;
}

function readCopies(fs: FileSystem, directory: string): (LastBatch | "missing" | "bad")[] {
  if (!fs.list(directory).includes(LAST_BATCH_NAME)) return ["missing"];
  const name = `${directory}/${LAST_BATCH_NAME}`;
  const stored = readStored(fs, name);
  if (stored === undefined) return ["bad"];
  return COPIES.map((at) => {
    const bytes = stored.subarray(at, at + COPY_BYTES);
    const [before, after] = [0, SLOT_BYTES].map((slot) => decodeSlot(bytes.subarray(slot), name));
    if (!isSound(bytes, CRC) || before === undefined || after === undefined)
      return bytes.every((byte) => byte === 0) ? "missing" : "bad";
    const view = new DataView(bytes.buffer, bytes.byteOffset + CONFIGURATION);
    return { before, after, configuration: { index: getInteger(view, 0), term: getInteger(view, 8) } };
  });
}

/** The writer of the file `last-batch`. It takes one write at a time. */
export class LastBatchFile implements BatchBound {
  readonly #name: string;
  /** The file's contents, in whole pages: to write a part of a bad page, the system would have to read it. */
  readonly #bytes = new Uint8Array(COPIES.length * PAGE_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  #file: WalFile | undefined;
  #isWriting = false;

  constructor(
    private readonly fs: FileSystem,
    private readonly directory: string,
  ) {
    this.#name = `${directory}/${LAST_BATCH_NAME}`;
  }

  /** Whether the file is there, and has both copies or is getting new ones. */
  get isIntact(): boolean {
    const { directory, fs } = this;
    if (this.#isWriting) return fs.list(directory).includes(LAST_BATCH_NAME);
    return readCopies(fs, directory).every((copy) => typeof copy === "object");
  }

  /** Overwrites the open file durably, or else replaces whatever has its name. */
  async write({ after, before, configuration }: LastBatch): Promise<void> {
    invariant(!this.#isWriting, "the end of one batch is recorded at a time");
    const bytes = this.#bytes;
    const view = this.#view;
    putSlot(view, 0, before);
    putSlot(view, SLOT_BYTES, after);
    putInteger(view, CONFIGURATION, configuration.index);
    putInteger(view, CONFIGURATION + 8, configuration.term);
    view.setUint32(CRC, crc32cInView(view, 0, CRC), true);
    bytes.copyWithin(PAGE_BYTES, 0, COPY_BYTES);
    this.#isWriting = true;
    try {
      if (this.#file === undefined) {
        await replaceFileWith(this.fs, this.#name, (file) => file.write(bytes, 0));
        this.#file = await withDescriptor(this.fs, () => this.fs.open(this.#name, "update"));
      } else {
        await this.#file.write(bytes, 0);
        await this.#file.sync();
      }
    } finally {
      this.#isWriting = false;
    }
  }

  close(): void {
    const file = this.#file;
    this.#file = undefined;
    file?.close();
  }
}
