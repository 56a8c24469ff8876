/** The explorer's explanations. */

import { beforeAll, expect, test } from "vitest";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { Branch } from "../../../sim/explorer/branch.js";
import { NodeColumn } from "../../../sim/explorer/history.js";
import { settingsOf } from "../../../sim/explorer/scenario/preset.js";
import { Scheduler } from "../../../sim/explorer/scenario/scheduler.js";
import type { Topic } from "../../../sim/explorer/why/explanation.js";
import { explain } from "../../../sim/explorer/why/why.js";

const branch = Branch.begin(new V8Core(), settingsOf({ nodes: 5, seed: 1 }));
const scheduler = new Scheduler(branch);
let leader = 0;
let follower = 0;

function ask(node: number, topic: Topic): string[] {
  const { causes } = explain(branch, branch.history.length, node, topic);
  const positions = causes.map(({ position }) => position);
  expect(positions).toEqual([...positions].sort((a, b) => a - b));
  return causes.map(({ text }) => text);
}

beforeAll(() => {
  branch.steer();
  scheduler.run(8000, 10_000);
  leader = branch.world.nodes.find((node) => node.leads)?.id ?? 0;
  follower = leader === 1 ? 2 : 1;
  branch.do({ do: "PROPOSE", node: leader, client: 0, key: 3, write: true, length: 8 });
  scheduler.run(11_000, 10_000);
});

test("a leader leads because its election timeout ended first, and a majority voted for it", () => {
  const texts = ask(leader, "role");
  expect(texts[0]).toMatch(new RegExp(`^Node ${leader} had heard from no leader for \\d\\.\\d s`));
  expect(texts.at(-1)).toBe("With its own that is 3 of 5 votes, a majority: it leads.");
});

test("a vote is given because nothing speaks against it", () => {
  const causes = ask(follower, "vote");
  expect(causes.at(-1)).toMatch(
    new RegExp(`^Node ${follower} had not voted in term \\d\\. The log of node \\d is empty`),
  );
  expect(ask(leader, "vote").at(-1)).toMatch(/^It began term \d, voted for itself/);
});

test("an entry is committed because those that are named had it on disk by then", () => {
  const { causes } = explain(branch, branch.history.length, leader, "commit");
  const last = causes.at(-1);
  expect(causes[0]?.text).toMatch(/^Node \d was asked for "d=1", wrote it down as entry 2/);
  const [, named = "", count] = /^On disk on ([\d, and]+): (\d) of 5\./.exec(last?.text ?? "") ?? [];
  const holders = [...named.matchAll(/\d/g)].map(([id]) => Number(id));
  expect(holders).toHaveLength(Number(count));
  expect(holders.length).toBeGreaterThan(2);
  for (const id of holders) {
    const durable = branch.history.node(id, last?.position ?? 0, NodeColumn.DURABLE);
    expect(branch.world.tree.index(durable)).toBe(2);
  }
});

test("every committed entry has a reason, which ends when the node learned of it", () => {
  for (let i = 0; i < 3; i++) {
    branch.do({ do: "PROPOSE", node: leader, client: i, key: i, write: true, length: 8 });
  }
  scheduler.run(14_000, 10_000);
  const { history } = branch;
  for (const node of [leader, follower]) {
    const commit = history.node(node, history.length, NodeColumn.COMMIT);
    expect(commit).toBe(5);
    for (let entry = 1; entry <= commit; entry++) {
      const at = explain(branch, history.length, node, { entry }).causes.at(-1)?.position ?? 0;
      expect(history.node(node, at, NodeColumn.COMMIT)).toBeGreaterThanOrEqual(entry);
      expect(history.node(node, at - 1, NodeColumn.COMMIT)).toBeLessThan(entry);
    }
  }
});

test("a follower knows what is committed from its leader, which tells why", () => {
  const texts = ask(follower, "commit");
  expect(texts.at(-1)).toBe(`Node ${leader} told node ${follower} that entries up to 5 are committed.`);
  expect(texts.at(-2)).toMatch(/^On disk on/);
  expect(ask(follower, "role").at(-1)).toContain(`heard from node ${leader}`);
});

test("a leader that hears no majority steps down, and why a node is down is what befell it", () => {
  for (const { from, to } of branch.world.network.links) {
    if (from === leader || to === leader) branch.do({ do: "BLOCK", from, to });
  }
  while (branch.world.node(leader).leads) scheduler.step();
  expect(ask(leader, "role").at(-1)).toMatch(/had not heard from a majority for an election timeout/);
  branch.do({ do: "CRASH", node: follower, keep: 0, torn: 0 });
  expect(ask(follower, "role")).toEqual([`Node ${follower} crashes.`]);
});
