/** The commands behind a rate limit, which refuses every second request. */

import { once } from "node:events";
import { createServer, request as forward } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import * as entries from "../../../../host/cli/keys/entries.js";
import { startServer } from "../../../../host/server/start-server.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { complaintOf, responseOf, writtenBy } from "../complaint.js";

const BUSY = JSON.stringify({ error: "busy", message: "try again in a moment", definite: true });

/** A server, and the flags that reach it directly and through the limit. */
async function limitedServer(isRefused = (count: number) => count % 2 === 0, membersStatus = 403) {
  const server = await startServer({});
  onTestFinished(() => server.stop());
  let count = 0;
  const proxy = createServer((request, response) => {
    const { headers, method, url = "" } = request;
    // With the list of members, a command would find its way round the limit.
    if (url.startsWith("/v1/members")) return void response.writeHead(membersStatus).end(BUSY);
    if (isRefused(count++)) return void response.writeHead(429).end(BUSY);
    const passed = forward(server.url + url, { headers, method, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers)),
    );
    response.once("close", () => passed.destroy());
    request.pipe(passed.on("error", () => response.destroy()));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close().closeAllConnections());
  return { direct: ["--node", server.url], limited: ["--node", `127.0.0.1:${(proxy.address() as AddressInfo).port}`] };
}

/** Records what a command prints, as a reader that leaves after the first piece. */
function readOnce(): () => string {
  const write = vi.spyOn(entries, "write").mockResolvedValue(false);
  onTestFinished(() => write.mockRestore());
  return () => String(write.mock.lastCall?.[0]);
}

test("lock runs its job", async () => {
  const { limited } = await limitedServer();
  await responseOf(["lock", ...limited, "--ttl", "600", "report", "--", process.execPath, "--eval", ""]);
});

test("lock does not spend its --timeout on the list of members", async () => {
  const { limited } = await limitedServer(() => false, 429);
  await responseOf(["lock", ...limited, "--timeout", "1", "report", "--", process.execPath, "--eval", ""]);
});

test("backup writes its file", async () => {
  const { limited } = await limitedServer((count) => count < 3);
  const { stdout } = await writtenBy(["backup", join(temporaryDirectory(), "file"), ...limited], 0);
  expect(stdout).toContain("has the state up to index");
});

test("lock does not count its wait for a lease against that lease", async () => {
  // The pauses after nine refusals take more than a third of the time to live.
  const { limited } = await limitedServer((count) => count < 9);
  const job = [process.execPath, "--eval", "setTimeout(() => {}, 2500)"];
  await responseOf(["lock", ...limited, "--ttl", "6", "report", "--", ...job]);
});

test("lock renews its lease in time after a slow first renewal", async () => {
  // The tenth request is the grant, and the next ones are its renewal.
  const { limited } = await limitedServer((count) => count !== 9 && count < 19);
  const job = [process.execPath, "--eval", "setTimeout(() => {}, 2500)"];
  await responseOf(["lock", ...limited, "--ttl", "6", "report", "--", ...job]);
});

test("watch shows a change", async () => {
  const { direct, limited } = await limitedServer();
  await responseOf(["put", "a", "1", ...direct]);
  const printed = readOnce();
  await responseOf(["watch", "a", "--rev", "1", ...limited]);
  expect(printed()).toBe("PUT\na\n1\n");
});

test("lease keep-alive renews its lease", async () => {
  const { direct, limited } = await limitedServer();
  const id = (await responseOf(["lease", "grant", "600", ...direct])).trim();
  const printed = readOnce();
  await responseOf(["lease", "keep-alive", id, ...limited]);
  expect(printed()).toBe(`lease ${id} lives for 600 s\n`);
});

test.each(["get a", "put a 1", "lease keep-alive 1 --once"])("%s leaves the waiting to its caller", async (words) => {
  const { limited } = await limitedServer();
  expect(await complaintOf([...words.split(" "), ...limited])).toBe("metalraft: try again in a moment\n");
});
