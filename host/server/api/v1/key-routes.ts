/** The resources of the store: single keys, and transactions over several. Writes are in key-writes.ts. */

import { isInstance } from "../../../base/realms.js";
import { HttpError } from "../../../http/http-error.js";
import type { BufferedResponse } from "../../../http/response.js";
import type { KvEntry, KvMachine } from "../../../kv/machine.js";
import { CorruptError } from "../../../node/errors.js";
import { isWitness, keepsState } from "../../../port/cluster/served-node.js";
import type { RequestContext } from "../../../port/net/http/request-context.js";
import type { Route } from "../../../port/net/http/route.js";
import type { Permit } from "../../auth/access-control.js";
import { permit, refuse } from "./errors.js";
import { ANY_LENGTH, type Consistency, consistencyOf, KEY_PREFIX, keyOf } from "./key-target.js";
import { KeyWrites, type KeyWritesOptions, TRANSACTION_PATH } from "./key-writes.js";
import type { LocalState } from "./local-state.js";
import { conditionalRead, entityTag, MOD_INDEX_HEADER } from "./preconditions.js";

/** The methods of the state machine that the routes call directly. */
export type ReadableMachine = Pick<KvMachine, "get" | "hasIdempotencyKey" | "size" | "logTime" | "space">;

const NO_BYTES = new Uint8Array(0);

interface KeyRoutesOptions extends KeyWritesOptions {
  readonly local: LocalState;
  readonly machine: ReadableMachine;
}

/** The routes of the store. */
export function keyRoutes(options: KeyRoutesOptions): Route[] {
  const reads = new KeyReads(options);
  const writes = new KeyWrites(options);
  return [
    {
      name: "kv",
      access: "store",
      path: KEY_PREFIX,
      methods: {
        GET: async (context) => conditionalRead(context, await reads.get(context)),
        PUT: (context) => writes.put(context),
        DELETE: (context) => writes.delete(context),
      },
      isConditional: true,
    },
    {
      name: "txn",
      path: TRANSACTION_PATH,
      access: "store",
      methods: { POST: (context) => writes.transact(context) },
    },
  ];
}

/** The response to a read, or a wait for room for its value. The key is read again after that. */
type Read = BufferedResponse | { readonly room: Promise<void> };

class KeyReads {
  constructor(private readonly options: KeyRoutesOptions) {}

  async get(context: RequestContext): Promise<BufferedResponse> {
    const key = keyOf(context.target.path, ANY_LENGTH);
    const consistency = consistencyOf(context.target.query);
    if (consistency !== "local" && context.hasUnreadBody)
      await context.readBody({ what: "the body of a read", maxBytes: 0 });
    for (;;) {
      const read = await (consistency === "local" ? this.#local(context, key) : this.#read(context, key, consistency));
      if (!("room" in read)) return read;
      await context.waitForRoom(read.room);
    }
  }

  /** Reads a key from local state. The headers say how far this node has applied, and when it heard from a leader. */
  async #local(context: RequestContext, key: string): Promise<Read> {
    await this.#admitReader(context, key);
    if (isWitness(this.options.node)) {
      const message = "this node is a witness, which has no state: ask another, or without consistency=local";
      throw new HttpError(409, "no state", message, true);
    }
    if (this.options.node.isCorrupt) throw new HttpError(503, "not ready", new CorruptError().message, true);
    const { local } = this.options;
    const headers = local.headers();
    const entry = this.#entry(key);
    if (entry === undefined && local.isPartial) {
      const message = "this node has not caught up with a leader since its start, and may lack the key: ask another";
      throw new HttpError(503, "not ready", message, true, headers);
    }
    return valueResponse(context, key, entry, headers);
  }

  /** Reads a key on any node that has the state, once that node has applied the leader's read index. */
  async #read(context: RequestContext, key: string, consistency: Exclude<Consistency, "local">): Promise<Read> {
    const { router, node } = this.options;
    const kind = consistency === "lease" ? "lease" : "index";
    const outcome = await router.run({
      act: async () => {
        if (!node.tryRead(kind)) await node.read(kind);
        const permitted = this.#admitReader(context, key);
        if (isInstance(permitted, Promise)) await permitted;
        return valueResponse(context, key, this.#entry(key), this.#applied());
      },
      isDoneHere: () => keepsState(node) && (!node.isCorrupt || node.isLeader),
      effect: "none",
      hint: "",
      request: { method: context.method, target: context.url, body: NO_BYTES, idempotencyKey: undefined },
      origin: context,
    });
    return outcome.kind === "forwarded" ? outcome.response : outcome.result;
  }

  /** @throws {HttpError} while the node loads a snapshot */
  #entry(key: string): KvEntry | undefined {
    try {
      return this.options.machine.get(key);
    } catch (error) {
      return refuse(error);
    }
  }

  /**
   * Checks that the caller may read the key, synchronously if possible.
   * @throws {HttpError} when the client may not read the key
   */
  #admitReader({ caller, deadline }: RequestContext, key: string): Permit | Promise<Permit> {
    const { store } = this.options;
    return permit(store.access, () => [{ kind: "read", key: Buffer.from(key) }], { caller, deadline });
  }

  #applied(): Record<string, string> {
    return { "metalraft-applied": String(this.options.node.status.applied) };
  }
}

function valueResponse(
  { response }: RequestContext,
  key: string,
  entry: KvEntry | undefined,
  headers: Readonly<Record<string, string>>,
): Read {
  if (entry === undefined)
    throw new HttpError(404, "not found", `there is no key ${JSON.stringify(key)}`, true, headers);
  const room = response.retain(entry.value.length);
  if (room !== undefined) return { room };
  const index = String(entry.modIndex);
  const own = {
    "content-type": "application/octet-stream",
    etag: entityTag(index),
    [MOD_INDEX_HEADER]: index,
    ...headers,
  };
  return { status: 200, headers: own, body: entry.value };
}
