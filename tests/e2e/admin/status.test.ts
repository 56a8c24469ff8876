/** The output of `metalraft status` for members that respond. */

import { expect, test } from "vitest";
import { HOST, startService } from "../../host/server/api/v1/http-fixture.js";
import { runCli } from "../../support/processes/harness.js";

test("a node that has become one of another cluster does not count as a member", async () => {
  const recovered = await startService({ id: 2, cluster: 0xdefn });
  const members = [
    { id: 1, raft: "h1:1", http: `${HOST}:1` },
    { id: 2, raft: "h2:1", http: `${HOST}:${recovered.port}` },
  ];
  const { port } = await startService({ id: 1, cluster: 0xabcn, members });
  const { code, stdout } = await runCli(["status", "--node", `${HOST}:${port}`]);
  expect(stdout).toMatch(/^cluster 0x0+abc: no majority .*\n.*\n1 +it does not answer.*\n2 +it belongs to 0x0+def /);
  expect(code).toBe(1);
});
