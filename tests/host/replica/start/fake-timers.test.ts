/** Under fake timers, a replica works or names the setting that it needs. */

import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { startReplica } from "../../../../host/index.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { journal } from "../machines.js";

const SETTING = 'vi.useFakeTimers({ toFake: ["Date"] })';

/** Like the fakes of node:test, these have nothing that marks them. */
function installUnmarkedFakes(): void {
  for (const name of ["setImmediate", "setTimeout"]) vi.stubGlobal(name, () => undefined);
}
const FAKES = { vitest: () => void vi.useFakeTimers(), unmarked: installUnmarkedFakes };

function removeFakes(): void {
  vi.useRealTimers();
  vi.unstubAllGlobals();
}

afterEach(removeFakes);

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
  await replica.queries.lines();
  // A heartbeat can schedule a tick at any time. One from before the freeze would still serve a query.
  const earlierTicks = new Promise((resolve) => setImmediate(resolve));
  vi.useFakeTimers();
  await earlierTicks;
  const calls = [replica.commands.add("a"), replica.queries.lines(), replica.watch.lines().next()];
  await Promise.all(calls.map((call) => expect(call).rejects.toThrow(SETTING)));
  vi.useRealTimers();
  await replica.stop();
});

it.for(Object.entries(FAKES))("%s fakes that were installed before the import are detected", async ([, install]) => {
  install();
  vi.resetModules();
  const { checkTimers } = await import("../../../../host/base/fake-timers.js");
  await expect(checkTimers()).rejects.toThrow(SETTING);
});

it.for(Object.entries(FAKES))("a replica runs after an import under %s fakes", async ([, install]) => {
  install();
  vi.resetModules();
  const copy = await import("../../../../host/replica/start/start-replica.js");
  const { TIME_SLICER } = await import("../../../../host/base/time-slicer.js");
  removeFakes();
  vi.useFakeTimers();
  // All tests of a file share this slicer, so a later test's fakes must not take its wake-up with them.
  const waiting = TIME_SLICER.next();
  removeFakes();
  await waiting;
  const replica = await copy.startReplica(journal, { data: temporaryDirectory() });
  onTestFinished(() => replica.stop());
  expect(await replica.commands.add("a")).toBe(1);
});
