/** The errors of `metalraft backup` when no node provides one. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { complaintOf } from "../complaint.js";

async function backupFrom(status: number, error: string, message: string, ...flags: string[]) {
  let asked = 0;
  const server = createServer((_, response) => {
    asked += 1;
    response.writeHead(status).end(JSON.stringify({ error, message, definite: true }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const node = ["--node", `127.0.0.1:${(server.address() as AddressInfo).port}`];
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
  expect(said).toMatch(/no node gave a backup \(.*: no leader is known\)\n$/);
});
