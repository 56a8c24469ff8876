/**
 * The directory of a durable machine. It is a real one, because the machine's database knows no other. A crash leaves the files as
 * they were at that moment, without whatever the machine would have written later or on closing. A power failure may also take back
 * all transactions since the start or the last restoration, because a machine need not sync them.
 */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeTree } from "../../../host/base/file-tree.js";

/** The contents of a directory by relative path, parents first; null for a directory. */
type Image = ReadonlyMap<string, Buffer | null>;

export class MachineDirectory {
  #path: string | undefined;
  /** The files that the next process finds; undefined if they are the present ones. */
  #crashed: Image | undefined;
  #durable: Image = new Map();

  /** Prepares the directory for a process, and returns its path, which is the same for all processes of a member. */
  open(): string {
    this.#path ??= mkdtempSync(join(tmpdir(), "metalraft-machine-"));
    if (this.#crashed !== undefined) write(this.#path, this.#crashed);
    this.#crashed = undefined;
    this.markDurable();
    return this.#path;
  }

  /** Marks the present files as durable, so that no power failure takes them back. */
  markDurable(): void {
    if (this.#path !== undefined) this.#durable = read(this.#path);
  }

  crash(losesUnsynced: boolean): void {
    if (this.#path === undefined) return;
    this.#crashed = losesUnsynced ? this.#durable : (this.#crashed ?? read(this.#path));
  }

  /** Empties the directory for the next process. */
  empty(): void {
    this.#durable = new Map();
    this.#crashed = this.#durable;
  }

  remove(): void {
    if (this.#path !== undefined) removeTree(this.#path);
  }
}

function read(directory: string): Image {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).sort();
  const contentOf = (path: string) => (statSync(path).isDirectory() ? null : readFileSync(path));
  return new Map(names.map((name) => [name, contentOf(join(directory, name))]));
}

function write(directory: string, image: Image): void {
  for (const name of readdirSync(directory)) removeTree(join(directory, name));
  for (const [name, content] of image) {
    if (content === null) mkdirSync(join(directory, name));
    else writeFileSync(join(directory, name), content);
  }
}
