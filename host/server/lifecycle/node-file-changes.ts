/** The changes that an editor, or damage, has made to node.json. A server undoes some of them, and says so. */

import { join } from "node:path";
import { readCopies } from "../../member/directory/node-record.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { readTextIfThere } from "../../storage/fs/small-file.js";

/** The maximum number of fields that a message names. */
const MAX_NAMED = 4;

export class NodeFileChanges {
  /** Whether the server uses the copy in place of the file. */
  readonly isFromCopy: boolean;
  readonly #file: string;
  /** The fields that the copy lacks; undefined if the file is not JSON. */
  readonly #changed: readonly string[] | undefined;

  /** Reads node.json and its copy. Construct this before the file is written. */
  constructor(
    directory: string,
    private readonly fileSystem: FileSystem,
  ) {
    this.#file = join(directory, "node.json");
    const { isFromCopy, text } = readCopies(this.#file, fileSystem);
    this.isFromCopy = isFromCopy;
    const copy = this.#fieldsIn(`${this.#file}.copy`);
    // The text of a file with a right checksum lacks that checksum.
    const isEdited = isFromCopy || (copy !== undefined && text === readTextIfThere(this.#file, fileSystem));
    this.#changed = isEdited ? this.#fieldsIn(this.#file)?.filter((field) => !copy?.includes(field)) : [];
  }

  /** The message for {@link isFromCopy}. */
  describeRepair(): string {
    const changed = this.#changed ?? [];
    const problem =
      this.#changed === undefined
        ? "is not JSON, or is missing"
        : `has a wrong checksum${changed.length > 0 ? `, and says ${list(changed)}` : ""}`;
    return (
      `${this.#file} ${problem}. That counts as damage: the file is written again from its copy, which undoes any edit. To change an ` +
      "address, start the node with the flag. To edit the file, keep it JSON and remove its field crc32c"
    );
  }

  /** A message about edits of node.json that were just overwritten; undefined if none was lost. */
  describeLostEdits(): string | undefined {
    if (this.isFromCopy || !this.#changed?.length) return undefined;
    const present = this.#fieldsIn(this.#file) ?? [];
    const lost = this.#changed.filter((field) => !present.includes(field));
    if (lost.length === 0) return undefined;
    return `${this.#file} was edited, and no longer says ${list(lost)}: flags take precedence over it, and unknown fields are dropped`;
  }

  /** The fields of a JSON file; undefined if it is missing, unreadable, or not JSON. */
  #fieldsIn(file: string): string[] | undefined {
    try {
      return fieldsOf(JSON.parse(readTextIfThere(file, this.fileSystem) ?? ""), []);
    } catch {
      return undefined;
    }
  }
}

/** Flattens JSON into one text for each value, with its path, such as `start.http = "host:8101"`. */
function fieldsOf(value: unknown, path: readonly string[]): string[] {
  if (typeof value !== "object" || value === null) return [`${path.join(".")} = ${JSON.stringify(value)}`];
  return Object.entries(value).flatMap(([key, inner]) => (key === "crc32c" ? [] : fieldsOf(inner, [...path, key])));
}

function list(fields: readonly string[]): string {
  return [...fields.slice(0, MAX_NAMED), ...(fields.length > MAX_NAMED ? ["and more"] : [])].join(", ");
}
