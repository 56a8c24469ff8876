/** Requests that cannot be read are answered like all others that are refused: with a reason, and a promise. */

import { expect, test } from "vitest";
import { raw, startService } from "../../../server/api/v1/http-fixture.js";
import { startListener } from "../listeners.js";
import { Client } from "./connections.js";

const PUT = "PUT /v1/kv/a HTTP/1.1\r\nhost: x\r\n";

/** Status and body of a response. */
function read(response: string) {
  const [head = "", body = ""] = response.split("\r\n\r\n");
  expect(head).toMatch(/\r\ncontent-type: application\/json; charset=utf-8\r\nmetalraft-definite: true\r\n/);
  expect(head).toMatch(/\r\nconnection: close\r\n/);
  return { status: Number(head.split(" ")[1]), ...JSON.parse(body) };
}

test.each([
  ["an unknown method", "FOO / HTTP/1.1\r\nhost: x\r\n\r\n", 400, "Invalid method"],
  ["a path that is not percent-encoded", "GET /v1/kv/\xfc HTTP/1.1\r\nhost: x\r\n\r\n", 400, "url"],
  ["no Host", "GET /healthz HTTP/1.1\r\n\r\n", 400, "Host"],
  ["two Hosts", "GET /healthz HTTP/1.1\r\nHost: a\r\nhost: b\r\n\r\n", 400, "more than once"],
  ["a bad chunk", `${PUT}transfer-encoding: chunked\r\n\r\nzz\r\n`, 400, "chunk size"],
  ["an expectation that nobody meets", `${PUT}expect: foo\r\ncontent-length: 1\r\n\r\n`, 417, "Expect: foo"],
  ["a long query", `GET /v1/keys?prefix=${"a".repeat(20_000)} HTTP/1.1\r\nhost: x\r\n\r\n`, 431, "16384 bytes"],
])("%s", async (_, request, status, reason) => {
  const { node, port } = await startService();
  const error = status === 431 ? "too large" : "bad request";
  const message = expect.stringContaining(reason);
  expect(read(await raw(port, request))).toEqual({ status, error, message, definite: true });
  expect(node.proposed).toBe(0);
});

test("a request before a broken one gets its own response", async () => {
  let respond: () => void = () => undefined;
  const answering = new Promise<void>((resolve) => {
    respond = resolve;
  });
  const { port } = await startListener({}, () => answering);
  const client = new Client(port);
  await client.says(`${PUT}content-length: 1\r\n\r\n1`);
  await client.says("what?\r\n\r\n");
  await client.says("what?\r\n\r\n");
  expect(client.heard).toBe("");
  respond();
  expect(await client.respond()).toMatch(/^HTTP\/1\.1 200/);
  expect(read(await client.respond())).toMatchObject({ status: 400 });
  await client.closed;
  expect(client.heard).toBe("");
});

test("a body that does not come is given up on", async () => {
  const { port } = await startListener({ timeouts: { headers: 500, request: 50 } });
  expect(read(await raw(port, `${PUT}content-length: 2\r\n\r\n1`))).toMatchObject({ status: 408, error: "too slow" });
});

test("a later header that does not come to its end is given up on", async () => {
  const client = new Client((await startListener({ timeouts: { headers: 500 } })).port);
  await client.says(`${PUT}\r\n`);
  await client.respond();
  await client.says(PUT);
  expect(read(await client.respond())).toMatchObject({ status: 408 });
});

test.each([`content-length: 4\r\n\r\nabc`, "transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n"])(
  "a client that leaves inside of its body changes nothing: %j",
  async (rest) => {
    const { node, port, url } = await startService();
    const client = new Client(port);
    await client.says(PUT + rest);
    client.leave();
    await client.closed;
    expect([(await fetch(`${url}/v1/kv/a`)).status, node.proposed]).toEqual([404, 0]);
  },
);
