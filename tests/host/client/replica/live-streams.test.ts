/** The stream that carries a client's live queries. */

import { expect, it, onTestFinished, vi } from "vitest";
import type { WatchOptions } from "../../../../host/client/replica/index.js";
import {
  FAILURE_EVENT,
  MAX_STREAM_QUERIES,
  SLOW_EVENT,
  WATCH_MANY_PATH,
} from "../../../../host/client/replica/protocol.js";
import { BUSY, pass, type ScriptedRequest, scriptedClient, UNKNOWN_NAME } from "./scripted-members.js";

type Watch = (input: unknown, options?: WatchOptions) => AsyncIterable<unknown>;

/** The log has the results, the reports of the connection, and the error's status. */
function follow(watch: Watch, input?: unknown, options?: WatchOptions) {
  const [log, reader] = [[] as unknown[], new AbortController()];
  const read = async () => {
    const onConnection = (isConnected: boolean) => log.push(isConnected);
    for await (const result of watch(input, { ...options, onConnection, signal: reader.signal })) log.push(result);
  };
  read().catch(({ status }: { status?: number }) => log.push(`error ${status}`));
  return { log, leave: () => reader.abort() };
}

/** Each query gets its name as its result. */
function answerAll(request: ScriptedRequest): void {
  request.begin();
  for (const [id, [name]] of request.queries.entries()) request.event(id, name);
}

const listOf = ({ queries }: ScriptedRequest) => queries.map(([name, , consistency]) => `${name} ${consistency}`);
const openOf = (requests: ScriptedRequest[]) => requests.filter(({ init }) => !init.signal.aborted);

it("is replaced when the list changes, and no reader notices", async () => {
  const { client, last, requests } = scriptedClient(answerAll);
  const one = follow(client.watch.one, 1, { consistency: "local" });
  await pass(10);
  expect(listOf(last())).toEqual(["one local"]);
  const [two, three] = [follow(client.watch.two, 2, { consistency: "local" }), follow(client.watch.two, 3)];
  await pass(10);
  expect(listOf(last())).toEqual(["one linearizable", "two local", "two linearizable"]);
  two.leave();
  await pass(10);
  last().event(1, "newer").write("event: renew\ndata:\n\n");
  await pass(10);
  expect(requests.map(({ url }) => url)).toEqual(new Array(4).fill(`http://a${WATCH_MANY_PATH}`));
  expect([one.log, two.log, three.log.slice(0, 3)]).toEqual([
    [true, "one"],
    [true, "two"],
    [true, "two", "newer"],
  ]);
  expect(openOf(requests)).toHaveLength(1);
  one.leave();
  three.leave();
  await pass(10);
  expect([openOf(requests), requests.length]).toEqual([[], 4]);
});

it("gives results, and leaves a dead member, while the list changes all the time", async () => {
  const { client, requests } = scriptedClient(
    (request) => request.url.startsWith("http://b") && setTimeout(answerAll, 200, request),
  );
  const first = follow(client.watch.one);
  for (let row = 0; row < 100; row++, await pass(50)) follow(client.watch.two, row);
  expect(first.log).toEqual([true, "one"]);
  expect(requests.length).toBeLessThan(12);
});

it.each(["linearizable", "local"] as const)(
  "leaves a cut-off member while %s queries come and go",
  async (consistency) => {
    const { client, requests } = scriptedClient((request) => {
      if (requests.length === 1) return answerAll(request);
      if (request.url.startsWith("http://b")) return request.begin().event(0, "newer");
      const later = (ms: number, send: () => void) => setTimeout(() => request.init.signal.aborted || send(), ms);
      request.begin();
      later(1500, () => request.write(":\n\n"));
      for (const [id, [, , asked]] of request.queries.entries()) {
        if (asked === "local") request.event(id, "old");
        else later(2000, () => request.event(id, BUSY, FAILURE_EVENT));
      }
    });
    const { log } = follow(client.watch.one);
    for (let row = 0; row < 4; row++) {
      await pass(1000);
      follow(client.watch.two, row, { consistency });
    }
    expect(log).toEqual([true, "one", false, true, "newer"]);
  },
);

it("is disconnected while a new request does not confirm the results", async () => {
  const { client, last } = scriptedClient((request) => request.begin());
  const { log } = follow(client.watch.one);
  await pass(10);
  last().event(0, 1).write("event: renew\ndata:\n\n");
  await pass(10_100);
  expect(log).toEqual([true, 1, false]);
  last().write("id: 0\nevent: unchanged\ndata:\n\n");
  await pass(10);
  expect(log).toEqual([true, 1, false, true]);
});

