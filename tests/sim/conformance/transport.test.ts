/** `transportConformance` passes a user's transport, and finds each bug that is planted in it. */

import { expect, it } from "vitest";
import { Header } from "../../../host/core/abi.js";
import type { Transport, TransportEvents } from "../../../host/traits/transport.js";
import { Random } from "../../../sim/base/random.js";
import { transportConformance } from "../../../sim/conformance/transport.js";
import { firstFailure } from "./failures.js";

/** Each bug, and a part of the failure that it causes. */
const BUGS = {
  "sends the whole buffer": "differ from every message",
  "keeps the caller's bytes": "differ from every message",
  "sends bytes as text": "differ from every message",
  "has a length of 16 bits": "carries long messages",
  "drops the longest message of a node": "1048576 bytes",
  "has one buffer for all connections": "two peers apart",
  "takes a chunk for one message": "differ from every message",
  "reads one message of each chunk": "after the burst",
  "holds a message that may wait": "may wait",
  "forgets its peers at the start": "before its start",
  "never connects again": "after the restart of 2",
  "keeps a peer's first address": "after the move of 2",
  "keeps the first way back": "question after a restart",
  "reports a dead peer from inside send": "while sending",
  "delivers after its stop": "while stopped",
};
type Bug = keyof typeof BUGS;

/** Connections that lose a fifth of the messages. Those of one millisecond arrive as one chunk. */
class StreamTransport implements Transport {
  readonly #random = new Random(1);
  readonly #addresses = new Map<number, string>();
  readonly #connections = new Map<number, StreamTransport | undefined>();
  readonly #waysBack = new Map<number, StreamTransport>();
  readonly #inbox: Uint8Array[] = [];
  #events: TransportEvents | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    readonly listeners: Map<string, StreamTransport>,
    readonly address: string,
    readonly bug?: Bug,
  ) {}

  get isUp() {
    return this.listeners.get(this.address) === this;
  }

  async start(events: TransportEvents) {
    this.#events = events;
    this.listeners.set(this.address, this);
    if (this.bug === "forgets its peers at the start") this.#addresses.clear();
  }

  addPeer(peer: number, address: string) {
    if (address === this.address || (this.bug === "keeps a peer's first address" && this.#addresses.has(peer))) return;
    this.removePeer(peer);
    this.#addresses.set(peer, address);
  }

  removePeer(peer: number) {
    this.#addresses.delete(peer);
    this.#connections.delete(peer);
  }

  send(to: number, bytes: Uint8Array, mayWait?: boolean) {
    if (!this.isUp || (mayWait && this.bug === "holds a message that may wait")) return;
    if (this.bug !== "never connects again" || !this.#connections.has(to))
      this.#connections.set(to, this.listeners.get(this.#addresses.get(to) ?? ""));
    const peer = this.#connections.get(to) ?? this.#waysBack.get(to);
    if (!peer?.isUp && this.bug === "reports a dead peer from inside send") this.#events?.unreachable(to, "closed");
    if (peer === undefined || this.#random.below(5) === 0) return;
    if (this.bug === "drops the longest message of a node" && bytes.length >= 2 ** 20) return;
    const from = Buffer.from(bytes).readUInt32LE(Header.from);
    if (this.bug !== "keeps the first way back" || !peer.#waysBack.has(from)) peer.#waysBack.set(from, this);
    peer.#inbox.push(this.#encode(bytes));
    peer.#timer ??= setTimeout(() => peer.#receive(), 1);
  }

  async stop() {
    this.listeners.delete(this.address);
    if (this.bug !== "delivers after its stop") this.#events = undefined;
  }

  #encode(bytes: Uint8Array) {
    if (this.bug === "sends the whole buffer") return new Uint8Array(bytes.buffer).slice();
    if (this.bug === "sends bytes as text") return Buffer.from(Buffer.from(bytes).toString());
    if (this.bug === "has a length of 16 bits") return bytes.slice(0, bytes.length & 0xffff);
    return this.bug === "keeps the caller's bytes" ? bytes : bytes.slice();
  }

  #receive() {
    this.#timer = undefined;
    const chunk = this.#inbox.splice(0, this.bug === "reads one message of each chunk" ? 1 : this.#inbox.length);
    const [first, ...others] = chunk.filter(({ length }) => length > 0xffff);
    const ofOtherPeer = others.find((other) => other[Header.from] !== first?.[Header.from]);
    if (this.bug === "has one buffer for all connections") first?.set(ofOtherPeer?.subarray(0, 100) ?? [], 0xffff);
    const messages = this.bug === "takes a chunk for one message" ? [Buffer.concat(chunk)] : chunk;
    for (const message of messages) this.#events?.message(message);
  }
}

const suiteWith = (bug?: Bug) =>
  transportConformance(() => {
    const listeners = new Map<string, StreamTransport>();
    let ports = 0;
    const make = (_id: number, address = `port ${++ports}`) => new StreamTransport(listeners, address, bug);
    return { cluster: 1n, make, makeAt: make, addressOf: ({ address }: StreamTransport) => address };
  });

it("passes a correct transport that loses messages", async () => {
  expect(await firstFailure(suiteWith())).toBeUndefined();
});

it.each(Object.keys(BUGS) as Bug[])("fails a transport that %s", async (bug) => {
  expect(await firstFailure(suiteWith(bug))).toContain(BUGS[bug]);
});
