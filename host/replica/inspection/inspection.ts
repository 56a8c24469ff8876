/**
 * The findings of `metalraft inspect` about a stopped replica.
 *
 * The state comes from the newest snapshot and the log after it, as at a start. The log before that snapshot is replayed apart, only to
 * compare outcomes: an earlier program may have written it.
 */

import { describeError } from "../../base/fs-errors.js";
import { UsageError } from "../../base/usage-error.js";
import type { Machine } from "../../machine/machine.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { type Columns, columnsOf } from "../../machine/sqlite/schema/columns.js";
import { checkMigrations } from "../../machine/sqlite/schema/migration-list.js";
import { writeBackup } from "../../member/backup-file.js";
import type { DirectoryReader } from "../../member/directory/reader.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { fullNameOf } from "../parts.js";
import { StateNeededError } from "../state/interpreter.js";
import { OutcomeFile } from "../state/outcome-file.js";
import { ExpectedSchemas } from "../upgrades/expected-schemas.js";
import { Replay, type ReplayOptions } from "./replay.js";
import { limitStalls } from "./stall-limit.js";
import { type StateView, viewOf } from "./state-view.js";
import { readStoredSchema, type VersionSpan } from "./stored-columns.js";

const NO_RESULT = { upgrade: undefined, tables: undefined, queries: undefined };

export interface ListedCommand {
  readonly index: number;
  /** The command's time, in ms since 1970. Only replicas log it. */
  readonly time?: number;
  readonly name: string;
  readonly input: unknown;
  /** The command's idempotency key. */
  readonly key?: string;
  /** The command's caller, if the call named one. */
  readonly caller?: unknown;
  /** The command's result. It is known only after a replay, and only if the command did not throw. */
  readonly result?: unknown;
  readonly error?: unknown;
  /** Set if the entry ran no command. Most such entries are copies, after a retry. */
  skipped?: true;
}

export interface RehearsalOptions extends Pick<ReplayOptions, "bundles" | "directory" | "onStall"> {
  readonly machine: Machine;
  readonly until: number;
  /** The file to which a backup of the state at `until` is written. */
  readonly backup: string | undefined;
  readonly query: { readonly name: string; readonly input: unknown } | undefined;
}

export interface Rehearsal extends StateView {
  /** The number of commands that the replay ran. */
  replayed: number;
  compared: number;
  /** The first command whose outcome differs from the recorded one. */
  difference?: ListedCommand;
  /** One sentence for each older part of the log that this machine cannot replay. */
  readonly skipped: string[];
  upgrade?: { readonly from: number; readonly to: number; readonly ms: number };
  backup?: { readonly file: string; readonly index: number; readonly bytes: number };
  /** Names the tables and columns that `previous` or a strict machine expects, and that the member's SQLite database lacks. */
  missing?: string;
  /** Findings about the schema that do not fail the inspection. */
  readonly warnings: string[];
  /** Why the dry run has ended early. */
  failure?: string;
}

/**
 * Does a dry run of a machine on a stopped replica's snapshot and log.
 * @param listed these commands get their outcomes
 * @throws {UsageError} if it is another machine, or the directory does not reach back to the index
 */
