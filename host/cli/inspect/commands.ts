/** The commands in a stopped member's log, decoded as far as its kind allows. */

import { isUtf8 } from "node:buffer";
import { inspect } from "node:util";
import { isBytes } from "../../base/checks.js";
import { isError } from "../../base/realms.js";
import { escapeControls } from "../../base/text.js";
import { decodeCommand } from "../../kv/command.js";
import { unguarded } from "../../kv/guard.js";
import { commandIn } from "../../kv/machine.js";
import { decodeRequest, isRequest, kindOfRequest } from "../../kv/request.js";
import { decodeData } from "../../machine/codec.js";
import type { DirectoryReader } from "../../member/directory/reader.js";
import type { ListedCommand } from "../../replica/inspection/inspection.js";
import { inputOf, keyFieldsOf } from "../../replica/state/deduplication.js";
import { decodeEntry, EntryKind, isEntry } from "../../replica/state/entry.js";

/** The commands that are listed by default. */
export const LISTED_COMMANDS = 50;

/** The fields of a change of users that hold the hash of a password, or the key that signs tokens. */
const SECRETS = ["password", "secret"];

/** A decoded command; undefined for an entry without a command. */
type Decoded = Omit<ListedCommand, "index"> | undefined;

/**
 * Lists the commands in a stopped member's log, up to the index `until`.
 * @param from the first index; undefined for the last commands
 */
export function listCommands(stored: DirectoryReader, from: number | undefined, until: number): ListedCommand[] {
  const found: ListedCommand[] = [];
  for (const { bytes, index } of stored.entries((from ?? 1) - 1, until)) {
    const command = decode(stored, bytes);
    if (command === undefined) continue;
    if (stored.record.skipped?.[index] !== undefined) command.skipped = true;
    if (found.push({ index, ...command }) > LISTED_COMMANDS && from === undefined) found.shift();
  }
  return found;
}

function decode({ record }: DirectoryReader, bytes: Uint8Array): Decoded {
  let isAboutUsers = false;
  try {
    if (record.kind === "replica") return replicaCommand(bytes);
    const command = commandIn(unguarded(bytes).entry);
    // The directory of a server may have lost its record.
    isAboutUsers = kindOfRequest(command) === "rules";
    if (record.kind === "server" || isAboutUsers) return storeCommand(command);
  } catch {
    // A later release may have written it.
  }
  return {
    name: "bytes",
    input: isAboutUsers && record.kind === "server" ? undefined : Buffer.from(bytes).toString("hex"),
  };
}

function replicaCommand(bytes: Uint8Array): Decoded {
  const entry = isEntry(bytes) ? decodeEntry(bytes) : undefined;
  if (entry === undefined || entry.name === "") return undefined;
  const { caller, name, time } = entry;
  const command = { time, name, input: decodeData(inputOf(entry)), ...(caller && { caller: decodeData(caller) }) };
  return entry.kind === EntryKind.KEYED_COMMAND ? { ...command, key: keyFieldsOf(entry).key } : command;
}

function storeCommand(command: Uint8Array): Decoded {
  if (command.length === 0) return undefined;
  const { kind, ...fields } = isRequest(command) ? decodeRequest(command).asked : decodeCommand(command);
  return { name: kind, input: withText(fields) };
}

/** Replaces the bytes in a value with text wherever they are UTF-8, as most keys and values are. Omits secrets. */
function withText(value: unknown): unknown {
  if (isBytes(value)) return isUtf8(value) ? Buffer.from(value).toString() : value;
  if (Array.isArray(value)) return value.map(withText);
  if (typeof value !== "object" || value === null) return value;
  const shown = Object.entries(value).filter(([name]) => !SECRETS.includes(name));
  return Object.fromEntries(shown.map(([name, field]) => [name, withText(field)]));
}

export function commandLine(command: ListedCommand): string {
  const time = command.time === undefined ? "" : `${new Date(command.time).toISOString()}  `;
  return `  ${command.index}  ${time}${callText(command)}`;
}

/**
 * A command as a line for a terminal. Control characters are escaped, because inputs, callers and errors may hold
 * untrusted text.
 */
export function callText(command: ListedCommand): string {
  const brief = (value: unknown) =>
    escapeControls(
      inspect(value, {
        compact: true,
        breakLength: Number.POSITIVE_INFINITY,
        depth: 4,
        maxArrayLength: 20,
        maxStringLength: 200,
      }),
    );
  const { caller, error } = command;
  const by = caller === undefined ? "" : ` by ${brief(caller)}`;
  const call = `${escapeControls(command.name)}(${command.input === undefined ? "" : brief(command.input)})${by}`;
  if ("error" in command)
    return `${call} throws ${brief(isError(error) ? Error.prototype.toString.call(error) : error)}`;
  if (command.skipped === true) return `${call} is skipped`;
  return "result" in command ? `${call} -> ${brief(command.result)}` : call;
}
