/** No request reads much of the store in one tick of the event loop, whether it has many keys or long values, in any protocol. */

import { request } from "node:http";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { TIME_SLICER } from "../../../host/base/time-slicer.js";
import { StoredKeyValue } from "../../../host/kv/mvcc/stored-key-value.js";
import { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import {
  CompareTarget,
  type KeyValue,
  KVService,
  SortOrder,
  SortTarget,
  WatchService,
} from "../../../host/server/api/etcd/messages.js";
import { startServer } from "../../../host/server/index.js";

const ALL = { key: Buffer.from("key/"), rangeEnd: Buffer.from("key0") };
const ALL_IN_JSON = { key: ALL.key.toString("base64"), range_end: ALL.rangeEnd.toString("base64") };
const STEPS_PER_TICK = 2;

type Read = "peekKey" | "peekValue";

const keyOf = (number: number) => `key/${String(number).padStart(5, "0")}`;
const keysOf = (kvs: readonly (KeyValue | undefined)[]) => kvs.map((kv) => String(Buffer.from(kv?.key ?? [])));
const keysInJson = (kvs: readonly { key: string }[]) => kvs.map(({ key }) => String(Buffer.from(key, "base64")));

/**
 * From now on a tick has time for a few steps.
 * @returns a function that tells the most reads in one tick
 */
function countReads(read: Read): () => number {
  let [steps, reads, most] = [0, 0, 0];
  const original = StoredKeyValue.prototype[read];
  const spies = [
    vi.spyOn(TIME_SLICER, "hasTime").mockImplementation(() => steps++ < STEPS_PER_TICK),
    vi.spyOn(StoredKeyValue.prototype, read).mockImplementation(function (this: StoredKeyValue) {
      most = Math.max(most, ++reads);
      return original.call(this);
    }),
  ];
  let timer = setImmediate(function next() {
    [steps, reads] = [0, 0];
    timer = setImmediate(next);
  });
  onTestFinished(() => {
    clearImmediate(timer);
    for (const spy of spies) spy.mockRestore();
  });
  return () => most;
}

class Client {
  readonly grpc: GrpcClient;

  constructor(readonly url: string) {
    this.grpc = new GrpcClient(url);
  }

  async post(path: string, body: object) {
    const response = await fetch(this.url + path, { method: "POST", body: JSON.stringify(body) });
    return JSON.parse(await response.text());
  }

  /**
   * Deletes all keys under several watches.
   * @returns for each of them the previous keys that it has been told of
   */
  async watchDeletion(count: number, watches: number, fragment: boolean): Promise<string[][]> {
    const stream = this.grpc.open(WatchService, "Watch");
    const seen = Array.from({ length: watches }, (): string[] => []);
    for (const _ of seen) stream.send({ createRequest: { ...ALL, prevKv: true, fragment } });
    for await (const { created, events, watchId } of stream) {
      if (created && Number(watchId) === watches - 1) await this.grpc.call(KVService, "DeleteRange", ALL);
      seen[Number(watchId)]?.push(...keysOf(events.map(({ prevKv }) => prevKv)));
      if (seen.every(({ length }) => length >= count)) break;
    }
    return seen;
  }

  /**
   * The same over HTTP.
   * @returns what follows the first piece, once that is complete
   */
  followDeletion(path: string, body: object | undefined, isComplete: (text: string) => boolean): Promise<string> {
    return new Promise((resolve, reject) => {
      const asking = request(this.url + path, { method: body === undefined ? "GET" : "POST" }, (response) => {
        let text = "";
        response.once("data", () => {
          response.on("data", (piece) => {
            text += piece;
            if (!isComplete(String(piece))) return;
            resolve(text);
            asking.destroy();
          });
          this.grpc.call(KVService, "DeleteRange", ALL).catch(reject);
        });
      });
      asking.on("error", reject).end(body === undefined ? undefined : JSON.stringify(body));
    });
  }
}

/** Each gives the keys that it has got, in their order. */
const WAYS: Record<string, (client: Client, count: number) => Promise<string[]>> = {
  "a range": async ({ grpc }) => keysOf((await grpc.call(KVService, "Range", ALL)).kvs),
  "a sorted stream": async ({ grpc }) => {
    const { rangeResponse } = await grpc.call(KVService, "RangeStream", { ...ALL, sortOrder: SortOrder.DESCEND });
    return keysOf(rangeResponse?.kvs ?? []).reverse();
  },
  "a range in a nested transaction": async ({ grpc }) => {
    const inner = { requestTxn: { success: [{ requestRange: ALL }] } };
    const { responses } = await grpc.call(KVService, "Txn", { success: [inner] });
    const outer = responses[0]?.response;
    const range = outer?.case === "responseTxn" ? outer.value.responses[0]?.response : undefined;
    return keysOf(range?.case === "responseRange" ? range.value.kvs : []);
  },
  "a deletion with the previous keys": async ({ grpc }) =>
    keysOf((await grpc.call(KVService, "DeleteRange", { ...ALL, prevKv: true })).prevKvs),
  "a watch": async (client, count) => (await client.watchDeletion(count, 1, false)).flat(),
  "a watch with fragments": async (client, count) => (await client.watchDeletion(count, 1, true)).flat(),
  "watches that share their events": async (client, count) => {
    const [first = [], ...others] = await client.watchDeletion(count, 3, false);
    expect(others).toEqual([first, first]);
    return first;
  },
  "a range in JSON": async (client) => keysInJson((await client.post("/v3/kv/range", ALL_IN_JSON)).kvs),
  "a transaction in JSON": async (client) => {
    const { responses } = await client.post("/v3/kv/txn", { success: [{ request_range: ALL_IN_JSON }] });
    return keysInJson(responses[0].response_range.kvs);
  },
  "a watch in JSON": async (client) => {
    const body = { create_request: { ...ALL_IN_JSON, prev_kv: true } };
    const { events } = JSON.parse(await client.followDeletion("/v3/watch", body, (text) => text.endsWith("\n"))).result;
    return keysInJson(events.map(({ prev_kv }: { prev_kv: object }) => prev_kv));
  },
  "a transaction of /v1": async (client) => {
    const { results } = await client.post("/v1/txn", { then: [{ list: { prefix: "key/" } }] });
    return results[0].list.map(({ key }: { key: string }) => key);
  },
};

async function filled(count: number, length: number, read: Read = "peekValue") {
  const server = await startServer();
  const client = new Client(server.url);
  onTestFinished(async () => {
    client.grpc.close();
    await server.stop();
  });
  const keys = Array.from({ length: count }, (_, number) => keyOf(number));
  const value = Buffer.alloc(length, "v");
  const step = length > 1000 ? 1 : 100;
  for (let at = 0; at < count; at += step) {
    const success = keys.slice(at, at + step).map((key) => ({ requestPut: { key: Buffer.from(key), value } }));
    await client.grpc.call(KVService, "Txn", { success });
  }
  return { client, keys, value, maxReads: countReads(read) };
}

describe.each([
  { count: 3000, length: 10, most: 900 },
  { count: 48, length: 200_000, most: 20 },
])("$count keys of $length bytes", ({ count, length, most }) => {
  test.each(Object.entries(WAYS))("%s", async (_, read) => {
    const { client, keys, maxReads } = await filled(count, length);
    expect(await read(client, count)).toEqual(keys);
    expect(maxReads()).toBeGreaterThan(0);
    expect(maxReads()).toBeLessThan(most);
  });
});

test("server-sent events of a long revision come over several ticks, and only the last has an id", async () => {
  const { client, keys, maxReads } = await filled(3000, 10, "peekKey");
  const text = await client.followDeletion("/v1/watch?prefix=key/", undefined, (piece) => piece.includes("id: "));
  expect(text.match(/key\/\d+/g)).toEqual(keys);
  expect(text.match(/^id: /gm)).toHaveLength(1);
  expect(maxReads()).toBeGreaterThan(0);
  expect(maxReads()).toBeLessThan(900);
});

test("a fragment counts the previous values", async () => {
  const { client } = await filled(20, 200_000);
  const stream = client.grpc.open(WatchService, "Watch");
  stream.send({ createRequest: { ...ALL, prevKv: true, fragment: true } });
  const lengths: number[] = [];
  for await (const { created, events, fragment } of stream) {
    if (created) await client.grpc.call(KVService, "DeleteRange", ALL);
    else lengths.push(events.length);
    if (!created && !fragment) break;
  }
  expect(lengths).toEqual([6, 6, 6, 2]);
});

test("a long message of a watch in JSON is one chunk, which some clients rely on", async () => {
  const { client } = await filled(300, 10);
  const pieces: string[] = [];
  const body = { create_request: { ...ALL_IN_JSON, prev_kv: true } };
  await client.followDeletion("/v3/watch", body, (text) => pieces.push(text) > 0 && text.endsWith("\n"));
  expect(pieces.map((piece) => JSON.parse(piece).result.events.length)).toEqual([300]);
});

test("many single keys in a transaction in JSON come over several ticks", async () => {
  const { client, keys, maxReads } = await filled(48, 200_000);
  const success = keys.map((key) => ({ request_range: { key: Buffer.from(key).toString("base64") } }));
  expect((await client.post("/v3/kv/txn", { success })).responses).toHaveLength(48);
  expect(maxReads()).toBeLessThan(20);
});

test("long values are compared and sorted over several ticks", async () => {
  const { client, maxReads, value } = await filled(120, 500_000);
  const compare = [{ ...ALL, target: CompareTarget.VALUE, value }];
  expect((await client.grpc.call(KVService, "Txn", { compare })).succeeded).toBe(true);
  const { kvs } = await client.grpc.call(KVService, "Range", {
    ...ALL,
    limit: 2,
    sortTarget: SortTarget.VALUE,
    sortOrder: SortOrder.ASCEND,
  });
  expect(keysOf(kvs)).toEqual([keyOf(0), keyOf(1)]);
  expect(maxReads()).toBeLessThan(100);
});

test.each([
  ["text", Buffer.from(`\ufeff${'a"ü€😀\n'.repeat(30_000)}`)],
  ["bytes", Buffer.from(Array.from({ length: 200_002 }, (_, at) => at * 7))],
])("a long value of %s is the same in every protocol, although it is written in pieces", async (kind, value) => {
  const { client } = await filled(0, 0);
  const key = keyOf(0);
  await client.grpc.call(KVService, "Put", { key: Buffer.from(key), value });
  const [kv] = (await client.grpc.call(KVService, "Range", ALL)).kvs;
  expect(value.equals(kv?.value ?? new Uint8Array(0))).toBe(true);
  expect((await client.post("/v3/kv/range", ALL_IN_JSON)).kvs[0].value).toBe(value.toString("base64"));
  const content = kind === "text" ? { value: String(value) } : { base64: value.toString("base64") };
  const entry = { key, ...content, revision: 2, created: 2, version: 1 };
  expect((await client.post("/v1/txn", { then: [{ get: { key } }] })).results).toEqual([{ get: entry }]);
  expect(await (await fetch(`${client.url}/v1/keys`)).json()).toMatchObject({ keys: [entry] });
});