export async function rehearse(
  stored: DirectoryReader,
  options: RehearsalOptions,
  listed: readonly ListedCommand[],
): Promise<Rehearsal> {
  const { bundles, directory, machine, onStall, until } = options;
  const name = fullNameOf(machine);
  if ((stored.record.machine || name) !== name)
    throw new UsageError(`${stored.directory} holds machine "${stored.record.machine}", and --machine is "${name}"`);
  if (stored.firstLost !== undefined && until >= stored.firstLost) {
    const hint = `give --until ${stored.firstLost - 1}, or try another member's directory`;
    throw new UsageError(`the state is unknown from index ${stored.firstLost} on, which is damaged: ${hint}`);
  }
  const older = stored.bases.filter((index) => index <= until);
  const base = older.pop();
  if (base === undefined) {
    const oldest = stored.bases.length === 0 ? "no intact snapshot" : `no state before index ${stored.bases[0]}`;
    throw new UsageError(`${stored.directory} has ${oldest}: try another member's directory, or restore a backup`);
  }
  const found: Rehearsal = { replayed: 0, compared: 0, skipped: [], warnings: [] };
  const byIndex = new Map(listed.map((command) => [command.index, command]));
  let isStateChanged = false;
  const onCommand: ReplayOptions["onCommand"] = ({ context, index, input, name, outcome }, isSame) => {
    Object.assign(byIndex.get(index) ?? {}, outcome);
    byIndex.delete(index);
    found.replayed++;
    if (isSame !== undefined) found.compared++;
    if (isSame !== false) return;
    found.difference ??= { index, time: context().now, name, input, ...outcome };
    isStateChanged ||= index > base;
  };
  const markSkipped = (start: number, end: number) => {
    for (const [index, command] of byIndex) if (index > start && index <= end) command.skipped = true;
  };
  const { journal } = new OutcomeFile(stored.directory, new NodeFileSystem());
  const replaying = { stored, machine, bundles, journal, directory, onCommand, onStall };
  for (const [at, start] of older.entries()) {
    const end = older[at + 1] ?? base;
    await Replay.run(replaying, start, end, async () => markSkipped(start, end)).catch((error: unknown) => {
      // The member does not need these entries, so a hint on how to start it would mislead.
      const reason = error instanceof StateNeededError ? error.reason : describeError(error);
      found.skipped.push(`the log from ${start + 1} to ${end} is not replayed to its end: ${reason}`);
    });
  }
  let span: VersionSpan | undefined;
  let migrated: Columns | undefined;
  await Replay.run(replaying, base, until, async (replay) => {
    span = { version: replay.version, first: Math.max(base, replay.activatedAt), last: until };
    markSkipped(base, until);
    if (isStateChanged && options.backup !== undefined)
      throw new Error("this is not the state that the member had, so no backup was written: give the machine that ran");
    await conclude(replay, stored.term, options, found, (columns) => {
      migrated = columns;
    });
  }).catch((error: unknown) => {
    found.failure = describeError(error);
  });
  // This comes after the replays, because a program may keep the first connection that `initial` gets.
  const schemas = await limitStalls(onStall, (stalls) =>
    stalls.run(
      { kind: "initial", version: machine.version },
      () => ExpectedSchemas.read(machine, directory, "all"),
      true,
    ),
  ).catch((error: unknown) => {
    found.failure ??= describeError(error);
    return new ExpectedSchemas(machine);
  });
  found.warnings.push(...schemas.failures);
  const omitted = migrated && schemas.checkMigrated(machine.version, migrated);
  if (omitted?.isForbidden === true) Object.assign(found, { failure: omitted.message, ...NO_RESULT });
  else if (omitted !== undefined) found.warnings.push(omitted.message);
  if (span === undefined || (bundles !== undefined && span.version !== machine.version) || !schemas.has(span.version))
    return found;
  // The inspection of a member whose database is damaged must go on working.
  const real = await readStoredSchema(replaying, span).catch(() => undefined);
  const refusal = checkMigrations(machine.migrations, real?.migrations);
  if (refusal !== undefined) return Object.assign(found, { failure: refusal, ...NO_RESULT });
  const gap = real && schemas.checkRunning(span.version, real.columns);
  if (gap === undefined) return found;
  if (gap.isForbidden || span.version < machine.version) found.missing = gap.message;
  else found.warnings.push(gap.message);
  return found;
}

/**
 * Finishes a dry run: it writes the backup, migrates the state and runs the query, as the options ask.
 * @param term the member's latest one, so that a restored cluster's fencing tokens are above all that it knew
 * @param onMigrated gets the schema of a SQLite database after its migration
 */
async function conclude(
  replay: Replay,
  term: number,
  { backup, machine, query, until }: RehearsalOptions,
  found: Rehearsal,
  onMigrated: (columns: Columns) => void,
): Promise<void> {
  const from = replay.version;
  if (from === 0) throw new Error(`the cluster had no state yet at index ${until}`);
  if (backup !== undefined) {
    const { bytes, index } = await writeBackup(backup, { index: until, term }, replay.backup());
    found.backup = { file: backup, index, bytes };
  }
  if (machine.bundle !== undefined && machine.version < from)
    throw new Error(
      `the machine has version ${machine.version}, and would not be activated on a state of version ${from}`,
    );
  replay.expectMigrations();
  if (machine.bundle !== undefined && machine.version === from) await replay.upgrade();
  if (machine.version > from) {
    const begun = performance.now();
    await replay.upgrade();
    if (replay.store.durability?.isolation !== undefined) onMigrated(columnsOf(replay.store.state as SqliteDatabase));
    found.upgrade = { from, to: machine.version, ms: Math.round(performance.now() - begun) };
  }
  const view =
    query === undefined
      ? await viewOf(replay, machine)
      : { queries: { [query.name]: await replay.query(query.name, query.input) } };
  Object.assign(found, view);
}
