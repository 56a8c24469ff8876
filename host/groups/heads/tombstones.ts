/**
 * A tombstone is an empty file `removed/<group>-<envelope>`, which exists while the log holds records of a removed group. If a gap hides the
 * removal and the table of heads is lost as well, it keeps those records from passing for those of a later group with that number.
 */

import { withDescriptor } from "../../storage/fs/descriptors.js";
import type { FileSystem } from "../../storage/fs/file-system.js";

const DIRECTORY = "removed";
const NAME = /^(\d+)-(\d+)$/;

export interface Removal {
  readonly group: number;
  readonly envelope: number;
}

/** Reads the tombstones of removed groups, in the order of the log. */
export function readTombstones(fs: FileSystem, directory: string): Removal[] {
  if (!fs.list(directory).some((name) => name.split("/")[0] === DIRECTORY)) return [];
  const found = fs.list(`${directory}/${DIRECTORY}`).flatMap((name) => {
    const [, group, envelope] = NAME.exec(name) ?? [];
    return group === undefined ? [] : { group: Number(group), envelope: Number(envelope) };
  });
  return found.sort((a, b) => a.envelope - b.envelope);
}

export class Tombstones {
  readonly #directory: string;
  readonly #stored: Removal[];
  #queue: Promise<void> = Promise.resolve();

  constructor(
    private readonly fs: FileSystem,
    directory: string,
  ) {
    this.#directory = `${directory}/${DIRECTORY}`;
    this.#stored = readTombstones(fs, directory);
  }

  /**
   * @param removals the durable removals, in the order of the log
   * @param compacted the log is durably cut off up to this envelope
   */
  update(removals: readonly Removal[], compacted: number): Promise<void> {
    const updated = this.#queue.then(async () => {
      await this.#add(removals.filter(({ envelope }) => envelope > (this.#stored.at(-1)?.envelope ?? 0)));
      if ((this.#stored[0]?.envelope ?? Number.POSITIVE_INFINITY) > compacted) return;
      const present = new Set(await withDescriptor(this.fs, () => this.fs.list(this.#directory)));
      const needless = this.#stored.splice(0, this.#stored.findLastIndex(({ envelope }) => envelope <= compacted) + 1);
      for (const name of needless.map(nameOf))
        if (present.has(name)) await this.fs.remove(`${this.#directory}/${name}`);
    });
    this.#queue = updated.catch(() => undefined);
    return updated;
  }

  /** Resolves when no update is in flight. */
  idle(): Promise<void> {
    return this.#queue;
  }

  async #add(removals: readonly Removal[]): Promise<void> {
    const { fs } = this;
    if (removals.length === 0) return;
    if (this.#stored.length === 0) await withDescriptor(fs, () => fs.makeFolder(this.#directory));
    for (const removal of removals) {
      await withDescriptor(fs, () => fs.open(`${this.#directory}/${nameOf(removal)}`, "create").close());
      this.#stored.push(removal);
    }
    await fs.syncFolder(this.#directory);
  }
}

function nameOf({ envelope, group }: Removal): string {
  return `${group}-${envelope}`;
}
