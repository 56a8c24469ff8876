/**
 * The encoding of the auth store and its changes, in snapshots and in the log. Texts are values in UTF-8; lists have a
 * u32 length.
 *
 *   change       u8 kind, and then of user, role, password, secret, permission and range what the kind has, in this order
 *   permission   u8 kind, and its range
 *   range        the key, a u8 that says whether there is an end, and the end
 *   auth store   u8 whether it is enabled, u64 revision, the secret; the users, by name: name, password, u64 since,
 *                roles; the roles, by name: name, permissions
 */

import { type FieldReader, FieldWriter } from "../../base/bytes.js";
import type { KeyRange } from "../key-range.js";
import type { Allowed, AuthChange, AuthStore, Permission, User } from "./auth-store.js";

const CHANGES = [
  ...(["enable", "disable", "addUser", "deleteUser", "changePassword", "grantRole", "revokeRole"] as const),
  ...(["addRole", "deleteRole", "grantPermission", "revokePermission"] as const),
];
const PERMISSIONS: readonly Allowed[] = ["read", "write", "readwrite"];

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function writeChange(writer: FieldWriter, change: AuthChange): void {
  writer.u8(CHANGES.indexOf(change.kind));
  if ("user" in change) writeText(writer, change.user);
  if ("role" in change) writeText(writer, change.role);
  if ("password" in change) writeText(writer, change.password);
  if ("secret" in change) writer.value(change.secret);
  if ("permission" in change) writePermission(writer, change.permission);
  if ("range" in change) writeRange(writer, change.range);
}

export function readChange(reader: FieldReader): AuthChange {
  const kind = CHANGES[reader.u8()];
  switch (kind) {
    case "enable":
      return { kind, secret: reader.value() };
    case "addUser":
    case "changePassword":
      return { kind, user: readText(reader), password: readText(reader) };
    case "deleteUser":
      return { kind, user: readText(reader) };
    case "grantRole":
    case "revokeRole":
      return { kind, user: readText(reader), role: readText(reader) };
    case "addRole":
    case "deleteRole":
      return { kind, role: readText(reader) };
    case "grantPermission":
      return { kind, role: readText(reader), permission: readPermission(reader) };
    case "revokePermission":
      return { kind, role: readText(reader), range: readRange(reader) };
    case undefined:
      reader.fail("a change of users is of no known kind");
      return { kind: "disable" };
    default:
      return { kind };
  }
}

/** Encodes an auth store. Equal auth stores have equal bytes. */
export function encodeAuthStore({ isEnabled, revision, roles, secret, users }: AuthStore): Uint8Array {
  const writer = new FieldWriter();
  writer.u8(Number(isEnabled));
  writer.u64(revision);
  writer.value(secret);
  writeList(writer, byName(users), ([, user]) => {
    writeText(writer, user.name);
    writeText(writer, user.password);
    writer.u64(user.since);
    writeList(writer, user.roles, (role) => writeText(writer, role));
  });
  writeList(writer, byName(roles), ([name, permissions]) => {
    writeText(writer, name);
    writeList(writer, permissions, (permission) => writePermission(writer, permission));
  });
  return writer.finish();
}

export function readAuthStore(reader: FieldReader): AuthStore {
  const isEnabled = reader.u8() === 1;
  const revision = reader.u64();
  const secret = reader.value();
  const users = readList(reader, (): [string, User] => {
    const user = {
      name: readText(reader),
      password: readText(reader),
      since: reader.u64(),
      roles: readList(reader, () => readText(reader)),
    };
    return [user.name, user];
  });
  const roles = readList(reader, (): [string, Permission[]] => {
    return [readText(reader), readList(reader, () => readPermission(reader))];
  });
  return { isEnabled, revision, secret, users: new Map(users), roles: new Map(roles) };
}

function writePermission(writer: FieldWriter, permission: Permission): void {
  writer.u8(PERMISSIONS.indexOf(permission.kind));
  writeRange(writer, permission);
}

function readPermission(reader: FieldReader): Permission {
  const kind = PERMISSIONS[reader.u8()];
  if (kind === undefined) reader.fail("a permission is of no known kind");
  return { kind: kind ?? "read", ...readRange(reader) };
}

function writeRange(writer: FieldWriter, { end, key }: KeyRange): void {
  writer.value(key);
  writer.u8(Number(end !== undefined));
  if (end !== undefined) writer.value(end);
}

function readRange(reader: FieldReader): KeyRange {
  const key = reader.value();
  return { key, end: reader.u8() === 0 ? undefined : reader.value() };
}

function writeText(writer: FieldWriter, text: string): void {
  writer.value(encoder.encode(text));
}

function readText(reader: FieldReader): string {
  return decoder.decode(reader.part());
}

function writeList<Item>(writer: FieldWriter, items: readonly Item[], write: (item: Item) => void): void {
  writer.u32(items.length);
  for (const item of items) write(item);
}

function readList<Item>(reader: FieldReader, read: () => Item): Item[] {
  const count = reader.u32();
  const items: Item[] = [];
  while (items.length < count && reader.fault === undefined) items.push(read());
  return items;
}

function byName<Value>(map: ReadonlyMap<string, Value>): [string, Value][] {
  return [...map].sort(([one], [other]) => (one < other ? -1 : 1));
}
