/** The retries of the commands. */

import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type AddressInfo, Socket } from "node:net";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { runAfter } from "../../../host/base/next-tick.js";
import { ClusterClient } from "../../../host/client/cluster-client.js";
import { socketTransport } from "../../../host/client/node-transport.js";
import { openStream } from "../../../host/client/streams.js";
import { TIMEOUT_HEADER } from "../../../host/server/cluster/forwarder.js";
import { ignorePauses, until } from "../../support/clocks.js";
import { longTest } from "../../support/extent.js";
import { complaintOf } from "../cli/complaint.js";

beforeEach(ignorePauses);

// The timeout of a socket would run in real time.
beforeEach(() => {
  const cancels = new WeakMap<Socket, () => void>();
  const timeouts = vi.spyOn(Socket.prototype, "setTimeout").mockImplementation(function (this: Socket, ms, onTimeout) {
    if (onTimeout !== undefined) this.once("timeout", onTimeout);
    cancels.get(this)?.();
    if (ms > 0)
      cancels.set(
        this,
        runAfter(ms, () => this.destroyed || this.emit("timeout")),
      );
    return this;
  });
  return () => timeouts.mockRestore();
});

test("a large write may use the whole time limit", async () => {
  const slow = createServer((request, response) => {
    request.resume();
    setTimeout(() => response.end("stored"), 600);
  });
  await new Promise<void>((resolve) => slow.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void slow.close());
  const client = new ClusterClient(
    [{ host: "127.0.0.1", port: (slow.address() as AddressInfo).port }],
    socketTransport(),
    { timeout: 1000 },
  );
  expect(String(await client.bytes({ method: "PUT", path: "/", body: new Uint8Array(100_000) }))).toBe("stored");
});

test("a write is not tried again when there is no time for a response", async () => {
  const granted: number[] = [];
  const leaderless = createServer((request, response) => {
    const isWrite = request.method === "POST";
    const time = Number(request.headers[TIMEOUT_HEADER]);
    if (isWrite) granted.push(time);
    const error = JSON.stringify({ error: "no leader", message: "no leader is known", definite: true });
    // It waits for a leader, as nodes do, and does not tell the members.
    setTimeout(() => response.writeHead(isWrite ? 503 : 403).end(error), isWrite ? time / 2 : 0);
  });
  await new Promise<void>((resolve) => leaderless.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void leaderless.close());
  const { port } = leaderless.address() as AddressInfo;
  const complaint = await complaintOf(["put", "a", "b", "--node", `127.0.0.1:${port}`, "--timeout", "1"]);
  expect(complaint).toMatch(/\nmetalraft: no leader is known\n$/);
  expect(granted.length).toBeGreaterThan(1);
  expect(Math.min(...granted)).toBeGreaterThanOrEqual(100);
});

describe("a write", () => {
  const WRITE = { method: "PUT", path: "/" } as const;
  const error = (definite: boolean) => JSON.stringify({ error: "no leader", message: "no leader", definite });

  /** Nodes that each give one response. Status 0 hangs up. */
  function nodesWith(...responses: (readonly [status: number, body?: string])[]) {
    const asked: number[] = [];
    const nodes = responses.map((_, port) => ({ host: "node", port }));
    const client = new ClusterClient(nodes, async ({ port }) => {
      asked.push(port);
      const [statusCode, body = "{}"] = responses[port] ?? [0];
      if (statusCode === 0) throw new Error("socket hang up");
      return Object.assign(Readable.from([Buffer.from(body)]), { statusCode });
    });
    return { asked, client };
  }

  test.each([
    [503, error(true)],
    [429, error(true)],
    [429, "<html>"],
    [404, "<html>"],
  ])("goes to the next node after %i %s, in one round as in many", async (status, body) => {
    expect(await nodesWith([status, body], [200]).client.send(WRITE)).toMatchObject({ kind: "done" });
    expect(String(await nodesWith([status, body], [200]).client.bytes(WRITE))).toBe("{}");
  });

  test.each([0, 502])("may have been done after status %i, although another node has refused it", async (status) => {
    const { asked, client } = nodesWith([503, error(true)], [status, "<html>"], [200]);
    expect(await client.send(WRITE)).toMatchObject({ kind: "silent", mayBeDone: true });
    await expect(client.bytes(WRITE)).rejects.toMatchObject({ kind: "outcome unknown" });
    expect(asked).toEqual([0, 1, 0, 1]);
  });
});

