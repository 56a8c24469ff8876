/** Whatever comes, a connection that may take the short way answers as one of `node:http` alone does. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { startService } from "../../api/v1/http-fixture.js";
import { Client, type Served, startListener, undated } from "./connections.js";

const SAMPLES = { seed: 1, numRuns: 400 };

/** Most values are the first: a request is taken the short way only if nothing about it is unusual. */
function mostly(first: string, ...others: readonly string[]) {
  return fc.oneof({ weight: 20, arbitrary: fc.constant(first) }, { weight: 1, arbitrary: fc.constantFrom(...others) });
}

const line = fc
  .tuple(
    mostly(" ", "  ", "\t"),
    fc.oneof(
      { weight: 12, arbitrary: fc.constantFrom("PUT", "GET", "DELETE") },
      { weight: 1, arbitrary: fc.constantFrom("POST", "HEAD", "PATCH", "put", "G", "PRI") },
    ),
    mostly(
      "/v1/kv/a",
      ...["/v1/kv/", "/v1/kv/a?x=1&y", "/v1/kv/%2e..//", "/v1/kv/a#b", "/v1/kv/\xe4", '/v1/kv/"a"', "/v1/kv/a\x01"],
      ...["/v3/kv/put", "/v1/keys", "/", "*", "http://x/v1/kv/a", "x:1"],
    ),
    mostly("HTTP/1.1", "HTTP/1.0", "HTTP/1.2", "HTTP/2.0", "http/1.1", "HTTP/1.1 ", ""),
  )
  .map(([space, ...parts]) => parts.join(space));

/** Beside `host` and the length of the body. */
const field = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.constantFrom(
      ...[
        "accept: */*",
        "User-Agent: Go-http-client/1.1",
        "x:1",
        "Connection: keep-alive",
        "authorization: Basic YTpi",
      ],
    ),
  },
  {
    weight: 1,
    arbitrary: fc.constantFrom(
      ...[
        "host: y",
        "Host : x",
        "connection: close",
        "connection: keep-alive, x",
        "proxy-connection: close",
        "keep-alive: 1",
      ],
      ...[
        "transfer-encoding: chunked",
        "Transfer-Encoding: identity",
        "expect: 100-continue",
        "expect: more",
        "trailer: x",
      ],
      ...["upgrade: websocket", "connection: upgrade", "te: trailers", "set-cookie: a", "cookie: a", "cookie: b", "x:"],
      ...["x: \t a \t ", " folded", "x: a\nb", "x: a\rb", "x: \xe4", "x: \0", "x_y: 1", "x", ": x", "x: a\tb"],
      ...["constructor: 1", "__proto__: 1", "Content-Length: 1", "content-length: 0", `x: ${"1".repeat(4096)}`],
    ),
  },
);

const request = fc
  .record({
    line,
    host: mostly("host: x\r\n", "", "HOST:x\r\n", "host:\r\n", "host: x\n"),
    fields: fc.array(field, { maxLength: 3 }),
    body: fc.constantFrom("", "v", "value", "0\r\n\r\n", "5\r\nvalue\r\n0\r\n\r\n"),
    /** What is wrong with the length that is given, if it is given. */
    length: mostly("0", "1", "-1", "+5", "5, 5", "0x5", "999", "none"),
  })
  .map(({ body, fields, host, length, line: first }) => {
    const given = /^-?[01]$/.test(length) ? String(Math.max(0, body.length + Number(length))) : length;
    const stated = length === "none" || (body === "" && length === "0") ? "" : `content-length: ${given}\r\n`;
    return `${first}\r\n${host}${stated}${fields.map((one) => `${one}\r\n`).join("")}\r\n${body}`;
  });

/** Parts that the server reads one by one: requests, or pieces of them. */
const conversation = fc.tuple(
  fc.array(request, { minLength: 1, maxLength: 3 }),
  fc.array(fc.nat(200), { maxLength: 2 }),
  fc.boolean(),
);

