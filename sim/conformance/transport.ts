/**
 * Tests for implementations of the transport trait (host/traits/transport.ts), for any test runner:
 *
 *   for (const { name, run } of transportConformance(makeMine)) test(name, run);
 *
 * A transport may lose messages, so a test sends until one arrives.
 */

import { deepEqual, equal, ok } from "node:assert/strict";
import type { NodeId, Transport, TransportEvents } from "../../host/traits/transport.js";
import { encodeAppend } from "../base/messages.js";
import type { ConformanceCase } from "./case.js";

/** The fixture of a transport test: it connects the transports. */
export interface TransportFixture {
  /** The cluster named in the messages' headers. */
  readonly cluster: bigint;
  /** A transport for the node with this id, not started yet. */
  make(id: NodeId): Transport;
  /** The address of a transport that has started. */
  addressOf(transport: Transport, id: NodeId): string;
  /** Called at the end of the test, when all transports have stopped. */
  cleanUp?(): void | Promise<void>;
}

/** @deprecated Use {@link TransportFixture}. */
export type TransportPlace = TransportFixture;

/** ms in which a message must arrive if it is sent again and again. */
const TIMEOUT_MS = 10_000;
/** ms from one attempt to the next. */
const PAUSE = 5;
/** ms after which a message that must not arrive would have arrived. */
const SILENCE = 100;

/** A node that records what arrives. */
class Station implements TransportEvents {
  readonly messages: string[] = [];
  /** True while `send` runs: the transport must not report anything then. */
  isSending = false;
  reportedWhileSending = false;

  constructor(
    readonly id: NodeId,
    readonly transport: Transport,
  ) {}

  message(bytes: Uint8Array): void {
    this.#reported();
    this.messages.push(textOf(bytes));
  }

  unreachable(): void {
    this.#reported();
  }

  #reported(): void {
    this.reportedWhileSending ||= this.isSending;
  }
}

/** The transports of one test. */
class Network {
  readonly stations: Station[] = [];

  constructor(readonly fixture: TransportFixture) {}

  make(id: NodeId): Station {
    const station = new Station(id, this.fixture.make(id));
    this.stations.push(station);
    return station;
  }

  /** Starts nodes 1 and 2. Each knows the other's address, unless told otherwise. */
  async pair({ isKnown = true } = {}): Promise<readonly [Station, Station]> {
    const [one, two] = [this.make(1), this.make(2)];
    await one.transport.start(one);
    await two.transport.start(two);
    this.introduce(two, one);
    if (isKnown) this.introduce(one, two);
    return [one, two];
  }

  /** Tells a node the address of another one. */
  introduce(who: Station, to: Station): void {
    to.transport.addPeer(who.id, this.fixture.addressOf(who.transport, who.id));
  }

  send(from: Station, to: NodeId, text: string): void {
    from.isSending = true;
    from.transport.send(to, this.encode(from.id, to, text));
    from.isSending = false;
  }

  /** Sends until the message has arrived. */
  async deliver(from: Station, to: Station, text: string): Promise<void> {
    for (let waited = 0; !to.messages.includes(text); waited += PAUSE) {
      ok(waited < TIMEOUT_MS, `node ${to.id} never gets the message "${text}" of node ${from.id}`);
      this.send(from, to.id, text);
      await sleep(PAUSE);
    }
  }

  /** A message as the core writes it, with a text inside. */
  encode(from: NodeId, to: NodeId, text: string): Uint8Array {
    return encodeAppend(
      { from, to, term: 1, cluster: this.fixture.cluster },
      { entries: [{ term: 1, payload: text }] },
    );
  }
}

const CASES: Readonly<Record<string, (network: Network) => Promise<void>>> = {
  "carries whole messages both ways": async (network) => {
    const [one, two] = await network.pair();
    const long = "x".repeat(900);
    await network.deliver(one, two, long);
    await network.deliver(two, one, "short");
    deepEqual([...new Set(two.messages)], [long]);
    deepEqual([...new Set(one.messages)], ["short"]);
  },

  "takes a message as it is at the call, whatever becomes of its bytes": async (network) => {
    const [one, two] = await network.pair();
    await network.deliver(one, two, "first");
    for (let waited = 0; !two.messages.includes("second") && waited < TIMEOUT_MS; waited += PAUSE) {
      const bytes = network.encode(one.id, two.id, "second");
      one.transport.send(two.id, bytes);
      bytes.fill(255);
      await sleep(PAUSE);
    }
    ok(two.messages.includes("second"), "the bytes were read after the call");
  },

  "reports nothing while it sends": async (network) => {
    const [one, two] = await network.pair();
    await network.deliver(one, two, "to two");
    await network.deliver(two, one, "to one");
    equal(one.reportedWhileSending || two.reportedWhileSending, false);
  },

  "answers a node that was never added, once a message of its has come": async (network) => {
    const [one, two] = await network.pair({ isKnown: false });
    await network.deliver(one, two, "question");
    await network.deliver(two, one, "answer");
  },

  "ignores unknown nodes, itself, and addresses that it cannot use": async (network) => {
    const [one, two] = await network.pair();
    one.transport.addPeer(1, network.fixture.addressOf(one.transport, 1));
    one.transport.addPeer(7, "");
    one.transport.addPeer(8, "no address at all");
    for (const id of [1, 7, 8, 9]) network.send(one, id, "lost");
    await network.deliver(one, two, "found");
    deepEqual(one.messages, []);
  },

  "sends nothing before it has started nor after it has stopped, and never throws": async (network) => {
    const [one, two] = await network.pair();
    const three = network.make(3);
    network.introduce(two, three);
    network.send(three, 2, "too early");
    await network.deliver(one, two, "in time");
    await one.transport.stop();
    network.send(one, 2, "too late");
    await sleep(SILENCE);
    deepEqual([...new Set(two.messages)], ["in time"]);
  },

  "reports nothing after it has stopped": async (network) => {
    const [one, two] = await network.pair();
    await network.deliver(one, two, "before");
    await two.transport.stop();
    const { length } = two.messages;
    network.send(one, 2, "after");
    await sleep(SILENCE);
    equal(two.messages.length, length);
  },
};

/**
 * The tests of a transport.
 * @param makeFixture makes a new fixture for each test
 * @example
 * const makeFixture = () => {
 *   const network = new MemoryNetwork();
 *   return { cluster: 1n, make: (id: number) => new MemoryTransport(network, id), addressOf: () => "" };
 * };
 * for (const { name, run } of transportConformance(makeFixture)) test(name, run);
 */
export function transportConformance(makeFixture: () => TransportFixture): readonly ConformanceCase[] {
  return Object.entries(CASES).map(([name, test]) => ({
    name,
    run: async () => {
      const fixture = makeFixture();
      const network = new Network(fixture);
      try {
        await test(network);
      } finally {
        for (const { transport } of network.stations) await transport.stop();
        await fixture.cleanUp?.();
      }
    },
  }));
}

/** The text in a message that `Network.encode` made. */
function textOf(message: Uint8Array): string {
  const text = new TextDecoder().decode(message);
  return /[ -~]+(?=\0*$)/.exec(text)?.[0] ?? "";
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
