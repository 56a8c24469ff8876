/** Connections with certificates leave neither native memory nor descriptors behind. */

import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { connect, createSecureContext, createServer, type SecureContext } from "node:tls";
import { afterEach, expect, it, onTestFinished } from "vitest";
import { defineMachine, startReplica } from "../../../host/index.js";
import { serveReplica } from "../../../host/server/index.js";
import { collectGarbage } from "../../support/garbage.js";
import { TestAuthority } from "./certificates.js";
import { cleanUp, helloFrame, link, portOf, startNode, tick } from "./peers.js";

const HOST = "127.0.0.1";
const [BATCHES, CONNECTIONS, ISSUERS] = [3, 25, 40];
/** An issuer takes 4.7 kB, so a leak of the issuers is more than twice this in each batch. */
const MAX_GROWTH = CONNECTIONS * ISSUERS * 2000;
const REQUEST = "GET /v1/status HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

afterEach(cleanUp);

/** A certificate that comes with many issuers, which makes a leak visible in the resident size. */
function withIssuers(authority: TestAuthority, holder: number | string) {
  const { ca, cert, key } = authority.files(holder);
  return { cert: readFileSync(cert, "utf8") + readFileSync(ca, "utf8").repeat(ISSUERS), key: readFileSync(key) };
}

async function exchange(port: number, secureContext: SecureContext, bytes: string | Uint8Array): Promise<string> {
  const socket = connect({ host: HOST, port, secureContext, rejectUnauthorized: false });
  if (typeof bytes === "string") socket.write(bytes);
  else socket.end(bytes);
  return (await socket.toArray().catch(() => [])).join("");
}

async function expectNoLeak(visit: () => Promise<unknown>): Promise<void> {
  const descriptors = () => (process.platform === "win32" ? 0 : readdirSync("/dev/fd").length);
  const batch = async () => {
    for (let done = 1; done <= CONNECTIONS; done++) {
      await visit();
      if (done % 5 === 0) await tick().then(collectGarbage);
    }
    const { heapTotal, rss } = process.memoryUsage();
    return rss - heapTotal;
  };
  const sizes = [await batch()];
  const before = descriptors();
  while (sizes.length <= BATCHES) sizes.push(await batch());
  // The allocator may grow in one batch for its own reasons. A leak grows in all.
  const growths = sizes.slice(1).map((size, at) => size - (sizes[at] as number));
  expect(Math.min(...growths), `growths of ${growths} bytes`).toBeLessThan(MAX_GROWTH);
  await expect.poll(descriptors, { timeout: 60_000 }).toBeLessThanOrEqual(before);
}

it.each([200, 401])("requests to the port for clients that get the status %i", async (status) => {
  const authority = new TestAuthority();
  const replica = await startReplica(defineMachine({ name: "empty", initial: () => ({}), commands: {} }));
  onTestFinished(() => replica.stop());
  const server = await serveReplica(replica, { listen: `${HOST}:0`, tls: authority.directory });
  onTestFinished(() => server.stop());
  const context = createSecureContext(withIssuers(status === 200 ? authority : new TestAuthority(), 2));
  await expectNoLeak(async () => expect(await exchange(server.port, context, REQUEST)).toContain(`HTTP/1.1 ${status}`));
});

it("hellos to the Raft port, with the certificate of another node", async () => {
  const authority = new TestAuthority();
  const { recorder, transport } = await startNode(1, { tls: authority.credentials(1) });
  const context = createSecureContext(withIssuers(authority, 3));
  await expectNoLeak(() => exchange(portOf(transport.address), context, helloFrame(2)));
  expect(await recorder.heard("refused")).toContain("its certificate is that of node 3");
});

it("connections that a node dials", async () => {
  const authority = new TestAuthority();
  const peer = createServer(withIssuers(authority, 2), (socket) => {
    socket.on("error", () => undefined).resume();
    socket.write(helloFrame(2));
  });
  await once(peer.listen(0, HOST), "listening");
  onTestFinished(() => void peer.close());
  const node = await startNode(1, { tls: authority.credentials(1) });
  await expectNoLeak(async () => {
    await link(node, 2, `${HOST}:${(peer.address() as AddressInfo).port}`);
    node.transport.removePeer(2);
  });
});
