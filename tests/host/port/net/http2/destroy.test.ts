/** The server never destroys a stream while Node reads one of its frames: Node would then use freed memory, mostly without a crash. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { RequestHandler } from "../../../../../host/http/message.js";
import { startListener } from "../listeners.js";
import { DATA, END_STREAM, frame, headers, RawClient, RST_STREAM } from "./raw-client.js";

test.each<[string, RequestHandler]>([
  ["breaks the response off at once", (_, response) => response.destroy()],
  ["breaks it off after the data", ({ body }, response) => void body?.read().then(() => response.destroy())],
  [
    "throws",
    () => {
      throw new Error("a bug");
    },
  ],
])("a handler that %s resets its stream only in a later tick", async (_, onRequest) => {
  const client = new RawClient((await startListener({ onRequest, onError: () => undefined })).port);
  await client.send();
  // Node's own modules do not use the global function, so this holds back only the server's work.
  vi.useFakeTimers({ toFake: ["setImmediate"] });
  onTestFinished(() => void vi.useRealTimers());
  const resets = () => client.frames.filter(({ type }) => type === RST_STREAM).map(({ stream }) => stream);
  await client.send(headers(1, 0, "PUT", "/"), frame(DATA, END_STREAM, 1, "abc"));
  expect(resets()).toEqual([]);
  vi.runAllTimers();
  await client.send();
  expect(resets()).toEqual([1]);
});
