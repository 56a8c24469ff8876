/** Commands that ask a node of the first release, as during an upgrade. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { runCli } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";

test("a key can be set, and what the node cannot do is refused in words", async () => {
  const requests: string[] = [];
  const message = 'else: Invalid key: Expected never but received "else"';
  const node = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    if (request.method === "PUT") response.end('{"index":7}');
    else response.writeHead(400).end(JSON.stringify({ error: "bad request", message, definite: true }));
  });
  await new Promise<void>((resolve) => node.listen(0, HOST, resolve));
  onTestFinished(() => void node.close());
  const { port } = node.address() as AddressInfo;
  const put = ["put", "a", "1", "--node", `${HOST}:${port}`];
  expect(await runCli(put)).toMatchObject({ code: 0, stdout: "OK\n" });
  expect(requests).toEqual(["POST /v1/txn", "PUT /v1/kv/a"]);
  for (const condition of [["--if-revision", "3"], ["--if-absent"]]) {
    const refused = await runCli([...put, ...condition]);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("runs an older release") });
  }
  expect(requests.slice(2)).toEqual(["POST /v1/txn", "POST /v1/txn"]);
});
