/** The memory for requests that have not arrived completely. */

import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { MAX_PARTIAL_BYTES, PartialRequests } from "../../../../../host/server/net/grpc/partial-requests.js";

const HEAD_BYTES = 5;
const QUARTER = MAX_PARTIAL_BYTES / 4;

class CallThatEnds extends EventEmitter {
  destroyed = false;

  end(): void {
    this.destroyed = true;
    this.emit("close");
  }
}

test("is limited for all calls together, and free again once a request is complete or its client has gone", () => {
  const partial = new PartialRequests(QUARTER);
  const message = Buffer.alloc(HEAD_BYTES + QUARTER);
  message.writeUInt32BE(QUARTER, 1);
  const [most, rest] = [message.subarray(0, -10), message.subarray(-10)];
  const calls = Array.from({ length: 5 }, () => new CallThatEnds());
  const [first, second, , , last] = calls.map((call) => partial.reader(call));
  for (const reader of [first, second]) expect(reader?.(most)).toEqual([]);
  for (const call of calls.slice(2, 4)) partial.reader(call)(most);
  expect(() => last?.(most)).toThrow("too many large requests");
  calls[4]?.end();

  const next = new CallThatEnds();
  expect(first?.(rest)).toHaveLength(1);
  expect(partial.reader(next)(most)).toEqual([]);
  expect(() => partial.reader(new CallThatEnds())(most)).toThrow("too many large requests");
});
