/** Gives the state of a backup another key for tokens: those of the cluster that it comes from are worth nothing in a new one. */

import { randomFillSync } from "node:crypto";
import { FieldReader } from "../base/bytes.js";
import { SessionMachine, SessionSnapshotError } from "../session/machine.js";
import { splitImage } from "../storage/snapshot/image.js";
import { RULES_FORMAT } from "./snapshot.js";

/** Nothing is asked of the machine. */
const NO_RESULTS = { encode: () => new Uint8Array(0), decode: () => undefined };

export interface RenewedImage {
  /** Users have to log in. */
  readonly hasUsers: boolean;
  /** As long as before. */
  readonly pieces: Iterable<Uint8Array>;
}

/** @param image of a snapshot, in pieces that need not be good for longer than until the next one */
export function withNewSecret(image: Iterable<Uint8Array>): RenewedImage {
  const pieces = image[Symbol.iterator]();
  let head = new Uint8Array(0);
  // Hardly ever does the first piece end before the secret. If it does, there are few attempts.
  for (let needed = 1, next = pieces.next(); next.done !== true; next = pieces.next()) {
    head = Buffer.concat([head, next.value]);
    if (head.length < needed) continue;
    const hasUsers = renewSecret(head);
    if (hasUsers !== undefined) return { hasUsers, pieces: joined(head, pieces) };
    needed = 2 * head.length;
  }
  return { hasUsers: renewSecret(head) === true, pieces: [head] };
}

function* joined(head: Uint8Array, rest: Iterator<Uint8Array>): Generator<Uint8Array> {
  yield head;
  for (let next = rest.next(); next.done !== true; next = rest.next()) yield next.value;
}

/** Changes the secret in place, if there is one. @returns whether users have to log in; undefined if the bytes end too early */
function renewSecret(image: Uint8Array): boolean | undefined {
  const store = storeIn(image);
  if (store === undefined) return undefined;
  const reader = new FieldReader(store);
  const format = reader.u8();
  if (reader.fault === undefined && format < RULES_FORMAT) return false;
  // Revision, compacted revision, and level.
  reader.view(8 + 8 + 4);
  const isEnabled = reader.u8() === 1;
  reader.u64();
  const secret = reader.part();
  if (reader.fault !== undefined) return undefined;
  randomFillSync(secret);
  return isEnabled;
}

/** The part of the store, without a copy; undefined if it has not begun. */
function storeIn(image: Uint8Array): Uint8Array | undefined {
  const whole = splitImage(image);
  if (whole === undefined) return undefined;
  let store: Uint8Array | undefined;
  const restore = (bytes: Uint8Array) => {
    store = bytes;
  };
  const inner = { apply: () => undefined, snapshot: () => [], restore };
  try {
    new SessionMachine(inner, NO_RESULTS).restore(whole.machine);
  } catch (error) {
    if (!(error instanceof SessionSnapshotError)) throw error;
  }
  return store;
}
