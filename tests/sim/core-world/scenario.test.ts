/** What `Scenario` does with a user's mistakes and settings. The contract's tests cover its steps. */

import { expect, it } from "vitest";
import { Scenario } from "../../../sim/core-world/scenario.js";
import { V8Core } from "../../../sim/engines/v8-core.js";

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
