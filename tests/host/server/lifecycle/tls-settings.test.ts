/** Whom a server's HTTP port admits: with a secret, while TLS is being turned on, and with anonymous clients. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CLIENT, makeCertificatesFrom } from "../../../../host/cli/certs/certs-directory.js";
import { type ServerOptions, startServer } from "../../../../host/server/index.js";
import { clientOf } from "../../../support/processes/cluster.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { HttpClient } from "../../../support/processes/http-client.js";
import { freePort } from "../../../support/processes/ports.js";
import { TestAuthority } from "../../transport/certificates.js";

const secret = randomBytes(32).toString("hex");
const WANTED = { nodes: [], clients: [CLIENT], days: 1 };

async function start(options: ServerOptions): Promise<number> {
  const server = await startServer(options);
  onTestFinished(() => server.stop());
  await server.ready();
  return server.port;
}

/** @returns a function that sends a request, and resolves to its status, or to why it has none */
function asker(port: number, tls?: ConstructorParameters<typeof HttpClient>[0]) {
  const client = new HttpClient(tls);
  onTestFinished(() => client.close());
  return async (path = "/v1/status", body?: object, headers = {}) => {
    const reply = await client.send(port, body ? "POST" : "GET", path, body && JSON.stringify(body), headers);
    return reply.kind === "reply" ? reply.status : reply.reason;
  };
}

function clientFrom(own: string) {
  const directory = temporaryDirectory();
  makeCertificatesFrom(own, directory, WANTED);
  expect(readdirSync(directory).sort()).toEqual(["ca.pem", "client-key.pem", "client.pem"]);
  return clientOf(directory);
}

test.each([
  ["accept", [200, 200, 200, 200]],
  ["dial", [200, 200, 200, 200]],
  ["require", [400, 401, 401, 200]],
] as const)("in the mode %s, plain, anonymous, foreign and own clients get %j", async (tlsMode, statuses) => {
  const port = await start({ secret, tlsMode });
  const own = clientFrom(secret);
  const clients = [undefined, { ca: own.ca }, { ...clientFrom(`another ${secret}`), ca: own.ca }, own];
  expect(await Promise.all(clients.map((tls) => asker(port, tls)()))).toEqual(statuses);
});

test("a node that still accepts plain text checks the host's name", async () => {
  const ask = asker(await start({ secret, tlsMode: "dial" }));
  expect(await ask("/v1/status", undefined, { host: "shop.example.org" })).toBe(403);
});

test("the certificate has the node's names, and neither the log nor the directory has the secret", async () => {
  const [data, lines] = [temporaryDirectory(), [] as string[]];
  const members = { 1: { raft: `127.0.0.1:${await freePort()}`, http: `own.localhost:${await freePort()}` } };
  const allowedHosts = ["*.example.org"];
  const port = await start({ secret, data, members, host: "127.0.0.1", allowedHosts, onLog: lines.push.bind(lines) });
  const ask = (host: string) => asker(port, clientFrom(secret))("/v1/status", undefined, { host });
  expect(await Promise.all(["own.localhost", "store.example.org"].map(ask))).toEqual([200, 200]);
  expect(await ask("example.net")).toContain("altnames");
  const files = ["node.json", "node.json.copy"].map((name) => readFileSync(join(data, name), "utf8"));
  expect([...lines, ...files].join()).not.toMatch(new RegExp(`${secret}|PRIVATE KEY`));
});

test("certificates from a secret do not replace those of another authority", () => {
  expect(() => makeCertificatesFrom(secret, new TestAuthority().directory, WANTED)).toThrow("give another --directory");
});

test("beyond loopback, anonymous clients get in only while the cluster has users", async () => {
  const authority = new TestAuthority();
  const port = await start({ host: "0.0.0.0", tls: { ...authority.files(1), anonymousClients: true } });
  const { ca, ...node } = authority.unchecked(1).current.options;
  const [anonymous, operator] = [asker(port, { ca }), asker(port, { ca, ...node })];
  const root = { name: "root", password: "of the operator" };
  const login = { authorization: `Basic ${btoa(`root:${root.password}`)}` };
  expect([await anonymous(), await anonymous("/v3/auth/user/add", root)]).toEqual([401, 401]);

  await operator("/v3/auth/user/add", root);
  await operator("/v3/auth/user/grant", { user: "root", role: "root" });
  expect(await operator("/v3/auth/enable", {})).toBe(200);
  expect([await anonymous(), await anonymous("/v1/status", undefined, login)]).toEqual([401, 200]);
  const session = connect(`https://127.0.0.1:${port}`, { ca });
  onTestFinished(() => session.destroy());
  const grpcCall = async () => {
    const fields = { ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" };
    // One message, with the key "a".
    const stream = session.request(fields).end(Uint8Array.of(0, 0, 0, 0, 3, 10, 1, 97));
    return (await once(stream.resume(), "response"))[0][":status"];
  };
  expect(await grpcCall()).toBe(200);
  expect(await operator("/v3/auth/disable", {})).toBe(200);
  expect([await anonymous(), await grpcCall()]).toEqual([401, 401]);
});
