/** AEAD for datagrams: accepted and rejected ones. The vectors are for other implementations too. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { clusterKey, type KeySource } from "../../../../host/transport/udp/aead/keys.js";
import { REPLAY_WINDOW, ReplayWindow } from "../../../../host/transport/udp/aead/replay-window.js";
import { Sealer } from "../../../../host/transport/udp/aead/sealer.js";
import { Random } from "../../../core/random.js";
import { bytesOf } from "../peers.js";

const CLUSTER = 42n;
const KEY = clusterKey(new Uint8Array(32).fill(7));
const NEW_KEY = clusterKey(new Uint8Array(32).fill(8));
const HASTE_MS = 100;

/** Two nodes, and all that was ever sent between them. */
class Pair {
  now = 0;
  readonly sent: Uint8Array[] = [];
  readonly heard: string[] = [];
  readonly ends: Sealer[];

  constructor(readonly keys: readonly { current: KeySource["current"] }[] = [{ current: [KEY] }, { current: [KEY] }]) {
    this.ends = [this.start(0), this.start(1)];
  }

  start(at: number): Sealer {
    return new Sealer({ id: at + 1, cluster: CLUSTER, keys: this.keys[at] ?? { current: [KEY] }, now: () => this.now });
  }

  /** Sends a text, and lets all go to and fro that comes of it. */
  send(from: number, text: string): void {
    this.deliver(1 - from, this.ends[from]?.seal(2 - from, bytesOf(text)));
  }

  deliver(to: number, datagram: Uint8Array | undefined): void {
    if (datagram === undefined) return;
    this.sent.push(datagram);
    const opened = this.ends[to]?.open(datagram);
    if (opened?.kind === "message") this.heard.push(`${opened.from}: ${new TextDecoder().decode(opened.message)}`);
    if (opened?.kind === "unknown") this.deliver(1 - to, this.ends[to]?.requestSession(2 - to));
    if (opened?.kind === "message" || opened?.kind === "handshake") this.deliver(1 - to, opened.reply);
  }
}

test("messages go both ways, the first too", () => {
  const pair = new Pair();
  pair.send(0, "there");
  pair.send(1, "back");
  pair.send(0, "again");
  expect(pair.heard).toEqual(["1: there", "2: back", "1: again"]);
  expect(pair.sent).toHaveLength(5);
  expect(pair.sent.some((datagram) => Buffer.from(datagram).includes("there"))).toBe(false);
});

test("a node that has started anew is found again, and takes nothing that was sent to it before", () => {
  const pair = new Pair();
  for (const text of ["one", "two"]) pair.send(0, text);
  const before = [...pair.sent];
  pair.ends[1] = pair.start(1);
  pair.now += HASTE_MS;
  pair.send(0, "lost");
  pair.send(0, "three");
  expect(pair.heard).toEqual(["1: one", "1: two", "1: three"]);
  for (const datagram of before) expect(pair.ends[1]?.open(datagram).kind).not.toBe("message");
});

test("two nodes that ask each other at the same moment agree", () => {
  const pair = new Pair();
  const under = [0, 1].map((from) => ({ to: 1 - from, datagram: pair.ends[from]?.seal(2 - from, bytesOf("both")) }));
  // Each datagram arrives after all that were sent before it, in either direction.
  for (let arrived = 0; under.length > 0; arrived++) {
    if (arrived === 20) expect.fail("they ask each other for ever");
    const { datagram = new Uint8Array(), to = 0 } = under.shift() ?? {};
    const opened = pair.ends[to]?.open(datagram);
    if (opened?.kind === "message") pair.heard.push(`${opened.from}: ${new TextDecoder().decode(opened.message)}`);
    const response =
      opened?.kind === "unknown"
        ? pair.ends[to]?.requestSession(2 - to)
        : opened?.kind === "refused"
          ? undefined
          : opened?.reply;
    if (response !== undefined) under.push({ to: 1 - to, datagram: response });
  }
  expect(pair.heard.sort()).toEqual(["1: both", "2: both"]);
});

test("a response that takes longer than the next question counts", () => {
  const pair = new Pair();
  const [one, two] = pair.ends;
  const question = one?.seal(2, bytesOf("slow")) ?? new Uint8Array();
  pair.now += HASTE_MS;
  expect(one?.requestSession(2)).toEqual(question);
  const response = two?.open(question);
  pair.deliver(0, response?.kind === "handshake" ? response.reply : undefined);
  expect(pair.heard).toEqual(["1: slow"]);
});

