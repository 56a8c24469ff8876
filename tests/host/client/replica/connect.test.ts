import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { build } from "esbuild";
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import {
  type ClientOptions,
  connect,
  type Fetch,
  InputError,
  KeyReusedError,
  NotAppliedError,
  OutcomeUnknownError,
  StoppedError,
} from "../../../../host/client/replica/index.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { serveReplica } from "../../../../host/server/index.js";
import { until } from "../../../support/clocks.js";
import { type counter, serve } from "../../replica-port/served.js";

function open(urls: string | string[], options: ClientOptions = {}) {
  const client = connect<typeof counter>(urls, options);
  onTestFinished(() => client.close());
  return client;
}

const liveQueriesOf = (replica: unknown) => (replica as RunningReplica).calls.stats().liveQueries;

/** Loses the responses to the batches for which `isLost` returns true. */
const losing =
  (isLost: () => boolean): Fetch =>
  async (url, init) => {
    const response = await fetch(url, init);
    return url.endsWith("/commands") && isLost() ? new Response("Bad Gateway", { status: 502 }) : response;
  };

describe("a client", () => {
  it("gets exact values, and the errors that a member's caller gets", async () => {
    const { url } = await serve({ token: "secret" });
    const { commands, queries } = open(url, { token: "secret" });
    expectTypeOf(commands.add).parameter(0).toEqualTypeOf<number>();
    expect(commands.add).toBe(commands.add);
    const value = [new Map([[1, -(2n ** 70n)]]), 5n, new Date(1), Uint8Array.of(1), undefined, -0];
    expect(await commands.echo(value, { key: "k" })).toStrictEqual(value);
    await expect(commands.echo(1, { key: "k" })).rejects.toThrow(KeyReusedError);
    await expect(commands.add("5" as never)).rejects.toThrow(InputError);
    await expect(commands.refuse()).rejects.toMatchObject({ name: "RangeError", message: "not today", code: "NO" });
    await expect(commands.echo("x".repeat(3 << 20))).rejects.toMatchObject({ status: 413, definite: true });
    await expect(open(url).commands.add(1)).rejects.toMatchObject({ status: 401, definite: true });
    expect(await queries.count()).toBe(0);
    expect(() => connect(["localhost:8201"])).toThrow("give the URLs");
  });

  it("applies each command once although responses are lost, and uses no keys", async () => {
    const { url } = await serve({}, { keys: { maxBytes: 600 } });
    let batches = 0;
    const { commands } = open(url, { fetch: losing(() => batches++ % 2 === 0) });
    const counts = Array.from({ length: 600 }, (_, at) => at + 1);
    expect(await Promise.all(counts.map(() => commands.add(1)))).toEqual(counts);
    expect(await commands.add(1, { key: "k" })).toBe(601);
  });

  it("opens another session when its own is gone, but does not repeat a command that may have run", async () => {
    const [one, other] = [await serve(), await serve()];
    let batches = 0;
    const { commands } = open([one.url, other.url], { fetch: losing(() => batches++ === 0) });
    await expect(commands.add(1)).rejects.toThrow(OutcomeUnknownError);
    await Promise.all([one.replica.commands.add(9), other.replica.commands.add(20)]);
    expect(await commands.add(0)).toBe(10);
    await one.replica.stop();
    await expect(commands.add(1)).resolves.toBe(21);
  });

  it("resumes a live query elsewhere, without a result twice, and gets its error", async () => {
    const { replica, served, url } = await serve();
    const second = await serveReplica(replica, { listen: "127.0.0.1:0", calls: true });
    onTestFinished(() => second.stop());
    const { commands, watch } = open([url, second.url]);
    const connections: boolean[] = [];
    const counts = watch.count(2, { onConnection: (isConnected) => connections.push(isConnected) });
    expect((await counts.next()).value).toBe(0);
    const next = counts.next();
    await served.stop();
    await commands.add(1);
    expect((await next).value).toBe(2);
    expect(connections).toEqual([true, false, true]);
    await commands.add(-5);
    await expect(counts.next()).rejects.toThrow("negative");
  });

  it("ends its calls at their time limit, and when it is closed", async () => {
    const { served, url } = await serve();
    await served.stop();
    const { close, commands, queries, watch } = open(url);
    for (const call of [commands.add, queries.count])
      await expect(call(1, { timeout: 50 })).rejects.toThrow(NotAppliedError);
    await expect(watch.count(1, { timeout: 50 }).next()).rejects.toThrow(NotAppliedError);
    const calls = Promise.all(
      [commands.add(1), queries.count(), watch.count().next()].map((call) => call.catch((error) => error.constructor)),
    );
    close();
    expect(await calls).toEqual([StoppedError, StoppedError, { done: true }]);
  });

  it.each(["client", "replica"])("or a replica ends a waiting live query at return() and throw(): %s", async (kind) => {
    const { replica, url } = await serve();
    const { watch } = kind === "client" ? open(url) : replica;
    const [returned, thrown] = [watch.count(1), watch.count(2)];
    await Promise.all([returned.next(), thrown.next()]);
    const waiting = Promise.all([returned.next(), thrown.next()]);
    await returned.return();
    await expect(thrown.throw(new Error("left"))).rejects.toThrow("left");
    expect(await waiting).toEqual([{ done: true }, { done: true }]);
    await until(() => liveQueriesOf(replica) === 0);
  });

  it.each(["before", "after"])("ends a stream %s its head, although its fetch ignores the signal", async (when) => {
    const { replica, url } = await serve();
    const client = open(url, {
      async fetch(target, init) {
        const response = await fetch(target, { ...init, signal: null });
        await until(() => liveQueriesOf(replica) === 1);
        if (when === "before") client.close();
        return response;
      },
    });
    expect((await client.watch.count().next()).done).toBe(when === "before");
    client.close();
    await until(() => liveQueriesOf(replica) === 0);
  });

  it("is bundled for a browser without the core", async () => {
    const { metafile } = await build({
      stdin: { contents: 'export * from "metalraft/client"', resolveDir: "." },
      bundle: true,
      write: false,
      metafile: true,
    });
    expect(Object.keys(metafile.inputs).filter((file) => /\/core|raft-node/.test(file))).toEqual([]);
  });
});

