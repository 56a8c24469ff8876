/** The server side of TLS handshakes. */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { type ConnectionOptions, connect as connectTls, Server } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { Acceptor } from "../../../host/transport/tls/acceptor.js";
import { TestAuthority } from "./certificates.js";

const HOST = "127.0.0.1";

test("a connection that is reset at the end of its handshake is closed", async () => {
  const authority = new TestAuthority();
  const acceptor = new Acceptor({
    credentials: authority.credentials(1),
    minVersion: "TLSv1.3",
    timeoutMs: 300_000,
    onSecure: (secure) => secure.destroy(),
    onFailure: () => undefined,
  });
  const server = createServer({ allowHalfOpen: true }, (socket) => acceptor.accept(socket));
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  const socket = connect((server.address() as AddressInfo).port, HOST).setNoDelay();
  const [accepted] = await once(server, "connection");
  const client = connectTls({ socket, host: HOST, ca: readFileSync(authority.files(1).ca) });
  await once(client, "secureConnect");
  // The last message of the handshake leaves before the next turn.
  await new Promise(setImmediate);
  client.on("error", () => undefined);
  socket.resetAndDestroy();
  await expect.poll(() => accepted.destroyed).toBe(true);
});

test("a peer resumes its session until its certificate expires", async () => {
  const authority = new TestAuthority();
  const acceptor = new Acceptor({
    credentials: authority.credentials(1),
    minVersion: "TLSv1.3",
    timeoutMs: 300_000,
    onSecure: (secure) => secure.end(secure.isSessionReused() ? "resumed" : "full"),
    onFailure: () => undefined,
  });
  const server = createServer((socket) => acceptor.accept(socket));
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const options: ConnectionOptions = { host: HOST, port, secureContext: authority.credentials(2).current.context };
  const shakeHands = () => text(connectTls(options).on("session", (session) => Object.assign(options, { session })));
  expect([await shakeHands(), await shakeHands()]).toEqual(["full", "resumed"]);
  const later = Date.now() + 2 * 86_400_000;
  vi.spyOn(Date, "now").mockReturnValue(later);
  onTestFinished(() => void vi.restoreAllMocks());
  expect(await shakeHands()).toBe("full");
});

test("Bun 1.4, which cannot change ticket keys, goes on accepting after a foreign certificate", async () => {
  Object.defineProperty(process.versions, "bun", { value: "1.4.0", configurable: true });
  onTestFinished(() => void Reflect.deleteProperty(process.versions, "bun"));
  const setTicketKeys = vi.spyOn(Server.prototype, "setTicketKeys");
  onTestFinished(() => void vi.restoreAllMocks());
  const authority = new TestAuthority();
  const acceptor = new Acceptor({
    credentials: authority.credentials(1),
    minVersion: "TLSv1.3",
    timeoutMs: 300_000,
    onSecure: (secure) => secure.end("hello"),
    onFailure: () => undefined,
  });
  const server = createServer((socket) => acceptor.accept(socket));
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const secureContext = new TestAuthority().unchecked(1, authority).current.context;
  for (let i = 0; i < 2; i++) expect(await text(connectTls({ host: HOST, port, secureContext }))).toBe("hello");
  expect(setTicketKeys).not.toHaveBeenCalled();
});