it("is replaced when it lags, and then leaves a dead member as quickly as before", async () => {
  const { asked, client, last } = scriptedClient((request) => request.begin());
  const { log } = follow(client.watch.one);
  await pass(10);
  for (const sentAt of [0, 100, 200]) {
    expect(asked()).toBe("a");
    last().write(`: ${sentAt}\n`).event(0, sentAt);
    await pass(3000);
  }
  expect([asked(), log]).toEqual(["aa", [true, 0, 100, 200]]);
  await pass(600);
  expect(asked()).toBe("aab");
});

it("stays connected without new results while the member's clock falls behind", async () => {
  const { client, last, requests } = scriptedClient((request) => request.begin().write(": 0\n").event(0, 7));
  const { log } = follow(client.watch.one);
  await pass(10);
  const beats = new Map<ScriptedRequest, number>();
  for (let step = 0; step < 200; step++) {
    await pass(1600);
    const beat = (beats.get(last()) ?? 0) + 1;
    beats.set(last().write(`: ${1500 * beat}\n\n`), beat);
  }
  expect([log, requests.length]).toEqual([[true, 7], 4]);
});

it("ends only the query that has failed, and tries a busy one again", async () => {
  const { asked, client, last } = scriptedClient();
  const [healthy, refused, busy] = [1, 2, 3].map((input) => follow(client.watch.one, input).log);
  await pass(10);
  const forbidden = { status: 403, error: "no permission", message: "no", definite: true };
  last().begin().event(1, forbidden, FAILURE_EVENT).event(2, BUSY, FAILURE_EVENT).event(0, "first");
  await pass(30);
  answerAll(last());
  await pass(10);
  expect([asked(), healthy, refused, busy]).toEqual(["ab", [true, "first", "one"], ["error 403"], [true, "one"]]);
});

it("looks for a new name at each member, and then gives up only that query", async () => {
  const { asked, client } = scriptedClient((request) => {
    request.begin();
    for (const [id, [name]] of request.queries.entries()) {
      if (name === "one") request.event(id, name);
      else request.event(id, UNKNOWN_NAME, FAILURE_EVENT);
    }
  });
  const [known, unknown] = [follow(client.watch.one), follow(client.watch.two)];
  await pass(1000);
  expect([asked(), known.log, unknown.log]).toEqual([`${"abc".repeat(8)}a`, [true, "one"], ["error 404"]]);
});

it("waits for a slow first result, and expects that query to be slow again", async () => {
  const { asked, client, last } = scriptedClient((request) => request.begin());
  const { log } = follow(client.watch.one);
  await pass(6000);
  last().event(0, 1);
  await pass(7000);
  last().event(0, 2);
  await pass(11_000);
  expect([asked(), log]).toEqual(["a", [true, 1, 2]]);
  await pass(2000);
  expect([asked(), log]).toEqual(["ab", [true, 1, 2, false]]);
});

it("waits for a first result by the query's own time limit, also if the list changes", async () => {
  const { asked, client, last } = scriptedClient((request) => request.begin());
  const { log } = follow(client.watch.one, 1, { timeout: 90_000 });
  await pass(500);
  follow(client.watch.two, 2, { timeout: 90_000 });
  await pass(50_000);
  expect(asked()).toBe("a");
  last().event(undefined, 400_000, SLOW_EVENT).event(0, 1);
  await pass(10);
  expect([asked(), log, last().queries.length]).toEqual(["aa", [true, 1], 2]);
});

it.each([
  [8000, 9500],
  [48_000, 20_000],
])("stays with a member that reports delays of %d ms for %d ms, also if the list changes", async (delay, ms) => {
  const { asked, client, last } = scriptedClient();
  const { log } = follow(client.watch.one);
  await pass(10);
  last().begin().event(undefined, delay, SLOW_EVENT).event(0, 1);
  await pass(5000);
  follow(client.watch.two);
  await pass(ms - 5100);
  expect([asked(), log]).toEqual(["aa", [true, 1]]);
  await pass(200);
  expect([asked(), log]).toEqual(["aab", [true, 1, false]]);
});

it("forgets a slow run after a minute", async () => {
  const { asked, client, last } = scriptedClient((request) => request.begin());
  follow(client.watch.one);
  await pass(4000);
  last().event(undefined, 32_000, SLOW_EVENT).event(0, 1);
  for (let seconds = 0; seconds < 62; seconds++, await pass(1000)) last().write(":\n\n");
  expect(asked()).toBe("a");
  await pass(2600);
  expect(asked()).toBe("ab");
});

/** @returns a function that hides or shows the page */
function stubPage(): (hidden: boolean) => Promise<unknown> {
  const page = new EventTarget();
  vi.stubGlobal("document", page);
  onTestFinished(() => void vi.unstubAllGlobals());
  return (hidden) => {
    Object.assign(page, { hidden }).dispatchEvent(new Event("visibilitychange"));
    return pass(10);
  };
}

it("stays open in a hidden page by default", async () => {
  const setHidden = stubPage();
  const { client, last } = scriptedClient(answerAll);
  const { log } = follow(client.watch.one);
  await setHidden(true);
  last().event(0, "newer");
  await pass(10);
  expect(log).toEqual([true, "one", "newer"]);
});

