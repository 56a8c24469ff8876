/**
 * RPCs over UDP against a board that keeps each lane's newest request, as the firmware does, on a network that loses
 * and repeats. The test controls time.
 */

import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Header } from "../../../../host/core/abi.js";
import { type RequestOutcome, RpcClient } from "../../../../host/transport/udp/rpc-client.js";
import {
  decodeResponse,
  RPC_LANES,
  RpcKind,
  type RpcResponse,
  RpcStatus,
} from "../../../../host/transport/udp/rpc-format.js";

const CLUSTER = 7n;
const BOARD = 2;
const SERVER = 1;
/** An incarnation of the client. */
const INCARNATION = 1000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The response to an ask, as a board puts it together. */
function responseTo(
  ask: Uint8Array,
  fields: { status?: number; result?: number; index?: number; text?: string },
): Uint8Array {
  const { index = 0, result = 0, status = 0, text = "" } = fields;
  const bytes = new Uint8Array(80 + text.length);
  bytes.set(ask.subarray(0, 56));
  bytes.set(new TextEncoder().encode(text), 80);
  const view = new DataView(bytes.buffer);
  view.setUint8(Header.kind, view.getUint8(Header.kind) | 0x80);
  view.setUint32(Header.length, bytes.length, true);
  view.setUint32(Header.from, view.getUint32(Header.to, true), true);
  view.setUint32(Header.to, SERVER, true);
  view.setInt32(56, status, true);
  view.setInt32(60, result, true);
  view.setBigUint64(64, BigInt(index), true);
  view.setUint32(72, BOARD, true);
  return bytes;
}

interface Row {
  incarnation: number;
  number: number;
  response: Uint8Array | undefined;
}

/** Does every ask once, and answers it when it is told to. */
class FakeBoard {
  readonly done: string[] = [];
  readonly client: RpcClient;
  readonly rows = new Map<number, Row>();
  /** How many of the datagrams to come are lost on their way. */
  losing = 0;
  /** Answers at once. */
  prompt = true;

  constructor(incarnation = INCARNATION) {
    this.client = new RpcClient({
      id: SERVER,
      cluster: CLUSTER,
      incarnation,
      send: (_to, message) => this.receive(message),
    });
  }

  propose(command: string, timeout = 5000): Promise<RequestOutcome> {
    const payload = new TextEncoder().encode(command);
    return this.client.request({ to: BOARD, kind: RpcKind.PROPOSE, term: 3, payload, timeout });
  }

  receive(ask: Uint8Array): void {
    if (this.losing > 0) {
      this.losing -= 1;
      return;
    }
    const view = new DataView(ask.buffer);
    const [incarnation, lane, number] = [
      Number(view.getBigUint64(40, true)),
      view.getUint32(48, true),
      view.getUint32(52, true),
    ];
    const row = this.rows.get(lane);
    if (row !== undefined && incarnation < row.incarnation) {
      this.reply(responseTo(ask, { status: RpcStatus.OLD_INCARNATION, index: row.incarnation }));
    } else if (row !== undefined && incarnation === row.incarnation && number <= row.number) {
      if (number === row.number) this.reply(row.response);
    } else {
      this.done.push(new TextDecoder().decode(ask.subarray(56)));
      const response = responseTo(ask, { index: this.done.length });
      this.rows.set(lane, { incarnation, number, response: this.prompt ? response : undefined });
      if (this.prompt) this.reply(response);
      else this.late.push([lane, response]);
    }
  }

  /** Answers that are owed. */
  readonly late: [number, Uint8Array][] = [];

  /** Answers the oldest that is owed. */
  finish(): void {
    const [lane, response] = this.late.shift() ?? [0, undefined];
    const row = this.rows.get(lane);
    if (row !== undefined) row.response = response;
    this.reply(response);
  }

  reply(response: Uint8Array | undefined): void {
    if (response === undefined) return;
    // As over a network: not while the ask is being sent.
    queueMicrotask(() => {
      if (this.losing > 0) this.losing -= 1;
      else this.client.received(response);
    });
  }
}

function indexOf(outcome: RequestOutcome): number {
  if (outcome.kind !== "responded") throw new Error(`${outcome.kind}, and not answered`);
  return outcome.response.index;
}

