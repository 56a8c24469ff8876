/** The time limit of `metalraft lock`. */

import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../../../../host/server/start-server.js";
import { complaintOf } from "../complaint.js";

test("a lock that is not free within --timeout is given up, with what holds it", async () => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  await fetch(`${server.url}/v1/kv/app%2Fa`, { method: "PUT", body: "a key that no lock has set" });
  const args = ["lock", "app", "--timeout", "1", "--node", server.url, "--", "true"];
  expect(await complaintOf(args)).toContain("the lock app was not free within 1 s: the key app/a comes before");
  const { keys } = await (await fetch(`${server.url}/v1/keys?prefix=app/`)).json();
  expect(keys).toHaveLength(1);
});
