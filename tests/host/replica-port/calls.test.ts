import { describe, expect, it } from "vitest";
import { MemoryNetwork } from "../../../host/index.js";
import { AccessPolicy } from "../../../host/replica-port/access.js";
import { ignorePauses } from "../../support/clocks.js";
import { identified } from "../replica/identified.js";
import { serve } from "./served.js";

const CBOR = { "content-type": "application/cbor" };

describe("calls over HTTP", () => {
  it("take JSON and an Idempotency-Key", async () => {
    const { post } = await serve({}, { keys: { maxBytes: 600 } });
    const add = (body: string, key: string) => post("commands/add", body, { "idempotency-key": key });
    for (const body of ["5", " 5.0"]) expect(await add(body, "a")).toEqual({ status: 200, result: 5 });
    expect(await add("6", "a")).toMatchObject({ status: 422, definite: true });
    expect(await add("6", "b")).toMatchObject({ status: 429, definite: true });
    expect(await post("queries/count", "2")).toEqual({ status: 200, result: 10 });
    expect(await post("queries/kinds")).toMatchObject({ result: [{ a: "1" }, ["1970-01-01T00:00:00.000Z"], "/w=="] });
  });

  it("tell a command's own error from one that did not happen, and from an unknown outcome", async () => {
    ignorePauses();
    const network = new MemoryNetwork();
    const member = (id: number) => serve({}, { id, network, members: { 1: "a", 2: "b" } });
    const one = await member(1);
    const briefly = { "metalraft-timeout": "20" };
    expect(await one.post("commands/add", "1", briefly)).toMatchObject({ status: 503, definite: true });
    const two = await member(2);
    const thrown = { name: "RangeError", message: "not today", code: "NO", expose: true };
    for (const { post } of [one, two])
      expect(await post("commands/refuse", "", { "metalraft-timeout": "60000" })).toEqual({
        status: 409,
        error: "handler threw",
        message: "not today",
        thrown,
      });
    const [leader, follower] = one.replica.isLeader ? [one, two] : [two, one];
    await follower.replica.stop();
    expect(await leader.post("commands/add", "1", briefly)).toMatchObject({ status: 504, definite: false });
  });

  it.each(["InputError", "NotAppliedError"])("report a handler's own %s as thrown, like its repeat", async (name) => {
    const { post } = await serve();
    const call = () => post("commands/addAndThrow", JSON.stringify(name), { "idempotency-key": "k" });
    const first = await call();
    expect(first).toMatchObject({ status: 409, thrown: { name } });
    expect(await call()).toEqual(first);
    expect(await post("queries/count")).toMatchObject({ result: 0 });
  });

  it("keep bad requests out of the log", async () => {
    const { post, replica } = await serve({ calls: ["add", "echo", "count"] });
    await replica.commands.add(0);
    await identified([replica]);
    const { lastIndex } = replica.node.status;
    expect(await post("commands/add", '"5"')).toMatchObject({ status: 400, issues: [{ path: "input" }] });
    const requests: [number, ...Parameters<typeof post>][] = [
      [400, "commands/echo", "{"],
      [400, "commands/echo", "[".repeat(9000) + "]".repeat(9000)],
      [400, "commands/echo", new Uint8Array(50_000).fill(0x81), CBOR],
      [400, "commands/echo", Uint8Array.of(0xc2, 0x59, 2, 0, ...new Uint8Array(512).fill(1)), CBOR],
      [400, "commands/echo", "1", { "idempotency-key": "a b" }],
      [400, "commands/echo?key=1"],
      [400, "queries/count?consistency=any"],
      [400, "commands", "{}"],
      [404, "commands/refuse"],
      [404, "commands/constructor"],
      [404, "watch/kinds"],
      [413, "commands/echo", "1".repeat(replica.node.maxCommandBytes + 1)],
    ];
    for (const [status, ...request] of requests)
      expect(await post(...request), request[0]).toMatchObject({ status, definite: true });
    expect(replica.node.status.lastIndex).toBe(lastIndex);
  });

  it("stream a live query until the port closes", async () => {
    const { post, served, url } = await serve();
    const response = await fetch(`${url}/v1/watch/count?input=10`);
    let text = "";
    const sink = new WritableStream<string>({
      write(piece) {
        text += piece;
      },
    });
    const ended = response.body?.pipeThrough(new TextDecoderStream()).pipeTo(sink);
    await expect.poll(() => text).toContain("data: 0");
    await post("commands/add", "1");
    // Live queries are throttled, so a result may come after its command's response.
    await expect.poll(() => text).toContain("data: 10");
    await served.stop();
    await ended;
    expect(text.match(/^data.*/gm)).toEqual(["data: 0", "data: 10"]);
  });
});

