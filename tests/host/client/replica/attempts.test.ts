/** Which member a client asks, for how long, and with which headers. */

import fc from "fast-check";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect, NotAppliedError } from "../../../../host/client/replica/index.js";
import { CBOR_TYPE, type Failure } from "../../../../host/client/replica/protocol.js";
import { decodeData } from "../../../../host/machine/codec.js";
import { BUSY, pass, type ScriptedRequest, scriptedClient, UNKNOWN_NAME } from "./scripted-members.js";

const outcomeOf = (call: Promise<unknown>) => call.catch((error: unknown) => error);

describe("Retry-After", () => {
  it.each<[Record<string, string>, number]>([
    [{ "retry-after": "3" }, 3000],
    [{ "retry-after": "3600" }, 10_000],
    [{ "retry-after": "Tue, 01 Jan 2030 00:00:04 GMT" }, 4000],
    [{ "retry-after": "Mon, 01 Jan 2001 00:00:02 GMT", date: "Mon, 01 Jan 2001 00:00:00 GMT" }, 2000],
    [{ "retry-after": "soon" }, 0],
  ])("%o delays commands, queries and live queries by %d ms", async (headers, ms) => {
    const { asked, client } = scriptedClient((each) => each.begin("text/html", 429, headers).end(), {}, ["http://a"]);
    vi.setSystemTime("2030-01-01");
    for (const call of [client.commands.add(), client.queries.one(), client.watch.one().next()]) void outcomeOf(call);
    await pass(ms + 10);
    expect(asked()).toBe("aaa");
    await pass(20);
    expect(asked()).toBe("aaaaaa");
  });

  it("of one URL, or of a member's 503, does not slow a failover", async () => {
    const { asked, client } = scriptedClient((request) => {
      if (request.url.startsWith("http://a")) request.begin("text/html", 503, { "retry-after": "1" }).end();
      else request.begin(CBOR_TYPE, 503, { "retry-after": "1" }).reply(BUSY);
    });
    void outcomeOf(client.queries.one());
    await pass(150);
    expect(asked()).toBe("abcbcbc");
  });
});

describe("a silent member", () => {
  it("is left after 3.5 s, or after the caller's limit", async () => {
    for (const attemptTimeout of [undefined, 200, 90_000]) {
      const { asked, client, last, requests } = scriptedClient(undefined, { attemptTimeout, timeout: 100_000 });
      const result = client.queries.one();
      await pass((attemptTimeout ?? 3500) - 1);
      expect(asked()).toBe("a");
      expect(Number(last().init.headers["metalraft-timeout"])).toBeLessThanOrEqual(60_000);
      await pass(30);
      last().reply({ result: 2 });
      expect([await result, asked(), requests[0]?.init.signal.aborted]).toEqual([2, "ab", true]);
    }
  });

  it.each([
    [undefined, 19_000],
    [120_000, 79_000],
  ])("that has started the query is awaited: with the timeout %s for %d ms", async (timeout, ms) => {
    const { asked, client, last } = scriptedClient((request) => request.acknowledge());
    const result = client.queries.one(undefined, { timeout });
    await pass(ms);
    last().reply({ result: 1 });
    expect([await result, asked()]).toEqual([1, "a"]);
  });

  it("that has died after the start leaves time for another one", async () => {
    const { client } = scriptedClient((request) =>
      request.url.startsWith("http://a") ? request.acknowledge() : request.reply({ result: 2 }),
    );
    const result = client.queries.one();
    await pass(21_000);
    expect(await result).toBe(2);
  });

  it("that tells no start may still give the result", async () => {
    const { asked, client, last, requests } = scriptedClient();
    const result = client.queries.one();
    await pass(6000);
    requests[0]?.reply({ result: 1 });
    expect([await result, asked(), last().init.signal.aborted]).toEqual([1, "ab", true]);
  });

  it("runs each query once, however the queries queue behind each other", async () => {
    const query = fc.record({ pause: fc.nat(5000), ms: fc.nat(9000) });
    const property = fc.asyncProperty(fc.array(query, { minLength: 1, maxLength: 8 }), async (queries) => {
      const [runs, freeAt] = [[] as number[], new Map<string, Promise<unknown>>()];
      const run = async (request: ScriptedRequest) => {
        if (request.init.signal.aborted) return;
        const ms = decodeData(request.acknowledge().init.body) as number;
        runs.push(ms);
        await new Promise((resolve) => setTimeout(resolve, ms));
        request.reply({ result: ms });
      };
      const enqueue = (request: ScriptedRequest) =>
        freeAt.set(
          request.url,
          Promise.resolve(freeAt.get(request.url)).then(() => run(request)),
        );
      const { client } = scriptedClient(enqueue, { timeout: 100_000 });
      const results = [];
      for (const { ms, pause } of queries) {
        results.push(client.queries.one(ms));
        await pass(pause);
      }
      await pass(100_000);
      expect(runs.sort()).toEqual((await Promise.all(results)).sort());
    });
    await fc.assert(property, { seed: 1 });
  });

  it("that starts the query late, and then dies, is left again", async () => {
    const { asked, client, last, requests } = scriptedClient();
    const result = client.queries.one();
    await pass(5000);
    requests[0]?.acknowledge();
    await pass(19_000);
    expect([asked(), last().init.signal.aborted]).toEqual(["ab", true]);
    await pass(2000);
    last().reply({ result: 3 });
    expect([await result, asked()]).toEqual([3, "abc"]);
  });

  it("has at most one open request of a query that waits for ever", async () => {
    const { client, requests } = scriptedClient();
    void outcomeOf(client.queries.one(undefined, { timeout: Number.POSITIVE_INFINITY }));
    await pass(600_000);
    expect(requests.length).toBeGreaterThan(12);
    expect(requests.filter(({ init }) => !init.signal.aborted).length).toBeLessThanOrEqual(4);
  });
});

