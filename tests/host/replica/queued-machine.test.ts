/** The snapshots of a machine that fails while its node still runs, as in a clean stop. */

import { expect, it } from "vitest";
import { QueuedMachine } from "../../../host/replica/state/queued-machine.js";

function queueOfThreePieces(): QueuedMachine {
  async function* snapshot(resume: () => void) {
    resume();
    for (const byte of [1, 2, 3]) yield Uint8Array.of(byte);
  }
  const interpreter = { snapshotHead: () => [], versions: {} };
  const [slicer, ignore] = [{ hasTime: () => true }, () => {}];
  return new QueuedMachine({
    interpreter,
    store: { snapshot },
    slicer,
    now: () => 0,
    onFailure: ignore,
    onReadError: ignore,
  } as never);
}

const fail = (queue: QueuedMachine) => queue.exclusively(() => Promise.reject(new Error("a broken store")));

async function readAll(stream: AsyncIterable<Uint8Array>): Promise<number[]> {
  const bytes = [];
  for await (const piece of stream) bytes.push(...piece);
  return bytes;
}

it("a snapshot of an intact machine is whole", async () => {
  expect(await readAll(queueOfThreePieces().snapshotStream())).toEqual([1, 2, 3]);
});

it("a snapshot fails if it is asked for after the failure", async () => {
  const queue = queueOfThreePieces();
  await fail(queue);
  await expect(readAll(queue.snapshotStream())).rejects.toThrow("has stopped");
  expect(queue.isStreaming).toBe(false);
});

it("a snapshot fails if it waits behind the failure", async () => {
  const queue = queueOfThreePieces();
  const [failed, stream] = [fail(queue), queue.snapshotStream()];
  await failed;
  await expect(readAll(stream)).rejects.toThrow("has stopped");
});

it("a snapshot fails if the failure cuts it short", async () => {
  const queue = queueOfThreePieces();
  const stream = queue.snapshotStream();
  await stream.next();
  await fail(queue);
  await expect(readAll(stream)).rejects.toThrow("has stopped");
});
