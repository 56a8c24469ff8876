/** Commands that a snapshot overtakes. Their member never applies their entries, so only the snapshot tells of them. */

import { expect, it } from "vitest";
import { encodeData } from "../../../../host/machine/codec.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";
import { journal } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

/** The number of replicas' sessions that a cluster keeps. */
const MAX_SESSIONS = 64;
const CAPACITY = { windowEntries: 128 };
const UNKNOWN = "OutcomeUnknownError";

it.each([
  { session: "kept", reaches: true, outcomes: [2, 3, 4], lines: "first a b next" },
  { session: "kept", reaches: false, outcomes: [2, 3, 4], lines: "first a b next" },
  { session: "evicted", reaches: true, outcomes: [UNKNOWN, UNKNOWN, 4], lines: "first a b next" },
  { session: "evicted", reaches: false, outcomes: [UNKNOWN, UNKNOWN, 2], lines: "first next" },
  { session: "opening", reaches: true, outcomes: [2, 3, 4], lines: "first a b next" },
])("none runs twice if the session is $session (the batch reaches the leader: $reaches)", async (row) => {
  const cluster = new VirtualCluster(3);
  const [leader, member] = await cluster.startAll(journal, () => ({ capacity: CAPACITY }));
  const { node } = leader as unknown as RunningReplica;
  const add = (line: string) =>
    member.commands.add(line, { timeout: Number.POSITIVE_INFINITY }).catch(({ name }: Error) => name);
  await cluster.settle((row.session === "opening" ? leader : member).commands.add("first"));
  await cluster.sleep(100);

  // The member hears nothing more, so its batch stays in flight.
  cluster.drops = (from, to) => to === member.id || (from === member.id && !row.reaches);
  const calls = [add("a"), add("b")];
  await cluster.sleep(10);
  const sessions = row.session === "evicted" ? MAX_SESSIONS : 1;
  for (let count = 0; count < sessions; count++) node.append(encodeEntry(EntryKind.REGISTER, encodeData("")));
  cluster.drops = (from, to) => from === member.id || to === member.id;
  await cluster.settle(Promise.all(Array.from({ length: CAPACITY.windowEntries }, () => leader.commands.echo(0))));
  // A leader keeps its log for a follower that it has heard from within 30 election timeouts.
  await cluster.sleep(6500);
  await cluster.settle(node.snapshot());
  let changes = 0;
  member.on("change", ({ command }) => (changes += Number(command === undefined)));
  cluster.drops = () => false;

  const outcomes = [...(await cluster.settle(Promise.all(calls))), await cluster.settle(add("next"))];
  const lines = (await cluster.settle(member.queries.lines())).join(" ");
  expect({ ...row, outcomes, lines }).toEqual(row);
  expect(changes, "the snapshots that the member has loaded").toBe(1);
});
