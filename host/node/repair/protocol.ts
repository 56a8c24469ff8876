/**
 * The peer requests of a repair, both sides. A request is a JSON object. The response is JSON for an inventory, and
 * otherwise entries in wire form or bytes of a snapshot's image. No request changes anything.
 */

import { concat } from "../../base/bytes.js";
import { Entry, EntryKind } from "../../core/abi.js";
import { entriesIn } from "../../core/entry.js";
import type { SnapshotStore } from "../../storage/snapshot/store.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, type PeerRequests, RequestKind } from "../../transport/requests/peer-requests.js";
import { LostRequestError } from "../../transport/requests/requester.js";
import type { Snapshots } from "../snapshot/snapshots.js";
import type { Inventory, OfferedSnapshot } from "./inventory.js";
import type { Fetch } from "./plan.js";

/** The bytes that are read at a time. */
export const CHUNK_BYTES = 256 << 10;
/** The size of response that a node asks for. Each response costs a few round trips in which the link is not full. */
const WANTED_BYTES = 4 << 20;
/** How often a lost request for data is sent, and the election timeouts of silence after which the peer is given up. */
const MAX_ATTEMPTS = 3;
const MAX_SILENCE = 11;

export type Request =
  | { readonly get: "inventory" }
  /** Verified entries of this term. A witness gets no commands. */
  | {
      readonly get: "entries";
      readonly index: number;
      readonly last: number;
      readonly term: number;
      readonly isWitness: boolean;
    }
  | ({ readonly get: "snapshot"; readonly offset: number; readonly isWitness: boolean } & Pick<
      OfferedSnapshot,
      "edition" | "index"
    >);

/** A node's data as its peers see it. Each method throws if the node does not have what is asked for. */
export interface Holdings {
  inventory(): Promise<Inventory>;
  /** Whether a peer may read the data. */
  admits(peer: NodeId): boolean;
  /** One or more entries of this term from `index` on. */
  entries(index: number, term: number): Promise<Uint8Array>;
  /** A chunk of an image, or only its configuration. Empty at the end. */
  snapshot(index: number, offset: number, isWitness: boolean): Promise<Uint8Array>;
}

