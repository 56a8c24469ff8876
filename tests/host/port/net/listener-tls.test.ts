/** The port for clients with TLS: accepted clients, and the errors for the others. */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectPlainly } from "node:net";
import { type ConnectionOptions, connect } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { makeCertificates } from "../../../../host/cli/certs/certs-directory.js";
import { sendResponse, textResponse } from "../../../../host/http/response.js";
import { destroySoon } from "../../../../host/port/net/http2/destroy.js";
import { ClientListener, type ClientListenerOptions } from "../../../../host/port/net/listener.js";
import { issue, makeAuthority, nodeSubject, type Subject } from "../../../../host/transport/tls/certificate.js";
import { Credentials } from "../../../../host/transport/tls/credentials.js";
import { HOST, raw } from "../../server/api/v1/http-fixture.js";
import { TestAuthority } from "../../transport/certificates.js";

const authority = () => new TestAuthority();

async function startSecure(own: TestAuthority, options: Partial<ClientListenerOptions> = {}): Promise<number> {
  const listener = new ClientListener({
    onRequest: (_, response) => void response.end("served"),
    onError: (error) => {
      throw error;
    },
    security: { credentials: own.credentials(1), isRequired: true, checkAnonymous: () => "see metalraft certs" },
    ...options,
  });
  await listener.listen({ host: HOST, port: 0 });
  onTestFinished(() => listener.close(0));
  return listener.port;
}

/** What a client is answered that trusts the authority and may show a certificate. */
function ask(port: number, own: TestAuthority, holder?: string, path = "/v1/kv/a"): Promise<string> {
  const { ca, cert, key } = own.files(holder ?? "client");
  const shown = holder === undefined ? {} : { cert: readFileSync(cert), key: readFileSync(key) };
  const createConnection = () => connect({ host: HOST, port, ca: readFileSync(ca), ...shown });
  return new Promise((resolve, reject) => {
    const asked = request({ host: HOST, port, path, createConnection }, async (response) => {
      let text = `${response.statusCode} `;
      for await (const part of response.setEncoding("utf8")) text += part;
      resolve(text);
    });
    asked.on("error", reject).end();
  });
}

test("serves clients with a certificate of the authority", async () => {
  const own = authority();
  expect(await ask(await startSecure(own), own, "client")).toBe("200 served");
});

test("tells a client without a certificate what is missing, and lets it look whether the node lives", async () => {
  const own = authority();
  const port = await startSecure(own);
  expect(await ask(port, own)).toMatch(/^401 .*"no certificate".*see metalraft certs/);
  expect(await ask(port, own, undefined, "/healthz")).toBe("200 served");
  expect(await ask(port, own, undefined, "/healthz/../v1/kv/a")).toMatch(/^401/);
});

/**
 * Connects and asks several times, each time resuming the session of the time before.
 * @returns the responses, as they begin
 */