function partsOf([requests, cuts, isCutBetween]: [string[], number[], boolean]): string[] {
  const pieces = isCutBetween ? requests : [requests.join("")];
  const [at, other] = cuts;
  return pieces.flatMap((piece, i) => {
    const place = i === 0 ? at : other;
    return place === undefined ? [piece] : [piece.slice(0, place), piece.slice(place)];
  });
}

/** Ends every connection, whether it is understood or not. */
const LAST = "GET /v1/kv/last HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";

async function answersOf({ port }: Served, parts: readonly string[]): Promise<string> {
  const client = new Client(port);
  for (const part of parts) await client.says(part);
  await client.says(LAST);
  // If it was taken for the rest of a body, more has to follow.
  await client.says(LAST.repeat(20));
  await client.closed;
  return undated(client.heard);
}

test("the same bytes get the same answers", async () => {
  const [short, long] = [await startListener(true), await startListener(false)];
  await fc.assert(
    fc.asyncProperty(conversation.map(partsOf), async (parts) => {
      const [one, other] = await Promise.all([answersOf(short, parts), answersOf(long, parts)]);
      expect(one).toBe(other);
    }),
    SAMPLES,
  );
  // Otherwise this test would compare node:http with itself.
  expect(short.whole).toBeGreaterThan(SAMPLES.numRuns / 4);
});

const put = (key: string, value: string, fields = "") =>
  `PUT /v1/kv/${key} HTTP/1.1\r\nHost: x\r\n${fields}Content-Length: ${value.length}\r\n\r\n${value}`;
const get = (key: string, fields = "") => `GET /v1/kv/${key} HTTP/1.1\r\nHost: x\r\n${fields}\r\n`;

test("the service answers alike, byte by byte", async () => {
  const requests = [
    ...[
      put("a", "one"),
      get("a"),
      get("a", 'If-None-Match: "1"\r\n'),
      get("b"),
      put("%C3%A4", ""),
      get("%C3%A4%20"),
      get("%"),
    ],
    ...[put("a", "two", 'If-Match: "7"\r\n'), put("a", "two", 'If-Match: "1"\r\n'), put("a", "3", "If-Match: 3\r\n")],
    ...[put("b", "x".repeat(3000)), get("b"), get("b?consistency=local"), get("b?fresh=1"), put("b?x", "1")],
    ...[
      put("c", "1", "Idempotency-Key: k\r\n"),
      put("c", "1", "Idempotency-Key: k\r\n"),
      put("c", "2", "Idempotency-Key: k\r\n"),
    ],
    ...[put("d", "1", "Sec-Fetch-Site: cross-site\r\n"), put("", "1"), "DELETE /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n"],
    "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}",
  ];
  const [short, long] = [await startService(), await startService()];
  for (const asked of requests) {
    const [first, second] = [new Client(short.port), new Client(long.port)];
    // After this one, the connection is left to node:http.
    await second.says(get("a").replace("GET", "PATCH"));
    await second.answer();
    await Promise.all([first.says(asked), second.says(asked)]);
    expect(await first.answer()).toBe(await second.answer());
  }
});

test.each([
  ["a value that is too long", put("a", "x".repeat(5000))],
  ["a read with a body", get("a", "Content-Length: 1\r\n").concat("v")],
])("%s ends the connection in the same way", async (_, asked) => {
  const heard = async (before: string) => {
    const { node, port } = await startService();
    const client = new Client(port);
    if (before !== "") {
      await client.says(before);
      await client.answer();
    }
    await client.says(asked);
    await client.closed;
    expect(node.proposed).toBe(0);
    return undated(client.heard);
  };
  const answer = await heard("");
  expect(answer).toMatch(/^HTTP\/1\.1 413/);
  expect(answer).toBe(await heard(get("a").replace("GET", "PATCH")));
});
