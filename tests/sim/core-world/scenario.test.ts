/** What `Scenario` does with a user's mistakes, and what it draws. The contract's tests cover its other steps. */

import { expect, it } from "vitest";
import { MemberRole, MessageKind } from "../../../host/core/abi.js";
import type { DiagramPart } from "../../../sim/core-world/drawing.js";
import { Scenario } from "../../../sim/core-world/scenario.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { FalsifiedCore, withoutBarrier } from "./falsified-core.js";

function led(options: object = {}): Scenario {
  const cluster = new Scenario(new V8Core(), { nodes: 3, ...options });
  cluster.elect(1);
  return cluster;
}

it.each<[string, (cluster: Scenario) => unknown]>([
  ["a scenario needs a core", () => Reflect.construct(Scenario, [{ nodes: 3 }])],
  ["the number of nodes is", () => new Scenario(new V8Core(), { nodes: 0 })],
  ["from 1 to 3", (cluster) => cluster.isolate(0)],
  ["from 1 to 3", (cluster) => cluster.isolate([1, 2] as never)],
  ["from 1 to 3", (cluster) => cluster.drop(1, 4)],
  ["give a string", (cluster) => cluster.propose(1, { add: 1 } as never)],
  ["FailingEffect.APPEND", (cluster) => cluster.fail(1, "disk" as never)],
  ["node 1 is running: crash it first", (cluster) => cluster.restart(1)],
  ["node 2 has no heartbeat timer running: it is FOLLOWER", (cluster) => cluster.heartbeat(2)],
  ["no link to itself", (cluster) => cluster.holdLink(2, 2)],
  ["leads to the given logs", () => led({ nodes: [{ terms: [1, 2] }, { terms: [2, 2] }] })],
  ["node 2 has term 2 and a log with the terms 2, 1: give", () => led({ nodes: [{}, { terms: [2, 1] }] })],
  ["node 1 has term 1 and a log with the terms 2: give", () => led({ nodes: [{ term: 1, log: [{ term: 2 }] }] })],
  ["a log with the terms 0, 1: give", () => led({ nodes: [{ terms: [0, 1] }] })],
  ["start the nodes with { term: 1 }", () => led({ nodes: [{}, {}, { terms: [1] }] })],
])("refuses a mistake with %j", (message, step) => {
  expect(() => step(new Scenario(new V8Core(), { nodes: 3 }))).toThrow(message);
});

it("elects a successor among many nodes, under a longer election timeout", () => {
  const cluster = new Scenario(new V8Core(), { nodes: 11, capacity: { electionTimeout: 5000 } });
  cluster.elect(1);
  cluster.crash(1);
  cluster.elect(2);
  expect([cluster.describe(1), cluster.describe(2)]).toEqual(["DOWN", "LEADER t2 commit=2"]);
});

it.each<[string, (cluster: Scenario) => unknown]>([
  ["no field leasedrift", () => led({ capacity: { leasedrift: 100 } })],
  ["node 1 has no field witness", () => led({ nodes: [{ witness: true }] })],
  ["slowDisks is 1", () => led({ slowDisks: 1 })],
  ["no field learner", (cluster) => cluster.reconfigure(1, [{ id: 1, learner: true } as never])],
  ["ConfigurationFlag", (cluster) => cluster.reconfigure(1, [{ id: 1 }], "joint" as never)],
  ["heal has no argument 1", (cluster) => Reflect.apply(cluster.heal, cluster, [2])],
  ['give "index" or "lease"', (cluster) => cluster.read(1, "stale" as never)],
  ["no field first", (cluster) => cluster.diagram({ first: 1 } as never)],
  ["last of diagram is -1", (cluster) => cluster.diagram({ last: -1 })],
  ["crash keeps", (cluster) => cluster.crash(1, "all" as never)],
  ["2 or more different nodes", (cluster) => cluster.deliverAmong(1)],
  ["flushes only node 2", (cluster) => cluster.batch(2, () => cluster.propose(1, "a"))],
])("refuses a wrong argument with %j", (message, step) => {
  expect(() => step(led())).toThrow(message);
});

it.each([
  { nodes: [{}, { isWitness: true }] },
  { members: [{ id: 1 }, { id: 2, roles: MemberRole.VOTER | MemberRole.WITNESS }] },
])("takes a witness from %j", (options) => {
  const cluster = led(options);
  cluster.commit(1, "a");
  expect([cluster.members(1), cluster.applied(1), cluster.applied(2)]).toEqual(["1 2W", "2:a", ""]);
});

