/** What a member may do in each standing, on the virtual clock. The world of replicas checks the same table under faults. */

import { expect, it, vi } from "vitest";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { SUCCESSOR_HOLD_MS } from "../../../host/replica/cluster/hand-over.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { type Reasons, type StandingName, standingOf } from "../../../host/replica/standing.js";
import { STALL_MS } from "../../../host/replica/state/stall-monitor.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { never, shop } from "./faulty-code/shop.js";
import { ledgers } from "./machines.js";
import { VirtualCluster } from "./virtual-cluster.js";

const operationsOf = (replica: unknown) => (replica as RunningReplica).operations;
const standings = (replicas: readonly unknown[]) => replicas.map((each) => operationsOf(each).standing.name);
const wait = (ms: number) => new Promise((done) => setTimeout(done, ms));

/** Gives a member a standing without its cause. */
function impose(replica: unknown, name: StandingName): void {
  const standing = standingOf({ [name]: "the test says so" } as Reasons, false);
  vi.spyOn(operationsOf(replica)["guards"], "standing").mockReturnValue(standing);
}

it.each<[StandingName, boolean, boolean, StandingName | "nobody", string]>([
  ["wrong", false, false, "stalled", "never"],
  ["copying", false, false, "stalled", "never"],
  ["stalled", false, true, "sound", "later"],
  ["starting", false, true, "nobody", "sent"],
  ["misfit", false, true, "nobody", "sent"],
  ["behind", false, true, "sound", "sent"],
  ["sound", true, true, "nobody", "sent"],
])("a leader that is %s: ready %s, appends %s, hands over to %s, its state: %s", async (name, ...expected) => {
  const cluster = new VirtualCluster(3);
  const [leader, peer, other] = await cluster.startAll(shop(ledgers()));
  await cluster.settle(leader.commands.add("first"));
  for (const each of [peer, other]) impose(each, "wrong");
  await cluster.sleep(500);
  impose(leader, name);
  const { isReady } = leader;
  const { lastIndex, term } = leader.node.status;
  leader.commands.add("second").catch(() => undefined);
  const request = encodeData({ transfer: 1, piece: 0, index: 0 });
  const state = decodeData(await cluster.settle(peer.node.requests.request(leader.id, RequestKind.STATE, request)));
  await cluster.sleep(500);
  const appends = leader.node.status.lastIndex > lastIndex;
  let successor = "nobody";
  for (const offer of ["copying", "stalled", "behind", "sound"] as const) {
    impose(other, offer);
    await cluster.sleep(1500);
    if (successor === "nobody" && leader.node.term > term) successor = offer;
  }
  expect([isReady, appends, successor, typeof state === "string" ? state : "sent"]).toEqual(expected);
});

it.each([1, 2])("a leader prefers a sound successor (follower %s)", async (at) => {
  const cluster = new VirtualCluster(3);
  const replicas = await cluster.startAll(shop(ledgers()));
  impose(replicas[3 - at], "behind");
  await cluster.sleep(500);
  const { term } = replicas[0].node;
  impose(replicas[0], "wrong");
  await cluster.sleep(1000);
  expect([replicas[at]?.isLeader, replicas[0].node.term]).toEqual([true, term + 1]);
});

it("a leader with a stalled query hands over, and timers go on", async () => {
  const cluster = new VirtualCluster(3);
  const due = { add: ({ file }: { file: { lines: string[] } }) => (file.lines.at(-1) === "set" ? 0 : undefined) };
  const replicas = await cluster.startAll(shop(ledgers(), never, { due }));
  replicas[0].queries.hang().catch(() => undefined);
  await cluster.sleep(STALL_MS + 2000);
  expect([replicas[0].isLeader, ...standings(replicas)]).toEqual([false, "stalled", "sound", "sound"]);
  await cluster.settle(replicas[1].commands.add("set", { key: "k" }));
  await cluster.sleep(1000);
  expect(await cluster.settle(replicas[2].queries.lines())).toHaveLength(2);
});

it("work that hangs on each leader leaves a member that serves", async () => {
  const cluster = new VirtualCluster(3);
  const replicas = await cluster.startAll(shop(ledgers()), () => ({ stallTimeout: 1000 }));
  for (const each of replicas) void each.whileLeader(() => each.queries.hang().catch(() => undefined));
  await cluster.sleep(8000);
  const served = replicas.filter(({ isReady }) => isReady).map(({ commands }) => commands.add("served"));
  expect(await cluster.settle(Promise.all(served))).toEqual(["served"]);
});

it.each<[StandingName, boolean]>([
  ["stalled", true],
  ["behind", true],
  ["wrong", false],
])("beside a stalled member, a %s leader keeps the lead: %s", async (name, keeps) => {
  const cluster = new VirtualCluster(3);
  const [leader, stalled] = await cluster.startAll(shop(ledgers()));
  impose(stalled, "stalled");
  await cluster.sleep(500);
  impose(leader, name);
  await cluster.sleep(2000);
  // The first polls that fail do not end the hold, but a member that stays away does.
  cluster.isolated.add(stalled.id);
  await cluster.sleep(700);
  expect(leader.isLeader).toBe(keeps);
  await cluster.sleep(2000);
  expect(leader.isLeader).toBe(false);
});

