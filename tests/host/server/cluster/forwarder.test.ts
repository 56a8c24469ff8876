/** Requests to another node that does not answer. */

import { createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Forwarder, question } from "../../../../host/server/cluster/forwarder.js";

test("a request without a response is recalled: the system does not go on sending it", async () => {
  let end: (how: string) => void = () => undefined;
  const ended = new Promise<string>((resolve) => (end = resolve));
  const server = createServer((socket) => {
    socket.on("error", ({ message }) => end(message)).on("end", () => end("in order"));
    socket.resume();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const forwarder = new Forwarder(1, 1000);
  onTestFinished(() => forwarder.close());
  const outcome = await forwarder.send({ host: "127.0.0.1", port }, question("/"), 300);
  expect(outcome).toMatchObject({ kind: "unknown", reason: expect.stringContaining("no answer within 300 ms") });
  expect(await ended).toContain("ECONNRESET");
});
