/** Keeps each machine that a build replaces. A cluster may still run it, and then only that file opens its data or serves as `--previous`. */

import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { MachineFile } from "../../wasm-machine/file.js";

/**
 * Copies a file into a directory, unless the file is missing or stays the same. The copy is named as a board's `status` shows it.
 * @returns a warning, unless the next machine takes over from that file
 */
export function keepEarlier(file: string, directory: string, next: Pick<MachineFile, "previous" | "sha256">): string[] {
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) return [];
  const bytes = readFileSync(file);
  const sha256 = createHash("sha256").update(bytes).digest("hex");
  if (bytes.length === 0 || sha256 === next.sha256) return [];
  const kept = join(directory, `${sha256.slice(0, 8)}.wasm`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(kept, bytes);
  if (sha256 === next.previous?.sha256) return [];
  return [`${file} was another machine. If a cluster runs that one, build with --previous ${kept}`];
}
