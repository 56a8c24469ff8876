/** The copy of keys and leases between two servers of etcd's API, for `metalraft import`. */

import { RpcError } from "../../grpc/status.js";
import type { GrpcClient } from "./grpc-client.js";
import { type KeyValue, KVService, LeaseService } from "./messages.js";

/** The target size of a page of keys, in bytes, and the number of keys in the first page. */
const PAGE_BYTES = 4 << 20;
const FIRST_PAGE = 100;
const MAX_PAGE = 10_000;
/** The maximum number of keys, and of bytes, in one write. */
const BATCH_KEYS = 128;
const BATCH_BYTES = 256 << 10;
const NO_LEASE = 0n;
const MS_PER_SECOND = 1000;

export interface CopyOptions {
  readonly from: GrpcClient;
  readonly to: GrpcClient;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The revision of the source at which all keys are read. */
  readonly revision: number;
  /** Called with the number of keys written so far. */
  readonly onProgress: (keys: number) => void;
}

export interface Copied {
  readonly keys: number;
  readonly leases: number;
  /** The number of copied keys of each lease that has any. */
  readonly leasedKeys: ReadonlyMap<bigint, number>;
}

type Range = Pick<CopyOptions, "key" | "rangeEnd">;

/** @throws {RpcError} of whichever server refuses something */
export async function copyKeys({ from, key, onProgress, rangeEnd, revision, to }: CopyOptions): Promise<Copied> {
  const leases = new LeaseCopier(from, to);
  // Their owners renew them, whether they have keys or not.
  if (key.length === 1 && key[0] === 0) await leases.copyAll();
  let keys = 0;
  const leasedKeys = new Map<bigint, number>();
  const write = async (batch: readonly KeyValue[]) => {
    const success = [];
    for (const { key, lease, value } of batch) {
      success.push({ requestPut: { key, value, lease: await leases.copy(lease) } });
      if (lease !== NO_LEASE) leasedKeys.set(lease, (leasedKeys.get(lease) ?? 0) + 1);
    }
    await leases.renew();
    await to.call(KVService, "Txn", { success }).catch((error: unknown) => {
      throw error instanceof RpcError ? new RpcError(error.code, `${error.message} (${nameOf(batch)})`) : error;
    });
    keys += batch.length;
    onProgress(keys);
  };
  const queued: KeyValue[] = [];
  for await (const kvs of pages(from, { key, rangeEnd, revision })) {
    // Copies, because a key's bytes keep its whole page in memory.
    for (const kv of kvs.filter(isQueued))
      queued.push({ ...kv, key: Buffer.from(kv.key), value: Buffer.from(kv.value) });
    for (const batch of batches(kvs.filter((kv) => !isQueued(kv)))) await write(batch);
  }
  queued.sort((one, other) => Number(one.createRevision - other.createRevision));
  for (const kv of queued) await write([kv]);
  return { keys, leases: leases.count, leasedKeys };
}

/**
 * Describes a change of the source that the copy lacks; undefined if there is none. The end of a lease does not count:
 * the leases of stopped clients expire, and their copies will do the same.
 * @throws {RpcError}
 */
export async function findChange(
  { from, key, rangeEnd, revision: copiedAt }: Omit<CopyOptions, "to" | "onProgress">,
  copied: Copied,
): Promise<string | undefined> {
  const { count, revision } = await countKeys(from, { key, rangeEnd });
  if (revision === copiedAt) return undefined;
  for await (const kvs of pages(from, { key, rangeEnd, revision, keysOnly: true })) {
    const written = kvs.find(({ modRevision }) => modRevision > copiedAt);
    if (written !== undefined) return `key ${quote(written.key)} was written`;
  }
  let deleted = copied.keys - count;
  for (const [ID, keys] of copied.leasedKeys) {
    if (deleted > 0 && (await from.call(LeaseService, "LeaseTimeToLive", { ID })).TTL < 0) deleted -= keys;
  }
  if (deleted <= 0) return undefined;
  return deleted === 1 ? "a key was deleted" : `${deleted} keys were deleted`;
}

