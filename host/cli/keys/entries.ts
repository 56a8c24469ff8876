/** Keys and values: as the cluster lists them, and as they are shown. */

import * as v from "#included/valibot";
import type { EntryJson } from "../../server/api/v1/entry-json.js";
import { sayRaw } from "../process/output.js";

const revision = v.pipe(v.number(), v.safeInteger());

/** A key with its value, as the server sends it. `satisfies` keeps this schema in line with entry-json.ts. */
export const entrySchema = v.object({
  key: v.exactOptional(v.string()),
  keyBase64: v.exactOptional(v.string()),
  value: v.exactOptional(v.string()),
  base64: v.exactOptional(v.string()),
  revision,
  created: revision,
  version: revision,
  lease: v.exactOptional(v.string()),
}) satisfies v.GenericSchema<unknown, EntryJson>;

/** The response of `GET /v1/keys`. */
export const listSchema = v.object({ revision, more: v.boolean(), keys: v.array(entrySchema) });
export type Listing = v.InferOutput<typeof listSchema>;

const END_OF_LINE = Buffer.from("\n");

/** The key as it is stored. */
export function keyIn({ key, keyBase64 = "" }: EntryJson): Buffer {
  return key === undefined ? Buffer.from(keyBase64, "base64") : Buffer.from(key);
}

/** The value as it is stored. */
export function valueIn({ base64 = "", value }: EntryJson): Buffer {
  return value === undefined ? Buffer.from(base64, "base64") : Buffer.from(value);
}

/** Joins byte strings, with a line feed after each. */
export function linesOf(parts: readonly Uint8Array[]): Buffer {
  return Buffer.concat(parts.flatMap((part) => [part, END_OF_LINE]));
}

/** The parameters that select keys. */
export function rangeQuery(key: string, isPrefix: boolean | undefined): Record<string, string> {
  return isPrefix === true ? { prefix: key } : { key };
}

/**
 * Writes results as they are, no faster than they are read.
 * @returns whether anybody still reads them
 */
export function write(bytes: Uint8Array | string): Promise<boolean> {
  return new Promise((resolve) => {
    sayRaw(bytes, (error) => resolve(error === null || error === undefined));
  });
}
