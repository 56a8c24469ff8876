/** The socket that reads and writes a part in each tick. */

import { Duplex } from "node:stream";
import { describe, expect, it, vi } from "vitest";
import { PacedSocket, TICK_BYTES } from "../../../../host/transport/tcp/paced-socket.js";
import { bytesOf, tick } from "../peers.js";

/** Takes everything at once, like a kernel with much room. */
class RoomySocket extends Duplex {
  readonly written: Uint8Array[] = [];
  override _read(): void {}
  override _write(chunk: Uint8Array, _: string, done: () => void): void {
    this.written.push(chunk);
    done();
  }
  get all(): Buffer {
    return Buffer.concat(this.written);
  }
}

const PARTS = 8;
const LONG = Uint8Array.from({ length: PARTS * TICK_BYTES + 5 }, (_, at) => at % 251);
const SHORT = LONG.subarray(0, TICK_BYTES / 4);

function paced() {
  const socket = new RoomySocket();
  const taken: Buffer[] = [];
  return { socket, taken, pace: new PacedSocket(socket, (chunk) => taken.push(chunk)) };
}

/**
 * Waits until a count has reached `total`.
 * @returns the most that it grew in one tick
 */
async function maxPerTick(count: () => number, total: number): Promise<number> {
  let most = 0;
  for (let before = 0; before < total; await tick()) {
    most = Math.max(most, count() - before);
    before = count();
  }
  return most;
}

describe("PacedSocket", () => {
  it("writes long bytes a part in each tick, and later ones after them", async () => {
    const { pace, socket } = paced();
    const lengths: number[] = [];
    const done = () => lengths.push(socket.all.length);
    pace.write(LONG, done);
    pace.write(bytesOf("ping"), done);
    expect(pace.isDrained).toBe(false);
    expect(await maxPerTick(() => socket.all.length, LONG.length + 4)).toBeLessThanOrEqual(2 * TICK_BYTES);
    expect(socket.all.equals(Buffer.concat([LONG, bytesOf("ping")]))).toBe(true);
    expect(lengths).toEqual([LONG.length + 4, LONG.length + 4]);
    expect(pace.isDrained).toBe(true);
  });

  it("pauses between short writes, too, if each follows the one before", async () => {
    const { pace, socket } = paced();
    const next = () => {
      if (socket.all.length < PARTS * TICK_BYTES) pace.write(SHORT, next);
    };
    next();
    expect(await maxPerTick(() => socket.all.length, PARTS * TICK_BYTES)).toBeLessThanOrEqual(2 * TICK_BYTES);
  });

  it("gives a socket that is full only one part", async () => {
    const { pace, socket } = paced();
    socket.cork();
    pace.write(LONG, vi.fn());
    for (let ticks = 0; ticks < PARTS; ticks++) await tick();
    expect(socket.writableLength).toBe(TICK_BYTES);
  });

  it("writes all that waits before it ends", async () => {
    const { pace, socket } = paced();
    const done = vi.fn();
    pace.write(LONG, done);
    pace.end(bytesOf("bye"));
    expect(socket.all.equals(Buffer.concat([LONG, bytesOf("bye")]))).toBe(true);
    await tick();
    expect(done).toHaveBeenCalledOnce();
    expect(socket.writableFinished).toBe(true);
  });

  it("reads a part in each tick", async () => {
    const { socket, taken } = paced();
    for (let at = 0; at < LONG.length; at += SHORT.length) socket.push(LONG.subarray(at, at + SHORT.length));
    expect(await maxPerTick(() => Buffer.concat(taken).length, LONG.length)).toBeLessThanOrEqual(2 * TICK_BYTES);
    expect(Buffer.concat(taken).equals(LONG)).toBe(true);
  });
});
