/** If-Match and If-None-Match: a client that reads a value and then writes does not undo a change in between. */

import { describe, expect, test } from "vitest";
import { CLUSTER_VERSION, encodeRequest } from "../../../../../host/kv/request.js";
import { HOST, startService } from "./http-fixture.js";

type Headers = Readonly<Record<string, string>>;

/** A cluster whose members all understand requests, unless it is an `early` one. */
async function start({ early = false } = {}) {
  const fixture = await startService();
  const { node, url } = fixture;
  if (!early)
    await node.propose(encodeRequest({ kind: "clusterVersion", version: CLUSTER_VERSION }, { node: 0, number: 0 }));
  const ask = async (method: string, headers: Headers = {}, body?: string) => {
    const reply = await fetch(`${url}/v1/kv/a`, { method, headers, ...(body === undefined ? {} : { body }) });
    return { status: reply.status, headers: reply.headers, text: await reply.text() };
  };
  return { ...fixture, ask };
}

describe("a write", () => {
  test("goes by the tag that the read or the write before it gave", async () => {
    const { ask } = await start();
    const first = await ask("PUT", {}, "1");
    const tag = first.headers.get("etag") ?? "";
    expect((await ask("GET")).headers.get("etag")).toBe(tag);
    const second = await ask("PUT", { "if-match": tag }, "2");
    expect([second.status, JSON.parse(second.text)]).toEqual([200, { index: 3 }]);
    const late = await ask("PUT", { "if-match": tag }, "3");
    expect([late.status, JSON.parse(late.text)]).toMatchObject([412, { error: "precondition failed", definite: true }]);
    expect((await ask("GET")).text).toBe("2");
    expect((await ask("DELETE", { "if-match": tag })).status).toBe(412);
    const gone = await ask("DELETE", { "if-match": second.headers.get("etag") ?? "" });
    expect([gone.status, JSON.parse(gone.text)]).toEqual([200, { index: 6, existed: true }]);
  });

  // The key is absent, or was set by entry 2.
  test.each<[string, Headers, boolean, boolean]>([
    ["any value", { "if-match": "*" }, false, true],
    ["no value", { "if-none-match": "*" }, true, false],
    ["one of several", { "if-match": '"1", "2"' }, false, true],
    ["none of several", { "if-none-match": '"1", "2"' }, true, false],
    ["not one", { "if-none-match": '"9"' }, true, true],
    ["a weak tag, which is never enough to write by", { "if-match": 'W/"2"' }, false, false],
    ["not a weak tag", { "if-none-match": 'W/"2"' }, true, false],
    ["a tag of somebody else's", { "if-match": '"abc"' }, false, false],
    ["no tag of somebody else's", { "if-none-match": '"a,b"' }, true, true],
    ["both", { "if-match": "*", "if-none-match": '"2"' }, false, false],
  ])("asks for %s", async (_, headers, whenAbsent, whenThere) => {
    for (const isThere of [false, true]) {
      const { ask } = await start();
      if (isThere) await ask("PUT", {}, "old");
      const isMet = isThere ? whenThere : whenAbsent;
      expect((await ask("PUT", headers, "new")).status).toBe(isMet ? 200 : 412);
      const read = await ask("GET");
      expect([read.status, read.text.slice(0, 3)]).toEqual(
        isMet ? [200, "new"] : isThere ? [200, "old"] : [404, '{"e'],
      );
    }
  });

  test("under an idempotency key is answered as the first time, done or not", async () => {
    const { ask } = await start();
    const create = { "if-none-match": "*", "idempotency-key": "first" };
    const done = await ask("PUT", create, "1");
    const again = await ask("PUT", create, "1");
    expect([again.status, again.text]).toEqual([200, done.text]);
    expect(again.headers.get("metalraft-replayed")).toBe("true");
    const other = { ...create, "idempotency-key": "second" };
    expect((await ask("PUT", other, "2")).status).toBe(412);
    await ask("DELETE");
    const replayed = await ask("PUT", other, "2");
    expect([replayed.status, replayed.headers.get("metalraft-replayed")]).toEqual([412, "true"]);
  });

  test("that older members would misread waits for them; the usual conditions do not", async () => {
    const { ask, node } = await start({ early: true });
    expect((await ask("PUT", { "if-none-match": "*" }, "1")).status).toBe(200);
    expect((await ask("PUT", { "if-match": '"1"' }, "2")).status).toBe(200);
    const { proposed } = node;
    const refused = await ask("PUT", { "if-match": "*" }, "3");
    expect([refused.status, JSON.parse(refused.text)]).toMatchObject([501, { definite: true }]);
    expect(node.proposed).toBe(proposed);
  });

  test("keeps its preconditions when another node does it", async () => {
    const leader = await start();
    const members = [1, 2].map((id) => ({ id, raft: `${HOST}:${id}`, http: `${HOST}:${leader.port}` }));
    const follower = await startService({ id: 2, members });
    follower.node.leader = 1;
    const put = (body: string) =>
      fetch(`${follower.url}/v1/kv/a`, { method: "PUT", body, headers: { "if-none-match": "*" } });
    const first = await put("1");
    expect([first.status, first.headers.get("etag"), await first.json()]).toEqual([200, '"2"', { index: 2 }]);
    expect((await put("2")).status).toBe(412);
    expect((await leader.ask("GET")).text).toBe("1");
  });

  test("is refused where its preconditions would be ignored, and when they are malformed", async () => {
    const { ask, node, url } = await start();
    const { proposed } = node;
    const body = JSON.stringify({ then: [{ put: { key: "a", value: "1" } }] });
    const reply = await fetch(`${url}/v1/txn`, { method: "POST", body, headers: { "if-match": '"1"' } });
    expect([reply.status, await reply.json()]).toMatchObject([400, { message: expect.stringContaining("if-match") }]);
    expect((await ask("PUT", { "if-match": "2" }, "1")).status).toBe(400);
    expect(node.proposed).toBe(proposed);
  });
});

test("a read by who has the value already is answered without it", async () => {
  const { ask } = await start();
  await ask("PUT", {}, "1");
  const same = await ask("GET", { "if-none-match": '"2"' });
  expect([same.status, same.text, same.headers.get("etag")]).toEqual([304, "", '"2"']);
  expect((await ask("GET", { "if-none-match": '"1"' })).text).toBe("1");
  expect((await ask("GET", { "if-match": '"1"' })).status).toBe(412);
  expect((await ask("HEAD", { "if-match": '"2"' })).status).toBe(200);
});
