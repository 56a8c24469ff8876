/** Nodes that speak TLS with each other, and whom they refuse. */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectPlainly } from "node:net";
import { join } from "node:path";
import { connect, createSecureContext } from "node:tls";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { clientCredentials } from "../../../host/cli/flags/tls-flags.js";
import { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import { Dialer } from "../../../host/transport/dialer.js";
import { issue, makeAuthority } from "../../../host/transport/tls/certificate.js";
import { type CredentialSource, Credentials } from "../../../host/transport/tls/credentials.js";
import { TestAuthority } from "./certificates.js";
import { bytesOf, cleanUp, link, newNode, startNode } from "./peers.js";

afterEach(async () => {
  vi.restoreAllMocks();
  await cleanUp();
});

it("exchanges messages with a node that its certificate names", async () => {
  const authority = new TestAuthority();
  const one = await startNode(1, { tls: authority.credentials(1) });
  const two = await startNode(2, { tls: authority.credentials(2) });
  await link(one, 2, two.transport.address);
  one.transport.send(2, bytesOf("there"));
  await two.recorder.received(1);
  two.transport.send(1, bytesOf("back"));
  await one.recorder.received(1);
  expect([one, two].map(({ transport }) => transport.openSockets)).toEqual([1, 1]);
});

it("a certificate for all nodes is good for each", async () => {
  const authority = new TestAuthority();
  const one = await startNode(1, { tls: authority.credentials("*") });
  const two = await startNode(2, { tls: authority.credentials("*") });
  await link(one, 2, two.transport.address);
});

/** Credentials that are right when a node starts, and others from then on. */
function afterStart(own: CredentialSource, shown: CredentialSource): CredentialSource {
  let looks = 0;
  return {
    get current() {
      return (looks++ === 0 ? own : shown).current;
    },
  };
}

/** What node 1 says of a node that dials it, and whether any of its messages got through. */
async function errorFor(options: { id?: number; tls?: (own: TestAuthority) => CredentialSource | undefined }) {
  const own = new TestAuthority();
  const one = await startNode(1, { tls: own.credentials(1) });
  const other = await startNode(options.id ?? 2, { tls: options.tls?.(own) });
  other.transport.addPeer(1, one.transport.address);
  other.transport.send(1, bytesOf("let me in"));
  const error = await one.recorder.heard("refused");
  expect(one.transport.connected).toEqual([]);
  expect(one.recorder.messages).toEqual([]);
  return error;
}

it("refuses a certificate of another authority", async () => {
  const error = errorFor({ tls: (own) => afterStart(own.credentials(2), new TestAuthority().unchecked(2, own)) });
  expect(await error).toContain("its certificate is not trusted");
});

it("refuses a user's certificate that quotes a node's, which `new X509Certificate` would read in its place", async () => {
  const error = errorFor({
    tls: (own) => {
      const { ca, cert } = own.files(2);
      const signer = createPrivateKey(readFileSync(join(own.directory, "ca-key.pem")));
      const subject = { name: "ann", days: 1, uris: [`\n${readFileSync(cert)}`] };
      const { certificate, key } = issue(new X509Certificate(readFileSync(ca)), signer, subject);
      const options = { ca: readFileSync(ca), cert: certificate, key };
      return afterStart(own.credentials(2), { current: { options, context: createSecureContext(options) } });
    },
  });
  expect(await error).toContain("its certificate is of no node");
});

it("refuses a certificate that has expired", async () => {
  const error = errorFor({
    tls: (own) => {
      own.renew(-1);
      return own.unchecked(2);
    },
  });
  expect(await error).toContain("CERT_HAS_EXPIRED");
});

it("refuses who shows no certificate", async () => {
  const authority = new TestAuthority();
  const one = await startNode(1, { tls: authority.credentials(1) });
  const port = Number(one.transport.address.split(":")[1]);
  const socket = connect({ host: "127.0.0.1", port, ca: readFileSync(authority.files("client").ca) });
  await new Promise((resolve) =>
    socket
      .on("error", () => undefined)
      .on("close", resolve)
      .resume(),
  );
  expect(await one.recorder.heard("refused")).toContain("its certificate is not trusted: there is none");
});

it("refuses a node that speaks no TLS", async () => {
  expect(await errorFor({})).toMatch(/no TLS with it, as all nodes of this cluster speak: [\w ]+$/);
});

it("without TLS, says that the other one speaks it", async () => {
  const one = await startNode(1);
  const other = await startNode(2, { tls: new TestAuthority().credentials(2) });
  other.transport.addPeer(1, one.transport.address);
  expect(await one.recorder.heard("bad-frame")).toContain("received TLS, which this node does not speak");
});

it("says nothing of a connection that ends before its handshake", async () => {
  const authority = new TestAuthority();
  const one = await startNode(1, { tls: authority.credentials(1) });
  const socket = connectPlainly({ host: "127.0.0.1", port: Number(one.transport.address.split(":")[1]) });
  await once(socket, "connect");
  socket.end();
  await once(socket.resume(), "close");
  const two = await startNode(2, { tls: authority.credentials(2) });
  await link(two, 1, one.transport.address);
  expect(one.recorder.of("refused")).toEqual([]);
});

it("refuses to start with the certificate of another node, or of a client", () => {
  const authority = new TestAuthority();
  expect(() => newNode(1, { tls: authority.credentials(2) })).toThrow(
    "this is node 1, and its certificate is that of node 2",
  );
  expect(() => newNode(1, { tls: authority.credentials("client") })).toThrow(
    "it lacks the name URI:urn:metalraft:node:1",
  );
});

it("refuses to start with a certificate of another authority", () => {
  const tls = new TestAuthority().unchecked(1, new TestAuthority());
  expect(() => newNode(1, { tls })).toThrow("its certificate is of an authority that is not among the trusted ones");
});

it.each([
  ["of another node", (own: TestAuthority) => own.files(2), "its certificate is that of node 2"],
  ["of another authority", () => new TestAuthority().files(1), "is not among the trusted ones"],
])("keeps its files when they are replaced by those %s", (_, others, reason) => {
  const authority = new TestAuthority();
  const notices: string[] = [];
  const credentials = authority.credentials(1, (message) => notices.push(message));
  newNode(1, { tls: credentials });
  const before = credentials.current;
  const [own, other] = [authority.files(1), others(authority)];
  copyFileSync(other.cert, own.cert);
  copyFileSync(other.key, own.key);
  const later = performance.now() + 60_000;
  vi.spyOn(performance, "now").mockReturnValue(later);
  expect(credentials.current).toBe(before);
  expect(notices.join()).toContain(reason);
});

it.each([
  [2, "that of node 2"],
  ["client", "of no node"],
])("refuses a node that shows the certificate of %s", async (holder, whose) => {
  const authority = new TestAuthority();
  const one = await startNode(1, { tls: authority.credentials(1) });
  const tls = afterStart(authority.credentials(3), authority.credentials(holder));
  const impostor = await startNode(3, { tls });
  impostor.transport.addPeer(1, one.transport.address);
  expect(await one.recorder.heard("refused")).toContain(`says it is node 3, and its certificate is ${whose}`);
});

it("uses new files for new connections, and keeps what is connected", async () => {
  const authority = new TestAuthority();
  const notices: string[] = [];
  const credentials = authority.credentials(1, (message) => notices.push(message));
  const one = await startNode(1, { tls: credentials });
  const two = await startNode(2, { tls: authority.credentials(2) });
  await link(two, 1, one.transport.address);
  const before = credentials.current;
  authority.renew();
  const later = performance.now() + 60_000;
  vi.spyOn(performance, "now").mockReturnValue(later);
  await vi.waitFor(() => expect(credentials.current).not.toBe(before));
  expect(notices).toHaveLength(1);
  const three = await startNode(3, { tls: authority.credentials(3) });
  await link(three, 1, one.transport.address);
  two.transport.send(1, bytesOf("still there"));
  await one.recorder.received(1);
  expect(two.recorder.of("disconnected")).toEqual([]);
});

it("refuses to connect with TLS on a Deno that trusts strangers", () => {
  const authority = new TestAuthority();
  const withTls = [
    () => new Dialer(authority.credentials(1)).close(),
    () => clientCredentials({ certs: authority.directory }),
    () => clientCredentials({}, [{ host: "127.0.0.1", port: 1, isSecure: true }]),
  ];
  onTestFinished(() => void Reflect.deleteProperty(process.versions, "deno"));
  Object.assign(process.versions, { deno: "2.9.10" });
  for (const open of withTls) expect(open).not.toThrow();
  Object.assign(process.versions, { deno: "2.9.6" });
  for (const open of [...withTls, () => new GrpcClient("https://127.0.0.1:1")])
    expect(open).toThrow("use Deno 2.9.10 or newer");
  expect(() => new Dialer().close()).not.toThrow();
});

it("trusts an intermediate authority without its root", async () => {
  const authority = new TestAuthority();
  const { issuer, subject } = authority.makeIntermediate();
  expect([issuer, subject]).toEqual(["CN=otherroot", "CN=metalraft"]);
  const one = await startNode(1, { tls: authority.credentials(1) });
  const two = await startNode(2, { tls: authority.credentials(2) });
  await link(one, 2, two.transport.address);
  one.transport.send(2, bytesOf("there"));
  await two.recorder.received(1);
});

it("on Bun, trusts a chain without a root only if the file lists nothing but intermediates", () => {
  const [team, other] = [new TestAuthority(), new TestAuthority()];
  const intermediate = team.makeIntermediate().toString();
  vi.stubGlobal("Bun", {});
  onTestFinished(() => void vi.unstubAllGlobals());
  const allows = (more: string) =>
    new Credentials({ ca: intermediate + more }).current.options.allowPartialTrustChain === true;
  const { ca, cert } = other.files(1);
  expect(["", readFileSync(ca, "utf8"), readFileSync(cert, "utf8")].map(allows)).toEqual([true, false, false]);
});

it("refuses files that fail a handshake, when they are replaced and at the start", async () => {
  const authority = new TestAuthority();
  const notices: string[] = [];
  const credentials = authority.credentials(1, (message) => notices.push(message));
  await startNode(1, { tls: credentials });
  const before = credentials.current;
  // The signatures fit, and only OpenSSL's clock shows that the authority has expired.
  const { ca, key } = authority.files("ca");
  const expired = makeAuthority("metalraft", -0.01, createPrivateKey(readFileSync(key)));
  writeFileSync(ca, `${expired.certificate}${makeAuthority("other", 1).certificate}`);
  vi.spyOn(Date, "now").mockReturnValue(Date.now() - 1_800_000);
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 60_000);
  expect(credentials.current).toBe(before);
  await vi.waitFor(() => expect(notices.join()).toMatch(/would refuse the certificate.*expired.*stays in use/));
  expect(credentials.current).toBe(before);
  await expect(startNode(2, { tls: authority.credentials(2) })).rejects.toThrow("would refuse the certificate");
});