describe("a client that fails over in time", () => {
  const READ = { method: "GET", path: "/" } as const;
  const refusal = (error: string) => JSON.stringify({ error, message: error, definite: true });

  /** Three nodes that leave each request to the test. */
  async function threeNodes() {
    const asked: { node: number; request: IncomingMessage; response: ServerResponse }[] = [];
    const listen = async (node: number) => {
      const server = createServer((request, response) => asked.push({ node, request, response }));
      await once(server.listen(0, "127.0.0.1"), "listening");
      onTestFinished(() => void server.close().closeAllConnections());
      return { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
    };
    const client = new ClusterClient(await Promise.all([0, 1, 2].map(listen)), socketTransport(), { timeout: 600_000 });
    client.failOverInTime(2);
    const allClosed = () => until(() => asked.every(({ request }) => request.socket.destroyed));
    return { allClosed, asked, client, nth: (index: number) => until(() => asked[index]) };
  }

  test.each([0, 1, 2])("takes the response of node %i, closes the other requests, and stays there", async (node) => {
    const { allClosed, asked, client, nth } = await threeNodes();
    const body = client.bytes(READ);
    await nth(2);
    // Each node has as much time as without the failover.
    expect(asked.map(({ request }) => request.headers[TIMEOUT_HEADER])).toEqual(["9000", "9000", "9000"]);
    (await nth(node)).response.end("late");
    expect(String(await body)).toBe("late");
    await allClosed();
    const next = client.bytes(READ);
    (await nth(3)).response.end();
    await next;
    expect(asked.map((each) => each.node).slice(0, 4)).toEqual([0, 1, 2, node]);
  });

  test("asks the others again while the first node is frozen", async () => {
    const { asked, client, nth } = await threeNodes();
    const body = client.bytes(READ);
    for (const index of [1, 2]) (await nth(index)).response.writeHead(503).end(refusal("no leader"));
    (await nth(3)).response.end("elected");
    expect([asked[0]?.request.socket.destroyed, String(await body)]).toEqual([false, "elected"]);
  });

  test("prefers the first node's response to the refusal of another", async () => {
    const { client, nth } = await threeNodes();
    const body = client.bytes(READ);
    const { request, response } = await nth(1);
    response.writeHead(404).end(refusal("not found"));
    await until(() => request.socket.destroyed);
    (await nth(0)).response.end("found");
    expect(String(await body)).toBe("found");
  });

  test("keeps the stream that has won", async () => {
    const { client, nth } = await threeNodes();
    const opened = openStream(client, "/", 60_000);
    const [first, second] = [await nth(0), await nth(1)];
    second.response.flushHeaders();
    const stream = await opened;
    await until(() => first.request.socket.destroyed);
    second.response.end("event");
    expect(await text(stream)).toBe("event");
  });

  longTest("gives a probe more time on a slow link, and ends it with its stream", async () => {
    const { allClosed, asked, client, nth } = await threeNodes();
    const opened = openStream(client, "/", 600_000);
    await nth(2);
    (await nth(0)).response.flushHeaders();
    const stream = await opened;
    // The next probe follows after 3 s, which would be the limit of the first on a fast link.
    await nth(4);
    expect(Number(asked[3]?.request.headers[TIMEOUT_HEADER])).toBeGreaterThan(4000);
    expect([asked[3]?.request.url, stream.destroyed]).toEqual(["/livez", false]);
    stream.on("error", () => undefined).destroy();
    await allClosed();
  });

  test("sends a write only once", async () => {
    const { asked, client, nth } = await threeNodes();
    const done = client.bytes({ method: "DELETE", path: "/" });
    const { response } = await nth(0);
    setTimeout(() => response.end(), 1200);
    await done;
    expect(asked).toHaveLength(1);
  });

  test("closes all requests when its signal is aborted", async () => {
    const { allClosed, client, nth } = await threeNodes();
    const caller = new AbortController();
    const body = client.bytes(READ, { signal: caller.signal });
    await nth(1);
    caller.abort();
    await expect(body).rejects.toThrow("aborted");
    await allClosed();
  });
});
