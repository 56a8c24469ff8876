/** Answers that go to the socket in one write. */

import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { WholeAnswer } from "../../../../../host/server/net/http1/whole-answer.js";

function sendWith(line: PassThrough, value: string): void {
  const answer = new WholeAnswer(line as unknown as Socket, { keepAlive: 30, onSent: () => undefined });
  answer.send(200, ["etag", value], { data: "", encoding: "latin1" }, false);
}

test.each(["a\r\nset-cookie: b", "a\n", "\ra", "a\0", "a\x7f", "a\u010a"])("a header of %j is not sent", (value) => {
  const line = new PassThrough();
  expect(() => sendWith(line, value)).toThrow(TypeError);
  expect(line.readableLength).toBe(0);
});

test.each(['"7"', "", "a\tb", "caf\xe9"])("a header of %j is sent as it is", (value) => {
  const line = new PassThrough({ encoding: "latin1" });
  sendWith(line, value);
  expect(line.read()).toContain(`HTTP/1.1 200 OK\r\netag: ${value}\r\nDate: `);
});
