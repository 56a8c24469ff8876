/** The store beyond single keys over HTTP: lists, watches, leases, and transactions that read. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemberRole } from "../../../../../host/core/abi.js";
import { memoryStore } from "../../service/memory-store.js";
import { startingStore } from "../../service/starting-store.js";
import { startService } from "../v1/http-fixture.js";

async function start() {
  const store = memoryStore();
  onTestFinished(() => store.close());
  const { url } = await startService({ store });
  const ask = async (method: string, path: string, body?: object | string) => {
    const text = typeof body === "object" ? JSON.stringify(body) : body;
    const response = await fetch(`${url}${path}`, { method, ...(text === undefined ? {} : { body: text }) });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  };
  const put = (key: string, value: string) => store.put({ key: Buffer.from(key), value: Buffer.from(value) });
  return { ask, put, store, url };
}

test("a list has the keys of a prefix, in pages of one revision", async () => {
  const { ask, put } = await start();
  for (const key of ["a", "b/1", "b/2", "b/\u00fc", "c"]) await put(key, `of ${key}`);
  const first = await ask("GET", "/v1/keys?prefix=b/&limit=2");
  expect(first).toMatchObject({ status: 200, body: { revision: 6, more: true } });
  expect(first.body["keys"]).toMatchObject([{ key: "b/1", value: "of b/1", revision: 3 }, { key: "b/2" }]);
  await put("b/3", "later");
  const rest = await ask("GET", "/v1/keys?prefix=b/&after=b/2&revision=6&values=false");
  expect(rest.body).toEqual({
    revision: 6,
    more: false,
    keys: [{ key: "b/\u00fc", revision: 5, created: 5, version: 1 }],
  });
  const one = await ask("GET", "/v1/keys?key=b/1");
  expect(one.body["keys"]).toMatchObject([{ key: "b/1" }]);
  expect((await ask("GET", "/v1/keys?key=b")).body["keys"]).toEqual([]);
  const twice = "prefix=a&prefix=b";
  for (const wrong of [
    "key=a&prefix=a",
    "key=a&after=a",
    "key=",
    "after=a&afterBase64=YQ==",
    "afterBase64=%%%",
    twice,
  ]) {
    expect((await ask("GET", `/v1/keys?${wrong}`)).status).toBe(400);
  }
  expect((await ask("GET", "/v1/keys?limit=0")).status).toBe(400);
  expect((await ask("GET", "/v1/keys?revision=99")).status).toBe(400);
  expect((await ask("GET", "/v1/keys?prefx=b")).body["message"]).toContain("prefx");
});

test("a local list says how far its node is, as a local read does", async () => {
  const store = memoryStore();
  onTestFinished(() => store.close());
  const { node, url } = await startService({ store });
  node.silence = 17.2;
  node.applied = 5;
  const { headers } = await fetch(`${url}/v1/keys?consistency=local`);
  expect([headers.get("metalraft-applied"), headers.get("metalraft-staleness")]).toEqual(["5", "18"]);
});

test("a node that has not caught up since its start is not ready, unless it is a witness", async () => {
  const store = memoryStore();
  onTestFinished(() => store.close());
  const isReady = vi.spyOn(store, "isReady", "get").mockReturnValue(false);
  const { node, url } = await startService({ store });
  const status = async () => (await fetch(`${url}/readyz`)).status;
  expect(await status()).toBe(503);
  const { members } = node;
  node.members = members.map((one) => ({ ...one, roles: MemberRole.VOTER | MemberRole.WITNESS }));
  expect(await status()).toBe(200);
  node.members = members;
  isReady.mockReturnValue(true);
  expect(await status()).toBe(200);
});

test("a page ends before it is too long to send, and behind a key that is no text the next one begins", async () => {
  const { ask, store } = await start();
  const names = [Buffer.of(0xfe), Buffer.of(0xff, 1), Buffer.of(0xff, 2)];
  for (const key of names) await store.put({ key, value: Buffer.alloc(600_000, "x") });
  const found: unknown[] = [];
  for (let after = ""; ; ) {
    const { body } = await ask("GET", `/v1/keys?${new URLSearchParams({ afterBase64: after })}`);
    const keys = body["keys"] as { keyBase64: string }[];
    found.push(keys.map(({ keyBase64 }) => keyBase64));
    if (body["more"] === false) break;
    after = keys.at(-1)?.keyBase64 ?? "";
  }
  expect(found).toEqual(names.map((name) => [name.toString("base64")]));
  // As somebody types it who does not know that a plus sign stands for a space: fb ff, below all of them, is "+/8=".
  const typed = await ask("GET", "/v1/keys?afterBase64=+/8=&values=false&limit=1");
  expect(typed.body["keys"]).toMatchObject([{ keyBase64: names[0]?.toString("base64") }]);
});

test("what is no text is refused, and not stored as something else", async () => {
  const { ask, store, url } = await start();
  const latin1 = Buffer.from('{"then": [{"put": {"key": "caf\u00e9", "value": "caf\u00e9"}}], "else": []}', "latin1");
  const response = await fetch(`${url}/v1/txn`, { method: "POST", body: latin1 });
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("not JSON")]);
  for (const put of [
    { key: "\ud800", value: "x" },
    { key: "a", value: "\ud800" },
  ]) {
    const { body } = await ask("POST", "/v1/txn", { then: [{ put }], else: [] });
    expect(body["message"]).toMatch(/^then\.0\.put\.(key|value): .* not well-formed Unicode$/);
  }
  expect((await store.range({ key: Buffer.of(0), end: Buffer.of(0) })).count).toBe(0);
});

test("a watch ends when its node has had no leader for a while, so that its client asks another one", async () => {
  vi.useFakeTimers({ toFake: ["setInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const store = memoryStore();
  onTestFinished(() => store.close());
  const status = store.status();
  let leader = 1;
  vi.spyOn(store, "status").mockImplementation(() => ({ ...status, leader }));
  const { url } = await startService({ store });
  const response = await fetch(`${url}/v1/watch`);
  const decoder = new TextDecoder();
  let text = "";
  for await (const piece of response.body ?? []) {
    text += decoder.decode(piece as Uint8Array, { stream: true });
    // The beginning, and then word of how far it is, for as long as there is a leader.
    if (text.split("id: 1\n\n").length > 2) leader = 0;
    await vi.advanceTimersByTimeAsync(60_000);
  }
  expect(text).toMatch(/^: from revision 1\nid: 1\n\n(id: 1\n\n)+$/);
});

test("a watch on a node that has just started begins once it has caught up", async () => {
  const { catchUp, findLeader, store } = startingStore();
  const { url } = await startService({ store });
  const gone = new AbortController();
  const watching = fetch(`${url}/v1/watch`, { signal: gone.signal });
  expect((await fetch(`${url}/healthz`)).status).toBe(200);
  findLeader();
  await catchUp();
  expect((await watching).status).toBe(200);
  gone.abort();
});

test("a node that has just started says of nothing that it does not exist", async () => {
  const { catchUp, findLeader, store } = startingStore();
  const { url } = await startService({ store });
  await fetch(`${url}/v1/kv/there`, { method: "PUT", body: "1" });
  const ask = async (path: string) => {
    // For lists, a node waits a while.
    const response = await fetch(`${url}${path}consistency=local`, { headers: { "metalraft-timeout": "50" } });
    return [response.status, response.headers.get("retry-after"), await response.text()];
  };
  const notReady = [503, "1", expect.stringMatching(/"error":"not ready".*"definite":true/)];
  expect(await ask("/v1/kv/there?")).toEqual([200, null, "1"]);
  expect(await ask("/v1/kv/absent?")).toEqual(notReady);
  expect(await ask("/v1/keys?prefix=a&")).toEqual(notReady);
  findLeader();
  await catchUp();
  await store.ready(true);
  expect(await ask("/v1/kv/absent?")).toEqual([404, null, expect.stringContaining("not found")]);
  expect(await ask("/v1/keys?prefix=a&")).toEqual([200, null, expect.stringContaining('"keys":[]')]);
});

test("a watch tells of every change from a revision on, as server-sent events", async () => {
  const { put, store, url } = await start();
  for (const value of ["1", "2"]) await put("a", value);
  const gone = new AbortController();
  const response = await fetch(`${url}/v1/watch?prefix=a`, { headers: { "last-event-id": "2" }, signal: gone.signal });
  expect(response.headers.get("content-type")).toContain("text/event-stream");
  await store.deleteRange({ key: Buffer.from("a") });
  let text = "";
  const decoder = new TextDecoder();
  for await (const piece of response.body ?? []) {
    text += decoder.decode(piece as Uint8Array, { stream: true });
    if (text.includes("event: delete")) break;
  }
  gone.abort();
  expect(text).toBe(
    ": from revision 3\nid: 2\n\n" +
      'id: 3\nevent: put\ndata: {"key":"a","value":"2","revision":3,"created":2,"version":2}\n\n' +
      'id: 4\nevent: delete\ndata: {"key":"a","revision":4,"created":0,"version":0}\n\n',
  );
});

test("a client that has seen later revisions than there are has to list the keys again", async () => {
  const { put, store, url } = await start();
  await put("a", "1");
  const watch = (last: string) => fetch(`${url}/v1/watch`, { headers: { "last-event-id": last } });
  const ended = ': from revision 2\nid: 9\n\nevent: compacted\ndata: {"revision":2}\n\n';
  expect(await (await watch("9")).text()).toBe(ended);
  expect(await (await fetch(`${url}/v1/watch?since=9`)).text()).toBe(ended);
  expect((await watch("abc")).status).toBe(400);

  // This node only lags behind the one that the client asked before.
  const range = store.range.bind(store);
  vi.spyOn(store, "range").mockImplementation(async (...asked) => {
    for (const value of ["2", "3"]) await put("a", value);
    return range(...asked);
  });
  const reader = (await watch("3")).body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  while (!text.includes("event:")) text += (await reader?.read())?.value;
  await reader?.cancel();
  expect(text).toMatch(/^: from revision 2\nid: 3\n\nid: 4\nevent: put\n/);
});

test("a lease takes its keys along", async () => {
  const { ask, store, url } = await start();
  const granted = await ask("POST", "/v1/leases", { ttl: 60 });
  expect(granted).toMatchObject({ status: 201, body: { ttl: 60 } });
  const path = `/v1/leases/${granted.body["id"]}`;
  expect((await ask("PUT", `${path}/a%2Fb`, "here")).status).toBe(200);
  // It would be ignored, and the same done twice.
  const headers = { "idempotency-key": "1" };
  const set = await fetch(`${url}${path}/a%2Fb`, { method: "PUT", headers, body: "again" });
  const grant = await fetch(`${url}/v1/leases`, { method: "POST", headers, body: '{"ttl":60}' });
  expect([set.status, grant.status]).toEqual([400, 400]);
  expect((await ask("GET", path)).body).toMatchObject({ granted: 60, keys: ["a/b"] });
  expect((await ask("POST", path)).body).toMatchObject({ ttl: 60 });
  expect((await ask("DELETE", path)).status).toBe(200);
  expect((await store.range({ key: Buffer.from("a/b") })).count).toBe(0);
  expect((await ask("POST", path)).status).toBe(404);
  expect((await ask("POST", "/v1/leases", { ttl: "long" })).status).toBe(400);
  expect((await ask("POST", "/v1/leases", { ttl: 0 })).body["message"]).toContain("at least 2 seconds");
});

test("a transaction may read, and do something else", async () => {
  const { ask, put } = await start();
  await put("a", "1");
  const swap = (revision: number) => ({
    compare: [{ key: "a", revision }],
    then: [{ put: { key: "a", value: "2" } }, { list: { prefix: "" } }],
    else: [{ get: { key: "a" } }, { get: { key: "b" } }],
  });
  const failed = await ask("POST", "/v1/txn", swap(9));
  expect(failed.body).toMatchObject({
    succeeded: false,
    revision: 2,
    results: [{ get: { value: "1" } }, { get: null }],
  });
  const done = await ask("POST", "/v1/txn", swap(2));
  expect(done.body).toMatchObject({
    succeeded: true,
    revision: 3,
    results: [{ put: true }, { list: [{ value: "2" }] }],
  });
  expect((await ask("POST", "/v1/txn", { ...swap(2), compare: [{ key: "a", modIndex: 2 }] })).status).toBe(400);
  // One of the first release goes where it always went.
  const plain = await ask("POST", "/v1/txn", { then: [{ put: { key: "a", value: "3" } }] });
  expect(plain.body).toEqual({ index: 1, succeeded: true });
});

test("a key that is too long to be written here is deleted in a transaction", async () => {
  const { ask, put } = await start();
  const key = "\u00fc".repeat(300);
  await put(key, "1");
  const then = [{ delete: { key } }];
  expect((await ask("POST", "/v1/txn", { compare: [{ key, value: "2" }], then })).body).toMatchObject({
    succeeded: false,
  });
  const done = { status: 200, body: { succeeded: true, results: [{ deleted: 1 }] } };
  expect(await ask("POST", "/v1/txn", { compare: [{ key, value: "1" }], then })).toMatchObject(done);
  const written = await ask("POST", "/v1/txn", { then: [{ put: { key, value: "1" } }] });
  expect(written).toMatchObject({ status: 400, body: { message: expect.stringContaining("600 bytes") } });
});
