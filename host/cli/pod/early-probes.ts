/** The server for Kubernetes' probes while a pod has no node: the process is alive, and not ready. */

import { createServer } from "node:http";
import { listenError } from "../../port/net/listener.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";

/**
 * Responds to Kubernetes' probes while the pod has no node: it is alive, and not ready.
 * @param probed the addresses at which the node will serve its health
 * @returns a function that stops these servers
 */
export async function serveProbes(probed: readonly SocketAddress[]): Promise<() => Promise<void>> {
  const closing = await Promise.all(probed.map(listenAt));
  return async () => void (await Promise.all(closing.map((close) => close())));
}

async function listenAt({ host, port }: SocketAddress): Promise<() => Promise<void>> {
  const server = createServer((request, response) => {
    const [status, text] = request.url === "/healthz" ? [200, "ok\n"] : [503, "looking for the cluster\n"];
    response.writeHead(status, { "content-type": "text/plain", connection: "close" }).end(text);
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error) => reject(listenError(formatAddress(host, port), error)));
    server.listen({ host, port }, resolve);
  });
  return () =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
}