describe("an ask", () => {
  it("is answered", async () => {
    const board = new FakeBoard();
    const outcome = await board.propose("a");
    expect(outcome).toMatchObject({
      kind: "responded",
      sent: 1,
      response: { from: BOARD, leader: BOARD, status: 0, index: 1 },
    });
  });

  it.each([1, 2, 3, 6])("is done once, and answered, though %i datagrams are lost", async (losses) => {
    const board = new FakeBoard();
    board.losing = losses;
    const outcome = board.propose("a");
    await vi.advanceTimersByTimeAsync(2000);
    expect(indexOf(await outcome)).toBe(1);
    expect(board.done).toEqual(["a"]);
  });

  it("is repeated while it is in flight, and done once", async () => {
    const board = new FakeBoard();
    board.prompt = false;
    const outcome = board.propose("slow");
    await vi.advanceTimersByTimeAsync(1000);
    board.finish();
    expect(indexOf(await outcome)).toBe(1);
    expect(board.done).toEqual(["slow"]);
  });

  it("is given up in time, and says whether it was sent", async () => {
    const board = new FakeBoard();
    board.losing = 1000;
    const outcomes = Array.from({ length: RPC_LANES + 1 }, (_, n) => board.propose(`${n}`, n < RPC_LANES ? 400 : 300));
    await vi.advanceTimersByTimeAsync(400);
    const sent = (await Promise.all(outcomes)).map((outcome) =>
      outcome.kind === "silent" ? outcome.sent > 0 : undefined,
    );
    expect(sent).toEqual([...Array(RPC_LANES).fill(true), false]);
    await vi.advanceTimersByTimeAsync(1000);
    expect(vi.getTimerCount()).toBe(0);
  });

  it("waits for a lane, and goes in order", async () => {
    const board = new FakeBoard();
    board.prompt = false;
    const names = Array.from({ length: RPC_LANES + 3 }, (_, n) => `${n}`);
    const outcomes = names.map((name) => board.propose(name));
    expect(board.done).toEqual(names.slice(0, RPC_LANES));
    for (const _ of names) {
      board.finish();
      await vi.advanceTimersByTimeAsync(0);
    }
    expect((await Promise.all(outcomes)).map(indexOf)).toEqual(names.map((_, n) => n + 1));
    expect(board.done).toEqual(names);
  });

  it("is refused when too many wait", async () => {
    const board = new FakeBoard();
    board.prompt = false;
    const outcomes = Array.from({ length: 200 }, (_, n) => board.propose(`${n}`, 100));
    await vi.advanceTimersByTimeAsync(100);
    const busy = (await Promise.all(outcomes)).filter(({ kind }) => kind === "busy");
    expect(busy).toHaveLength(200 - RPC_LANES - 128);
  });

  it("goes on in a higher incarnation when the board knows a later one, and is done once", async () => {
    const board = new FakeBoard();
    board.rows.set(0, { incarnation: INCARNATION + 5, number: 9, response: undefined });
    expect(indexOf(await board.propose("a"))).toBe(1);
    expect(indexOf(await board.propose("b"))).toBe(2);
    expect(board.done).toEqual(["a", "b"]);
    expect(board.rows.get(0)?.incarnation).toBe(INCARNATION + 6);
  });

  it("is not waited for much longer once another leads", async () => {
    const board = new FakeBoard();
    board.prompt = false;
    const outcome = board.propose("a", 60_000);
    board.client.leaderChanged(3);
    await vi.advanceTimersByTimeAsync(5000);
    board.client.leaderChanged(4);
    await vi.advanceTimersByTimeAsync(500);
    expect((await outcome).kind).toBe("silent");
  });

  it("takes no response that is another's", async () => {
    const board = new FakeBoard();
    board.prompt = false;
    const outcome = board.propose("a", 1000);
    const [[, right] = [0, new Uint8Array(0)]] = board.late;
    const changed = (at: number, byte: number) => {
      const copy = right.slice();
      copy[at] = byte;
      return copy;
    };
    // Magic, version, kind, length, sender, incarnation, lane, number.
    const wrong = [
      [0, 0],
      [2, 9],
      [3, 0x81],
      [8, 1],
      [12, 9],
      [40, 1],
      [48, 3],
      [52, 9],
    ].map(([at, byte]) => changed(at ?? 0, byte ?? 0));
    for (const response of [...wrong, right.slice(0, 79), right.slice(0, 20)]) board.client.received(response);
    await vi.advanceTimersByTimeAsync(1000);
    expect((await outcome).kind).toBe("silent");
  });
});

it("a response is read field by field", () => {
  const ask = new Uint8Array(56);
  const view = new DataView(ask.buffer);
  view.setUint16(0, 0x514d, true);
  view.setUint8(2, 1);
  view.setUint8(3, RpcKind.STATUS);
  view.setUint32(16, BOARD, true);
  view.setBigUint64(32, 8n, true);
  view.setBigUint64(40, 9n, true);
  view.setUint32(48, 1, true);
  view.setUint32(52, 2, true);
  expect(decodeResponse(responseTo(ask, { status: -32, result: 3, index: 4, text: "{}" }))).toEqual({
    kind: RpcKind.STATUS,
    from: BOARD,
    term: 8,
    incarnation: 9,
    lane: 1,
    number: 2,
    status: -32,
    code: 3,
    index: 4,
    leader: BOARD,
    cluster: expect.any(BigInt),
    to: expect.any(Number),
    payload: new TextEncoder().encode("{}"),
  } satisfies RpcResponse);
  expect(decodeResponse(ask)).toBeUndefined();
});
