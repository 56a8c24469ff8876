import { format } from "node:util";
import { describe, expect, expectTypeOf, it } from "vitest";
import type { Reply } from "../../../host/client/replica/protocol.js";
import { type Authorize, callHandler, type RequestedCall } from "../../../host/index.js";
import { encodeData } from "../../../host/machine/codec.js";
import { serveReplica } from "../../../host/replica-port/serve-replica.js";
import { identified } from "../replica/identified.js";
import { ADAPTERS, eventsIn, replyOf, type Served, serve, streamOf } from "./adapters.js";

type Headers = Record<string, string>;

const SECRET = "users.internal:5432 is down";
const OPEN = { calls: true, authorize: () => true } as const;
const PARTNER = "https://partner.example";
const ADA = { cookie: "ada" };

const VERDICTS: Readonly<Record<string, () => unknown>> = {
  ada: () => ({ user: "ada" }),
  bob: async () => ({ user: "bob" }),
  guest: () => true,
  banned: () => false,
  empty: () => "",
  malformed: () => ({ user: 5 }),
  throws() {
    throw new Error(SECRET);
  },
  rejects: () => Promise.reject({ toString: 1, SECRET }),
  hangs: () => new Promise(() => undefined),
};
const authorize: Authorize = (request) => VERDICTS[request.headers.get("cookie") ?? ""]?.();

/** The user whom the handler sees, or the status. */
const CALLERS: readonly [string, Headers, string | number][] = [
  ["a user", ADA, "ada"],
  ["a user whose login is asynchronous", { cookie: "bob" }, "bob"],
  ["a guest who is allowed", { cookie: "guest" }, "nobody"],
  ["a user on an allowed page", { ...ADA, origin: PARTNER }, "ada"],
  ["a stranger", {}, 401],
  ["a stranger who names a caller", { caller: '{"user":"ada"}', "metalraft-caller": "user:ada" }, 401],
  ["a falsy verdict", { cookie: "empty" }, 401],
  ["a banned user", { cookie: "banned" }, 403],
  ["a user on a foreign page", { ...ADA, origin: "https://other.example" }, 403],
  ["a user on a page of the same site", { ...ADA, "sec-fetch-site": "same-site" }, 403],
  ["a caller that the schema refuses", { cookie: "malformed" }, 403],
  ["an authorize that throws", { cookie: "throws" }, 503],
  ["an authorize that rejects", { cookie: "rejects" }, 503],
  ["an authorize that hangs", { cookie: "hangs", "metalraft-timeout": "5" }, 503],
];

async function firstEvent(response: Response): Promise<Reply> {
  if (!response.ok) return replyOf(response);
  for await (const { event, value } of eventsIn(response)) return event === "" ? { result: value } : (value as Reply);
  throw new Error("the stream has no event");
}

async function batch({ post }: Served, session: unknown, names: readonly string[], headers: Headers): Promise<Reply[]> {
  const commands = names.map((name, at) => [at + 1, name, encodeData(`${at}`), null]);
  const reply = await replyOf(post("commands", { session, lowest: 1, commands }, headers));
  return "result" in reply ? (reply.result as Reply[]) : [reply];
}

async function openSession({ post }: Served, headers: Headers = ADA): Promise<unknown> {
  const reply = await replyOf(post("sessions", undefined, headers));
  return "result" in reply ? reply.result : reply;
}

