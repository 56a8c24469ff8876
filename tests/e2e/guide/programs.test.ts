/** The guide's programs, as their pages have them. A test supplies the names that a fragment takes for granted. */

import { join } from "node:path";
import { expect, test } from "vitest";
import { compiled, ROOT } from "../../support/processes/example.js";
import { Reader } from "./reader.js";
import { snippet } from "./snippets.js";

const START = 'import { startReplica } from "metalraft";';
const SECRET = `process.env.CLUSTER_SECRET = "${"s".repeat(32)}";`;
/** Defines `bank`, and imports `defineMachine`. */
const BANK = compiled("bank", "machine");
/** Defines `Bank` and `transfer`. */
const RAW_BANK = `import { transfer } from "./node_modules/metalraft/docs/examples/bank.mjs";
  const decoder = new TextDecoder();
  ${snippet("reference/raft-node", "export class Bank")}`;

test("embedding.md: a durable cluster", async () => {
  const [counter = ""] = snippet("embedding", 'name: "counter"').split("const replica");
  const reader = new Reader();
  reader.write("counter.mjs", `${counter} export { counter };`);
  await reader.type(snippet("embedding", "metalraft bundle").trim());
  const rest = `
    const start = (id) => startReplica(counter, { id, data: "data/" + id, bundle: "dist/machine", members, secret });
    const [second, third] = await Promise.all([start(2), start(3)]);
    await replica.commands.add(5);
    console.log(await second.queries.count());
    await Promise.all([replica.stop(), second.stop(), third.stop()]);`;
  expect(await reader.run(SECRET, snippet("embedding", "10.0.0.3:7001"), rest)).toMatch(/^5$/m);
});

test("embedding.md: commands, queries, joining and leaving", async () => {
  const first = `
    const secret = "${"s".repeat(32)}";
    const first = await startReplica(bank, { id: 1, data: "data/1", address: "10.0.0.1:7001", secret });
    const { signal } = new AbortController();`;
  const calls = `{ const replica = first; ${snippet("embedding", 'consistency: "local"')} }`;
  const rest = 'console.log(await first.queries.balance("ada")); await first.stop();';
  const joining = snippet("embedding", "replica.leave()");
  expect(await new Reader().run(START, BANK, first, calls, joining, rest)).toMatch(/^100$/m);
});

test("embedding.md: commands that share code", async () => {
  const head = 'import { defineMachine, startReplica } from "metalraft";';
  const rest = `
    const replica = await startReplica(shop);
    console.log(await replica.commands.order(), await replica.commands.reward(1));
    await replica.stop();`;
  expect(await new Reader().run(head, snippet("embedding", "const reward"), rest)).toBe("10 11");
});

test("embedding.md: a sorted list and a heap", async () => {
  const head = 'import { defineMachine, startReplica } from "metalraft";';
  const rest = `
    const add = ({ bids, jobs }, value) => {
      insertSorted(bids, { cents: value });
      pushToHeap(jobs, { due: value });
      return bids.map(({ cents }) => cents) + " " + jobs.map(({ due }) => due);
    };
    const replica = await startReplica(defineMachine({ name: "a", initial: () => ({ bids: [], jobs: [] }), commands: { add } }));
    console.log((await Promise.all([5, 9, 3, 7, 1].map((value) => replica.commands.add(value)))).at(-1));
    await replica.stop();`;
  expect(await new Reader().run(head, snippet("embedding", "pushToHeap"), rest)).toBe("9,7,5,3,1 1,3,5,9,7");
});

test("embedding.md: the leader's work", async () => {
  const before = `
    import { setInterval } from "node:timers/promises";
    const replica = await startReplica(bank);
    const sweep = async (token) => { console.log("swept", token > 0); void replica.stop(); };`;
  expect(await new Reader().run(START, BANK, before, snippet("embedding", "whileLeader"))).toBe("swept true");
});

test("previous.md: an upgrade, member by member", async () => {
  const before = `
    const bankV1 = bank;
    const transfer = (state, { amount }) => (state.fees += amount / 100);
    const collectFees = (state) => state.fees;`;
  const upgrade = `
    const members = { 1: "10.0.0.1:7001", 2: "10.0.0.2:7001", 3: "10.0.0.3:7001" };
    const start = (machine, id) => startReplica(machine, { id, data: "data/" + id, members, onNotice() {} });
    const replicas = await Promise.all([1, 2, 3].map((id) => start(bankV1, id)));
    const pay = () => replicas[0].commands.transfer({ from: "treasury", to: "ada", amount: 100 });
    for (const id of [1, 2, 3]) {
      console.log((await pay()).ok, replicas[0].version);
      await replicas[id - 1].stop();
      replicas[id - 1] = await start(bankV2, id);
    }
    console.log(await replicas[0].commands.collectFees(), await pay(), replicas[0].version);
    await Promise.all(replicas.map((replica) => replica.stop()));`;
  const printed = await new Reader().run(
    START,
    BANK,
    before,
    snippet("reference/changing/previous", "bankV2"),
    upgrade,
  );
  expect(printed).toBe("true 1\ntrue 1\ntrue 1\n0 1 2");
});

