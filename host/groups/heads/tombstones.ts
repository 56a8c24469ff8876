/**
 * A tombstone is an empty file `removed/<group>-<carrier>`, which exists while the log holds records of a removed group. If a gap hides the
 * removal and the table of heads is lost as well, it keeps those records from passing for those of a later group with that number.
 */

import type { FileSystem } from "../../storage/fs/file-system.js";

const DIRECTORY = "removed";
const NAME = /^(\d+)-(\d+)$/;

export interface Removal {
  readonly group: number;
  readonly carrier: number;
}

/** In the order of the log. */
export function readTombstones(fs: FileSystem, directory: string): Removal[] {
  if (!fs.list(directory).some((name) => name.split("/")[0] === DIRECTORY)) return [];
  const found = fs.list(`${directory}/${DIRECTORY}`).flatMap((name) => {
    const [, group, carrier] = NAME.exec(name) ?? [];
    return group === undefined ? [] : { group: Number(group), carrier: Number(carrier) };
  });
  return found.sort((a, b) => a.carrier - b.carrier);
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
   * @param removals durable ones, in the order of the log
   * @param compacted the log is durably cut off up to this carrier
   */
  update(removals: readonly Removal[], compacted: number): Promise<void> {
    const updated = this.#queue.then(async () => {
      await this.#add(removals.filter(({ carrier }) => carrier > (this.#stored.at(-1)?.carrier ?? 0)));
      if ((this.#stored[0]?.carrier ?? Number.POSITIVE_INFINITY) > compacted) return;
      const present = new Set(this.fs.list(this.#directory));
      const needless = this.#stored.splice(0, this.#stored.findLastIndex(({ carrier }) => carrier <= compacted) + 1);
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
    if (this.#stored.length === 0) await fs.makeFolder(this.#directory);
    for (const removal of removals) {
      fs.open(`${this.#directory}/${nameOf(removal)}`, "create").close();
      this.#stored.push(removal);
    }
    await fs.syncFolder(this.#directory);
  }
}

function nameOf({ carrier, group }: Removal): string {
  return `${group}-${carrier}`;
}
