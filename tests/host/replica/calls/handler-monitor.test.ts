import { expect, it } from "vitest";
import {
  defineDurableMachine,
  defineMachine,
  InputError,
  type Machine,
  NotAppliedError,
  type Replica,
  type ReplicaNotice,
} from "../../../../host/index.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { VirtualCluster } from "../virtual-cluster.js";

const down = () => Object.assign(new Error("connect ECONNREFUSED db.internal:5432"), { code: "ECONNREFUSED" });
const schemaOf = (validate: (input: unknown) => never | Promise<never>) =>
  ({ "~standard": { version: 1, vendor: "test", validate } }) as const;
/** The error is V8's. Bun's own does not quote the name. */
const lookUp = (_: Record<string, never>, name: string): number => {
  throw new TypeError(`Cannot read properties of undefined (reading '${name}')`);
};
const buggy = defineMachine({
  name: "buggy",
  initial: () => ({}),
  inputs: {
    checked: schemaOf(() => {
      throw down();
    }),
    checkedLater: schemaOf(() => Promise.reject(new Error("db.internal is down"))),
    wrapped: schemaOf(() => {
      throw new Error("db.internal has failed", { cause: new TypeError("The database connection is not open") });
    }),
    misspelt: schemaOf((input) => (input as { trimm(): never }).trimm()),
    parsed: schemaOf((input) => ({ value: new URL(String(input)).href }) as never),
  },
  commands: {
    lookUp,
    refuse() {
      throw new TypeError("not today");
    },
    leak: () => () => 1,
    checked() {},
    checkedLater() {},
    wrapped() {},
    misspelt() {},
    parsed() {},
    select() {
      throw new Error("failed query", {
        cause: Object.assign(new Error("no such column: a"), { code: "SQLITE_ERROR" }),
      });
    },
  },
  queries: { lookUp },
});

async function start() {
  const cluster = new VirtualCluster(1);
  const notices: ReplicaNotice[] = [];
  cluster.onCreated = (replica) =>
    replica.on("notice", (notice) => notice.kind.endsWith("-failed") && notices.push(notice));
  const errorOf = (call: Promise<unknown>) => cluster.settle(call.catch((error: unknown) => error)) as Promise<Error>;
  return { cluster, errorOf, notices, replica: await cluster.start(buggy, 1) };
}

it("a bug gives a notice with its stack, once a minute, and a deliberate error gives none", async () => {
  const { cluster, errorOf, notices, replica } = await start();
  const { commands, queries } = replica;
  for (const call of [commands.lookUp, commands.lookUp, commands.lookUp, queries.lookUp]) await errorOf(call("a"));
  await errorOf(commands.refuse());
  await errorOf(commands.leak());
  expect(notices.map(({ kind }) => kind)).toEqual(["command-failed", "query-failed", "command-failed"]);
  expect(notices[0]?.message).toMatch(
    /^command "lookUp" has a bug: Cannot read .*\n {4}at .*handler-monitor\.test\.ts:\d+/,
  );
  await cluster.sleep(60_000);
  await errorOf(commands.lookUp("a"));
  expect(notices[3]?.message).toContain("and 2 more");
});

it("bad SQL is a bug also inside the error of an ORM", async () => {
  const { errorOf, notices, replica } = await start();
  await errorOf(replica.commands.select());
  expect(notices).toMatchObject([{ kind: "command-failed" }]);
});

it("a caller's text stays one line of a notice, and of limited length", async () => {
  const { errorOf, notices, replica } = await start();
  await errorOf(replica.commands.lookUp("a\n    at forged (x.js:1:1)\u001b[2J\u202e"));
  await errorOf(replica.queries.lookUp("a".repeat(100_000)));
  const [first, ...frames] = notices[0]?.message.split("\n") ?? [];
  expect(first).toContain("a\\u000a    at forged (x.js:1:1)\\u001b[2J\\u202e");
  expect(frames.join()).not.toContain("forged");
  expect(notices[1]?.message.length).toBeLessThan(3000);
});