describe.each(ADAPTERS)("authorize at %s", (adapter) => {
  it.each(CALLERS)("decides each kind of call of %s", async (_, headers, expected) => {
    const served = await serve(adapter, { authorize, allowedOrigins: [PARTNER] });
    const { post, replica } = served;
    const session = await openSession(served);
    await identified([replica]);
    await replica.commands.pad(1, { caller: { user: "first" } });
    const { lastIndex } = replica.node.status;
    const replies = {
      command: await replyOf(post("commands/write", "a", headers)),
      keyed: await replyOf(post("commands/write", "a", { ...headers, "idempotency-key": "k" })),
      batch: (await batch(served, session, ["write"], headers))[0],
      query: await replyOf(post("queries/user", { caller: { user: "eve" } }, headers)),
      watch: await firstEvent(await post("watch/user", undefined, headers)),
      stream: await firstEvent(await post("watch/@many", streamOf(["user"]), headers)),
    };
    const wanted = typeof expected === "string" ? { result: expected } : { status: expected, definite: true };
    for (const [kind, reply] of Object.entries(replies)) expect(reply, kind).toMatchObject(wanted);
    expect(JSON.stringify(replies)).not.toContain(SECRET);
    expect(replica.node.status.lastIndex - lastIndex).toBe(typeof expected === "string" ? 3 : 0);
  });

  it("decides each command of a batch, and keeps their order", async () => {
    let delay = 30;
    const served = await serve(adapter, {
      async authorize(_, { kind, name }) {
        delay -= 5;
        await new Promise((resolve) => setTimeout(resolve, delay));
        return kind === "command" && name === "write" && { user: "ada" };
      },
    });
    const replies = await batch(served, await openSession(served), ["write", "pad", "missing", "write"], {});
    expect(replies).toMatchObject([{ result: "ada" }, { status: 403 }, { status: 404 }, { result: "ada" }]);
    expect(replies[2], "a stranger learns no names").not.toMatchObject({ message: expect.stringContaining("write") });
    expect(await served.replica.queries.notes()).toEqual(["0", "3"]);
  });

  it("gives a session only to a caller who may send some command", async () => {
    const served = await serve(adapter, {
      authorize: (request, call) => (request.headers.has("x-pad") ? call.name === "pad" : authorize(request, call)),
    });
    expect(await openSession(served, { "x-pad": "1" })).toBeTypeOf("number");
    expect(await openSession(served, {})).toMatchObject({ status: 401 });
    expect(await openSession(served, { cookie: "banned" })).toMatchObject({ status: 403 });
  });

  it("shares neither a key's outcome nor a live query's result between callers", async () => {
    const { post } = await serve(adapter, { authorize });
    const write = (cookie: string) => replyOf(post("commands/write", "a", { cookie, "idempotency-key": "k" }));
    expect([await write("ada"), await write("bob")]).toMatchObject([{ result: "ada" }, { status: 422 }]);
    const streams = await Promise.all(["ada", "bob"].map((cookie) => post("watch/user", undefined, { cookie })));
    expect(await Promise.all(streams.map(firstEvent))).toEqual([{ result: "ada" }, { result: "bob" }]);
  });

  it("tells the operator once why it fails", async () => {
    const { noticesOf, post } = await serve(adapter, { authorize });
    for (const cookie of ["throws", "throws"]) await replyOf(post("queries/user", undefined, { cookie }));
    expect(noticesOf("authorize-failed")).toEqual([`authorize failed for query "user": ${SECRET}`]);
  });

  it("names no command if it fails for a session", async () => {
    const reply = await openSession(await serve(adapter, { authorize }), { cookie: "throws" });
    expect(JSON.stringify(reply)).toContain('"commands could not be authorized: try again"');
  });

  it("gets cookies from listed origins, and none from those that only * allows", async () => {
    const { post, request } = await serve(adapter, { authorize, allowedOrigins: [PARTNER, "*"] });
    const other = await post("queries/user", undefined, { ...ADA, origin: "https://other.example" });
    expect([other.status, other.headers.get("access-control-allow-credentials")]).toEqual([401, null]);
    const headers = { origin: PARTNER, "access-control-request-headers": "x-user" };
    expect(Object.fromEntries((await request("watch/@many", { method: "OPTIONS", headers })).headers)).toMatchObject({
      "access-control-allow-origin": PARTNER,
      "access-control-allow-credentials": "true",
      "access-control-allow-headers": "x-user",
    });
  });
});

