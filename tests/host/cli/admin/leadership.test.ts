/** The time limit of `metalraft snapshot`, against a server that plays a node. */

import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { TIMEOUT_HEADER } from "../../../../host/client/headers.js";
import { complaintOf, responseOf } from "../complaint.js";

async function snapshotAt(node: RequestListener, seconds: number): Promise<string[]> {
  const server = createServer(node).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return ["snapshot", "--node", `127.0.0.1:${(server.address() as AddressInfo).port}`, "--timeout", `${seconds}`];
}

test("snapshot gives its request the time of --timeout", async () => {
  let limit = 0;
  const node: RequestListener = ({ headers }, response) => {
    limit = Number(headers[TIMEOUT_HEADER]);
    response.end(JSON.stringify({ id: 1, index: 5, term: 1 }));
  };
  expect(await responseOf(await snapshotAt(node, 100))).toContain("up to index 5");
  expect(limit).toBe(90_000);
});

test("a snapshot that takes longer is not mistaken for a node that is down", async () => {
  expect(await complaintOf(await snapshotAt(() => undefined, 1))).toMatch(/not finished within 1 s.*raise --timeout/);
});
