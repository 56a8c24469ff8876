/** Writes, replaces and removes the files of a database that is closed. store.ts lists them. */

import { existsSync } from "node:fs";
import { mkdir, open, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { codeOf, reasonOf } from "../../base/fs-errors.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { syncHandle } from "../../storage/fs/sync-handle.js";
import { IN_USE, isWindows } from "../../storage/fs/windows.js";
import type { DurableEnvironment } from "../durable.js";
import { databaseBytes, SqliteHeader } from "./header.js";

const fileSystem = new NodeFileSystem();

export async function withDirectory(directory: string, use: (directory: string) => Promise<void>): Promise<void> {
  const remove = () => rm(directory, { recursive: true, force: true });
  await remove();
  await mkdir(directory);
  await use(directory).finally(remove);
}

/** Calls `replace`, and explains its failure on Windows, which neither deletes nor renames an open database. */
export async function replacing(path: string, replace: () => Promise<void>): Promise<void> {
  try {
    await replace();
  } catch (cause) {
    if (!isWindows() || !IN_USE.includes(codeOf(cause) ?? "")) throw cause;
    const hint = "Close that program, such as a database viewer, and start this member again";
    throw new Error(`cannot replace ${path}, because another program has it open (${reasonOf(cause)}). ${hint}`, {
      cause,
    });
  }
}

/** Puts the file with the suffix ".new" in place of a closed database. */
export async function installNew(path: string): Promise<void> {
  // Another program's connection, or the driver, has left SQLite's log. Neither the old file without it nor the new one
  // with it is valid.
  if (existsSync(`${path}-wal`)) await removeDatabase(path);
  fileSystem.rename(`${path}.new`, path);
  await fileSystem.syncFolder(dirname(path));
}

/** Whether a file exists, has SQLite's header, and is as long as that header says. */
export async function isWholeDatabase(path: string): Promise<boolean> {
  if (!existsSync(path)) return false;
  const file = await open(path, "r");
  try {
    const { buffer, bytesRead } = await file.read(new Uint8Array(SqliteHeader.size), 0, SqliteHeader.size, 0);
    const needed = databaseBytes(buffer.subarray(0, bytesRead));
    return needed > 0 && (await file.stat()).size >= needed;
  } finally {
    await file.close();
  }
}

export function unusedName(first: string): string {
  let name = first;
  for (let number = 2; existsSync(name); number++) name = `${first}-${number}`;
  return name;
}

export async function setAside(
  path: string,
  { notice }: DurableEnvironment,
  reason: string,
  kept = `${path}.replaced`,
): Promise<void> {
  if (existsSync(path)) await removeDatabase(kept);
  for (const suffix of ["", "-wal"]) if (existsSync(path + suffix)) fileSystem.rename(path + suffix, kept + suffix);
  await removeDatabase(path);
  notice?.({
    kind: "store-replaced",
    message: `${path} ${reason}. The former file is now ${kept}, which you can delete`,
  });
}

export async function removeDatabase(path: string): Promise<void> {
  for (const suffix of ["", "-wal", "-shm", ".rebuild"]) await rm(path + suffix, { force: true });
}

export async function writeDurably(path: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  const file = await open(path, "w");
  try {
    for await (const piece of pieces) await file.appendFile(piece);
    await syncHandle(file);
  } finally {
    await file.close();
  }
}
