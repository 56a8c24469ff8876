/**
 * A bundle: the built code of a machine, in a directory. Format 1:
 *
 *   bundle.json       the sha256 of each other file, and the digest of that list. It is written last
 *   machine.cjs       the machine and all that it imports, as one function (load.ts)
 *   machine.cjs.map   its source map
 *   files/            the included files, in their places within the project
 *
 * The output of a build also has a .gitattributes. It is no part of the bundle, and neither is any other file beside these.
 */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { removeTree } from "../../base/file-tree.js";
import { codeOf, reasonOf } from "../../base/fs-errors.js";
import { CheckedFileSystem } from "../../storage/fs/checked-file-system.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { replaceFileWith } from "../../storage/fs/replace-file.js";

export const MANIFEST = "bundle.json";
export const CODE = "machine.cjs";
export const INCLUDED = "files";
/** All names in a bundle's top directory. */
export const BUNDLE_ENTRIES = [MANIFEST, INCLUDED, `${CODE}.map`, CODE];

const FORMAT = 1;
/** The length of a bundle's digest, in hex digits. It tells one application's builds apart, and is no signature. */
const DIGEST_LENGTH = 16;

export interface Bundle {
  readonly digest: string;
  /** The contents of the files, by their paths within the bundle, with forward slashes. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

interface Manifest {
  readonly format: number;
  readonly digest: string;
  readonly files: Readonly<Record<string, string>>;
}

/** A bundle cannot be built, read or run. */
export class BundleError extends Error {
  override readonly name = "BundleError";
}

/** A bundle was built correctly, and something has happened to this copy. The message has the remedy. */
export class BundleCopyError extends BundleError {}

export function bundleOf(files: Bundle["files"]): Bundle {
  return { digest: manifestOf(files).digest, files };
}

export function isDigest(name: string): boolean {
  return name.length === DIGEST_LENGTH && /^[\da-f]+$/.test(name);
}

/**
 * Reads all files of a bundle, and checks them against its manifest.
 * @throws {BundleError} that names the first missing or damaged file
 */
export async function readBundle(directory: string): Promise<Bundle> {
  const read = (name: string) =>
    readFile(join(directory, name)).catch((cause: unknown) => {
      const problem = codeOf(cause) === "ENOENT" ? "is missing" : `cannot be read (${reasonOf(cause)})`;
      const message = `${join(directory, name)} ${problem}`;
      if (codeOf(cause) !== "EACCES") throw new BundleError(message, { cause });
      throw new BundleCopyError(`${message}: let this user read the bundle, for example with chmod -R a+rX`, { cause });
    });
  const damaged = (name: string) => new BundleError(`${join(directory, name)} is damaged, or was edited`);
  const manifest = parseManifest(await read(MANIFEST));
  if ((manifest?.format ?? 0) > FORMAT) throw new BundleError(`${directory} was built by a later release of metalraft`);
  if (manifest?.files?.[CODE] === undefined || manifest.digest !== digestOf(manifest.files)) throw damaged(MANIFEST);
  const files = new Map<string, Uint8Array>();
  for (const [name, hash] of Object.entries(manifest.files)) {
    if (name.split(/[\\/]/).includes("..")) throw damaged(MANIFEST);
    const bytes = await read(name);
    if (sha256(bytes) !== hash) {
      if (sha256(Buffer.from(bytes.toString("latin1").replaceAll("\r\n", "\n"), "latin1")) !== hash)
        throw damaged(name);
      const hint = 'commit a .gitattributes with the line "* -text" in that directory, and clone the repository again';
      throw new BundleCopyError(
        `the line ends of ${join(directory, name)} were changed to CRLF. If Git did that, ${hint}`,
      );
    }
    files.set(name, bytes);
  }
  return { digest: manifest.digest, files };
}

/** Replaces a directory by a copy that only this user can read. The copy is durable when this resolves; before that, it has no manifest. */
export async function writeBundle(directory: string, bundle: Bundle): Promise<void> {
  const fs = new CheckedFileSystem(new NodeFileSystem());
  removeBundle(directory);
  // The top comes first, because a directory that is made as a parent is not private.
  for (const folder of new Set([".", ...[...bundle.files.keys()].map(dirname)]))
    await fs.makeFolder(join(directory, folder));
  for (const [name, bytes] of contentsOf(bundle))
    await replaceFileWith(fs, join(directory, name), (file) => file.write(bytes, 0));
}

/** Writes the output of a build, and leaves other files in place. Its modes follow the umask, because another user may run it. */
export function exportBundle(directory: string, bundle: Bundle): void {
  for (const name of BUNDLE_ENTRIES) removeTree(join(directory, name));
  for (const [name, bytes] of contentsOf(bundle)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), bytes);
  }
  const attributes = join(directory, ".gitattributes");
  if (!existsSync(attributes)) writeFileSync(attributes, "# Git must not change a bundle's line ends.\n* -text\n");
}

export function removeBundle(directory: string): void {
  removeTree(join(directory, MANIFEST));
  removeTree(directory);
}

/** All files of a bundle's directory, with the manifest last. */
function contentsOf({ files }: Bundle): [string, Uint8Array][] {
  return [...files, [MANIFEST, Buffer.from(`${JSON.stringify(manifestOf(files), undefined, 2)}\n`)]];
}

function manifestOf(files: Bundle["files"]): Manifest {
  const names = [...files.keys()].sort();
  const hashes = Object.fromEntries(names.map((name) => [name, sha256(files.get(name) as Uint8Array)]));
  return { format: FORMAT, digest: digestOf(hashes), files: hashes };
}

function parseManifest(bytes: Uint8Array): Partial<Manifest> | undefined {
  try {
    return JSON.parse(new TextDecoder().decode(bytes)) ?? undefined;
  } catch {
    return undefined;
  }
}

function digestOf(hashes: Manifest["files"]): string {
  return sha256(JSON.stringify(hashes)).slice(0, DIGEST_LENGTH);
}

function sha256(data: Uint8Array | string): string {
  return createHash("sha256").update(data).digest("hex");
}
