/** The explorer's session: opening runs, and actions on them. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { shippedCore } from "../../../host/core/module.js";
import { LINEARIZABILITY } from "../../../sim/core-world/checks/verdict.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { Api } from "../../../sim/explorer/api.js";
import { Session } from "../../../sim/explorer/session.js";
import { parseTrace } from "../../../sim/trace/index.js";
import { FalsifiedCore } from "../core-world/falsified-core.js";

let session: Session;

beforeEach(() => {
  session = new Session(new V8Core());
  session.begin({ nodes: 1, seed: 1 });
  session.lead();
});
afterEach(() => session.close());

/** Does something at the end of the run, and lets a second pass. */
function act(action: Parameters<Session["act"]>[3]): void {
  const { history } = session.entry(0).branch;
  session.act(0, history.length, 0, action);
  session.run(0, history.moment(history.length, 0) + 1000);
}

test("clients' responses are checked as they come: a read that misses a write ends the run", () => {
  act({ do: "write", node: 1 });
  const { branch } = session.entry(0);
  const written = branch.history.steps.map(({ step }) => step).find((step) => step.do === "PROPOSE");
  if (written?.do !== "PROPOSE") throw new Error("nothing was written");
  branch.run.clients.query(1, { client: 5, key: written.key })(0);
  expect(branch.isOver).toBe(false);
  session.step(0);
  expect(branch.history.violation).toMatchObject({ at: branch.history.length, rule: LINEARIZABILITY });
});

test("a node that is stopped keeps what was still being written; one that crashes loses it", () => {
  const { branch } = session.entry(0);
  const lastAfter = (what: "stop" | "crash") => {
    const { history } = branch;
    session.act(0, history.length, 0, { do: "write", node: 1 });
    session.act(0, history.length, 0, { do: what, node: 1 });
    const { last } = branch.world.node(1).disk.durable;
    session.act(0, history.length, 0, { do: "restart", node: 1 });
    session.lead();
    return last;
  };
  expect(lastAfter("stop")).toBe(2);
  const before = branch.world.node(1).disk.durable.last;
  expect(lastAfter("crash")).toBe(before);
});

test("a cluster recovers when all faults end, and its run can be told again", () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 3, seed: 1 });
  api.lead();
  const at = () => api.step({ branch: 0, tick: 0, position: Number.MAX_SAFE_INTEGER }, 1);
  for (const node of [1, 2]) {
    api.act(at(), { do: "write", node });
    api.act(at(), { do: "crash", node });
  }
  api.act(at(), { do: "pause", node: 3, on: true });
  api.act(at(), { do: "cut off", node: 3 });
  const cursor = api.act(at(), { do: "recover" });
  const { links, nodes, step, violation } = api.look({ branch: 0, tick: 0, ...cursor, runs: false, entries: 4 });
  expect([links, violation, step]).toEqual([[], null, "All faults are over, and the cluster has recovered"]);
  expect(nodes.filter(({ leader, paused, up }) => up && !paused && leader !== 0)).toHaveLength(3);

  const again = new Api(shippedCore());
  again.open(api.save(0), "saved.trace");
  expect(again.digest(0)).toBe(api.digest(0));
});

test("a cluster that does not recover breaks a rule", () => {
  const hanging = new Session(new FalsifiedCore(() => ({ arm: () => undefined })));
  hanging.begin({ nodes: 3, seed: 1 });
  expect(hanging.act(0, 0, 0, { do: "recover" })).toBe(0);
  expect(hanging.entry(0).branch.history.violation).toMatchObject({ rule: "liveness" });
  hanging.close();
});

test("what cannot be opened leaves the run as it was", () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 3, seed: 1 });
  api.lead();
  const { run } = api.look({ branch: 0, tick: 0, runs: false, entries: 4 });
  const digest = api.digest(0);
  const [head = "", ...steps] = api.save(0).split("\n");
  const damaged = [head, '{"do":"LET_GO","from":1,"to":2,"kind":1,"nth":9,"at":0}', ...steps].join("\n");
  expect(() => api.open(damaged, "damaged.trace")).toThrow("line 2 of the trace makes no sense here");
  expect(() => api.open("no trace", "holiday.jpg")).toThrow("holiday.jpg");
  expect([api.digest(0), api.look({ branch: 0, tick: 0, runs: false, entries: 4 }).run]).toEqual([digest, run]);
});

