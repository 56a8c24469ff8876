/**
 * Small JSON files that survive a bad sector. The object gets a first field `crc32c`, the checksum of the text without it, and is written twice:
 * as `NAME` and as `NAME.copy`. A file without a checksum, or one that was edited, counts if it is JSON.
 */

import { crc32c } from "../../base/crc32c.js";
import { isIoError } from "./bad-sectors.js";
import type { FileSystem } from "./file-system.js";
import { replaceFile } from "./replace-file.js";

const COPY = ".copy";
const SEALED = /^(\{\s*)"crc32c": ?"([0-9a-f]{8})",\s*/;

export interface MirroredText {
  /** The file's text without the checksum; undefined if there is no such file. */
  readonly text: string | undefined;
  /** Whether the file is damaged, and the text is that of the copy. */
  readonly isFromCopy: boolean;
  /** Whether both files hold this text with its checksum. */
  readonly isIntact: boolean;
}

/** The names of a file and its copy. */
export function mirroredNames(name: string): string[] {
  return [name, name + COPY];
}

/** @param read returns the text of a file; undefined if there is none. Its I/O errors are thrown only if neither file can be used */
export function readMirrored(file: string, read: (file: string) => string | undefined): MirroredText {
  let found: string | undefined;
  try {
    found = read(file);
  } catch (error) {
    const text = isIoError(error) ? unseal(readCopy(file, read)) : undefined;
    if (text === undefined) throw error;
    return { text, isFromCopy: true, isIntact: false };
  }
  if (found === undefined) return { text: undefined, isFromCopy: false, isIntact: false };
  const own = unseal(found);
  const sealedCopy = readCopy(file, read);
  const copy = unseal(sealedCopy);
  if (own !== undefined) return { text: own, isFromCopy: false, isIntact: own === copy };
  // Rot keeps the length of a file; most edits do not.
  const isRotten = SEALED.test(found) && found.length === sealedCopy.length;
  const isFromCopy = copy !== undefined && (isRotten || !isJson(found));
  return { text: isFromCopy ? copy : found, isFromCopy, isIntact: false };
}

/** Whether a file is JSON without a checksum, and no intact copy says anything else. */
export function lacksChecksum(file: string, read: (file: string) => string | undefined): boolean {
  const text = read(file) ?? "";
  return isJson(text) && !SEALED.test(text) && (unseal(readCopy(file, read)) ?? text) === text;
}

/**
 * Like {@link replaceFile}.
 * @param text a JSON object with at least one field; anything else gets no checksum
 */
export async function writeMirrored(file: string, text: string, fileSystem?: FileSystem): Promise<void> {
  const sealed = text.replace(/^\{(\s*)(?=")/, (start, space) => `${start}"crc32c": "${checksumOf(text)}",${space}`);
  await replaceFile(file + COPY, sealed, fileSystem);
  await replaceFile(file, sealed, fileSystem);
}

/** The text of a file's copy; empty if the copy is missing or unreadable. */
function readCopy(file: string, read: (file: string) => string | undefined): string {
  try {
    return read(file + COPY) ?? "";
  } catch (error) {
    if (isIoError(error)) return "";
    throw error;
  }
}

/** The text without its checksum; undefined if that is missing or wrong. */
function unseal(sealed: string): string | undefined {
  const text = sealed.replace(SEALED, "$1");
  return SEALED.exec(sealed)?.[2] === checksumOf(text) ? text : undefined;
}

function checksumOf(text: string): string {
  return crc32c(new TextEncoder().encode(text)).toString(16).padStart(8, "0");
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
