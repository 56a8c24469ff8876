/** Connections of HTTP/1.1: targets, pipelining, and how they end. */

import { once } from "node:events";
import { expect, test } from "vitest";
import { startService } from "../../../server/api/v1/http-fixture.js";
import { startListener } from "../listeners.js";
import { Client } from "./connections.js";

const get = (key: string, fields = "") => `GET /v1/kv/${key} HTTP/1.1\r\nhost: x\r\n${fields}\r\n`;

/** Something that a test lets happen when it likes. */
function gate() {
  let open: () => void = () => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

test.each([
  ["http://there:1/v1/kv/../a?b", "/v1/kv/../a?b"],
  ["HTTPS://there:1?b", "/?b"],
])("the target %s names the host, too", async (target, url) => {
  const client = new Client((await startListener()).port);
  await client.says(`GET ${target} HTTP/1.1\r\nhost: x\r\n\r\n`);
  const [, body = ""] = (await client.respond()).split("\r\n\r\n");
  expect(JSON.parse(body)).toMatchObject({ url, headers: { host: "there:1" } });
});

test("a client that is slow to read gets all responses whole", async () => {
  const { node, port, url } = await startService();
  node.maxCommandBytes = 16 << 20;
  const value = Buffer.alloc(8 << 20, "0123456789").toString();
  await fetch(`${url}/v1/kv/a`, { method: "PUT", body: value });
  const client = new Client(port);
  client.isReading = false;
  for (let i = 0; i < 3; i++) await client.says(get("a"));
  client.isReading = true;
  for (let i = 0; i < 3; i++) expect((await client.respond()).endsWith(`\r\n\r\n${value}`)).toBe(true);
});

test("pipelined requests get their responses in order", async () => {
  const { open, opened } = gate();
  const client = new Client((await startListener({}, (url) => (url.endsWith("a") ? opened : undefined))).port);
  for (const key of ["a", "b", "c"]) await client.says(get(key));
  expect(client.heard).toBe("");
  open();
  for (const key of ["a", "b", "c"]) expect(await client.respond()).toContain(`"url":"/v1/kv/${key}"`);
});

test("all requests of a client learn that it has left, also those that wait behind another one", async () => {
  const { open, opened } = gate();
  const { contexts, port } = await startListener({}, () => opened);
  const client = new Client(port);
  await client.says(get("a") + get("b"));
  await expect.poll(() => contexts.map(({ isGone }) => isGone)).toEqual([false, false]);
  const aborted = contexts.map(({ signal }) => once(signal, "abort"));
  client.leave();
  await Promise.all(aborted);
  expect(contexts.map(({ isGone }) => isGone)).toEqual([true, true]);
  open();
});

test("closing ends idle connections, and the others after their response", async () => {
  const { open, opened } = gate();
  const { contexts, listener, port } = await startListener({}, (url) => (url.endsWith("b") ? opened : undefined));
  const [idle, busy] = [new Client(port), new Client(port)];
  await idle.says(get("a"));
  await idle.respond();
  await busy.says(get("b"));
  await expect.poll(() => contexts.length).toBe(2);
  const closed = listener.close(600_000);
  await idle.closed;
  expect(busy.heard).toBe("");
  open();
  expect(await busy.respond()).toContain("200 OK");
  await Promise.all([busy.closed, closed]);
});

test("an unused connection is closed, and one that waits for its response is not", async () => {
  const { open, opened } = gate();
  const { port } = await startListener({ timeouts: { idle: 1 } }, (url) => (url.endsWith("slow") ? opened : undefined));
  const [waits, idle] = [new Client(port), new Client(port)];
  await waits.says(get("slow"));
  await idle.says(get("a"));
  expect(await idle.respond()).toContain("200 OK");
  await idle.closed;
  open();
  expect(await waits.respond()).toContain("200 OK");
});
