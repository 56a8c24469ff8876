/** `metalraft inspect DIR`: the record and commands of a stopped member, and a replica's state. */

import { inspect } from "node:util";
import { isBytes } from "../../base/checks.js";
import { reasonOf } from "../../base/fs-errors.js";
import { isError, isInstance } from "../../base/realms.js";
import { escapeControls } from "../../base/text.js";
import { checkBackupName } from "../../member/backup-file.js";
import { DirectoryReader } from "../../member/directory/reader.js";
import { ProgressFile } from "../../replica/faulty-code/progress-file.js";
import { type ListedCommand, type Rehearsal, rehearse } from "../../replica/inspection/inspection.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { formatCluster } from "../../transport/cluster-identity.js";
import { columns } from "../admin/member-text.js";
import { say, sayJson, tell, UsageError } from "../process/output.js";
import { makeTemporaryDirectory, removeTemporary } from "../process/temporary-directory.js";
import { callText, commandLine, LISTED_COMMANDS, listCommands } from "./commands.js";
import { loadCode } from "./machine-file.js";

export interface DirectoryFlags {
  readonly machine?: string;
  readonly from?: number;
  readonly until?: number;
  readonly backup?: string;
  readonly query?: string;
  readonly json?: boolean;
}

export async function inspectDirectory(directory: string, flags: DirectoryFlags): Promise<void> {
  for (const flag of ["backup", "query"] as const) {
    if (flags[flag] !== undefined && flags.machine === undefined)
      throw new UsageError(`--${flag} needs the state, which only the machine can compute: give --machine FILE`);
  }
  const obstacle = flags.backup === undefined ? undefined : checkBackupName(flags.backup);
  if (obstacle !== undefined) throw new UsageError(obstacle);
  const stored = await DirectoryReader.open(directory);
  try {
    await report(stored, flags);
  } finally {
    await stored.close();
  }
}

async function report(stored: DirectoryReader, flags: DirectoryFlags): Promise<void> {
  const { from, until = stored.lastIndex } = flags;
  if (until > stored.lastIndex)
    throw new UsageError(`--until is ${until}, and the log ends at index ${stored.lastIndex}`);
  if (from !== undefined && from > (flags.until ?? from))
    throw new UsageError(`--from ${from} is after --until ${until}: leave one of them out`);
  for (const problem of stored.damage) tell(problem);
  tellInterruption(stored, until);
  const record = recordOf(stored);
  const commands = listCommands(stored, from, until);
  const found = await replay(stored, flags, until, commands);
  if (flags.json === true) sayJson(JSON.parse(JSON.stringify({ ...record, until, commands, ...found }, toJson)));
  else {
    const isCut = from === undefined && commands.length === LISTED_COMMANDS;
    for (const line of recordLines(record)) say(line);
    say(
      `\n${isCut ? "the last " : ""}${commandCount(commands.length)} up to index ${until}${isCut ? " (--from lists more)" : ""}`,
    );
    for (const command of commands) say(commandLine(command));
    if (found !== undefined) for (const line of ["", ...rehearsalLines(found, until)]) say(line);
    else if (record.kind === "replica") say("\n--machine FILE shows outcomes and the state");
  }
  for (const problem of found?.skipped ?? []) tell(escapeControls(problem));
  for (const warning of found?.warnings ?? []) tell(`warning: ${escapeControls(warning)}`);
  if (found?.failure !== undefined) tell(escapeControls(found.failure));
  if (found?.missing !== undefined) tell(found.missing);
  if ((found?.failure ?? found?.missing ?? found?.difference) !== undefined) process.exitCode = 1;
}

/**
 * Reports the command that was running when the member's process ended. This comes before the replay, which the same
 * command may end.
 */
function tellInterruption({ bases, directory, record }: DirectoryReader, until: number): void {
  const { index = 0, name } = new ProgressFile(directory, new NodeFileSystem()).found ?? {};
  if (
    index <= (bases.at(-1) ?? 0) ||
    index > until ||
    (record.skipped?.[index] ?? record.skipRules?.[index]) !== undefined
  )
    return;
  const remedy = record.bundles?.isAdopted
    ? "the member's next start prints the remedy"
    : `"metalraft skip ${index}" lets it fail`;
  const hint = `--until ${index - 1} stops a replay before it, and ${remedy}`;
  tell(escapeControls(`the last run ended during command "${name}" at index ${index}: ${hint}`));
}

