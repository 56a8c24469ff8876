/** Under fake timers, a replica works or names the setting that it needs. */

import { afterEach, expect, it, vi } from "vitest";
import { startReplica } from "../../../../host/index.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { journal } from "../machines.js";

const SETTING = 'vi.useFakeTimers({ toFake: ["Date"] })';

afterEach(() => void vi.useRealTimers());

it("a start fails under timers that stand still, and leaves its directory free", async () => {
  const data = temporaryDirectory();
  for (const options of [{}, { toFake: ["setTimeout" as const] }]) {
    vi.useFakeTimers(options);
    await expect(startReplica(journal, { data })).rejects.toThrow(SETTING);
    vi.useRealTimers();
  }
  vi.useFakeTimers({ shouldAdvanceTime: true });
  const replica = await startReplica(journal, { data });
  expect(await replica.commands.add("a")).toBe(1);
  await replica.stop();
});

it("calls fail if the timers are frozen after the start", async () => {
  const replica = await startReplica(journal);
  vi.useFakeTimers();
  const calls = [replica.commands.add("a"), replica.queries.lines(), replica.watch.lines().next()];
  await Promise.all(calls.map((call) => expect(call).rejects.toThrow(SETTING)));
  vi.useRealTimers();
  await replica.stop();
});

it("fakes that were installed before the import are detected", async () => {
  vi.useFakeTimers();
  vi.resetModules();
  const { checkTimers } = await import("../../../../host/base/fake-timers.js");
  await expect(checkTimers()).rejects.toThrow(SETTING);
});
