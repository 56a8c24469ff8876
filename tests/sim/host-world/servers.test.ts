/** Worlds of whole servers: they are deterministic, reach what they are for, and their checks can fail. */

import { describe, expect, it, onTestFinished, vi } from "vitest";
import { CLUSTER_VERSION } from "../../../host/kv/request.js";
import { AddressBook } from "../../../host/member/address-book.js";
import type { Server } from "../../../host/server/server.js";
import {
  drawServerSwarm,
  formatHostTrace,
  type HostSettings,
  parseHostTrace,
  recordHostRun,
  replayHostTrace,
  runHostWorld,
} from "../../../sim/host-world/index.js";
import type { ServerHost } from "../../../sim/host-world/servers/host.js";
import { Observations } from "../../../sim/host-world/servers/observations.js";
import { ServerWorld } from "../../../sim/host-world/servers/server-world.js";
import { REQUEST_TIMEOUT_MS, type ServerScenario } from "../../../sim/host-world/servers/settings.js";
import { SERVER_WORLD_CAPACITY } from "../../../sim/host-world/servers/swarm.js";
import { SWARMS } from "../../../sim/host-world/swarm.js";
import { INCLUDES_LONG_TIER, longTest } from "../../support/extent.js";
import { quietWorld, settingsOf, until } from "./quiet-world.js";

const MAX_SEEDS = 40;

type Reach = [probes: string[], faults: string, servers: Partial<ServerScenario>, more?: Partial<HostSettings>];

async function expectToReach(...[probes, faults, servers, more]: Reach): Promise<void> {
  const missed = new Set(probes);
  for (let seed = 1; seed <= MAX_SEEDS && missed.size > 0; seed++) {
    const result = await runHostWorld({ ...settingsOf(faults, servers, seed), ...more });
    expect(result.detail, `seed ${seed}`).toBeNull();
    for (const probe of Object.keys(result.probes)) missed.delete(probe);
  }
  expect([...missed]).toEqual([]);
}

describe("no rule is broken in runs that reach", () => {
  it.each<Reach>([
    [["leases renewed", "leases expired", "locks acquired"], "kill,partition,clock", { lessees: 4, lockers: 2 }],
    [["witnesses added", "intruders refused", "guessers throttled"], "membership:10,kill", { users: true }],
    [["backups restored"], "disaster:5,power,lost", { deployment: "pods" }],
    [["revisions raised"], "kill,snapshot,lag", { watchers: 2 }],
    [["lost logs repaired"], "log-loss:5,snapshot,power,lost", {}],
    [["snapshots loaded beside idle watches"], "lag", { users: true }, { steps: 4000 }],
  ])("%j, with %s", expectToReach);

  longTest.each<Reach>([
    [["revisions watched", "watches overtaken by a compaction"], "power,lost,drop,pause", { watchers: 4, large: true }],
    [["snapshots loaded beside idle watches"], "lag:3,kill,drop,delay", { users: true, large: true }],
    [["connections to another cluster refused"], "misroute:3,kill", { neighbours: 1 }],
    [["empty volumes refused", "empty majorities that wait"], "empty-volume:10,kill,partition", {}],
    [["empty founders refused"], "empty-volume:10", {}, { nodes: 1 }],
    [["lists that differ"], "kill", {}, { steps: 3000 }],
    [["backups restored", "servers recovered"], "disaster:5,kill", { users: true }],
    [["servers recovered with a loss"], "disaster:5", {}, { snapshotEntries: 0 }],
    [["mix-ups refused"], "mix-up,power,lost", {}],
    [["second clusters noticed"], "edited-list", {}],
    [["pods recovered", "old pods returned after a restore"], "disaster:5,kill", { deployment: "pods" }],
    [["servers moved", "single servers moved"], "move,snapshot,membership,kill", {}],
    [["lost logs repaired"], "log-loss:5,kill,partition", { deployment: "pods", users: true }],
    [
      ["members that missed the users", "calls without a login limited", "large requests that waited for room"],
      "kill",
      { users: true },
    ],
    [
      ["pods scaled down", "bootstraps refused", "bootstraps refused for claims", "clusters founded by mistake"],
      "membership:10,kill",
      { deployment: "pods" },
    ],
    [["scale-downs reverted in time", "scale-downs reverted afterwards"], "membership:10", { deployment: "pods" }],
  ])("%j, with %s", expectToReach);
});

longTest("a member that learns late of another exchanges storage ids with it", async () => {
  expect((await runHostWorld({ ...settingsOf("membership:10,delay,slow", {}, 6), nodes: 5 })).detail).toBeNull();
});

longTest("a cluster that has grown never loses the volumes of all its founders at once", async () => {
  expect((await runHostWorld(SWARMS.servers(920000136))).detail).toBeNull();
});

longTest("a node that joins while a backup is requested does not give it to a caller without a login", async () => {
  expect((await runHostWorld(drawServerSwarm(315))).detail).toBeNull();
});

it.each<ServerScenario["deployment"]>(INCLUDES_LONG_TIER ? ["serve", "pods"] : ["pods"])(
  "a run of %s is the same when its trace is replayed",
  async (deployment) => {
    const servers = { deployment, neighbours: 1, users: true, lessees: 2, lockers: 2 };
    const { result, trace } = await recordHostRun(settingsOf("all,misroute,clock", servers));
    const again = await replayHostTrace(parseHostTrace(formatHostTrace(trace), "trace"));
    expect(result.detail).toBeNull();
    expect(again.result.digest).toBe(result.digest);
    expect(again.result.probes).toEqual(result.probes);
  },
);