it.each<[StandingName, boolean]>([
  ["stalled", true],
  ["behind", true],
  ["copying", false],
])("the successor of a %s leader keeps the lead for ten minutes: %s", async (name, keeps) => {
  const cluster = new VirtualCluster(3);
  let skipped = 0;
  vi.spyOn(cluster.runtime, "now").mockImplementation(() => performance.now() + skipped);
  const replicas = await cluster.startAll(shop(ledgers()));
  impose(replicas[0], name);
  await cluster.sleep(1000);
  const successor = cluster.member(replicas[0].leader);
  impose(replicas[0], "sound");
  impose(successor, "behind");
  skipped = SUCCESSOR_HOLD_MS - 5000;
  await cluster.sleep(3000);
  expect(successor.isLeader).toBe(keeps);
  await cluster.sleep(3000);
  expect(successor.isLeader).toBe(false);
});

it.each([
  ["its predecessor was stalled", 0, "sound"],
  ["a follower is stalled", 1, "stalled"],
] as const)("a leader whose command is stalled hands over although %s", async (_, at, later) => {
  const cluster = new VirtualCluster(3);
  let hanging = 0;
  const machine = shop(ledgers(), (id) => id === hanging && never());
  const replicas = await cluster.startAll(machine, () => ({ stallTimeout: 1000 }));
  impose(replicas[at], "stalled");
  await cluster.sleep(1500);
  impose(replicas[at], later);
  hanging = replicas[at].leader;
  await cluster.settle(replicas[at].commands.add("slow"));
  await cluster.sleep(3000);
  expect(cluster.member(hanging).isLeader).toBe(false);
  expect(await cluster.settle(replicas[at].commands.add("served"))).toBe("served");
});

it("no command enters the log behind one that hangs everywhere", async () => {
  const cluster = new VirtualCluster(3);
  const replicas = await cluster.startAll(shop(ledgers()), () => ({ stallTimeout: 2000 }));
  await cluster.settle(Promise.all(replicas.map(({ commands }) => commands.add("first"))));
  replicas[0].commands.add("slow").catch(() => undefined);
  await cluster.sleep(3000);
  expect(cluster.notices.join()).toContain("has not finished after 2 s");
  const { lastIndex } = replicas[0].node.status;
  for (const { commands } of replicas) commands.add("later").catch(() => undefined);
  await cluster.sleep(3000);
  expect(replicas.map(({ node }) => node.status.lastIndex)).toEqual([lastIndex, lastIndex, lastIndex]);
});

it("a slow leader is behind, hands over, and is ready again once it has caught up", async () => {
  const cluster = new VirtualCluster(3);
  let slow = 0;
  const replicas = await cluster.startAll(shop(ledgers(), (id) => id === slow && wait(100)));
  slow = replicas[0].id;
  await cluster.settle(Promise.all(Array.from({ length: 150 }, () => replicas[1].commands.add("slow"))));
  const seen: string[] = [];
  for (let ms = 0; ms < 20_000; ms += 100) {
    await cluster.sleep(100);
    const { appliedIndex, standing } = operationsOf(replicas[0]);
    if (standing.name !== seen.at(-1)) seen.push(standing.name);
    if (standing.name === "behind") expect([replicas[0].isReady, appliedIndex > 0]).toEqual([false, true]);
    if (ms === 7000) expect(replicas[0].node.status.commit - appliedIndex).toBeGreaterThan(50);
  }
  expect([replicas[0].isLeader, ...seen]).toEqual([false, "sound", "behind", "sound"]);
  expect(operationsOf(replicas[0]).noticeCounts.get("member-behind")).toBe(1);
});

it("overload leaves a majority ready", async () => {
  const cluster = new VirtualCluster(3);
  const replicas = await cluster.startAll(shop(ledgers(), (id) => wait(50 * id)));
  for (let calls = 0; calls < 2000; calls++) replicas[0].commands.add("slow").catch(() => undefined);
  await cluster.sleep(20_000);
  expect(standings(cluster.ids.map((id) => cluster.member(id)))).toEqual(["sound", "sound", "behind"]);
  expect(replicas.filter(({ isReady }) => isReady)).toHaveLength(2);
});

it("the pause of a snapshot does not make a member behind", async () => {
  const cluster = new VirtualCluster(3);
  async function* snapshot() {
    await wait(8000);
    yield Buffer.from("{}");
  }
  const [leader, follower] = await cluster.startAll(shop(ledgers(), never, { snapshot }));
  const saving = follower.node.snapshot();
  await cluster.sleep(100);
  await cluster.settle(leader.commands.add("meanwhile"));
  await cluster.sleep(7000);
  expect(operationsOf(follower).appliedIndex).toBeLessThan(operationsOf(leader).appliedIndex);
  await cluster.settle(saving);
  expect(operationsOf(follower).noticeCounts.has("member-behind")).toBe(false);
});

it("the standing of a member that is behind does not flicker", async () => {
  const cluster = new VirtualCluster(3);
  let slow = 0;
  const [leader, follower] = await cluster.startAll(shop(ledgers(), (id) => id === slow && wait(6000)));
  slow = follower.id;
  // The lag is 6 s when the first command ends, and falls to the 3 s of the second one.
  await cluster.settle(leader.commands.add("slow"));
  await cluster.sleep(3000);
  await cluster.settle(leader.commands.add("slow"));
  await cluster.sleep(3600);
  expect(standings([follower])).toEqual(["behind"]);
  await cluster.sleep(6000);
  expect(standings([follower])).toEqual(["sound"]);
});