it.each([
  [/^leases need clocks/, (cluster: Scenario) => cluster.advance(3, 200)],
  // A leader whose clock secretly stands still acts like a core whose leases never end.
  [/^linearizable reads/, (cluster: Scenario) => Object.assign(cluster.node(1), { rate: 0 }) && cluster.live(900)],
])("explains a stale read with %s", (message, wait) => {
  const cluster = led({ capacity: { leaseDrift: 100 } });
  cluster.isolate(1);
  wait(cluster);
  if (cluster.world.elections === 1) cluster.expire(2);
  cluster.deliverAll();
  const violation = { name: "InvariantViolation", rule: "linearizable reads", message: expect.stringMatching(message) };
  expect(() => cluster.read(1, "lease")).toThrow(expect.objectContaining(violation));
});

it.each([0, 2])("holds a link's messages while time passes, at a latency of %d", (latency) => {
  const cluster = Object.assign(led(), { latency });
  cluster.holdLink(1, 2);
  cluster.commit(1, "a");
  cluster.live(50);
  cluster.deliverAmong(1, 2);
  expect([cluster.applied(2), cluster.applied(3)]).toEqual(["", "2:a"]);
  cluster.releaseLink(1, 2);
  cluster.live(1);
  expect(cluster.applied(2)).toBe("2:a");
});

it("draws faults, and the messages that they lose", () => {
  const cluster = led();
  cluster.mute(1, 2);
  cluster.crash(3);
  cluster.commit(1, "a");
  cluster.restart(3);
  cluster.live(5);
  expect(cluster.diagram()).toMatch(
    /cut 1 -> 2.*crashes.*"a".*lost: 1 -> 2.*because 3 is down.*restarts.* 5 ms pass$/s,
  );
});

it("draws the round that tells a stale reply from a fresh one, but keeps it out of the transcript", () => {
  const cluster = led();
  cluster.heartbeat(1);
  cluster.deliver(1, 2);
  const read = cluster.read(1);
  cluster.deliver(1, 2);
  cluster.transcript();
  const replies = [1, 2].map(() => {
    cluster.deliver(2, 1);
    return { state: read.state, round: Number(/.*o<.* round=(\d+)/s.exec(cluster.diagram())?.[1]) };
  });
  const round = replies[1]?.round ?? 0;
  expect(replies).toEqual([
    { state: "waiting", round: round - 1 },
    { state: "answered", round },
  ]);
  expect(cluster.transcript()).toBe("2 -> 1 APPENDED t1 match=1\n2 -> 1 APPENDED t1 match=1");
});

it("draws a part of a run, and counts the lines around it", () => {
  const cluster = led();
  const [head, ...all] = cluster.diagram().split("\n");
  const [start, end] = ["3 ", "6 "].map((step) => all.findIndex((line) => line.startsWith(step))) as [number, number];
  const gap = (count: number) => `... ${count} lines not shown`;
  const part = (range: DiagramPart) => cluster.diagram(range).split("\n");
  expect(part({ from: 3, to: 5 })).toEqual([head, gap(start), ...all.slice(start, end), gap(all.length - end)]);
  expect(part({ to: 5, last: 2 })).toEqual([head, gap(end - 2), ...all.slice(end - 2, end), gap(all.length - end)]);
  expect(part({ from: 1000 })).toEqual([head, gap(all.length)]);
  expect(part({ from: 1, to: 1000, last: 1000 })).toEqual([head, ...all]);
});

it("keeps only the end of a long run, however often it is drawn, and says so", () => {
  const [drawn, other] = [led(), led()];
  for (let i = 0; i < 5; i++) {
    for (const cluster of [drawn, other]) cluster.rounds(1, 1000);
    drawn.diagram({ last: 0 });
  }
  const [, note, ...lines] = drawn.diagram().split("\n");
  expect(note).toMatch(/^\.\.\. \d{5} lines dropped: only the last 20000 are kept$/);
  expect([lines.length, other.diagram() === drawn.diagram()]).toEqual([20_000, true]);
});

it("draws the run up to a violation, which says so", () => {
  const cluster = new Scenario(new FalsifiedCore(withoutBarrier(MessageKind.VOTE_REPLY)), {
    nodes: 3,
    slowDisks: true,
  });
  expect(() => cluster.elect(1)).toThrow(/^durable before sent.*diagram\(\)/s);
  expect(cluster.diagram()).toMatch(/ VOTE\? t1.*broken: durable before sent/s);
});
