/** One port for all protocols, and how many clients may be connected to it. */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect, Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type { HttpResponse } from "../../../../host/http/message.js";
import { ConnectionLimiter, descriptorLimit, maxConnectionsFor } from "../../../../host/port/net/connection-limiter.js";
import { destroySoon } from "../../../../host/port/net/http2/destroy.js";
import { ClientListener, type ClientListenerOptions } from "../../../../host/port/net/listener.js";
import { RateLimiter } from "../../../../host/port/net/rate-limiter.js";
import { protocolOf } from "../../../../host/transport/sniff.js";
import { HOST, raw } from "../../server/api/v1/http-fixture.js";

const GET = "GET / HTTP/1.1\r\nhost: x\r\n\r\n";

async function startListener(options: Partial<ClientListenerOptions> = {}): Promise<ClientListener> {
  const listener = new ClientListener({
    onRequest: (request, response) => void response.end(`${request.method} for ${request.headers.host}`),
    onError: (error) => {
      throw error;
    },
    ...options,
  });
  await listener.listen({ host: HOST, port: 0 });
  onTestFinished(() => listener.close(0));
  return listener;
}

/** A connection that records what comes, and is closed when the test ends. */
class Client {
  heard = "";
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  #wake: () => void = () => undefined;

  constructor(port: number) {
    this.#socket = connect(port, HOST).on("error", () => undefined);
    this.closed = new Promise((resolve) => this.#socket.once("close", () => resolve()));
    this.#socket.setEncoding("latin1").on("data", (text: string) => {
      this.heard += text;
      this.#wake();
    });
    onTestFinished(() => void this.#socket.destroy());
  }

