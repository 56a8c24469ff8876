/** The watchdog's thread and its note. watchdog.long.test.ts blocks real processes. */

import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { startReplica } from "../../../../host/index.js";
import { remedyFor } from "../../../../host/replica/faulty-code/remedies.js";
import { openWatchdog } from "../../../../host/replica/faulty-code/watchdog.js";
import { ITEMS } from "../../../../host/replica/state/stall-monitor.js";
import { eventually, temporaryDirectory } from "../../../support/processes/harness.js";
import { journal } from "../machines.js";

const HOUR_MS = 3_600_000;

it("keeps a note only while its handler runs, and ends its thread with the last replica", async () => {
  const directory = temporaryDirectory();
  const notes = (count: number) =>
    eventually(`${count} notes`, () => readdirSync(directory).length === count || undefined);
  const started = once(process, "worker");
  const [first, last] = [openWatchdog(HOUR_MS), openWatchdog(HOUR_MS, directory)];
  const [thread] = await started;
  const ended = once(thread, "exit");
  first?.close();
  first?.close();
  const text = last?.register("text", "note") ?? 0;
  for (const shown of [text, 0, text]) {
    last?.show(shown, 0, 0);
    await notes(shown === 0 ? 0 : 1);
  }
  last?.close();
  await ended;
  expect(readdirSync(directory)).toEqual([]);
});

it("suspects sends unless a handler blocks by itself, and removes a note as soon as its work has ended", async () => {
  const directory = temporaryDirectory();
  const file = `${directory}/blocked`;
  const watchdog = openWatchdog(HOUR_MS, directory) ?? expect.unreachable();
  onTestFinished(() => watchdog.close());
  const read = () => (existsSync(file) ? readFileSync(file, "utf8") : "");
  const blockUntil = (note: string) => {
    for (let tries = 0; tries < 3000 && read() !== note; tries++)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    expect(read()).toBe(note);
  };
  const [query, send] = [watchdog.register("text", "query"), watchdog.register("text", `send ${ITEMS}`)];
  const [endFirst, endLast] = ["7", "$&\n"].map((id) => watchdog.showSend?.(send, id));
  watchdog.show(query, 0, 0);
  blockUntil("query");
  watchdog.show(query, 0, 0, true);
  blockUntil("query\nsend 7, $&\\n");
  watchdog.show(0, 0, 0);
  expect(read()).not.toContain("query");
  endLast?.();
  blockUntil("send 7");
  await eventually("no note while the event loop turns", () => !existsSync(file) || undefined);
  blockUntil("send 7");
  endFirst?.();
  expect(read()).toBe("");
});

it.each([
  ["list@1", true],
  ["list@1,search@1", false],
])("a start with METALRAFT_SKIP=%s reports a note about search: %s", async (variable, isReported) => {
  const data = temporaryDirectory();
  const remedy = remedyFor({ kind: "query", name: "search", bundle: "1" }, { values: ["list@1"], directory: data });
  writeFileSync(`${data}/blocked`, remedy);
  vi.stubEnv("METALRAFT_SKIP", variable);
  onTestFinished(() => void vi.unstubAllEnvs());
  const kinds: string[] = [];
  await (await startReplica(journal, { data, onNotice: ({ kind }) => kinds.push(kind) })).stop();
  expect(kinds.includes("handler-interrupted")).toBe(isReported);
});