it("with pauseWhenHidden, opens in a hidden page only for first results", async () => {
  const setHidden = stubPage();
  const { asked, client, last, requests } = scriptedClient(answerAll, { pauseWhenHidden: true });
  const one = follow(client.watch.one);
  await pass(10);
  await setHidden(true);
  await pass(60_000);
  expect([asked(), openOf(requests), one.log]).toEqual(["a", [], [true, "one", false]]);
  const two = follow(client.watch.two);
  await pass(10);
  one.leave();
  await pass(10);
  expect([asked(), openOf(requests)]).toEqual(["aa", []]);
  await setHidden(false);
  last().event(0, "newer");
  await pass(10);
  expect([asked(), two.log]).toEqual(["aaa", [true, "two", false, true, "newer"]]);
});

it("leaves a member whose heartbeats stop", async () => {
  const { asked, client } = scriptedClient(answerAll);
  const { log } = follow(client.watch.one);
  await pass(3600);
  expect([asked(), log]).toEqual(["ab", [true, "one", false, true]]);
});

it.each([
  [404, "text/html", "<h1>Not Found</h1>"],
  [200, "text/html", "<h1>Maintenance</h1>"],
  [403, "application/json", '{"error":"Forbidden","message":"by the gateway"}'],
  [501, "application/json", "{"],
])("outlasts a proxy's status %d in %s after a result, but not a member's refusal", async (status, type, text) => {
  const { client, last } = scriptedClient();
  const { log } = follow(client.watch.one);
  await pass(10);
  last().begin().event(0, 1).end();
  for (let count = 0; count < 8; count++) {
    await pass(1000);
    last().begin(type, status).write(text).end();
  }
  await pass(1000);
  expect(last().url).toContain(WATCH_MANY_PATH);
  last().begin().event(0, 2).end();
  await pass(1000);
  last().reply({ status: 401, error: "not logged in", message: "who?", definite: true });
  await pass(10);
  expect(log).toEqual([true, 1, false, true, 2, false, "error 401"]);
});

it.each([
  ["text/plain", "Unauthorized"],
  ["application/json", '{"statusCode":401,"error":"Unauthorized","message":"expired"}'],
  ["application/json", ""],
])("ends when middleware keeps answering 401 in %s with '%s', although a member is down", async (type, text) => {
  const { client, requests } = scriptedClient((request) => {
    if (requests.length === 1) answerAll(request);
    else if (request.url.startsWith("http://b")) request.fail(new Error("down"));
    else request.begin(type, 401).write(text).end();
  });
  const logs = [follow(client.watch.one).log, follow(client.watch.two).log];
  await pass(10);
  requests[0]?.end();
  await pass(7000);
  expect(logs).toEqual(["one", "two"].map((name) => [true, name, false, "error 401"]));
});

it("carries on each time that headers supplies a fresh token", async () => {
  const tokens = { sent: "0", valid: "0" };
  const { client, last } = scriptedClient(
    (request) =>
      request.init.headers["token"] === tokens.valid
        ? request.begin().event(0, tokens.valid)
        : request.begin("text/plain", 401).end(),
    { headers: () => ({ token: tokens.sent }) },
  );
  const { log } = follow(client.watch.one);
  await pass(10);
  for (const token of ["1", "2"]) {
    tokens.valid = token;
    last().end();
    await pass(4000);
    tokens.sent = token;
    await pass(1500);
  }
  expect(log).toEqual([true, "0", false, true, "1", false, true, "2"]);
});

it("fails at once at a URL that is no replica's", async () => {
  const { client } = scriptedClient((request) => request.begin("text/html", 404).end());
  const { log } = follow(client.watch.one);
  await pass(10);
  expect(log).toEqual(["error 404"]);
});

it("becomes a stream for each query behind a proxy that refuses the shared route", async () => {
  const { client, requests } = scriptedClient((request) =>
    request.url.endsWith(WATCH_MANY_PATH)
      ? request.begin("text/html", 404).end()
      : request.begin().event(undefined, request.url),
  );
  const logs = [follow(client.watch.one).log, follow(client.watch.two, 1, { consistency: "local" }).log];
  await pass(10);
  expect(logs).toEqual([
    [true, "http://a/v1/watch/one"],
    [true, "http://a/v1/watch/two?consistency=local"],
  ]);
  client.close();
  expect(openOf(requests.slice(1))).toEqual([]);
});

it("has company beyond the limits of one request", async () => {
  const { client, requests } = scriptedClient();
  follow(client.watch.one, "x".repeat(300_000));
  for (let row = 0; row <= MAX_STREAM_QUERIES; row++) follow(client.watch.two, row);
  await pass(10);
  expect(requests.map(({ queries }) => queries.length)).toEqual([1, MAX_STREAM_QUERIES, 1]);
});
