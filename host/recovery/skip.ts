/** Records in a stopped replica's directory that one command fails instead of running. It needs no code of the machine. */

import { UsageError } from "../base/usage-error.js";
import { DirectoryReader } from "../member/directory/reader.js";
import { type MemberFacts, MemberRecord, NO_FACTS } from "../member/directory/record.js";
import { RECORD_FILE } from "../member/directory/replica-record.js";
import { ProgressFile } from "../replica/faulty-code/progress-file.js";
import { decodeEntry, type Entry, isEntry } from "../replica/state/entry.js";
import { OutcomeFile } from "../replica/state/outcome-file.js";
import { SKIPPED } from "../replica/state/outcome-journal.js";
import type { SkipFacts } from "../replica/state/skips.js";
import { CheckedFileSystem } from "../storage/fs/checked-file-system.js";
import { kindsIn } from "../storage/fs/directory-kind.js";
import type { FileSystem } from "../storage/fs/file-system.js";
import { OwnerFile } from "../storage/fs/owner-file.js";

export interface SkipRequest {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly index: number;
  /** Skips even if the last run ended elsewhere, or a machine in memory has run the command since its last snapshot. */
  readonly force?: boolean | undefined;
}

/** The result of `metalraft skip`. With "ran", the command had an outcome, which its caller may have seen. */
export type SkipResult = "recorded" | "ran" | "unchanged";

/**
 * Records in a stopped replica's directory that one command is to fail instead of running.
 * @param show gets the directory once the index is known to hold a command
 * @throws {UsageError} with nothing changed
 */
export async function skipCommand(request: SkipRequest, show?: (stored: DirectoryReader) => void): Promise<SkipResult> {
  const { directory, fileSystem, index } = request;
  if (kindsIn(directory, fileSystem)[0] !== "replica")
    throw new UsageError(`${directory} is not the directory of a replica: give the one in its option data`);
  const lock = new CheckedFileSystem(fileSystem).lock(directory);
  let stored: DirectoryReader | undefined;
  try {
    stored = await DirectoryReader.openLocked(directory, fileSystem);
    const { damage, skipped } = stored.record;
    if (damage !== undefined) throw new UsageError(`${damage}: start the member once, which writes it anew`);
    if (skipped?.[index] !== undefined && index < stored.firstIndex) return "unchanged";
    const entry = commandAt(stored, index);
    show?.(stored);
    if (skipped?.[index] === entry.seedLow) return "unchanged";
    const result = check(stored, entry, request);
    const file = new OwnerFile(directory, fileSystem, RECORD_FILE);
    const record = new MemberRecord<MemberFacts & SkipFacts>(file, NO_FACTS).load();
    if (record.isDamaged) throw new UsageError(`${directory}/${RECORD_FILE} cannot be read: check the disk`);
    const uncheckedSkips = [...(record.facts.uncheckedSkips ?? []), index];
    await record.update({ skipped: { ...skipped, [index]: entry.seedLow }, uncheckedSkips });
    return result;
  } finally {
    await stored?.close();
    lock.release();
  }
}

function commandAt(stored: DirectoryReader, index: number): Entry {
  const { directory, firstIndex, lastIndex } = stored;
  if (index < firstIndex) throw appliedError(stored, index);
  if (index > lastIndex) {
    const hint = "If the index is right, skip the command on the other members and start this one after them";
    throw new UsageError(
      `the log in ${directory} ends at index ${lastIndex}. ${hint}: it learns the decision from them`,
    );
  }
  const [found] = stored.entries(index - 1, index);
  const entry = found !== undefined && isEntry(found.bytes) ? decodeEntry(found.bytes) : undefined;
  if (entry !== undefined && entry.name !== "") return entry;
  throw new UsageError(`the entry at index ${index} is no command: "metalraft inspect" lists the commands`);
}

function check(
  stored: DirectoryReader,
  entry: Entry,
  { directory, fileSystem, force, index }: SkipRequest,
): SkipResult {
  const snapshotIndex = stored.snapshots.at(-1)?.index ?? 0;
  const outcome = new OutcomeFile(directory, fileSystem).journal.find(entry, index);
  const hasRun = outcome !== undefined && outcome !== SKIPPED;
  const isDurable = fileSystem.list(directory).includes("machine");
  if (index <= snapshotIndex || (hasRun && isDurable)) throw appliedError(stored, index);
  const { index: suspect = 0, name } = new ProgressFile(directory, fileSystem).found ?? {};
  if (force === true || suspect === index) return hasRun ? "ran" : "recorded";
  if (suspect > snapshotIndex && stored.record.skipped?.[suspect] === undefined && !(hasRun && suspect > index)) {
    const found = `the last run of member ${stored.record.id} ended during command "${name}" at index ${suspect}`;
    throw new UsageError(`${found}, not at ${index}: skip that one first, or give --force`);
  }
  if (hasRun)
    throw appliedError(stored, index, ". If the command ends the process later, at every start, give --force");
  return "recorded";
}

function appliedError({ record }: DirectoryReader, index: number, more = ""): UsageError {
  return new UsageError(
    `member ${record.id} has already applied the entry at index ${index}: check the index. If other members have skipped it, start all ` +
      `members, and run "metalraft resync --from ID" with one of those${more}`,
  );
}