/** The keys of a range at a revision, in pages of a bounded size. */
async function* pages(
  from: GrpcClient,
  range: Range & { readonly revision: number; readonly keysOnly?: boolean },
): AsyncGenerator<readonly KeyValue[]> {
  let { key } = range;
  let limit = FIRST_PAGE;
  for (;;) {
    const { kvs, more } = await from.call(KVService, "Range", { ...range, key, limit });
    yield kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    key = Buffer.concat([last.key, Buffer.of(0)]);
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 1);
    limit = Math.min(MAX_PAGE, Math.max(1, Math.floor((kvs.length * PAGE_BYTES) / bytes)));
  }
}

/**
 * Whether a key is named like an entry in the wait queue of a lock or an election. Its position is the revision that
 * created it, so such keys are written one by one, in their old order.
 */
function isQueued({ key, lease }: KeyValue): boolean {
  return (
    lease !== NO_LEASE &&
    Buffer.from(key)
      .toString("latin1")
      .endsWith(`/${lease.toString(16)}`)
  );
}

function nameOf(batch: readonly KeyValue[]): string {
  const [first] = batch;
  const more = batch.length === 1 ? `, ${first?.value.length} bytes` : ` and ${batch.length - 1} more`;
  return `key ${quote(first?.key)}${more}`;
}

function quote(key: Uint8Array = new Uint8Array(0)): string {
  return JSON.stringify(Buffer.from(key).toString());
}

/** How many keys a range has, and the store's revision at that moment. */
export async function countKeys(client: GrpcClient, range: Range): Promise<{ count: number; revision: number }> {
  const { count, header } = await client.call(KVService, "Range", { ...range, countOnly: true });
  return { count: Number(count), revision: Number(header?.revision ?? 0) };
}

/** Splits the keys into batches that each fit one transaction. A long value gets a batch of its own. */
function* batches(kvs: readonly KeyValue[]): Generator<readonly KeyValue[]> {
  let batch: KeyValue[] = [];
  let bytes = 0;
  for (const kv of kvs) {
    const size = kv.key.length + kv.value.length;
    if (batch.length === BATCH_KEYS || (batch.length > 0 && bytes + size > BATCH_BYTES)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(kv);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** Copies leases. Each keeps its id, so that its owner can go on renewing it, and starts with its full TTL. */
class LeaseCopier {
  readonly #from: GrpcClient;
  readonly #to: GrpcClient;
  readonly #copied = new Set<bigint>();
  #shortest = Number.POSITIVE_INFINITY;
  #renewed = performance.now();

  constructor(from: GrpcClient, to: GrpcClient) {
    this.#from = from;
    this.#to = to;
  }

  get count(): number {
    return this.#copied.size;
  }

  async copyAll(): Promise<void> {
    const { leases } = await this.#from.call(LeaseService, "LeaseLeases", {});
    for (const { ID } of leases) await this.copy(ID);
  }

  async copy(id: bigint): Promise<bigint> {
    if (id === NO_LEASE || this.#copied.has(id)) return id;
    const { grantedTTL, TTL } = await this.#from.call(LeaseService, "LeaseTimeToLive", { ID: id });
    // A key whose lease is ending lives as long as the shortest lease does.
    const ttl = TTL > 0 ? Number(grantedTTL) : 1;
    const granted = await this.#grant(id, ttl);
    this.#copied.add(id);
    this.#shortest = Math.min(this.#shortest, granted);
    // Under a rate limit, the leases alone may take longer than the shortest lives.
    await this.renew();
    return id;
  }

  /** Renews the copied leases when needed, so that no lease expires before all keys are copied. */
  async renew(): Promise<void> {
    const age = (performance.now() - this.#renewed) / MS_PER_SECOND;
    if (age < this.#shortest / 3) return;
    await this.#to.callMany(
      LeaseService,
      "LeaseKeepAlive",
      [...this.#copied].map((ID) => ({ ID })),
    );
    // Only now, or a slow round would be due again after each further lease.
    this.#renewed = performance.now();
  }

  async #grant(ID: bigint, TTL: number): Promise<number> {
    try {
      return Number((await this.#to.call(LeaseService, "LeaseGrant", { ID, TTL })).TTL);
    } catch (error) {
      // It was copied before.
      if (error instanceof RpcError && error.message.endsWith("lease already exists")) return TTL;
      throw error;
    }
  }
}