it("a schema that fails by itself invites a retry, and only the notice has its text", async () => {
  const { errorOf, notices, replica } = await start();
  for (const call of [replica.commands.checked, replica.commands.checkedLater, replica.commands.wrapped]) {
    const error = await errorOf(call(1));
    expect(error).toBeInstanceOf(NotAppliedError);
    expect(error.message).not.toContain("db.internal");
  }
  expect(await errorOf(replica.commands.parsed("no URL"))).toBeInstanceOf(InputError);
  const notice = { kind: "schema-failed", message: expect.stringContaining("db.internal") };
  expect(notices).toEqual([notice, notice, notice]);
});

it("a bug in a schema refuses the input, and gives one notice with its stack", async () => {
  const { errorOf, notices, replica } = await start();
  for (const _ of [1, 2]) expect(await errorOf(replica.commands.misspelt("ada"))).toBeInstanceOf(InputError);
  const message = expect.stringMatching(/"misspelt" has a bug: .*trimm is not a function.*\n +at /);
  expect(notices).toEqual([{ kind: "schema-failed", message }]);
});

it("the counters show the timers and the keys", async () => {
  const cluster = new VirtualCluster(1);
  const machine = defineMachine({
    name: "m",
    initial: () => ({ isArmed: true, isJammed: false }),
    commands: {
      ring: (state) => void Object.assign(state, { isArmed: false }),
      jam: (state) => void Object.assign(state, { isJammed: true }),
      stall() {
        throw new Error("jammed");
      },
    },
    due: { ring: ({ isArmed }) => (isArmed ? 0 : undefined), stall: ({ isJammed }) => (isJammed ? 0 : undefined) },
  });
  const replica = await cluster.start(machine, 1);
  const { calls } = replica as unknown as RunningReplica;
  await cluster.sleep(100);
  expect(calls.stats()).toEqual({
    timerRuns: new Map([["ring", 1]]),
    timerErrors: new Map(),
    overdueTimers: 0,
    keyBytes: 0,
    maxKeyBytes: 128 << 20,
    liveQueries: 0,
  });
  await cluster.settle(replica.commands.jam(undefined, { key: "k" }));
  await cluster.sleep(2000);
  const { keyBytes, overdueTimers, timerErrors, timerRuns } = calls.stats();
  expect([overdueTimers, keyBytes, timerErrors.get("stall")]).toEqual([1, 515, timerRuns.get("stall")]);
  expect(timerErrors.get("stall")).toBeGreaterThan(3);
});

it.each([
  ["without", {}],
  ["with", { inputs: { inner: schemaOf((value) => Promise.resolve({ value }) as never) } }],
])("a command that sends another fails with a notice, %s schemas", async (_, more) => {
  const cluster = new VirtualCluster(1);
  let runs = 0;
  const machine = defineMachine({
    name: "nested",
    initial: () => ({}),
    ...more,
    commands: {
      inner: () => ++runs,
      outer(): void {
        void replica.commands.inner(undefined as never);
      },
    },
  });
  const replica = await cluster.start(machine, 1);
  await expect(cluster.settle(replica.commands.outer())).rejects.toThrow('command "outer" sends the command "inner"');
  await cluster.sleep(60_000);
  expect(await cluster.settle(replica.commands.inner(undefined as never))).toBe(1);
  expect(cluster.notices.filter((text) => text.includes("sends"))).toEqual([
    expect.stringMatching(/^command "outer" has a bug: .* sends the command "inner".*handler-monitor\.test\.ts/s),
  ]);
});

it("a command cannot send another after an await either, while other code can", async () => {
  const cluster = new VirtualCluster(1);
  let resume = () => {};
  const replica: Replica = await cluster.start(
    defineDurableMachine({
      name: "nested",
      open: () => ({ index: 0 }),
      appliedIndex: ({ index }) => index,
      async transaction(store, index, apply) {
        await apply();
        store.index = index;
      },
      *snapshot() {},
      async restore() {},
      commands: {
        inner: () => "ran",
        async outer() {
          await new Promise<void>((resolve) => (resume = resolve));
          await replica.commands["inner"]?.();
        },
      },
    }) as Machine,
    1,
  );
  const outer = replica.commands["outer"]?.().catch(String);
  await cluster.sleep(1000);
  const beside = replica.commands["inner"]?.();
  resume();
  expect(await cluster.settle(Promise.all([outer, beside]))).toEqual([
    expect.stringContaining("sends the command"),
    "ran",
  ]);
});

