/** Branches of the explorer: the scheduler, forks and scenarios. */

import { expect, test } from "vitest";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { Branch } from "../../../sim/explorer/branch.js";
import { Moment, NodeColumn } from "../../../sim/explorer/history.js";
import { settingsOf } from "../../../sim/explorer/scenario/preset.js";
import { Scheduler } from "../../../sim/explorer/scenario/scheduler.js";
import { membershipAt } from "../../../sim/explorer/scene/membership.js";
import { Mark, overviewOf } from "../../../sim/explorer/scene/overview.js";
import { Session } from "../../../sim/explorer/session.js";

const core = new V8Core();

function steered(nodes = 5): { branch: Branch; scheduler: Scheduler } {
  const branch = Branch.begin(core, settingsOf({ nodes, seed: 1 }));
  branch.history.steeredFrom = 0;
  return { branch, scheduler: new Scheduler(branch) };
}

test("time alone elects a leader, and a write is committed on all", () => {
  const { branch, scheduler } = steered();
  scheduler.run(10_000, 10_000);
  const { history, world } = branch;
  const leader = world.nodes.find((node) => node.leads);
  expect(leader).toBeDefined();
  branch.do({ do: "PROPOSE", node: leader?.id ?? 0, client: 0, key: 3, write: true, length: 8 });
  scheduler.run(13_000, 10_000);
  expect(world.nodes.filter(({ isUp }) => isUp).map((node) => node.core.state.commit)).toEqual([2, 2, 2, 2, 2, 0, 0]);
  expect(history.moment(history.length, Moment.COMMITTED)).toBe(2);
  branch.close();
});

test("a fork goes on as the run itself did", () => {
  const { branch, scheduler } = steered(3);
  scheduler.run(20_000, 10_000);
  const other = branch.fork(100);
  new Scheduler(other).run(20_000, 10_000);
  expect(other.world.digest.hex()).toBe(branch.world.digest.hex());
  for (const position of [50, 100, 150, branch.history.length]) {
    expect(other.history.inFlight(position)).toEqual(branch.history.inFlight(position));
    for (let column = 0; column < Moment.size; column++)
      expect(other.history.moment(position, column)).toBe(branch.history.moment(position, column));
    for (let column = 0; column < NodeColumn.size; column++)
      expect(other.history.node(2, position, column)).toBe(branch.history.node(2, position, column));
  }
  branch.close();
  other.close();
});

test("the time line tells of elections, commits and faults, bit by bit as they come", () => {
  const { branch, scheduler } = steered(3);
  scheduler.run(8000, 10_000);
  const { history } = branch;
  const first = overviewOf(history, -1);
  const leader = branch.world.nodes.find((node) => node.leads)?.id ?? 0;
  branch.do({ do: "CRASH", node: leader, keep: 0, torn: 0 });
  scheduler.run(20_000, 10_000);
  const rest = overviewOf(history, first.position);
  const rows = (numbers: Int32Array) =>
    Array.from({ length: numbers.length / 4 }, (_, i) => [...numbers.slice(i * 4, i * 4 + 4)]);
  const marks = [...rows(first.marks), ...rows(rest.marks)];
  expect(marks.toSorted().join("\n")).toBe(rows(overviewOf(history, -1).marks).toSorted().join("\n"));
  const nodesAt = (kind: number) => marks.filter(([, , , mark]) => mark === kind).map(([, , node]) => node);
  expect(nodesAt(Mark.CRASH)).toEqual([leader]);
  expect(nodesAt(Mark.ELECTION)).toEqual([leader, branch.world.nodes.find((node) => node.leads)?.id]);
  expect(nodesAt(Mark.COMMIT)).toHaveLength(2);
  branch.close();
});

test("two voters are replaced at once: the new ones learn first, and a scenario replays it", () => {
  const session = new Session(core);
  session.begin({ nodes: 3, seed: 1 });
  session.lead();
  const { branch } = session.entry(0);
  const leader = branch.world.nodes.find((node) => node.leads)?.id ?? 0;
  const { history } = branch;
  session.act(0, history.length, 0, { do: "members", voters: [leader, 4, 5], learners: [] });
  session.run(0, history.moment(history.length, Moment.TICK) + 10_000);
  const { isJoint, voters } = membershipAt(branch, history.length);
  expect([[...voters].sort(), isJoint]).toEqual([[leader, 4, 5].sort(), false]);
  const asked = history.steps.filter(({ step }) => step.do === "RECONFIGURE");
  expect(asked.length).toBeGreaterThanOrEqual(2);

  const scenario = session.scenarioOf(0);
  if (scenario === null) throw new Error("there is no scenario");
  session.tell(scenario);
  expect(session.entry(0).branch.world.digest.hex()).toBe(scenario.digest);
  session.close();
});