test("a stage has room for so many nodes", () => {
  for (const nodes of [0, 8])
    expect(() => session.begin({ nodes, seed: 1 })).toThrow(`nodes is ${nodes}: give a whole`);
});

test("a link tells a branch again, wherever it begins, with what came to nothing", async () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 3, seed: 1 });
  api.lead();
  const { steps } = parseTrace(api.save(0), "saved.trace");
  // Time has passed for what comes next, and it has not happened yet.
  const position = steps.findLastIndex(({ step }) => step.do === "ADVANCE") + 1;
  const { tick } = api.look({ branch: 0, tick: 0, position, runs: false, entries: 4 });
  const begun = api.act({ branch: 0, position, tick }, { do: "crash", node: 2 });
  if (begun === null) throw new Error("the node does not crash");
  expect(api.act({ ...begun, tick: begun.tick + 100 }, { do: "fire timer", node: 2 })).toBeNull();
  const cursor = api.act({ branch: begun.branch, tick: begun.tick + 200 }, { do: "write", node: 1 });
  expect(cursor?.branch).toBe(begun.branch);
  const again = new Api(shippedCore());
  expect(await again.tell((await api.pack(begun.branch)).packed)).toBeNull();
  expect(again.digest(0)).toBe(api.digest(begun.branch));
});

test("members that would leave no majority are not asked for, and time goes on", () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 3, seed: 1 });
  const { tick } = api.lead();
  const leader =
    api.look({ branch: 0, tick, runs: false, entries: 4 }).nodes.find(({ role }) => role === "leader")?.id ?? 0;
  const lost = (leader % 3) + 1;
  api.act({ branch: 0, tick }, { do: "lose disk", node: lost });
  expect(api.act({ branch: 0, tick }, { do: "members", voters: [leader, lost], learners: [] })).toBeNull();
  const { nodes } = api.look({ branch: 0, tick: tick + 5000, runs: true, entries: 4 });
  expect(nodes.filter(({ member }) => member)).toHaveLength(3);
});

test("a branch that begins before members were changed does not change them", () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 3, seed: 1 });
  const { position = 0, tick } = api.lead();
  const members = (branch: number) =>
    api
      .look({ branch, tick: tick + 10_000, runs: true, entries: 4 })
      .nodes.flatMap(({ id, member }) => (member ? [id] : []));
  api.act({ branch: 0, tick, position }, { do: "members", voters: [1, 2, 3, 4], learners: [] });
  const other = api.act({ branch: 0, tick, position }, { do: "write", node: 1 });
  expect([members(0), members(other?.branch ?? 0)]).toEqual([
    [1, 2, 3, 4],
    [1, 2, 3],
  ]);
});

test("members that are wanted while others join are seen to later", () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 3, seed: 1 });
  const { tick } = api.lead();
  for (const spare of [4, 5]) {
    const cursor = api.act({ branch: 0, tick }, { do: "members", voters: [1, 2, 3, spare], learners: [] });
    expect(cursor?.branch).toBe(0);
  }
  const { nodes } = api.look({ branch: 0, tick: tick + 20_000, runs: true, entries: 4 });
  expect(nodes.flatMap(({ id, learner, member }) => (member && !learner ? [id] : []))).toEqual([1, 2, 3, 5]);
});

test("an action far ahead of the run does not make time jump over heartbeats", () => {
  const api = new Api(shippedCore());
  api.begin({ nodes: 5, seed: 1 });
  const led = api.lead();
  const termsAt = (tick: number) => api.look({ branch: 0, tick, runs: true, entries: 1 }).nodes.map(({ term }) => term);
  const before = termsAt(led.tick);
  const written = api.act({ branch: 0, tick: led.tick + 3_600_000 }, { do: "write", node: 1 });
  expect(written?.branch).toBe(0);
  expect(termsAt((written?.tick ?? 0) + 5000)).toEqual(before);
});
