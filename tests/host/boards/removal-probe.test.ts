/** Which responses of a board show that a member was removed. */

import { expect, test } from "vitest";
import { RemovalProbe, type RemovalProbeOptions } from "../../../host/boards/removal-probe.js";
import { StatusCode } from "../../../host/core/abi.js";

const PEER = 1;
const leads = { leader: PEER, term: 5, status: StatusCode.BAD_CONFIGURATION };
const listsIt = { ...leads, leader: 2 };
const refersIt = { ...listsIt, status: StatusCode.NOT_LEADER };
const times = <Item>(count: number, item: Item) => Array<Item>(count).fill(item);

test.each([
  ["a leader that sends no heartbeats", times(4, leads), true],
  ["a follower that does not list it", times(4, refersIt), true],
  ["a short gap in the heartbeats", times(3, leads), false],
  ["a follower that lists it", times(9, listsIt), false],
  ["a follower without a leader", times(9, { ...refersIt, leader: 0 }), false],
  ["a leader of an earlier term", times(9, { ...leads, term: 4 }), false],
  ["a leader that is elected again", [...times(3, leads), { ...leads, term: 6 }], false],
  ["a network that comes and goes", [...times(3, leads), undefined, ...times(3, leads)], false],
])("%s", async (_, responses, isRemoved) => {
  let second = 0;
  const probe = new RemovalProbe({
    node: { status: { running: true, lastIndex: 9, leader: 0, term: 5 }, configuration: () => ({ index: 7 }) },
    rpc: { request: async () => ({ kind: responses[second] ? "responded" : "silent", response: responses[second] }) },
    electionTimeout: 1000,
    now: () => 1000 * second,
  } as unknown as RemovalProbeOptions);
  const listings = [];
  for (; second < responses.length; second++) listings.push(await probe.listingAt(PEER));
  expect(listings.filter(Boolean)).toEqual(isRemoved ? [{ member: false, index: 7 }] : []);
});
