/** Backups for clients that stop reading. */

import { afterEach, expect, test, vi } from "vitest";
import { IdleLimit } from "../../../../host/port/cluster/idle-limit.js";
import { collectGarbage } from "../../../support/garbage.js";

const MINUTE = 60_000;

function pieces() {
  const state = { ended: false };
  function* read() {
    try {
      for (let i = 0; i < 5; i++) yield Uint8Array.of(i);
    } finally {
      state.ended = true;
    }
  }
  const source = read();
  return { state, source: new WeakRef(source), image: new IdleLimit(source) };
}

afterEach(() => void vi.useRealTimers());

test("a slow client gets all pieces, and one that stops for five minutes no more", async () => {
  vi.useFakeTimers();
  const slow = pieces();
  const got: number[] = [];
  for (const [byte] of slow.image) {
    got.push(byte ?? -1);
    vi.advanceTimersByTime(4 * MINUTE);
  }
  expect(got).toEqual([0, 1, 2, 3, 4]);
  expect(vi.getTimerCount()).toBe(0);

  const { image, source } = pieces();
  image.next();
  vi.advanceTimersByTime(6 * MINUTE);
  vi.useRealTimers();
  await new Promise(setImmediate);
  collectGarbage();
  // The store keeps its history for as long as anybody has this.
  expect(source.deref()).toBeUndefined();
  expect(() => image.next()).toThrow("nothing was read for 5 minutes: begin again");
});

test("a client that reads 1 KB a second gets a large value", () => {
  vi.useFakeTimers();
  const value = Buffer.alloc(1_500_000, "value");
  const got: Uint8Array[] = [];
  for (const piece of new IdleLimit([value])) {
    got.push(piece);
    vi.advanceTimersByTime(piece.length);
  }
  expect(Buffer.concat(got).equals(value)).toBe(true);
});

test("a client that leaves ends the reading", () => {
  const { image, state } = pieces();
  for (const _ of image) break;
  expect(state.ended).toBe(true);
});