async function replay(
  stored: DirectoryReader,
  flags: DirectoryFlags,
  until: number,
  commands: readonly ListedCommand[],
) {
  if (flags.machine === undefined) return undefined;
  const { kind } = stored.record;
  if (kind !== "replica")
    throw new UsageError(`--machine is only for replicas, and ${stored.directory} holds a ${kind}: leave it out`);
  const query = flags.query === undefined ? undefined : parseQuery(flags.query);
  const code = await loadCode(flags.machine, stored);
  let scratch: string | undefined;
  const clear = () => scratch && removeTemporary(scratch);
  const directory = async () => {
    clear();
    scratch = makeTemporaryDirectory("inspect");
    return scratch;
  };
  return rehearse(stored, { ...code, until, backup: flags.backup, query, directory, onStall: tell }, commands).finally(
    clear,
  );
}

function parseQuery(text: string): { name: string; input: unknown } {
  const [name = "", json] = text.split(/=(.*)/s);
  try {
    return { name, input: json === undefined ? undefined : JSON.parse(json) };
  } catch (error) {
    throw new UsageError(`the input of --query is not JSON (${reasonOf(error)}): write a text as '${name}="text"'`);
  }
}

function recordOf(stored: DirectoryReader) {
  const { firstIndex, lastIndex, record, term } = stored;
  const { hasLeft, id, initialMembers, kind, machine } = record;
  const [cluster, identity] = [record.cluster, record.identity].map((each) =>
    each === 0n ? undefined : formatCluster(each),
  );
  const members =
    stored.members()?.map(({ address, id }) => ({ id, address })) ?? initialMembers.map((id) => ({ id, address: "" }));
  const snapshots = stored.snapshots.map(({ bytes, index }) => ({ index, bytes }));
  const damage = [...stored.damage];
  return { kind, machine, cluster, id, hasLeft, identity, members, term, firstIndex, lastIndex, snapshots, damage };
}

function recordLines(record: ReturnType<typeof recordOf>): string[] {
  const { cluster, firstIndex, hasLeft, id, identity, kind, lastIndex, machine, members, snapshots, term } = record;
  return columns([
    ["kind", kind],
    machine === "" ? ["cluster", cluster ?? "unknown"] : ["machine", machine],
    ["member", `${id || "unknown"}${hasLeft ? ", which has left its cluster" : ""}`],
    ["identity", identity ?? "unknown"],
    ["members", members.map(({ address, id }) => (address ? `${id}=${address}` : id)).join(", ") || "unknown"],
    ["term", `${term}`],
    ["log", firstIndex > lastIndex ? "empty" : `${firstIndex} to ${lastIndex}`],
    ["snapshots", snapshots.map(({ bytes, index }) => `${index} (${bytes} bytes)`).join(", ") || "none"],
  ]);
}

function* rehearsalLines(found: Rehearsal, until: number): Generator<string> {
  const { backup, compared, difference, replayed, upgrade } = found;
  for (const view of ["state", "tables", "queries"] as const) {
    if (found[view] === undefined) continue;
    yield `${view} at index ${until}${upgrade === undefined ? "" : `, in version ${upgrade.to}`}`;
    yield `${inspect(found[view], { depth: 6 }).split("\n").map(escapeControls).join("\n")}\n`;
  }
  if (upgrade !== undefined)
    yield `the migration from version ${upgrade.from} to ${upgrade.to} succeeds (${upgrade.ms} ms)`;
  if (difference !== undefined)
    yield `the first outcome that differs is at index ${difference.index}, now ${callText(difference)}`;
  else if (found.failure === undefined) yield replayLine(replayed, compared);
  if (backup !== undefined) yield `${backup.file} has the state up to index ${backup.index}, ${backup.bytes} bytes`;
}

function replayLine(replayed: number, compared: number): string {
  const unrecorded = replayed - compared;
  const same = `${compared} ${compared === 1 ? "has its" : "have their"} recorded outcome`;
  return `${commandCount(replayed)} replayed: ${same}, and ${unrecorded} ${unrecorded === 1 ? "has" : "have"} no record`;
}

function commandCount(count: number): string {
  return `${count} command${count === 1 ? "" : "s"}`;
}

function toJson(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // A Buffer has a toJSON of its own.
  const original = this[key];
  if (typeof value === "bigint") return `${value}`;
  if (isInstance(value, Map) || isInstance(value, Set)) return [...value];
  if (isBytes(original)) return Buffer.from(original).toString("base64");
  return isError(value) ? { ...value, name: value.name, message: value.message } : value;
}
