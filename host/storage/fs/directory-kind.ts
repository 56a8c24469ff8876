/** The kind of member that owns a data directory, as its files show. Each kind refuses the directory of another before it writes anything. */

import { codeOf } from "../../base/fs-errors.js";
import { StorageError } from "../../traits/storage.js";
import type { FileSystem } from "./file-system.js";

/** The files that identify each kind of member, by precedence: replicas and board members have an owner.json too. */
const KINDS = {
  replica: { files: /^replica\.json$/, name: "a replica", start: "startReplica" },
  server: { files: /^node\.json(\.copy)?$/, name: "a server", start: "metalraft serve or startServer" },
  "board member": { files: /^(identity|machine)\.json(\.copy)?$/, name: "a board member", start: "startBoardMember" },
  groups: { files: /^heads(\.journal)?$/, name: "a host of groups", start: "GroupHost" },
  node: { files: /^owner\.json(\.copy)?$/, name: "a program's node", start: "that program" },
} as const;

export type MemberKind = keyof typeof KINDS;

/** The kinds whose files are in a directory, the most specific first. None if it is missing, or has no record. */
export function kindsIn(directory: string, fileSystem: FileSystem): MemberKind[] {
  const names = listIfThere(directory, fileSystem);
  return (Object.keys(KINDS) as MemberKind[]).filter((kind) => names.some((name) => KINDS[kind].files.test(name)));
}

/** @throws {StorageError} if the directory has the record of another kind, and none of this one */
export function expectKind(kind: MemberKind, directory: string, fileSystem: FileSystem): void {
  const kinds = kindsIn(directory, fileSystem);
  const [found] = kinds;
  if (found === undefined || kinds.includes(kind)) return;
  // A replica and a board member each hold a plain node, and write its owner.json before their own record. Its contents decide.
  const pair = [kind, found];
  if (pair.includes("node") && (pair.includes("replica") || pair.includes("board member"))) return;
  throw new StorageError(
    `${directory} holds the data of ${KINDS[found].name}, and this is ${KINDS[kind].name}: give it a directory of its own, or open ` +
      `this one with ${KINDS[found].start}. Nothing was changed.`,
    directory,
  );
}

export function isLogFile(name: string): boolean {
  return /^wal-\d+\.log$/.test(name);
}

/** The names in a directory; none if there is no such directory. */
export function listIfThere(directory: string, fileSystem: FileSystem): readonly string[] {
  try {
    return fileSystem.list(directory);
  } catch (error) {
    const cause = error instanceof StorageError ? error.cause : error;
    if (["ENOENT", "ENOTDIR"].includes(codeOf(cause) ?? "")) return [];
    throw error;
  }
}
