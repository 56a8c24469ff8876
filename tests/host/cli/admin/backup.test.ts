/** The errors of `metalraft backup` when no node provides one. */

import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { TIMEOUT_HEADER } from "../../../../host/client/headers.js";
import { complaintOf } from "../complaint.js";

/** @returns the flag that names the server */
async function listen(listener: RequestListener): Promise<string[]> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return ["--node", `127.0.0.1:${(server.address() as AddressInfo).port}`];
}

async function backupFrom(status: number, error: string, message: string, ...flags: string[]) {
  let asked = 0;
  const node = await listen((_, response) => {
    asked += 1;
    response.writeHead(status).end(JSON.stringify({ error, message, definite: true }));
  });
  return { said: await complaintOf(["backup", "never.backup", ...node, ...node, ...flags]), asked };
}

test("an error that all nodes share ends it", async () => {
  const message = '"ann" may not administer the cluster: that takes the role root';
  expect(await backupFrom(403, "no permission", message)).toEqual({ said: `metalraft: ${message}\n`, asked: 1 });
});

test("after another one the next node is asked, and nobody is said to be down", async () => {
  const { asked, said } = await backupFrom(503, "busy", "two backups are being made: try again later");
  expect(asked).toBe(2);
  expect(said).toMatch(/no node gave a backup \(.*: two backups are being made: try again later\)\n$/);
});

test("without a leader, the nodes are asked again until the timeout", async () => {
  const { asked, said } = await backupFrom(503, "no leader", "no leader is known", "--timeout", "2");
  expect(asked).toBeGreaterThan(2);
  expect(said.match(/waiting for a leader/g)).toHaveLength(1);
  expect(said).toMatch(/no node gave a backup \(.*: no leader is known\): a backup needs a majority/);
});

test("a node that waits for a leader is told the timeout, so it is not taken for one that is down", async () => {
  const stated: number[] = [];
  const node = await listen((request, response) => {
    // As a real node does, it responds to a request without a timeout only after its own.
    if (request.headers[TIMEOUT_HEADER] === undefined) return;
    stated.push(Number(request.headers[TIMEOUT_HEADER]));
    response.writeHead(503).end(JSON.stringify({ error: "no leader", message: "no leader is known", definite: true }));
  });
  const said = await complaintOf(["backup", "never.backup", ...node, "--timeout", "2"]);
  expect(said).toMatch(/no leader is known\): a backup needs a majority/);
  expect(stated[0]).toBeLessThan(2000);
  // Later requests get only the time that is left.
  expect(new Set(stated).size).toBe(stated.length);
  expect(stated).toEqual(stated.toSorted((a, b) => b - a));
});
