import { expect, it } from "vitest";
import { defineMachine, InputError, NotAppliedError, type ReplicaNotice } from "../../../../host/index.js";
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
])("a command that sends another gives a notice, %s schemas", async (_, more) => {
  const cluster = new VirtualCluster(1);
  let sent: Promise<unknown> | undefined;
  const machine = defineMachine({
    name: "nested",
    initial: () => ({}),
    ...more,
    commands: {
      inner() {},
      outer(): void {
        sent = replica.commands.inner(undefined as never);
      },
    },
  });
  const replica = await cluster.start(machine, 1);
  await cluster.settle(replica.commands.outer());
  await cluster.settle(sent as Promise<unknown>);
  await cluster.sleep(60_000);
  await cluster.settle(replica.commands.inner(undefined as never));
  expect(cluster.notices.filter((text) => text.includes("sends"))).toEqual([
    expect.stringMatching(/^command "outer" has a bug: it sends the command "inner".*handler-monitor\.test\.ts/s),
  ]);
});
