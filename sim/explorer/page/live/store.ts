/** The key browser's client for the store; docs/reference/http.md has the JSON. */

import * as v from "#included/valibot";
import { toText } from "../../../base/bytes.js";
import { ask, Refused } from "./node.js";

const entrySchema = v.object({
  /** The key as text. If its bytes are not UTF-8, it comes as base64 instead. */
  key: v.optional(v.string()),
  keyBase64: v.optional(v.string()),
  value: v.optional(v.string()),
  base64: v.optional(v.string()),
  revision: v.number(),
  created: v.number(),
  version: v.number(),
  lease: v.optional(v.string()),
});
export type Entry = v.InferOutput<typeof entrySchema>;

const listSchema = v.object({ revision: v.number(), more: v.boolean(), keys: v.array(entrySchema) });
type Page = v.InferOutput<typeof listSchema>;

/** The keys with a prefix. Keys with a further "/" stand together as a folder. */
export interface Listing {
  readonly folders: readonly string[];
  readonly keys: readonly Entry[];
  readonly more: boolean;
}

/** A listing may make one request for this many of its rows. A large folder costs one request. */
const ROWS_PER_REQUEST = 4;

const leaseSchema = v.object({ ttl: v.number(), granted: v.number() });
export type Lease = v.InferOutput<typeof leaseSchema>;

/** The store reports its new revision only for a change of an existing key. */
const outcomeSchema = v.object({ succeeded: v.boolean(), revision: v.optional(v.number()) });
export type Outcome = v.InferOutput<typeof outcomeSchema>;

/** Up to `limit` folders and keys, without values. The rest of a folder is skipped, however large it is. */
export async function listKeys(prefix: string, limit: number): Promise<Listing> {
  const folders = new Set<string>();
  const keys: Entry[] = [];
  let after = {};
  for (let requests = 0; requests * ROWS_PER_REQUEST < limit && folders.size + keys.length < limit; requests++) {
    const page = await listPage(prefix, { ...after, limit: `${limit - folders.size - keys.length}`, values: "false" });
    for (const entry of page.keys) {
      const folder = directoryOf(entry, prefix);
      if (folder === undefined) keys.push(entry);
      else folders.add(folder);
    }
    const last = page.keys.at(-1);
    if (!page.more || last === undefined) return { folders: [...folders], keys, more: false };
    after = positionAfter(last, directoryOf(last, prefix));
  }
  return { folders: [...folders], keys, more: true };
}

function directoryOf({ key = "" }: Entry, prefix: string): string | undefined {
  const slash = key.indexOf("/", prefix.length);
  return slash < 0 ? undefined : key.slice(0, slash + 1);
}

/** The parameter with which a list goes on after a key, or after its folder: no text has the byte 0xff. */
function positionAfter({ key, keyBase64 = "" }: Entry, folder: string | undefined): Readonly<Record<string, string>> {
  if (folder !== undefined) return { afterBase64: toText(Uint8Array.of(...new TextEncoder().encode(folder), 0xff)) };
  return key === undefined ? { afterBase64: keyBase64 } : { after: key };
}

async function listPage(prefix: string, options: Readonly<Record<string, string>>): Promise<Page> {
  try {
    return await list({ ...options, prefix });
  } catch (error) {
    if (!(error instanceof Refused) || !error.isDenied || prefix === "") throw error;
    // A user may be allowed a single key, and none of the others that begin like it.
    return await list({ ...options, key: prefix }).catch(() => {
      throw error;
    });
  }
}

/** A key with its value; null if it is gone. */
export async function readKey(key: string, signal: AbortSignal | null = null): Promise<Entry | null> {
  return (await list({ key }, signal)).keys[0] ?? null;
}

/** The length of a value that is not text. */
export function sizeOf({ base64 = "" }: Entry): number {
  return Math.floor((base64.replace(/=+$/, "").length * 3) / 4);
}

export async function readLease(id: string): Promise<Lease> {
  return v.parse(leaseSchema, await ask(`v1/leases/${id}`));
}

/** Reads this node's own state, which works without a quorum. The page asks again whenever the node has applied more. */
async function list(query: Readonly<Record<string, string>>, signal: AbortSignal | null = null): Promise<Page> {
  return v.parse(
    listSchema,
    await ask(`v1/keys?${new URLSearchParams({ ...query, consistency: "local" })}`, { signal }),
  );
}

type Change =
  | { readonly put: { readonly key: string; readonly value: string; readonly lease?: string | undefined } }
  | { readonly delete: { readonly key: string } };

/**
 * Changes a key unless somebody else has since it was read. This uses a transaction and not the key's own address, in
 * which a browser would resolve ".." before it asks.
 * @param revision the revision at which the key was read; null if there was no such key
 */
export async function change(key: string, revision: number | null, then: Change): Promise<Outcome> {
  const compare = [revision === null ? { key, absent: true } : { key, revision }];
  const body = JSON.stringify({ compare, then: [then] });
  return v.parse(outcomeSchema, await ask("v1/txn", { method: "POST", body }));
}
