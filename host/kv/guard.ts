/**
 * The guard of a log entry names the revision of the users and roles that allowed it: the byte 4, that u64, and the entry. If they have
 * changed by the time it is applied, all members skip it alike, and its proposer authorizes it anew.
 */

import { FieldReader, FieldWriter } from "../base/bytes.js";
import type { AuthStore } from "./auth/auth-store.js";

const MARK = 4;

/** @param revision of the auth store; 0 where there are no users: the entry stays as it is */
export function guarded(entry: Uint8Array, revision: number): Uint8Array {
  if (revision === 0) return entry;
  const writer = new FieldWriter();
  writer.u8(MARK);
  writer.u64(revision);
  writer.bytes(entry);
  return writer.finish();
}

/** The entry without its guard, and the revision of the auth store, 0 if it has none. */
export function unguarded(bytes: Uint8Array): { readonly entry: Uint8Array; readonly revision: number } {
  if (bytes[0] !== MARK) return { entry: bytes, revision: 0 };
  const reader = new FieldReader(bytes);
  reader.u8();
  const revision = reader.u64();
  return { entry: reader.view(reader.left), revision };
}

/** The guard of a node's own entries. */
export function guardOf({ isEnabled, revision }: AuthStore): number {
  return isEnabled ? revision : 0;
}

/** Whether an entry that was authorized at this auth store revision may still take effect. */
export function isCurrent({ isEnabled, revision: present }: AuthStore, revision: number): boolean {
  return !isEnabled || revision === present;
}