describe.each(["commands", "queries"] as const)("a new name of %s", (kind) => {
  /** @param replyOf undefined for a member that is down */
  async function call(replyOf: (member: string) => object | undefined, urls?: string[], roundTrip = 0) {
    const answer = (request: ScriptedRequest) => {
      const reply = request.url.endsWith("sessions") ? { result: 1 } : replyOf(new URL(request.url).hostname);
      if (reply === undefined) request.fail(Object.assign(new Error("refused"), { code: "ECONNREFUSED" }));
      else request.reply((request.url.endsWith("commands") ? { result: [reply] } : reply) as never);
    };
    const { client } = scriptedClient((request) => setTimeout(answer, roundTrip, request), {}, urls);
    const begun = Date.now();
    const outcome = outcomeOf(kind === "commands" ? client.commands.add() : client.queries.one());
    const timed = outcome.then((value) => ({ value, ms: Date.now() - begun }));
    await pass(30_000);
    return timed;
  }

  it("is tried until the member that has it is back and ready", async () => {
    const replies = [undefined, BUSY, undefined, BUSY, { result: 7 }];
    expect((await call((member) => (member === "c" ? replies.shift() : UNKNOWN_NAME))).value).toBe(7);
  });

  it("is found behind a load balancer", async () => {
    const replies = [...new Array(24).fill(UNKNOWN_NAME), { result: 7 }];
    expect((await call(() => replies.shift(), ["http://balancer"])).value).toBe(7);
  });

  it("is refused soon if no member has it", async () => {
    const { ms, value } = await call(() => UNKNOWN_NAME);
    expect(value).toMatchObject({ name: "RequestError", status: 404 });
    expect(ms).toBeLessThan(500);
  });

  it.each([429, 503])("is refused although the search exceeds a proxy's rate limit (%d)", async (status) => {
    let count = 0;
    const { value } = await call(() => (++count % 10 === 0 ? { ...BUSY, status, error: "unexpected" } : UNKNOWN_NAME));
    expect(value).toMatchObject({ name: "RequestError", status: 404 });
  });

  it("is refused within its time limit over a long round trip", async () => {
    const { value } = await call(() => UNKNOWN_NAME, undefined, 1500);
    expect(value).toMatchObject({ name: "RequestError", status: 404 });
  });

  it("is named in the error while a member is down", async () => {
    const { value } = await call((member) => (member === "b" ? undefined : UNKNOWN_NAME));
    expect(value).toBeInstanceOf(NotAppliedError);
    expect(String(value)).toContain("no such name");
  });
});