  async asks(text: string): Promise<void> {
    await new Promise((resolve) => this.#socket.write(text, resolve));
  }

  async hears(text: string): Promise<void> {
    while (!this.heard.includes(text)) await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}

test.skipIf(process.platform !== "linux")("a client whose machine has vanished is noticed", async () => {
  const { port } = await startListener();
  const client = new Client(port);
  await client.asks(GET);
  await client.hears("GET for x");
  const local = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const connections = readFileSync("/proc/net/tcp", "utf8")
    .split("\n")
    .map((line) => line.trim().split(/\s+/));
  const accepted = connections.find(([, own = "", , state]) => own.endsWith(local) && state === "01");
  // The timer that runs is the one that asks whether the other side is there.
  expect(accepted?.[5]).toMatch(/^02:/);
});

test("the first bytes tell the protocol, however few there are", () => {
  const spoken = ["GET / HTTP/1.1", "P", "PR", "PRI", "PRI * HTTP/2.0", "PUT", "PROPFIND", "\x16\x03\x01"];
  expect(spoken.map((text) => protocolOf(Buffer.from(text, "latin1")))).toEqual([
    ...["http/1.1", undefined, undefined, undefined],
    ...["http/2", "http/1.1", "http/1.1", "tls"],
  ]);
});

test("HTTP/1.1 and HTTP/2 are served on one port", async () => {
  const { port } = await startListener();
  expect(await raw(port, "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")).toContain("GET for x");

  const client = connectHttp2(`http://${HOST}:${port}`);
  onTestFinished(() => destroySoon(client));
  const stream = client.request({ ":path": "/", ":authority": "y" }).setEncoding("utf8");
  let text = "";
  for await (const part of stream) text += part;
  expect(text).toBe("GET for y");
  client.close();
});

test("a request that comes letter by letter is served", async () => {
  const { port } = await startListener();
  const client = new Client(port);
  for (const letter of GET.replace("GET", "PUT")) await client.asks(letter);
  await client.hears("PUT for x");
});

test("a header that does not come to its end is given up on", async () => {
  const { port } = await startListener({ timeouts: { headers: 500 } });
  expect(await raw(port, "GET / HTTP/1.1\r\nhost:")).toMatch(/^HTTP\/1\.1 408 .*"error":"too slow"/s);
});

test("a header that is too long is refused", async () => {
  const { port } = await startListener();
  const header = `x: ${"1".repeat(17 << 10)}`;
  expect(await raw(port, `GET / HTTP/1.1\r\nhost: x\r\n${header}\r\n\r\n`)).toMatch(/^HTTP\/1.1 431/);
});

test("a client that keeps its connection idle makes room for another, and one that waits for a response does not", async () => {
  const limiter = new ConnectionLimiter(2);
  const { port } = await startListener({
    limiter,
    onRequest: (request, response) => {
      if (request.url === "/") response.end("done");
    },
  });
  const waits = new Client(port);
  await waits.asks(GET.replace("/", "/slow"));
  const idle = new Client(port);
  await idle.asks(GET);
  await idle.hears("done");

  const next = new Client(port);
  await idle.closed;
  await next.asks(GET.replace("/", "/slow"));
  const silent = new Client(port);
  await silent.closed;
  expect(waits.heard + next.heard).toBe("");
});

test("so does an idle connection of HTTP/2, but not while anything is in flight", async () => {
  const { port } = await startListener({
    limiter: new ConnectionLimiter(2),
    onRequest: (request, response) => {
      if (request.url === "/") response.end("done");
      else response.writeHead(200);
    },
  });
  const http2 = () => {
    const client = connectHttp2(`http://${HOST}:${port}`).on("error", () => undefined);
    onTestFinished(() => destroySoon(client));
    return client;
  };
  const [waits, idle] = [http2(), http2()];
  await once(waits.request({ ":path": "/slow" }), "response");
  // The latest request is over, but an earlier one is not.
  for (const client of [waits, idle]) await once(client.request({ ":path": "/" }).resume(), "end");
  const closed = once(idle, "close");
  const next = new Client(port);
  await closed;
  await next.asks(GET.replace("/", "/slow"));
  await new Client(port).closed;
  expect(waits.destroyed).toBe(false);
});

test("closing finishes what is in flight over HTTP/2, and begins nothing", async () => {
  const responses: HttpResponse[] = [];
  let asked: () => void = () => undefined;
  const begun = new Promise<void>((resolve) => (asked = resolve));
  const listener = await startListener({
    onRequest: (_, response) => {
      responses.push(response);
      asked();
    },
  });
  const client = connectHttp2(`http://${HOST}:${listener.port}`);
  const stream = client.request({ ":path": "/" }).setEncoding("utf8");
  await begun;
  const goodbye = once(client, "goaway");
  const closing = listener.close(600_000);
  expect((await goodbye)[0]).toBe(0);
  responses[0]?.end("late");
  let text = "";
  for await (const part of stream) text += part;
  expect([text, responses.length]).toEqual(["late", 1]);
  await closing;
});

test("closing does not wait for clients that say nothing", async () => {
  const listener = await startListener();
  const client = new Client(listener.port);
  await client.asks("P");
  // Longer than the test may take.
  await listener.close(3_600_000);
  await client.closed;
});

test("clients leave descriptors for Raft and the disk", () => {
  expect([64, 256, 1024, 1_048_576].map(maxConnectionsFor)).toEqual([32, 128, 624, 8192]);
  expect(maxConnectionsFor(descriptorLimit("win32"))).toBe(8192);
  if (process.platform === "linux") expect(descriptorLimit("darwin")).toBe(descriptorLimit());
});

/** A connection that seems to come from this address. */
function socketFrom(address: string): Socket {
  return Object.defineProperty(new Socket(), "remoteAddress", { value: address });
}

test("one address cannot take all slots, except on this machine", () => {
  const limiter = new ConnectionLimiter(8);
  const busy = (remoteAddress: string) => {
    const taken = socketFrom(remoteAddress);
    const isIn = limiter.take(taken);
    if (isIn) limiter.admitGrpc(taken);
    return isIn;
  };
  expect([1, 2, 3, 4, 5].map(() => busy("10.0.0.1"))).toEqual([true, true, true, true, false]);
  expect(busy("10.0.0.2")).toBe(true);
  const local = new ConnectionLimiter(8);
  expect(Array.from({ length: 8 }, () => local.take(socketFrom("127.0.0.1"))).every(Boolean)).toBe(true);
});

test("more requests from one address than the limit are refused, except on this machine", async () => {
  const rates = new RateLimiter(1);
  const { port } = await startListener({ rates });
  const asked = await Promise.all(
    Array.from({ length: 5 }, () => raw(port, GET.replace("x", "x\r\nconnection: close"))),
  );
  expect(asked.every((response) => response.includes("200 OK"))).toBe(true);
  const far = socketFrom("10.0.0.1");
  expect([1, 2, 3].map(() => rates.admits(far, {}))).toEqual([true, true, false]);
  // Another node passes on what many clients ask.
  expect(rates.admits(far, { "metalraft-forwarded": "2" })).toBe(true);
});

test("who asks too much is refused and counted, but told whether the node lives", async () => {
  class Full extends RateLimiter {
    override admits = () => false;
  }
  const refused: string[] = [];
  const { port } = await startListener({ rates: new Full(1), onRefused: (reason) => refused.push(reason) });
  const ask = (path: string) => raw(port, `GET ${path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n`);
  expect(await ask("/")).toContain("429 Too Many Requests");
  for (const path of ["/healthz", "/readyz"]) expect(await ask(path)).toContain("200 OK");
  expect(refused).toEqual(["busy"]);
});

test("a client of gRPC is let in once that is decided, or finds the connection closed; others do not wait", async () => {
  const asked: ((isAdmitted: boolean) => void)[] = [];
  const { port } = await startListener({ admits: () => new Promise((resolve) => asked.push(resolve)) });
  const turnedAway = connectHttp2(`http://${HOST}:${port}`).on("error", () => undefined);
  const closed = once(turnedAway, "close");
  await vi.waitFor(() => expect(asked).toHaveLength(1));
  expect(await (await fetch(`http://${HOST}:${port}`)).text()).toContain("GET for");
  asked[0]?.(false);
  await closed;

  const letIn = connectHttp2(`http://${HOST}:${port}`);
  onTestFinished(() => letIn.close());
  const response = once(letIn.request({ ":path": "/" }).end(), "response");
  await vi.waitFor(() => expect(asked).toHaveLength(2));
  asked[1]?.(true);
  expect((await response)[0]).toMatchObject({ ":status": 200 });
});
