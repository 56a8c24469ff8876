/** A page of another site cannot reach a node on loopback by having its own name lead there. */

import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { USERS_NAME } from "../../../../host/member/directory/node-record.js";
import { expectKnownHost, type HostCheckOptions } from "../../../../host/port/net/host-check.js";
import { startServer } from "../../../../host/server/start-server.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { freeNodePorts, Nodes } from "../../server/service/nodes.js";

function isAllowed(host: string, changes: Partial<HostCheckOptions> = {}, path = "/v1/kv/a"): boolean {
  const options = { listen: "127.0.0.1", isProtected: () => false, memberHosts: () => ["n1.example.org"], ...changes };
  try {
    expectKnownHost(options, { target: { path }, header: () => host });
    return true;
  } catch {
    return false;
  }
}

test.each([
  "127.0.0.1:8101",
  "[::1]:8101",
  "localhost",
  "LOCALHOST.:1",
  "app.localhost",
  "upstream",
  "N1.example.org:1",
])("%s is a name of the node", (host) => expect(isAllowed(host)).toBe(true));

test.each(["other.example:8101", "other.example.", "localhost.other.example", "127.0.0.1.other.example"])(
  "%s is refused, unless the node is protected or listens for others",
  (host) => {
    expect(isAllowed(host)).toBe(false);
    expect(isAllowed(host, {}, "/readyz")).toBe(true);
    expect(isAllowed(host, { isProtected: () => true })).toBe(true);
    expect(isAllowed(host, { listen: "0.0.0.0" })).toBe(true);
    expect(isAllowed(host, { listen: "0.0.0.0", allowed: ["store.example"] })).toBe(false);
    expect(isAllowed(host, { allowed: ["*"] })).toBe(true);
  },
);

test("a server refuses reads under a foreign name, and answers under an allowed one", async () => {
  const server = await startServer({ allowedHosts: ["*.store.example"] });
  onTestFinished(() => server.stop());
  const status = (host: string) =>
    new Promise((resolve) => {
      get(`${server.url}/v1/status`, { headers: { host }, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      );
    });
  expect([await status("a.store.example"), await status("otherstore.example")]).toEqual([200, 403]);
  await expect(startServer({ allowedHosts: ["http://a.example"] })).rejects.toThrow("is no host name");
});

test("a restarted server that has not loaded its users refuses a foreign name only for now", async () => {
  const nodes = new Nodes(await freeNodePorts(2));
  const statusAtStart = async () => {
    const node = await nodes.start(1);
    const { status } = await node.handle({ method: "GET", url: "/v1/kv/a", headers: { host: "kv.example" } });
    await nodes.stopAll();
    return status;
  };
  expect(await statusAtStart()).toBe(403);
  writeFileSync(`${nodes.directory}/1/${USERS_NAME}`, "");
  expect(await statusAtStart()).toBe(503);
});

test("a directory with the marker legacy-defaults opens, and refuses a foreign name like any other", async () => {
  const data = temporaryDirectory();
  writeFileSync(`${data}/legacy-defaults`, "");
  const server = await startServer({ data });
  onTestFinished(() => server.stop());
  const status = await new Promise((resolve) => {
    const options = { headers: { host: "kv.example" }, agent: false };
    get(`${server.url}/v1/status`, options, (response) => resolve(response.resume().statusCode));
  });
  expect(status).toBe(403);
});