it.each([
  ["isLeader", (replica: Replica) => replica.isLeader],
  ["leader", (replica: Replica) => replica.leader === replica.id],
])("a command that reads %s before it sends another makes no member differ", async (_, leads) => {
  const cluster = new VirtualCluster(3);
  const replicas: Replica[] = [];
  for (const id of cluster.ids) {
    const commands = {
      inner: (state: { runs: string[] }) => state.runs.push("inner"),
      outer(state: { runs: string[] }) {
        state.runs.push("outer");
        if (leads(replica)) void replica.commands["inner"]?.();
      },
    };
    const queries = { runs: (state: { runs: string[] }) => state.runs };
    const machine = defineMachine({ name: "nested", initial: () => ({ runs: [] as string[] }), commands, queries });
    const replica: Replica = await cluster.start(machine as Machine, id);
    replicas.push(replica);
  }
  await cluster.settle(Promise.resolve(replicas[0]?.commands["outer"]?.()));
  await cluster.sleep(10_000);
  for (const { queries } of replicas)
    expect(await cluster.settle(Promise.resolve(queries["runs"]?.()))).toEqual(["outer", "inner"]);
  expect(cluster.notices).toEqual([expect.stringContaining('command "outer" has a bug: it sends the command "inner"')]);
});

it("below cluster version 7, a command still sends another, with a notice", async () => {
  const cluster = new VirtualCluster(1);
  const commands = {
    inner: (state: { runs: number }) => ++state.runs,
    outer: () => void replica.commands["inner"]?.(),
  };
  const machine = defineMachine({ name: "nested", initial: () => ({ runs: 0 }), commands }) as Machine;
  const replica: Replica = await cluster.start(machine, 1, { runtime: { ...cluster.runtime, maxClusterVersion: 6 } });
  await cluster.settle(Promise.resolve(replica.commands["outer"]?.()));
  expect(await cluster.settle(Promise.resolve(replica.commands["inner"]?.()))).toBe(2);
  expect(cluster.notices).toEqual([expect.stringContaining('command "outer" has a bug: it sends the command "inner"')]);
});

it("a command counts as slow if the checksum of its writes is", async () => {
  const cluster = new VirtualCluster(1);
  let late = 0;
  // The checksum reads this value once the handler has returned.
  const slowToHash = new Proxy(
    { id: 1 },
    {
      get(row, key) {
        if (key === "id") late++;
        return Reflect.get(row, key);
      },
    },
  );
  const machine = defineMachine({
    name: "rows",
    initial: () => [] as unknown[],
    commands: { add: (rows) => rows.push(slowToHash) },
  });
  const runtime = { ...cluster.runtime, now: () => cluster.runtime.now() + 300 * late };
  await cluster.settle((await cluster.start(machine, 1, { runtime })).commands.add());
  expect(cluster.notices).toEqual([expect.stringMatching(/^command "add" blocked this member for \d+ ms, longer/)]);
});

it("a handler that freezes many objects hears of Immer's setting, however quick it is", async () => {
  const cluster = new VirtualCluster(1);
  const freeze = (rows: object[], count: number) => void rows.slice(0, count).map(Object.freeze);
  const machine = defineMachine({
    name: "rows",
    initial: () => Array.from({ length: 2000 }, (): object => ({})),
    commands: { few: freeze, many: freeze },
    queries: { all: freeze },
  });
  const { commands, queries } = await cluster.start(machine, 1);
  for (const call of [commands.few, commands.few]) await cluster.settle(call(900));
  for (const call of [commands.many, commands.many, queries.all]) await cluster.settle(call(2000));
  await cluster.settle(commands.few(1));
  const notice = (subject: string) => expect.stringMatching(`^${subject} .* froze 2000 objects .*setAutoFreeze`);
  expect(cluster.notices).toEqual([notice('command "many"'), notice('query "all"')]);
});