async function askAgain(options: ConnectionOptions, times: readonly (() => unknown)[]): Promise<string[]> {
  let session: Buffer | undefined;
  const responses: string[] = [];
  for (const prepare of times) {
    prepare();
    const socket = connect({ host: HOST, ...options, ...(session === undefined ? {} : { session }) });
    socket.on("session", (given: Buffer) => {
      session = given;
    });
    let text = "";
    socket.once("secureConnect", () => (text += socket.isSessionReused() ? "resumed: " : "first: "));
    socket.setEncoding("utf8").on("data", (part: string) => (text += part));
    socket.write("GET /v1/kv/a HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    await new Promise((resolve, reject) => socket.on("close", resolve).on("error", reject));
    responses.push(text.split(" ", 3).join(" "));
  }
  return responses;
}

describe.each(["TLSv1.3", "TLSv1.2"] as const)("sessions of %s", (maxVersion) => {
  const asBefore = () => undefined;

  function shown(own: TestAuthority, holder = "client") {
    const { cert, key } = own.files(holder);
    return { cert: readFileSync(cert), key: readFileSync(key) };
  }

  test("without a certificate prove nothing, and end no other client's", async () => {
    const own = authority();
    const stranger = { port: await startSecure(own), maxVersion, ca: readFileSync(own.files(1).ca) };
    expect(await askAgain(stranger, [asBefore, asBefore])).toEqual(["first: HTTP/1.1 401", "resumed: HTTP/1.1 401"]);
  });

  test("are resumed where a client needs no certificate", async () => {
    const own = authority();
    const security = { credentials: own.credentials(1), isRequired: true, checkAnonymous: () => undefined };
    const client = { port: await startSecure(own, { security }), maxVersion, ca: readFileSync(own.files(1).ca) };
    expect(await askAgain(client, [asBefore, asBefore])).toEqual(["first: HTTP/1.1 200", "resumed: HTTP/1.1 200"]);
  });

  test.each([
    ["a renewed certificate", "renewed", 200],
    ["no other certificate", "client", 401],
  ])("end with their certificate, also after a reload: a client with %s", async (_, next, status) => {
    const own = new TestAuthority(9);
    makeCertificates(own.directory, { nodes: [], clients: ["client"], days: 1 });
    makeCertificates(own.directory, { nodes: [], clients: ["renewed"], days: 9 });
    const credentials = { current: own.credentials(1).current };
    const port = await startSecure(own, { security: { credentials, isRequired: true, checkAnonymous: () => "" } });
    const client = { port, maxVersion, ca: readFileSync(own.files(1).ca), ...shown(own) };
    const reload = () => Object.assign(credentials, { current: own.credentials(2).current });
    const renew = () => Object.assign(client, shown(own, next));
    const later = Date.now() + 2 * 86_400_000;
    const expire = () => vi.spyOn(Date, "now").mockReturnValue(later);
    onTestFinished(() => void vi.restoreAllMocks());
    expect(await askAgain(client, [asBefore, reload, renew, expire, asBefore])).toEqual([
      ...["first: HTTP/1.1 200", "first: HTTP/1.1 200", "resumed: HTTP/1.1 200", `first: HTTP/1.1 ${status}`],
      status === 200 ? "resumed: HTTP/1.1 200" : "first: HTTP/1.1 401",
    ]);
  });

  test.each(["an expired", "a foreign"])("do not lock out a client that had %s certificate", async (kind) => {
    const own = authority();
    makeCertificates(own.directory, { nodes: [], clients: ["late"], days: -1 });
    const first = kind === "a foreign" ? shown(authority()) : shown(own, "late");
    const client = { port: await startSecure(own), maxVersion, ca: readFileSync(own.files(1).ca), ...first };
    expect(await askAgain(client, [asBefore, asBefore, () => Object.assign(client, shown(own))])).toEqual([
      ...["first: HTTP/1.1 401", "first: HTTP/1.1 401", "first: HTTP/1.1 200"],
    ]);
  });
});

test.each(["certificate", "authority"])("ends a client's connection when its %s expires", async (first) => {
  const ca = makeAuthority("test", first === "authority" ? 1 : 9);
  const sign = (subject: Subject) => issue(new X509Certificate(ca.certificate), createPrivateKey(ca.key), subject);
  const node = sign(nodeSubject(1, [HOST], 9));
  const client = sign({ name: "intern", days: first === "certificate" ? 1 : 9 });
  const credentials = new Credentials({ ca: ca.certificate, cert: node.certificate, key: node.key });
  const security = { credentials, isRequired: true, checkAnonymous: () => undefined };
  const port = await startSecure(authority(), { security });
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const open = (shown: ConnectionOptions) => {
    const socket = connect({ host: HOST, port, ca: ca.certificate, ...shown }).on("error", () => undefined);
    onTestFinished(() => void socket.destroy());
    const closed = new Promise<string>((resolve) => socket.once("close", () => resolve("closed")));
    return () => {
      socket.write("GET /v1/kv/a HTTP/1.1\r\nhost: x\r\n\r\n");
      return Promise.race([new Promise((resolve) => socket.once("data", () => resolve("served"))), closed]);
    };
  };
  const clients = [open({ cert: client.certificate, key: client.key }), open({})];
  const askAt = (time: number) => {
    vi.setSystemTime(time - 60_000);
    vi.advanceTimersByTime(60_000);
    return Promise.all(clients.map((ask) => ask()));
  };
  const end = Date.parse(new X509Certificate((first === "authority" ? ca : client).certificate).validTo);
  expect(await askAt(Date.now())).toEqual(["served", "served"]);
  expect(await askAt(end - 60_000)).toEqual(["served", "served"]);
  expect(await askAt(end + 1)).toEqual(["closed", "served"]);
});

test("refuses a certificate that another authority has signed", async () => {
  const own = authority();
  const port = await startSecure(own);
  const other = authority();
  const mixed = { files: () => ({ ...other.files("client"), ca: own.files(1).ca }) } as unknown as TestAuthority;
  expect(await ask(port, mixed, "client")).toMatch(/^401/);
});

test("refuses a certificate that has expired", async () => {
  const own = authority();
  makeCertificates(own.directory, { nodes: [], clients: ["late"], days: -1 });
  expect(await ask(await startSecure(own), own, "late")).toMatch(/^401 .*CERT_HAS_EXPIRED/);
});

test("serves everybody if told so", async () => {
  const own = authority();
  const port = await startSecure(own, {
    security: { credentials: own.credentials(1), isRequired: true, checkAnonymous: () => undefined },
  });
  expect(await ask(port, own)).toBe("200 served");
});

test("tells those that speak no TLS, and is told where nobody speaks it", async () => {
  const own = authority();
  const port = await startSecure(own);
  expect(await raw(port, "GET / HTTP/1.1\r\nhost: x\r\n\r\n")).toMatch(
    /^HTTP\/1.1 400[\s\S]*this port speaks TLS only/,
  );
  const plain = await startSecure(own, { security: undefined });
  await expect(ask(plain, own, "client")).rejects.toThrow(/handshake failure/i);
});

test.each([
  ["TLS", "\x16\x03\x01"],
  ["HTTP/1.1", "GET / HTTP/1.1\r\nhost: x\r\n\r\n"],
  ["HTTP/2", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"],
])("a port with or without TLS survives a reset after the first bytes of %s", async (_, first) => {
  const own = authority();
  for (const options of [{}, { security: undefined }]) {
    const port = await startSecure(own, options);
    const askPlainly = () => raw(port, "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    const socket = connectPlainly(port, HOST);
    await once(socket, "connect");
    // Connections are accepted in order.
    const [status] = (await askPlainly()).split("\r\n");
    socket.write(first);
    await once(socket.resetAndDestroy(), "close");
    expect((await askPlainly()).split("\r\n")[0]).toBe(status);
  }
});

test("over HTTP/2, too, clients without a certificate may look whether the node lives, and no more", async () => {
  const own = authority();
  const port = await startSecure(own, { onCall: (_, response) => response.endWithHead({ ":status": 299 }) });
  const { ca, cert, key } = own.files("client");
  const trusted = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  const statuses = [];
  for (const options of [trusted, { ca: trusted.ca }]) {
    const client = connectHttp2(`https://${HOST}:${port}`, options);
    onTestFinished(() => destroySoon(client));
    const call = { ":method": "POST", "content-type": "application/grpc" };
    // Strangers are refused before their requests have come.
    const held = options === trusted ? { ":path": "/" } : { ":method": "PUT", ":path": "/" };
    for (const fields of [{ ":path": "/healthz" }, { ":path": "/v1/kv/a" }, call, held]) {
      const stream = client.request(fields);
      statuses.push((await once(stream, "response"))[0][":status"]);
      stream.close();
    }
  }
  expect(statuses).toEqual([200, 200, 299, 200, 200, 401, 401, 401]);
});

test("too many unfinished handshakes cost the oldest its slot", async () => {
  const own = authority();
  const port = await startSecure(own, { maxHandshakes: 2 });
  const begun = Array.from({ length: 3 }, () => {
    const socket = connectPlainly(port, HOST).on("error", () => undefined);
    onTestFinished(() => void socket.destroy());
    return socket;
  });
  const [oldest] = begun;
  const closed = new Promise((resolve) => oldest?.once("close", resolve));
  for (const socket of begun) {
    // The beginning of a handshake, and no more of it.
    await new Promise((resolve) => socket.write(Buffer.of(22, 3, 1), resolve));
  }
  await closed;
  expect(await ask(port, own, "client")).toBe("200 served");
});

test("speaks HTTP/2 with clients that offer it, and HTTP/1.1 with all others", async () => {
  const own = authority();
  const port = await startSecure(own);
  const { ca, cert, key } = own.files("client");
  const files = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  const chosen = (ALPNProtocols: string[]) =>
    new Promise((resolve, reject) => {
      const socket = connect({ host: HOST, port, ALPNProtocols, ...files }, () => {
        resolve(socket.alpnProtocol);
        socket.destroy();
      });
      socket.on("error", reject);
    });
  const offers = [["http/1.1", "h2"], ["h2"], ["http/1.1"]];
  expect(await Promise.all(offers.map(chosen))).toEqual(["h2", "h2", "http/1.1"]);
});

test("a response to a client that has just gone does no harm", async () => {
  const own = authority();
  let sent: Promise<void> | undefined;
  const port = await startSecure(own, {
    onRequest: (request, response) => {
      request.socket?.destroy();
      sent = sendResponse(request, response, textResponse(200, "too late"), false);
    },
  });
  await expect(ask(port, own, "client")).rejects.toThrow();
  await expect(sent).resolves.toBeUndefined();
});
