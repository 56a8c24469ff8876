/** Server-sent events are read alike in whatever chunks they arrive. */

import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { eventsOf } from "../../../host/client/event-stream.js";

const DATA = JSON.stringify("a\u2028b\u2029id: 9 ü");
const STREAM = Buffer.from(
  `: a comment\nid: 1\n\nevent: put\ndata: ${DATA}\n\nid: 2\nevent: delete\ndata: {}\n\nid: 3\n\nid: 4\nevent: put\n`,
);

test.each([1, 2, 3, 7, 1000])("in chunks of %i bytes", async (size) => {
  const chunks = Array.from({ length: Math.ceil(STREAM.length / size) }, (_, at) =>
    STREAM.subarray(at * size, (at + 1) * size),
  );
  expect(await Readable.from(eventsOf(Readable.from(chunks))).toArray()).toEqual([
    { id: "1", event: "", data: "", comment: "a comment" },
    { id: undefined, event: "put", data: DATA },
    { id: "2", event: "delete", data: "{}" },
    { id: "3", event: "", data: "" },
  ]);
});