describe("access to calls", () => {
  it("is off by default, and settings that cannot work are refused", async () => {
    expect(await (await serve({ calls: undefined })).post("commands/add", "1")).toMatchObject({ status: 404 });
    await expect(serve({ listen: "0.0.0.0:0" })).rejects.toThrow("give token or tls");
    await expect(serve({ calls: ["ad"] })).rejects.toThrow("no command or query");
    await expect(serve({ token: "a", adminToken: "a" })).rejects.toThrow("two secrets");
    await expect(serve({ allowedOrigins: ["https://example.org/"] })).rejects.toThrow("without a path");
  });

  it("by token or certificate gives no right to administer", async () => {
    const { post, url } = await serve({ token: "secret" });
    const headers = { authorization: "Bearer secret" };
    expect(await post("commands/add", "1", { authorization: "Bearer other" })).toMatchObject({ status: 401 });
    expect(await post("commands/add", "1", headers)).toMatchObject({ result: 1 });
    expect((await fetch(`${url}/v1/status`, { headers })).status).toBe(403);
    const policy = new AccessPolicy({ listen: "[::]:1", tls: "certs", calls: true });
    const holder = (name: string) => ({ certified: { kind: "user", name, since: undefined } }) as const;
    expect(() => policy.expectCaller({})).toThrow("certificate");
    expect(() => policy.expectCaller(holder("shop"))).not.toThrow();
    expect(() => policy.expectAdministrator(holder("shop"), { headers: {} })).toThrow("only for calls");
    expect(() => policy.expectAdministrator(holder("root"), { headers: {} })).not.toThrow();
  });

  it("takes each token of a list", async () => {
    const { post } = await serve({ token: ["old", "new"] });
    const statusWith = async (token: string) =>
      (await post("queries/count", "", { authorization: `Bearer ${token}` })).status;
    expect(await Promise.all(["old", "new", "old,new"].map(statusWith))).toEqual([200, 200, 401]);
    await expect(serve({ token: [] })).rejects.toThrow("empty list");
    await expect(serve({ token: ["a", undefined as never] })).rejects.toThrow("printable ASCII");
    await expect(serve({ token: ["a", "b"], adminToken: "b" })).rejects.toThrow("two secrets");
  });

  it("by authorize gives no right to administer, and adds to a token", async () => {
    const open = await serve({ authorize: () => true });
    expect((await fetch(`${open.url}/v1/status`)).status).toBe(403);
    const both = await serve({ authorize: () => true, token: "secret" });
    expect([(await open.post("queries/count")).status, (await both.post("queries/count")).status]).toEqual([200, 401]);
  });

  it("is for pages of allowed origins only", async () => {
    const origin = "https://shop.example.org";
    const { post, url } = await serve({ allowedOrigins: [origin] });
    for (const path of ["commands/add", "watch/count", "sessions"])
      expect(await post(path, "1", { origin: "https://example.com" })).toMatchObject({ status: 403 });
    for (const method of ["OPTIONS", "POST"]) {
      const { headers } = await fetch(`${url}/v1/commands/refuse`, { method, headers: { origin } });
      expect(headers.get("access-control-allow-origin")).toBe(origin);
    }
    expect((await fetch(`${url}/v1/status`, { headers: { origin } })).status).toBe(403);
  });
});

it("administers a port with calls only with credentials or admin: true, as a proxy may leave no sign", async () => {
  const statuses = async (options: Parameters<typeof serve>[0], headers = {}) => {
    const { url } = await serve(options);
    const get = async (path: string) => (await fetch(url + path, { headers })).status;
    return Promise.all(["/v1/backup", "/v1/status", "/v1/members", "/livez"].map(get));
  };
  expect(await statuses({})).toEqual([403, 403, 403, 200]);
  expect(await statuses({ calls: ["count"], admin: undefined })).toEqual([403, 403, 403, 200]);
  expect(await statuses({ admin: true, authorize: () => true })).toEqual([403, 403, 403, 200]);
  expect(await statuses({ admin: true })).toEqual([200, 200, 200, 200]);
  expect(await statuses({ calls: false })).toEqual([200, 200, 200, 200]);
  expect(await statuses({ adminToken: "secret" }, { authorization: "Bearer secret" })).toEqual([200, 200, 200, 200]);
});
