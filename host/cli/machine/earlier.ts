/** Keeps each machine that a build replaces. A cluster may still run it, and then only that file opens its data or serves as `--previous`. */

import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { changedEnums } from "../../wasm-machine/changes.js";
import { identityOf, type MachineFile, readMachineFile } from "../../wasm-machine/file.js";

export const earlierPath = (directory: string, sha256: string) => join(directory, `${sha256.slice(0, 8)}.wasm`);

/**
 * Copies a file into a directory, unless the file is missing or stays the same. The copy is named as a board's `status` shows it.
 * @returns a warning, unless the next machine takes over from that file
 */
export function keepEarlier(file: string, directory: string, next: MachineFile): string[] {
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) return [];
  const bytes = readFileSync(file);
  const sha256 = identityOf(bytes);
  if (bytes.length === 0) return [];
  if (sha256 === next.sha256) {
    // Code that names no member stays the same when an enum is renumbered.
    const same = readMachineFile(bytes);
    return same.enums.length > 0 ? changedEnums(same, next.enums) : [];
  }
  const kept = earlierPath(directory, sha256);
  mkdirSync(directory, { recursive: true });
  writeFileSync(kept, bytes);
  if (sha256 === next.previous?.sha256) return [];
  return [`${file} was another machine. If a cluster runs that one, build with --previous ${kept}`];
}