describe("a redirect", () => {
  async function redirecting(status: number, target: string): Promise<string> {
    const proxy = createServer((request, response) => {
      request.resume().on("end", () => response.writeHead(status, { location: target + request.url }).end());
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => proxy.close().closeAllConnections());
    return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  }

  it.each([307, 308])("with status %d is followed by commands, queries and live queries", async (status) => {
    const url = await redirecting(status, (await serve()).url);
    const { commands } = open(url);
    const large = "x".repeat(300_000);
    expect(await commands.add(2)).toBe(2);
    expect(await commands.echo(large)).toBe(large);
    expect(await open(url).queries.count(2)).toBe(4);
    expect((await open(url).watch.count(3).next()).value).toBe(6);
  });

  it("does not change the body that the application's fetch, or a test's global one, gets", async () => {
    const { url } = await serve();
    const moved = open(await redirecting(308, url));
    await moved.commands.add(1);
    const spy = vi.fn<Fetch>(fetch);
    vi.stubGlobal("fetch", spy);
    onTestFinished(() => void vi.unstubAllGlobals());
    for (const client of [open(url), open(url, { fetch: spy })]) await client.commands.add(1);
    spy.mockImplementationOnce(async () => new Response(null, { status: 403 }));
    await expect(moved.commands.add(1)).rejects.toMatchObject({ status: 403 });
    expect(spy.mock.calls.map(([, { body }]) => ArrayBuffer.isView(body))).toEqual(Array(5).fill(true));
  });
});
