/**
 * Keys and values in JSON: as text if the bytes are UTF-8 ("key", "value"), otherwise as base64 ("keyBase64",
 * "base64").
 */

import { isUtf8 } from "node:buffer";
import type { KeyValue } from "../../../kv/types.js";
import { jsonString } from "../../protobuf/json-strings.js";

export interface EntryJson {
  readonly key?: string | undefined;
  readonly keyBase64?: string | undefined;
  readonly value?: string | undefined;
  readonly base64?: string | undefined;
  /** The revision that last changed the key, and the one that created it. */
  readonly revision: number;
  readonly created: number;
  /** How often the key has been set since it was created. */
  readonly version: number;
  readonly lease?: string | undefined;
}

/** A value longer than this is written in pieces. */
const SHORT_BYTES = 64 << 10;

/** The JSON of an entry, as a sequence of short strings. */
export function* entryTexts(kv: KeyValue, withValue = true): Generator<string> {
  const value = withValue ? kv.value : undefined;
  if (value === undefined || value.length <= SHORT_BYTES) {
    yield JSON.stringify(entryJson(kv, value));
    return;
  }
  const isText = isUtf8(value);
  yield `${JSON.stringify(entryJson(kv, undefined)).slice(0, -1)},"${isText ? "value" : "base64"}":`;
  yield* jsonString(value, isText ? "utf8" : "base64");
  yield "}";
}

function entryJson(kv: KeyValue, value: Uint8Array | undefined): EntryJson {
  const { key } = kv;
  const hasTextKey = isUtf8(key);
  const hasText = value !== undefined && isUtf8(value);
  // JSON leaves out what is undefined. A page has thousands of these, and objects of one shape are made fast.
  return {
    key: hasTextKey ? textOf(key, "utf8") : undefined,
    keyBase64: hasTextKey ? undefined : textOf(key, "base64"),
    value: hasText ? textOf(value, "utf8") : undefined,
    base64: value !== undefined && !hasText ? textOf(value, "base64") : undefined,
    revision: kv.modRevision,
    created: kv.createRevision,
    version: kv.version,
    lease: kv.lease === 0n ? undefined : String(kv.lease),
  };
}

function textOf({ buffer, byteLength, byteOffset }: Uint8Array, encoding: "utf8" | "base64"): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString(encoding);
}