export function encodeJson(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

export function decodeJson<T>(bytes: Uint8Array): T {
  return JSON.parse(new TextDecoder().decode(bytes));
}

interface Limits {
  /** Whether another chunk may be read. The peer cannot tell a slow disk from a node that hangs. */
  hasTime(): boolean;
  /** Whether the node's snapshots may hold a wrong state. */
  withholds(): boolean;
}

export async function respond(
  holdings: Holdings,
  snapshots: Pick<Snapshots, "edition" | "isUnchanged">,
  bytes: Uint8Array,
  from: NodeId,
  { hasTime, withholds }: Limits,
): Promise<Uint8Array> {
  const request = decodeJson<Request & { readonly wanted?: number }>(bytes);
  if (request.get === "inventory") {
    const { edition } = snapshots;
    const inventory = await holdings.inventory();
    const offered = withholds() ? [] : inventory.snapshots;
    return encodeJson({ ...inventory, snapshots: offered.map((snapshot) => ({ ...snapshot, edition })) });
  }
  if (!holdings.admits(from)) throw new Error(`node ${from} is not a member`);
  const numbers = request.get === "snapshot" ? [request.index, request.offset] : [request.index];
  if (!numbers.every((number) => Number.isSafeInteger(number) && number >= 0)) throw new Error("a malformed request");
  if (request.get !== "entries" && request.get !== "snapshot") throw new Error("an unknown request");
  const chunks: Uint8Array[] = [];
  let left = Math.min(request.wanted ?? 0, WANTED_BYTES);
  try {
    for await (const chunk of chunksOf(holdings, request)) {
      chunks.push(chunk);
      left -= Math.max(chunk.length, CHUNK_BYTES);
      if (left <= 0 || !hasTime()) break;
    }
  } catch (error) {
    // The next request begins at the chunk that has failed.
    if (chunks.length === 0) throw error;
  }
  if (request.get === "snapshot" && !snapshots.isUnchanged(request.index, request.edition))
    throw new Error(`snapshot ${request.index} was replaced`);
  if (request.get === "snapshot" && withholds()) throw new Error("the node's state may be wrong");
  return concat(chunks);
}

/** The requested entries, or the snapshot from the requested offset on. */
async function* chunksOf(holdings: Holdings, request: Request): AsyncGenerator<Uint8Array> {
  if (request.get === "snapshot") {
    for (let { offset } = request; ; offset += CHUNK_BYTES) {
      const chunk = await holdings.snapshot(request.index, offset, request.isWitness);
      yield chunk;
      if (chunk.length < CHUNK_BYTES) return;
    }
  }
  if (request.get !== "entries") return;
  for (let { index } = request; index <= request.last; ) {
    const entries = [...entriesIn(await holdings.entries(index, request.term))].slice(0, request.last + 1 - index);
    yield concat(request.isWitness ? entries.map(stripCommand) : entries);
    index += entries.length;
  }
}

export async function readChunk(store: SnapshotStore, index: number, offset: number): Promise<Uint8Array> {
  await store.prefetch?.(index, offset, CHUNK_BYTES);
  const chunk = new Uint8Array(CHUNK_BYTES);
  return chunk.subarray(0, store.read(index, offset, chunk));
}

function stripCommand(entry: Uint8Array): Uint8Array {
  if (entry[Entry.kind] !== EntryKind.NORMAL) return entry;
  const stripped = new Uint8Array(Entry.size);
  stripped.set(entry.subarray(0, Entry.length));
  stripped[Entry.kind] = EntryKind.STRIPPED;
  return stripped;
}

/** The requesting side of a repair. Its methods reject with a {@link PeerRequestError}. */
export class RepairClient {
  /** @param timeout the election timeout in ms */
  constructor(
    private readonly requests: PeerRequests,
    private readonly timeout: number,
    private readonly signal: AbortSignal,
  ) {}

  /** Asks a peer for its inventory; undefined if it does not answer. */
  async inventory(peer: NodeId, timeouts = 2): Promise<Inventory | undefined> {
    const options = { idleTimeout: timeouts * this.timeout, signal: this.signal };
    try {
      return decodeJson(
        await this.requests.request(peer, RequestKind.REPAIR, encodeJson({ get: "inventory" }), options),
      );
    } catch (error) {
      if (error instanceof PeerRequestError) return undefined;
      throw error;
    }
  }

  /** Fetches exactly these entries from a peer, in runs. */
  async *entries({ first, from, last, term }: Fetch, isWitness: boolean): AsyncGenerator<Uint8Array> {
    for (let index = first; index <= last; ) {
      const run = await this.#fetch(from, { get: "entries", index, last, term, isWitness });
      const entries = [...entriesIn(run)];
      const isWanted = ({ buffer, byteOffset }: Uint8Array) => {
        const view = new DataView(buffer, byteOffset);
        const hasData = isWitness || view.getUint8(Entry.kind) !== EntryKind.STRIPPED;
        return hasData && view.getBigUint64(Entry.term, true) === BigInt(term);
      };
      const isWhole = run.length > 0 && entries.reduce((sum, { length }) => sum + length, 0) === run.length;
      index += entries.length;
      if (!isWhole || index > last + 1 || !entries.every(isWanted)) {
        throw new PeerRequestError("failed", `node ${from} sent other entries than were asked for`);
      }
      yield run;
    }
  }

  /** The chunks of a snapshot's image. */
  async *snapshot(
    peer: NodeId,
    { bytes, edition, index }: OfferedSnapshot,
    isWitness: boolean,
  ): AsyncGenerator<Uint8Array> {
    for (let offset = 0; offset < bytes; ) {
      const chunk = await this.#fetch(peer, { get: "snapshot", index, edition, offset, isWitness });
      if (chunk.length === 0) throw new PeerRequestError("failed", `the snapshot of node ${peer} ends too early`);
      yield chunk;
      offset = isWitness ? bytes : offset + chunk.length;
    }
  }

  async #fetch(peer: NodeId, request: Request): Promise<Uint8Array> {
    const options = { probeInterval: this.timeout, idleTimeout: MAX_SILENCE * this.timeout, signal: this.signal };
    const payload = encodeJson({ ...request, wanted: WANTED_BYTES });
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.requests.request(peer, RequestKind.REPAIR, payload, options);
      } catch (error) {
        if (!(error instanceof LostRequestError) || attempt === MAX_ATTEMPTS) throw error;
      }
    }
  }
}