test("of 100,000 forged, changed, cut, repeated and outdated datagrams none gets through", () => {
  const pair = new Pair();
  for (const text of ["one", "two", "three"]) for (const from of [0, 1]) pair.send(from, text);
  const outdated = new Pair();
  outdated.send(0, "another life");
  const known = [...pair.sent, ...outdated.sent];
  const random = new Random(7);
  const kinds = new Set<string>();
  for (let i = 0; i < 100_000; i++) {
    const datagram = known[random.below(known.length)]?.slice() ?? new Uint8Array();
    const way = i % 4;
    const at = random.below(datagram.length);
    if (way === 1) datagram[at] = (datagram[at] ?? 0) ^ (1 << random.below(8));
    if (way === 3) for (let j = at; j < datagram.length; j++) datagram[j] = random.below(256);
    const opened = pair.ends[random.below(2)]?.open(way === 2 ? datagram.subarray(0, at) : datagram);
    kinds.add(opened?.kind ?? "");
    if (opened?.kind === "message") expect.fail(`datagram ${i} got through`);
  }
  expect([...kinds].sort()).toEqual(["handshake", "refused", "unknown"]);
  pair.now += HASTE_MS;
  pair.send(0, "four");
  pair.send(0, "five");
  expect(pair.heard).toContain("1: five");
});

test("a new key replaces the old one without a pause", () => {
  const keys = [{ current: [KEY] }, { current: [KEY] }];
  const pair = new Pair(keys);
  pair.send(0, "old");
  for (const current of [[KEY, NEW_KEY], [NEW_KEY, KEY], [NEW_KEY]]) {
    for (const at of [0, 1]) {
      const changed = keys[at];
      if (changed !== undefined) changed.current = current;
      pair.now += 2 * HASTE_MS;
      // What a message lacks that it finds a session at once, the next one has.
      for (const from of [0, 1]) for (const text of ["lost perhaps", "heard"]) pair.send(from, text);
      expect(pair.heard.slice(-1)).toEqual(["2: heard"]);
    }
  }
});

test("a node with another key, or of another cluster, is not heard", () => {
  const foreign = new Pair([{ current: [NEW_KEY] }, { current: [KEY] }]);
  foreign.send(0, "hello");
  expect(foreign.heard).toEqual([]);
  const question = new Sealer({ id: 1, cluster: 43n, keys: { current: [KEY] }, now: () => 0 }).requestSession(2);
  expect(foreign.ends[1]?.open(question ?? new Uint8Array())).toMatchObject({
    kind: "refused",
    reason: "it is forged, or damaged",
  });
});

test("each number counts once, however late", () => {
  const window = new ReplayWindow();
  const random = new Random(3);
  const seen = new Set<number>();
  let newest = 0;
  for (let i = 0; i < 2000; i++) {
    const number = Math.max(1, newest + random.below(REPLAY_WINDOW + 40) - REPLAY_WINDOW);
    const isNew = window.mayBeNew(number);
    expect(isNew).toBe(!seen.has(number) && number + REPLAY_WINDOW > newest);
    if (!isNew) continue;
    window.note(number);
    seen.add(number);
    newest = Math.max(newest, number);
  }
});

test("the vectors hold", () => {
  const { cluster, datagrams, key, messages, randoms } = JSON.parse(
    readFileSync(new URL("./sealed-datagrams.json", import.meta.url), "utf8"),
  );
  const keys = { current: [clusterKey(Buffer.from(key, "hex"))] };
  const [one, two] = [1, 2].map(
    (id) =>
      new Sealer({
        id,
        cluster: BigInt(cluster),
        keys,
        now: () => 0,
        random: () => Buffer.from(randoms[id - 1], "hex"),
      }),
  );
  const [first = "", second = ""] = messages as string[];
  const asked = one?.seal(2, bytesOf(first)) ?? new Uint8Array();
  const agreed = two?.open(asked);
  const sent = agreed?.kind === "handshake" ? one?.open(agreed.reply ?? new Uint8Array()) : undefined;
  const reply = sent?.kind === "handshake" ? sent.reply : undefined;
  two?.open(reply ?? new Uint8Array());
  const back = two?.seal(1, bytesOf(second));
  const made = [asked, agreed?.kind === "handshake" ? agreed.reply : undefined, reply, back];
  expect(made.map((bytes) => Buffer.from(bytes ?? []).toString("hex"))).toEqual(datagrams);
});
