import { expect, it, onTestFinished } from "vitest";
import { encodeData } from "../../../host/machine/codec.js";
import { Roster } from "../../../host/member/roster.js";
import { PeerRequests, RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { VirtualClock } from "../../support/clocks.js";

it.each([
  [500, false],
  [1100, true],
])("a peer that responds after %i ms is taken for a board: %s", async (roundTrip, isMute) => {
  const clock = new VirtualClock(5);
  onTestFinished(() => clock.close());
  const runtime = { ...clock.runtime, random: () => 0 };
  const send = (to: number, bytes: Uint8Array) => void setTimeout(() => ends[to - 1]?.receive(bytes), roundTrip / 2);
  const ends: PeerRequests[] = [1, 2].map(
    (id) => new PeerRequests({ cluster: 7n, group: 0, id, transport: { send }, runtime }),
  );
  // This response confirms nothing, so the member is admitted only if the peer counts as mute.
  ends[1]?.handle(RequestKind.DESCRIBE, () => encodeData({ storages: {} }));
  const { signal } = new AbortController();
  const record = { facts: { storages: {} } };
  const context = { id: 1, node: { requests: ends[0] }, transport: {}, record, runtime, electionTimeout: 1000, signal };
  const options = { joins: false, hasIdentity: () => false, mayBeMute: () => true };
  let admissions = 0;
  const admission = { isFounding: () => true, admit: () => void admissions++, refuse() {} };
  await clock.settle(new Roster(context as never, options, admission).round([2]));
  expect(admissions > 0).toBe(isMute);
});
