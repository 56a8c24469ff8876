/** Each kind of world demands writes of a bare majority, and so notices a leader that waits for all members. */

import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Engine } from "../../../host/node/engine.js";
import { BusyError } from "../../../host/node/errors.js";
import { progressOf } from "../../../host/node/peers.js";
import {
  formatHostTrace,
  type HostSettings,
  parseHostFaults,
  parseHostTrace,
  recordHostRun,
  replayHostTrace,
  runHostWorld,
} from "../../../sim/host-world/index.js";
import { settingsOf } from "./quiet-world.js";

const SHORT = { nodes: 3, steps: 1500, clients: 1, thinking: 200, faults: parseHostFaults("transfer,drop") };

/** Makes every leader refuse commands while a member lacks a committed entry. */
function waitForAllMembers(): void {
  const { append } = Engine.prototype;
  const spy = vi.spyOn(Engine.prototype, "append").mockImplementation(function (this: Engine<unknown>, command) {
    const lags = [...progressOf(this.core, 0).values()].some(({ match }) => match < this.core.commit);
    return lags ? new BusyError() : append.call(this, command);
  });
  onTestFinished(() => spy.mockRestore());
}

describe.each<[string, Partial<HostSettings>]>([
  ["nodes", SHORT],
  ["groups", { ...SHORT, groups: 2 }],
  ["servers", { ...settingsOf("none", { watchers: 0 }), ...SHORT }],
  ["replicas", { ...SHORT, replicas: { isDurable: false } }],
])("in a world of %s", (_, settings) => {
  it("a bare majority takes writes, after the same faults, and its trace replays", async () => {
    const { result, trace } = await recordHostRun({ ...settings, hasBareMajority: true });
    expect(result).toMatchObject({ detail: null, probes: { "bare majorities that served": 1 } });
    expect(trace.injections).not.toEqual([]);
    expect(trace.injections).toEqual((await recordHostRun(settings)).trace.injections);
    expect((await replayHostTrace(parseHostTrace(formatHostTrace(trace), "trace"))).result.digest).toBe(result.digest);
  });

  it("only a bare majority shows a leader that waits for all members", async () => {
    waitForAllMembers();
    expect((await runHostWorld(settings)).detail).toBeNull();
    const { detail, rule } = await runHostWorld({ ...settings, hasBareMajority: true });
    expect(`${rule}: ${detail}`).toMatch(/^liveness: while node \d .*, no write succeeds through node \d/);
  });
});