describe("a command's error", () => {
  const LOST: Failure = { status: 504, error: "outcome unknown", message: "no majority", definite: false };
  const REUSED: Failure = { status: 422, error: "key reused", message: "use a new key", definite: true };
  const BAD_INPUT: Failure = { status: 400, error: "bad input", message: "no number", definite: true, issues: [] };

  it.each([
    ["Node", "NotAppliedError", [BUSY]],
    ["Node", "KeyReusedError", [BUSY, REUSED]],
    ["Node", "OutcomeUnknownError", [LOST, REUSED]],
    ["document", "OutcomeUnknownError", [BUSY]],
    ["Deno", "OutcomeUnknownError", [BUSY]],
    ["Bun 1.2.23", "OutcomeUnknownError", [BUSY]],
    ["Bun 1.3.9", "OutcomeUnknownError", [BUSY]],
    ["Bun 1.3.13", "OutcomeUnknownError", [BUSY]],
    ["Bun 1.3.14", "NotAppliedError", [BUSY]],
    ["Bun 1.10.0", "NotAppliedError", [BUSY]],
    ["importScripts", "OutcomeUnknownError", [BUSY, BAD_INPUT]],
    ["document", "InputError", [BAD_INPUT]],
  ])("with %s is %s (%#)", async (runtime, name, failures) => {
    const [global = "", version] = runtime.split(" ");
    if (global !== "Node") vi.stubGlobal(global, { version });
    onTestFinished(() => void vi.unstubAllGlobals());
    const replies = [{ result: 1 }, ...failures];
    const { client } = scriptedClient((request) => request.reply(replies.shift() ?? BUSY));
    const [error] = await Promise.all([outcomeOf(client.commands.add(1, { key: "k" })), pass(31_000)]);
    expect(error).toMatchObject({ name });
    expect(String(error).includes("new key")).toBe(name === "KeyReusedError");
  });

  const LOGGED_OUT: Failure = { status: 401, error: "not logged in", message: "log in", definite: true };

  it.each<[string, Failure, object]>([
    ["Node", LOGGED_OUT, { status: 401, definite: true }],
    ["document", LOGGED_OUT, { name: "RequestError", status: 401, definite: false }],
    ["Deno", { ...LOGGED_OUT, status: 403, error: "no permission" }, { status: 403, definite: false }],
    ["document", REUSED, { name: "KeyReusedError", definite: false }],
    ["document", { ...BAD_INPUT, async: true }, { name: "InputError", issues: [], definite: false }],
    ["document", BAD_INPUT, { name: "InputError", definite: true }],
  ])("with %s is definite only if the command cannot have caused it (%#)", async (global, failure, expected) => {
    if (global !== "Node") vi.stubGlobal(global, {});
    onTestFinished(() => void vi.unstubAllGlobals());
    const { client } = scriptedClient((request) =>
      request.reply({ result: request.url.endsWith("sessions") ? 1 : [failure] }),
    );
    const [error] = await Promise.all([outcomeOf(client.commands.add()), pass(100)]);
    expect(error).toMatchObject(expected);
  });

  it.each([
    ["Cannot perform ArrayBuffer.prototype.slice on a detached ArrayBuffer", "NotAppliedError", "the final URL"],
    ["other side closed", "OutcomeUnknownError", "other side closed"],
  ])("after the application's fetch has failed with '%s' is %s", async (reason, name, hint) => {
    const { client } = scriptedClient((request) => {
      if (request.url.endsWith("sessions")) request.reply({ result: 1 });
      else request.fail(new TypeError("fetch failed", { cause: new TypeError(reason) }));
    });
    const [error] = await Promise.all([outcomeOf(client.commands.add(1)), pass(31_000)]);
    expect(error).toMatchObject({ name, message: expect.stringContaining(hint) });
  });
});

it.each([2, 3, 4])(
  "an upload leaves the hung one of %d members behind a round-robin load balancer",
  async (members) => {
    let turn = 0;
    const answer = (request: ScriptedRequest) => {
      if (turn++ % members !== 1) request.reply({ result: request.url.endsWith("sessions") ? 1 : [{ result: 7 }] });
    };
    const { client } = scriptedClient(answer, {}, ["http://balancer"]);
    const [result] = await Promise.all([client.commands.add(new Uint8Array(200_000)), pass(30_000)]);
    expect(result).toBe(7);
  },
);

