/** The search for a peer that has moved, with real handshakes on a virtual clock. */

import { expect, test } from "vitest";
import { clusterKey } from "../../../../host/transport/udp/aead/keys.js";
import { Sealer } from "../../../../host/transport/udp/aead/sealer.js";
import { type Endpoint, Routes } from "../../../../host/transport/udp/routes.js";

const endpoint = (port: number): Endpoint => ({ ip: "127.0.0.1", port });
const [OLD, NEW, STRANGER] = [endpoint(1), endpoint(2), endpoint(3)];

/** Node 1, which knows node 2 at OLD. */
function setUp() {
  const clock = { ms: 0 };
  const now = () => clock.ms;
  const sealer = (id: number) =>
    new Sealer({ id, cluster: 1n, keys: { current: [clusterKey(new Uint8Array(32).fill(7))] }, now });
  const [own, peer] = [sealer(1), sealer(2)];
  const challenges: (Endpoint | "broadcast")[] = [];
  const routes = new Routes({ now, challenge: (_, at) => challenges.push(at), onMoved: () => undefined });
  routes.add(2);
  const receive = (datagram: Uint8Array | undefined, source: Endpoint) => {
    const opened = own.open(datagram ?? new Uint8Array());
    if (!("from" in opened) || opened.from === undefined) return;
    routes.heard(opened.from, source, routes.found(2) ?? OLD, "isAgreement" in opened && opened.isAgreement === true);
    if (opened.reply !== undefined) peer.open(opened.reply);
  };
  const agreement = () => {
    const opened = peer.open(own.challenge(2));
    return "reply" in opened ? opened.reply : undefined;
  };
  return { agreement, challenges, clock, peer, receive, routes };
}

test("a silent peer is searched for every two seconds, and its agreement moves it", () => {
  const { agreement, challenges, clock, receive, routes } = setUp();
  for (; clock.ms < 5000; clock.ms += 100) routes.sent(2);
  expect(challenges).toEqual(["broadcast", "broadcast"]);
  receive(agreement(), NEW);
  expect(routes.found(2)).toEqual(NEW);
});

test("a replayed datagram moves no peer, even if the original never arrived", () => {
  const { agreement, challenges, clock, peer, receive, routes } = setUp();
  const delivered = agreement();
  receive(delivered, OLD);
  const lost = [peer.seal(1, Uint8Array.of(7)), peer.challenge(1), agreement()];
  clock.ms += 1000;
  for (const datagram of [delivered, ...lost]) receive(datagram, STRANGER);
  expect(routes.found(2)).toBeUndefined();
  expect(challenges).toEqual([STRANGER]);
});
