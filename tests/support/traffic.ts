/** Calls that go on while a test follows a recipe of the manual, on the real clock or the virtual one. */

import { expect, onTestFinished } from "vitest";

/** Sends a new line every `interval` ms. Calls may fail, because members stop. */
export function startTraffic(send: (line: string, number: number) => Promise<unknown> | undefined, interval = 20) {
  const acknowledged: string[] = [];
  const calls: unknown[] = [];
  // The virtual clock has no intervals.
  let timer = setTimeout(function sendNext() {
    timer = setTimeout(sendNext, interval);
    const line = `call-${calls.length}`;
    const call = send(line, calls.length)?.then(() => acknowledged.push(line));
    calls.push(call?.catch(() => undefined));
  }, interval);
  onTestFinished(() => clearTimeout(timer));
  return {
    acknowledged,
    /** Ends the calls, and checks that each member has each acknowledged line exactly once. */
    async finish(readMembers: () => Promise<readonly string[]>[]): Promise<void> {
      clearTimeout(timer);
      await Promise.all(calls);
      expect(acknowledged).not.toEqual([]);
      for (const lines of await Promise.all(readMembers()))
        expect(lines.filter((line) => acknowledged.includes(line)).sort()).toEqual([...acknowledged].sort());
    },
  };
}