test("changing-machines.md: a new version, and the simulation of its release", async () => {
  const reader = new Reader();
  const commands = `import { defineMachine } from "metalraft";
    const [transfer, collectFees] = [(state) => (state.fees += 1), (state) => state.fees];`;
  const first =
    'export default defineMachine({ name: "bank", initial: () => ({ accounts: new Map() }), commands: { transfer() {} } });';
  reader.write("machine.mjs", commands + first);
  await reader.type("npx metalraft bundle machine.mjs --out deployed/machine");
  const checks =
    "{ runs: 2, generate: { transfer: () => 1 }, invariants: { fees: ({ fees }) => fees >= 0 }, upgradeFrom";
  const simulation = `import { simulate } from "metalraft/sim"; ${snippet("changing-machines", "upgradeFrom").replace("{ upgradeFrom", checks)}`;
  const bank = snippet("changing-machines", "fees: 0");
  await reader.run(commands, bank, simulation);
  await expect(reader.run(commands, bank.replace("version: 2,", ""), simulation)).rejects.toThrow('invariant "fees"');
});

test("changing-machines.md: a release that extends an input, and the warning of its simulation", async () => {
  const reader = new Reader({ valibot: join(ROOT, "node_modules/valibot") });
  const [, inputs = "", , , call = ""] = snippet("changing-machines", "Release 1").split("\n");
  const bankWith = (schemas: string) => `import * as v from "valibot";
    import { defineMachine } from "metalraft";
    const commands = { transfer: (state, { note }) => (state.note = note ?? "none") };
    export const bank = defineMachine({ name: "bank", initial: () => ({ note: "" }), commands, ${schemas} });`;
  reader.write("machine.mjs", bankWith(inputs.replace(/, note: .*\)\)/, "")));
  await reader.type("npx metalraft bundle machine.mjs --out deployed/machine");
  const simulation = snippet("changing-machines", "upgradeFrom").replace("{ upgradeFrom", "{ runs: 1, upgradeFrom");
  const program = `import { simulate } from "metalraft/sim";
    const result = ${simulation}
    const replica = await startReplica(bank);
    const note = ${call}
    console.log(note, JSON.stringify(result.warnings));
    await replica.stop();`;
  expect(await reader.run(START, bankWith(inputs), program)).toMatch(/^rent .*drops input\.note/m);
});

test("previous.md: edited code goes on from the state after a signal", async () => {
  const program = (step: number, signal: string) => `
    import { defineMachine, startReplica } from "metalraft";
    const commands = { add: (state) => (state.count += ${step}) };
    const replica = await startReplica(defineMachine({ name: "c", initial: () => ({ count: 0 }), commands }), { data: "data" });
    ${snippet("reference/changing/previous", "SIGTERM")}
    console.log(await replica.commands.add());
    process.kill(process.pid, "${signal}");`;
  const reader = new Reader();
  expect(await reader.run(program(1, "SIGTERM"))).toBe("1");
  expect(await reader.run(program(10, "SIGINT"))).toBe("11");
  expect(await reader.run(program(100, "SIGINT"))).toBe("111");
});

test("raft-node.md: a RaftNode's machine in a test cluster, and peer requests", async () => {
  const imports = 'import { RequestKind } from "metalraft"; import { RealTimeCluster } from "metalraft/sim";';
  const [handle, request] = snippet("reference/raft-node", "node.requests.handle").split("\n");
  const rest = `
    await cluster.restart(leader);
    const next = await cluster.until("a leader", () => cluster.leader());
    await cluster.until("the money", () => cluster.get(next).machine.accounts.get("ada") === 100);
    { const { node } = cluster.get(2); ${handle} }
    { const { node } = cluster.get(1); ${request} console.log(response.join()); }
    await cluster.stop();`;
  const printed = await new Reader().run(
    imports,
    RAW_BANK,
    snippet("reference/raft-node", "new RealTimeCluster"),
    rest,
  );
  expect(printed).toMatch(/^3,2,1$/m);
});

test("groups.md: a host of groups", async () => {
  const before = `
    const members = [{ id: 1 }];
    const command = Uint8Array.of(1);
    class MyMachine { apply() { console.log("applied"); } snapshot() { return command; } restore() {} }`;
  expect(await new Reader().run(SECRET, before, snippet("groups", "new GroupHost"), "await host.stop();")).toBe(
    "applied",
  );
});

test("etcd.md: a server in a test, and a member of a cluster", async () => {
  const reader = new Reader({ etcd3: join(ROOT, "node_modules/etcd3") });
  const use = 'await client.put("a").value("1"); console.log(await client.get("a").string()); client.close();';
  const inTest = snippet("etcd", "new Etcd3").replace("// ...", use);
  expect(await reader.run('import { Etcd3 } from "etcd3";', inTest)).toBe("1");

  const peers = `const peers = await Promise.all(
    [2, 3].map((id) => startServer({ cluster: "demo", id, data: "data/" + id, members, secret })));`;
  const member = snippet("etcd", "server.ready()").replace("await server.ready()", `${peers}\n$&`);
  const rest = 'console.log("ready"); await Promise.all([server, ...peers].map((each) => each.stop()));';
  expect(await reader.run('import { startServer } from "metalraft/server";', SECRET, member, rest)).toBe("ready");
});

test("security.md: a transport with TLS", async () => {
  const reader = new Reader();
  await reader.type("metalraft certs --node 1=10.0.0.1");
  const rest = `
    import { MemoryStorage, RaftNode, RealTimers } from "metalraft";
    const parts = { transport, storage: new MemoryStorage(), timers: new RealTimers(), machine: { apply() {} } };
    const node = new RaftNode({ cluster: 0x5eedn, id: 1, members: [{ id: 1 }], ...parts });
    await node.start();
    console.log("listens");
    await node.stop();`;
  expect(await reader.run(snippet("security", "new Credentials"), rest)).toBe("listens");
});