it.each([
  ["nobody", () => "nowhere"],
  ["another member", (peer: number) => `node-${(peer % 3) + 1}`],
])("members return to the stored address from a suggested one at which %s listens", async (_, nameOf) => {
  const { add } = AddressBook.prototype;
  const spy = vi.spyOn(AddressBook.prototype, "add").mockImplementation(function (this: AddressBook, peer, address) {
    add.call(this, peer, address);
    this.suggest(peer, `${nameOf(peer)}:8201`);
  });
  onTestFinished(() => spy.mockRestore());
  const world = await quietWorld();
  await until(world, () => world.hosts.every(({ up }) => up?.store.isReady && up.isKnownToAll));
});

it("a leader waits for no successor when all nodes stop at once", async () => {
  const world = await quietWorld();
  await until(world, () => world.hosts.every(({ up }) => up?.store.isReady));
  const begun = world.milliseconds;
  for (const host of world.hosts) host.retire();
  await until(world, () => world.hosts.every(({ process }) => process === undefined));
  expect(world.milliseconds - begun).toBeLessThan(SERVER_WORLD_CAPACITY.electionTimeout / 2);
});

it("a request that outlasts its node is refused, and is no internal error", async () => {
  const world = await quietWorld();
  await until(world, () => world.hosts.every(({ up }) => up?.store.isReady));
  const server = world.hosts[0]?.up as Server;
  const snapshot = vi.spyOn(server.node, "snapshot");
  let status: number | undefined;
  void server.handle({ method: "POST", url: "/v1/snapshot" }).then((response) => {
    status = response.status;
  });
  await until(world, () => snapshot.mock.calls.length > 0);
  void server.node.stop();
  await until(world, () => status !== undefined);
  expect(status).toBe(503);
});

it("a write waits for the next leader if the first one steps down before it has caught up", async () => {
  const world = await quietWorld();
  await until(world, () => world.hosts.some(({ up }) => up?.node.isLeader));
  const first = world.hosts.find(({ up }) => up?.node.isLeader) as ServerHost;
  const server = first.up as Server;
  for (const { id } of world.hosts) {
    world.network.cut(first.id, id);
    world.network.cut(id, first.id);
  }
  const pass = (ms: number, end = world.milliseconds + ms) => until(world, () => world.milliseconds >= end);
  // It steps down after one election timeout, or after two if a late response has reached it.
  await pass(SERVER_WORLD_CAPACITY.electionTimeout / 2);
  expect(server.node.isLeader).toBe(true);
  let status: number | undefined;
  void server.handle({ method: "PUT", url: "/v1/kv/k", body: "v" }).then((response) => {
    status = response.status;
  });
  await pass(REQUEST_TIMEOUT_MS / 2);
  expect(server.node.isLeader).toBe(false);
  world.network.heal();
  await until(world, () => status !== undefined);
  expect(status).toBe(200);
});

it("a new cluster agrees on its version although the leader cannot reach a member's HTTP address", async () => {
  const world = await quietWorld();
  for (const { endpoint } of world.hosts) vi.spyOn(endpoint?.server as Server, "handle").mockRejectedValue(new Error());
  await until(world, () =>
    world.hosts.every(({ process }) => process?.machine?.space.clusterVersion === CLUSTER_VERSION),
  );
  await until(world, () => world.hosts.every(({ up }) => up?.store.isReady));
});

it("a new cluster that waits for a silent member sends little more than its heartbeats", async () => {
  const world = await quietWorld();
  const sent = vi.spyOn(world.network, "carry");
  const [first, second, third] = world.hosts;
  await until(world, () => world.hosts.every(({ up }) => up?.isKnownToAll));
  third?.retire();
  third?.end("kill");
  await until(world, () => [first, second].every((host) => host?.up?.store.isReady));
  const heartbeats = world.milliseconds / SERVER_WORLD_CAPACITY.heartbeat;
  expect(heartbeats, "the members have waited").toBeGreaterThan(10);
  // A round is a message to each of the two others, and one response. The election and the first entries add some.
  expect(sent.mock.calls.length).toBeLessThan(3 * heartbeats + 60);
});

describe("the observations of clients", () => {
  const put = (value: string) => ({ key: "k", value });
  it.each<[string | undefined, string, (seen: Observations) => void]>([
    ["isolation", "a value of the other cluster", (seen) => seen.sawValue("k", "B1")],
    ["watches", "two histories", (seen) => [put("A1"), put("A2")].map((change) => seen.sawRevision(2, [change]))],
    [
      "watches",
      "an acknowledged write that no watch gets",
      (seen) => [seen.sawChange(2, put("A1")), seen.sawRevision(2, [put("A2")])],
    ],
    [
      "leases",
      "an early end",
      (seen) => [seen.sawRenewal("k", 0, 2), seen.sawRevision(2, [{ key: "k", value: null }])],
    ],
    [
      "leases",
      "a renewal after the end",
      (seen) => [seen.sawRenewal("k", -5000, 2), seen.sawLeaseEnd("k"), seen.sawRenewal("k", 0, 2)],
    ],
    [undefined, "an end in time", (seen) => [seen.sawRenewal("k", -2000, 2), seen.sawLeaseEnd("k")]],
    ["locks", "two holders", (seen) => ["a", "b"].map((holder) => seen.acquired(holder, { until: 1000 }))],
    [
      undefined,
      "a holder whose lease may have ended",
      (seen) => [seen.acquired("a", { until: 0 }), seen.acquired("b", { until: 1000 })],
    ],
  ])("break %s with %s", (rule, _, observe) => {
    const world = new ServerWorld(drawServerSwarm(1));
    observe(new Observations(world, "A"));
    expect(world.violation?.rule).toBe(rule);
  });
});
