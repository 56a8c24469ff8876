/** The clock of a Node member among boards without a date. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MachineDuties, type MachineDutiesOptions } from "../../../host/boards/machine-duties.js";
import { envelop } from "../../../host/wasm-machine/envelope.js";

test("a leader continues from the boards' last stamp, and loses no time in commits", async () => {
  vi.useFakeTimers({ toFake: ["performance", "setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const file = { isTyped: true };
  const machine = { time: 0, due: 21_000, names: {}, newest: file, running: file, switchIndex: 0 };
  const node = {
    isLeader: false,
    status: { running: true, term: 1, snapshotIndex: 0 },
    read: async () => undefined,
    async propose(entry: Uint8Array) {
      await vi.advanceTimersByTimeAsync(100);
      machine.time = Number(Buffer.from(entry).readBigInt64LE(8));
      duties.wake();
    },
  };
  const duties: MachineDuties = new MachineDuties({ machine, node } as unknown as MachineDutiesOptions);

  // The member has run for longer than the boards.
  await vi.advanceTimersByTimeAsync(10_000);
  machine.time = 1000;
  duties.wake();
  node.isLeader = true;
  for (const stamp of [1100, 1300, 1500]) {
    await vi.advanceTimersByTimeAsync(100);
    await duties.propose(envelop(Uint8Array.of(1)));
    expect(machine.time).toBe(stamp);
  }
});