describe("callHandler", () => {
  it("serves nothing but calls, within their limits", async () => {
    const { replica, request } = await serve("callHandler");
    for (const path of ["status", "backup", "../metrics", "commands/write"])
      expect((await request(path)).status).toBe(path === "commands/write" ? 405 : 404);
    const body = "1".repeat(replica.node.maxCommandBytes + 1);
    expect((await request("commands/write", { method: "POST", body })).status).toBe(413);
  });

  it.each([
    ["/api", "/api"],
    ["/api/v1/", "/api/v1"],
    ["/", ""],
  ])("serves only the paths directly below the prefix %s", async (prefix, path) => {
    const handler = callHandler((await serve("callHandler")).replica, { calls: true, prefix, authorize: () => true });
    for (const start of [path, `${path}/x`, `${path}/`, `/x${path}`, "/apis", "/API"]) {
      const { status } = await handler(new Request(`http://app.example${start}/v1/queries/user`, { method: "POST" }));
      expect(status, start).toBe(start === path ? 200 : 404);
    }
  });

  it("passes the context on, unless it may stem from the cookies of a page that only * allows", async () => {
    const handler = callHandler((await serve("callHandler")).replica, {
      calls: true,
      allowedOrigins: [PARTNER, "*"],
      authorize: async (_, { context }: RequestedCall<{ user: string }>) => context,
    });
    expectTypeOf(handler).parameters.toEqualTypeOf<[Request, { user: string }]>();
    const ask = async (headers: Headers) => {
      const request = new Request("http://app.example/v1/queries/user", { method: "POST", headers });
      return (await handler(request, { user: "ada" })).json();
    };
    const origin = "https://other.example";
    for (const headers of [ADA, { ...ADA, origin: PARTNER }, { origin, authorization: "Bearer ada" }])
      expect(await ask(headers)).toEqual({ result: "ada" });
    expect(await ask({ ...ADA, origin })).toMatchObject({ status: 401 });
  });

  it("leaves the context out of a call that is logged or copied", async () => {
    const log = (call: RequestedCall) => format("%s %O %o", JSON.stringify({ ...call }), call, { ...call });
    const { post } = await serve("handler.node", { authorize: (_, call) => ({ user: log(call) }) });
    const reply = await replyOf(post("queries/user", undefined, ADA));
    expect(reply).toEqual({ result: log({ kind: "query", name: "user" }) });
  });

  it("does not blame authorize for a query that a stop has ended", async () => {
    const { noticesOf, replica } = await serve("callHandler");
    const handler = callHandler(replica, { calls: true, authorize: () => replica.queries.user().then(() => true) });
    const ask = () => handler(new Request("http://app.example/v1/commands/write", { method: "POST", body: '"a"' }));
    const [during] = await Promise.all([ask(), replica.stop()]);
    expect([during.status, (await ask()).status]).toEqual([503, 503]);
    expect(noticesOf("authorize-failed")).toEqual([]);
  });

  it("tells a replica of another copy of the library from a lookalike, as serveReplica does", async () => {
    const { replica } = await serve("callHandler");
    const otherClass = Object.create(null, Object.getOwnPropertyDescriptors(Object.getPrototypeOf(replica)));
    const foreign = Object.assign(Object.create(otherClass), replica);
    expect(() => callHandler(foreign, OPEN)).toThrow("comes from another copy of metalraft");
    await expect(serveReplica(foreign, { listen: "127.0.0.1:0" })).rejects.toThrow("another copy");
    expect(() => callHandler({ ...replica }, OPEN)).toThrow("await startReplica()");
  });

  it("names a mistake in its arguments", async () => {
    const { replica } = await serve("callHandler");
    expect(() => callHandler(replica, {} as never)).toThrow("calls is undefined: give true, or a list of names");
    expect(() => callHandler(replica, { calls: true } as never)).toThrow("authorize: () => true for a public API");
    expect(() => callHandler(replica, { ...OPEN, exposeErrors: "no" as never })).toThrow("give true or false");
    expect(() => callHandler(replica, { calls: true, token: "a" } as never)).toThrow("token");
    expect(() => callHandler(Promise.resolve(replica) as never, OPEN)).toThrow("await startReplica()");
    for (const prefix of ["api", "/api/*", "/:tenant", "https://app.example/api", null as never])
      expect(() => callHandler(replica, { ...OPEN, prefix })).toThrow('such as "/api"');
    // @ts-expect-error: the machine's schema gives the caller its type
    callHandler(replica, { calls: true, authorize: () => ({ user: 5 }) });
    const handler = callHandler(replica, { calls: true, authorize: async () => ({ user: "ada" }) });
    await expect(handler({ headers: {} } as never)).rejects.toThrow("use handler.node");
    const used = new Request("http://app.example/v1/commands/write", { method: "POST", body: '"a"' });
    await used.text();
    expect(await (await handler(used)).json()).toMatchObject({ status: 400, message: /body parsers/ });
  });
});