it.each([1, 400])("an upload is retried in time if only its probes get responses, after %d ms", async (ms) => {
  let uploads = 0;
  const answer = (request: ScriptedRequest) => {
    const result = request.url.endsWith("sessions") ? 1 : [{ result: 7 }, { result: 8 }];
    if (result === 1 || uploads++ > 0) setTimeout(() => request.reply({ result }), ms);
  };
  const { commands } = scriptedClient(answer, {}, ["http://balancer"]).client;
  const calls = Promise.all([commands.add(new Uint8Array(200_000)), commands.add(1, { timeout: 5000 })]);
  const [results] = await Promise.all([calls, pass(30_000)]);
  expect(results).toEqual([7, 8]);
});

it.each([
  ["fail at all URLs", ["http://a", "http://b"]],
  ["are answered", ["http://a"]],
])("a slow upload whose probes %s stays open", async (_, urls) => {
  const answer = (request: ScriptedRequest) => {
    if (request.init.method !== "OPTIONS")
      return void (request.url.endsWith("sessions") && request.reply({ result: 1 }));
    if (urls.length > 1) request.fail(new TypeError("blocked by the page's policy"));
    else setTimeout(() => request.reply({ result: 1 }), 400);
  };
  const { client, requests } = scriptedClient(answer, {}, urls);
  const result = client.commands.add(new Uint8Array(200_000));
  await pass(19_000);
  const uploads = requests.filter(({ init }) => init.body.length > 200_000);
  await pass(6000);
  uploads[0]?.reply({ result: [{ result: 7 }] });
  expect([uploads.length, uploads[0]?.init.signal.aborted, await result]).toEqual([1, false, 7]);
});

it.each([
  { fetch: "its own", bytes: 10, ms: 5950, timeout: 6000 },
  { fetch: "its own", bytes: 10, ms: 28_900, timeout: 29_000 },
  { fetch: "its own", bytes: 10, ms: 28_400, timeout: 30_000 },
  { fetch: "its own", bytes: 10, ms: 48_400, timeout: 50_000 },
  { fetch: "its own", bytes: 200_000, ms: 29_900, timeout: 30_000 },
  { fetch: "the global", bytes: 10, ms: 29_900, timeout: 30_000 },
])("with one URL and $fetch fetch, the response to $bytes bytes is awaited for $ms ms", async (row) => {
  const { bytes, fetch, ms, timeout } = row;
  const answer = (request: ScriptedRequest) => {
    if (request.url.endsWith("sessions")) request.reply({ result: 1 });
    else setTimeout(() => request.init.signal.aborted || request.reply({ result: [{ result: 7 }] }), ms);
  };
  const { client } = scriptedClient(answer, { timeout }, ["http://a"], fetch === "the global");
  const results: unknown[] = [];
  void outcomeOf(client.commands.add(new Uint8Array(bytes))).then((result) => results.push(result));
  await pass(ms + 10);
  expect(results).toEqual([7]);
});

it("with one URL, a request is not closed for a last retry on a link that has never been quick", async () => {
  const answer = (request: ScriptedRequest) =>
    void setTimeout(() => request.init.signal.aborted || request.reply({ result: 7 }), 29_900);
  const result = outcomeOf(scriptedClient(answer, {}, ["http://a"]).client.queries.one());
  await pass(30_000);
  expect(await result).toBe(7);
});

it.each([
  { slow: "sessions", ms: 32_000, timeout: 70_000, queries: [0] },
  { slow: "commands", ms: 29_000, timeout: 30_000, queries: [0, 9000] },
])("with one URL, slow $slow are awaited after queries at $queries ms", async ({ ms, queries, slow, timeout }) => {
  const answer = (request: ScriptedRequest) => {
    const reply = () => request.reply({ result: request.url.endsWith("commands") ? [{ result: 7 }] : 1 });
    setTimeout(() => request.init.signal.aborted || reply(), request.url.endsWith(slow) ? ms : 0);
  };
  const { client } = scriptedClient(answer, {}, ["http://a"]);
  for (const at of queries) setTimeout(() => void client.queries.one(), at);
  await pass(100);
  const result = outcomeOf(client.commands.add(undefined, { timeout }));
  await pass(timeout);
  expect(await result).toBe(7);
});

