/** No function of the application sees the `AsyncLocalStorage` of another request. */

import { AsyncLocalStorage } from "node:async_hooks";
import * as v from "valibot";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../../../host/client/replica/connect.js";
import { callHandler, defineDurableMachine, defineMachine, startReplica } from "../../../../host/index.js";
import type { Machine } from "../../../../host/machine/machine.js";
import { serveReplica } from "../../../../host/replica-port/serve-replica.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

const USERS = ["ada", "bob", "cy", "di"];
const request = new AsyncLocalStorage<string>();
const user = () => request.getStore() ?? "nobody";

/** Runs the work as a request of each user, all at the same time. */
function asEach<Result>(work: (name: string) => Promise<Result>): Promise<Result[]> {
  return Promise.all(USERS.map((name) => request.run(name, () => work(name))));
}

async function startInRequest<State, C, Q, Caller>(machine: Machine<State, C, Q, Caller>) {
  const replica = await request.run("starter", () => startReplica(machine, { data: temporaryDirectory() }));
  onTestFinished(() => replica.stop());
  return replica;
}

/** Records the users that each function has seen. */
function recorder() {
  const seen: Record<string, Set<string>> = {};
  const note = <Result = undefined>(name: string, result?: Result) => {
    seen[name] = (seen[name] ?? new Set()).add(user());
    return result as Result;
  };
  const expectNobodyIn = (...names: string[]) =>
    expect(seen).toEqual(Object.fromEntries(names.map((name) => [name, new Set(["nobody"])])));
  return { note, expectNobodyIn };
}

const who = defineMachine({
  name: "who",
  caller: v.string(),
  initial: () => ({}),
  inputs: { write: v.pipe(v.any(), v.transform(user)) },
  commands: { write: (_, checkedBy: string, { caller }) => ({ caller, checkedBy, ranAs: user() }) },
  queries: {
    mine: user,
    slow() {
      // It uses up the time slice, so the next query is deferred.
      for (const end = performance.now() + 6; performance.now() < end; );
      return user();
    },
  },
});

it("a query and a schema see their own caller, and a command sees nobody", async () => {
  const replica = await startInRequest(who);
  for (const consistency of ["linearizable", "local"] as const)
    expect(await asEach(() => replica.queries.slow(undefined, { consistency }))).toEqual(USERS);
  expect(await asEach((caller) => replica.commands.write("", { caller }))).toEqual(
    USERS.map((caller) => ({ caller, checkedBy: caller, ranAs: "nobody" })),
  );
});

it("timers, outboxes, live queries and their tags see nobody, and whileLeader sees its own caller", async () => {
  const { note, expectNobodyIn } = recorder();
  const replica = await startInRequest(
    defineMachine({
      name: "mail",
      initial: () => note("initial", { drafts: [] as string[], queued: new Set<string>(), sent: 0 }),
      commands: {
        draft: (state, id: string) => note("command", state.drafts.push(id)),
        queue: (state) => void state.queued.add(note("command", state.drafts.pop() ?? "")),
        done: (state, { id }: { id: string }) => void (state.queued.delete(id) && note("command", state.sent++)),
        failed: () => undefined,
      },
      due: { queue: (state) => note("due", state.drafts.length > 0 ? 0 : undefined) },
      queries: {
        pending: (state) =>
          note(
            "pending",
            [...state.queued].map((id) => ({ id })),
          ),
        sent: (state) => note("live query", state.sent),
      },
      tags: { sent: () => note("tags", ["sent"]), done: () => note("tags", ["sent"]) },
    }),
  );
  const send = () => note("send");
  request.run("opener", () => replica.outbox({ pending: "pending", done: "done", failed: "failed", send }));
  await asEach(async (name) => {
    await replica.commands.draft(name);
    for await (const sent of replica.watch.sent()) if (sent === USERS.length) break;
  });
  expectNobodyIn("initial", "command", "due", "pending", "send", "live query", "tags");
  expect(await asEach(() => new Promise((resolve) => void replica.whileLeader(() => resolve(user()))))).toEqual(USERS);
});

it("a store's functions see nobody, and its commands keep the context that its transaction sets", async () => {
  const { note, expectNobodyIn } = recorder();
  const transactions = new AsyncLocalStorage<string>();
  const replica = await startInRequest(
    defineDurableMachine({
      name: "store",
      open: () => note("open", { index: 0 }),
      initial: () => note("initial"),
      appliedIndex: ({ index }) => note("appliedIndex", index),
      async transaction(store, index, apply) {
        await transactions.run("open", apply);
        store.index = note("transaction", index);
      },
      async *snapshot() {
        yield note("snapshot", Uint8Array.of(1));
        yield note("snapshot", Uint8Array.of(2));
      },
      restore: () => undefined,
      close: () => note("close"),
      commands: { write: () => note("command", transactions.getStore()) },
      queries: { mine: () => Promise.resolve().then(user) },
    }),
  );
  const outcomes = await asEach(async () => [await replica.commands.write(), await replica.queries.mine()]);
  expect(outcomes).toEqual(USERS.map((name) => ["open", name]));
  await request.run("operator", () => replica.node.snapshot().then(() => replica.stop()));
  expectNobodyIn("open", "initial", "appliedIndex", "transaction", "command", "snapshot", "close");
});

it("behind callHandler, authorize, schemas and queries see their own request", async () => {
  const handler = callHandler(await startInRequest(who), { calls: true, authorize: user });
  const outcomes = await asEach(async (name) => {
    const fetch = (url: string, init: RequestInit) => request.run(name, () => handler(new Request(url, init)));
    const client = connect<typeof who>("http://localhost", { fetch });
    onTestFinished(() => client.close());
    return Promise.all([client.commands.write(""), client.commands.write(""), client.queries.slow()]);
  });
  const written = (caller: string) => ({ caller, checkedBy: caller, ranAs: "nobody" });
  expect(outcomes).toEqual(USERS.map((name) => [written(name), written(name), name]));
});

it("a port does not keep the request that has opened it", async () => {
  const replica = await startInRequest(who);
  const served = await request.run("opener", () => serveReplica(replica, { listen: "127.0.0.1:0", calls: true }));
  onTestFinished(() => served.stop());
  const response = await fetch(`${served.url}/v1/queries/mine`, { method: "POST" });
  expect(await response.json()).toEqual({ result: "nobody" });
});

it("a context that a handler enters does not reach later shared work, or another replica", async () => {
  const enter = (_: object, name: string) => request.enterWith(name);
  const machine = defineMachine({
    name: "enters",
    initial: () => ({}),
    commands: { enter, mine: user },
    queries: { enter, mine: user },
  });
  const [one, other] = [await startInRequest(machine), await startInRequest(machine)];
  await one.commands.enter("ada");
  for await (const _ of one.watch.enter("bob")) break;
  expect([await one.commands.mine(), await other.commands.mine()]).toEqual(["nobody", "nobody"]);
});