it.each([
  ["its response has begun", (first?: ScriptedRequest) => first?.begin(CBOR_TYPE)],
  ["a retry has had a response", (_?: ScriptedRequest, last?: ScriptedRequest) => last?.reply(BUSY)],
])("with one URL, a late request is not closed for the last retry if %s", async (_, respond) => {
  const answer = (request: ScriptedRequest) => void (request.url.endsWith("sessions") && request.reply({ result: 1 }));
  const { client, requests } = scriptedClient(answer, {}, ["http://a"]);
  void outcomeOf(client.commands.add());
  await pass(20_000);
  const first = requests.find(({ url }) => url.endsWith("commands"));
  respond(first, requests.at(-1));
  await pass(9900);
  expect(first?.init.signal.aborted).toBe(false);
});

it("a cluster that needs 10 s for each commit gets that time", async () => {
  const { client } = scriptedClient((request) => {
    const limit = Number(request.init.headers["metalraft-timeout"]);
    const result = request.url.endsWith("sessions") ? 1 : [{ result: 7 }];
    setTimeout(() => request.reply(limit < 10_000 ? BUSY : { result }), Math.min(limit, 10_000));
  });
  const [result] = await Promise.all([client.commands.add(1, { timeout: 60_000 }), pass(60_000)]);
  expect(result).toBe(7);
});

describe("a request", () => {
  it("has fresh headers, and is repeated if they cannot be had", async () => {
    let count = 0;
    const headers = async () => {
      if (++count === 1) throw new Error("no login yet");
      return { Authorization: `Bearer ${count}`, "x-absent": undefined, "Content-Type": "text/plain" };
    };
    const { client, requests } = scriptedClient((request) => request.reply(count === 2 ? BUSY : { result: 1 }), {
      headers,
      token: "fixed",
      credentials: "include",
    });
    await Promise.all([client.queries.one(), pass(100)]);
    expect(requests.map(({ init }) => init.headers["authorization"])).toEqual(["Bearer 2", "Bearer 3"]);
    expect(requests[0]?.init).toMatchObject({
      credentials: "include",
      headers: { "content-type": "application/cbor" },
    });
    expect(Object.keys(requests[0]?.init.headers ?? {})).not.toContain("x-absent");
  });

  it("certainly had no effect while its headers hang", async () => {
    const { client, requests } = scriptedClient(undefined, { headers: () => new Promise(() => {}) });
    const [error] = await Promise.all([outcomeOf(client.commands.add()), pass(30_000)]);
    expect([error, requests]).toEqual([expect.any(NotAppliedError), []]);
  });

  it.each([
    ["/api/", "https://shop.example/api/v1/queries/one"],
    ["/", "https://shop.example/v1/queries/one"],
    ["./api", "https://shop.example/hall/api/v1/queries/one"],
  ])("to the path %s goes to the page's origin, with the default credentials", async (path, url) => {
    vi.stubGlobal("location", { href: "https://shop.example/hall/seats?row=1" });
    onTestFinished(() => void vi.unstubAllGlobals());
    const headers = new Headers({ "x-user": "ada" });
    const { client, last } = scriptedClient((request) => request.reply({ result: 1 }), { headers }, [path]);
    await client.queries.one();
    expect([last().url, last().init.headers["x-user"], "credentials" in last().init]).toEqual([url, "ada", false]);
  });

  it.each(["/api", "/"])("takes the path %s during server rendering, and refuses only the calls", async (path) => {
    const { client } = scriptedClient(undefined, { fetch: undefined }, [path]);
    const message = `the URL "${path}" of connect works only in a browser`;
    await expect(client.commands.add()).rejects.toThrow(message);
    await expect(client.queries.one()).rejects.toThrow(message);
    expect(() => client.watch.one()).toThrow(message);
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each([
    ["api", {}, "or in a page a path"],
    ["http://a", { headers: { token: "secret\nline" } }, /^the header "token" does not fit HTTP: give one line/],
    ["http://a", { headers: "cookie" }, "headers is a string"],
    ["http://a", { credentials: true }, 'give "omit"'],
    ["http://a", { attemptTimeout: 0 }, "attemptTimeout is 0"],
  ])("to %s with %j is refused at once", (url, options, message) => {
    expect(() => connect(url, options as never)).toThrow(message);
  });
});
