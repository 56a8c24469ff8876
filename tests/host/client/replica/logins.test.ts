/** A client whose `headers` reads the current request runs each call as its own caller. */

import { AsyncLocalStorage } from "node:async_hooks";
import { expect, it, onTestFinished, vi } from "vitest";
import { MAX_SESSIONS } from "../../../../host/client/replica/command-sender.js";
import { RaftError, StoppedError } from "../../../../host/client/replica/index.js";
import type { Batch } from "../../../../host/client/replica/protocol.js";
import { decodeData } from "../../../../host/machine/codec.js";
import { BUSY, pass, type ScriptedRequest, scriptedClient } from "./scripted-members.js";

const current = new AsyncLocalStorage<{ user: string }>();
const headers = async () => ({ user: current.getStore()?.user ?? "service" });
const as = <Result>(user: string, call: () => Result) => current.run({ user }, call);
const routeOf = ({ url }: ScriptedRequest) => url.split("/")[4];
const userOf = ({ init }: ScriptedRequest) => init.headers["user"];

/** Answers each call with the user of its request. */
function answer(request: ScriptedRequest): void {
  const [route, user] = [routeOf(request), userOf(request)];
  if (route === "sessions") request.reply({ result: 1 });
  else if (route === "queries") request.reply({ result: user });
  else if (route === "commands")
    request.reply({ result: (decodeData(request.init.body) as Batch).commands.map(() => ({ result: user })) });
  else {
    request.begin();
    for (const id of request.queries.keys()) request.event(id, user);
  }
}

it("shares requests and streams only among equal headers, and reuses the sessions", async () => {
  const { client, requests } = scriptedClient(answer, { headers });
  const users = ["ada", "bob", "ada", "bob"];
  const results = Promise.all([
    ...users.map((user) => as(user, client.commands.add)),
    ...users.map((user) => as(user, client.queries.one)),
    // The reader of a live query may run in another context.
    ...users.map(async (user) => (await as(user, client.watch.one).next()).value),
  ]);
  await pass(10);
  expect(await results).toEqual([...users, ...users, ...users]);
  const later = Promise.all([as("cleo", client.commands.add), client.commands.add()]);
  await pass(10);
  expect(await later).toEqual(["cleo", "service"]);
  const usersAt = (route: string) => requests.filter((each) => routeOf(each) === route).map(userOf);
  expect(usersAt("commands")).toEqual(["ada", "bob", "cleo", "service"]);
  for (const route of ["watch", "sessions"]) expect(usersAt(route)).toEqual(["ada", "bob"]);
});

it("separates live queries if one caller's login changes before a retry, while commands keep theirs", async () => {
  const contexts = [{ user: "guest" }, { user: "guest" }] as const;
  const respond = (request: ScriptedRequest) => {
    const isEarly = routeOf(request) !== "sessions" && contexts[0].user === "guest";
    return isEarly ? request.reply(BUSY) : answer(request);
  };
  const { client } = scriptedClient(respond, { headers });
  const results = Promise.all([
    ...contexts.map((context) => current.run(context, client.commands.add)),
    ...contexts.map(async (context) => (await current.run(context, client.watch.one).next()).value),
  ]);
  await pass(10);
  Object.assign(contexts[0], { user: "ada" });
  await pass(1000);
  expect(await results).toEqual(["guest", "guest", "ada", "guest"]);
});

it("lets no user's trouble hold up or fail another", async () => {
  const troubled = () => {
    if (current.getStore()?.user === "throws") throw new Error("no login");
    return current.getStore()?.user === "hangs" ? new Promise<never>(() => {}) : headers();
  };
  const respond = (request: ScriptedRequest) => {
    if (userOf(request) === "refused") request.reply({ ...BUSY, status: 401, error: "not logged in" });
    else if (userOf(request) !== "silent") answer(request);
  };
  const { client } = scriptedClient(respond, { headers: troubled });
  const failures = ["throws", "hangs", "silent", "refused"].map((user) =>
    Promise.allSettled([as(user, client.commands.add), as(user, client.watch.one).next()]),
  );
  const results = Promise.all([as("ada", client.commands.add), as("ada", client.watch.one).next()]);
  await pass(10);
  expect(await results).toEqual(["ada", { done: false, value: "ada" }]);
  await pass(30_000);
  const reasons = (await Promise.all(failures)).flat().map((each) => "reason" in each && each.reason);
  expect(reasons).toMatchObject([...Array(6).fill(expect.any(RaftError)), { status: 401 }, { status: 401 }]);
});

it("limits its requests and sessions if a header differs for each call, and still avoids a user in trouble", async () => {
  const waiting: ScriptedRequest[] = [];
  const respond = (request: ScriptedRequest) =>
    userOf(request) === "troubled" ? request.reply(BUSY) : void waiting.push(request);
  let count = 0;
  const unique = async () => ({ ...(await headers()), "request-id": `${count++}` });
  const { client, requests } = scriptedClient(respond, { headers: unique });
  as("troubled", client.commands.add).catch(() => undefined);
  await pass(10);
  const users = Array.from({ length: 300 }, (_, number) => `user ${number}`);
  const results = Promise.all(users.map((user) => as(user, client.commands.add)));
  for (await pass(10); waiting.length > 0; await pass(10)) {
    expect(waiting.length).toBeLessThan(MAX_SESSIONS);
    for (const request of waiting.splice(0)) answer(request);
  }
  expect(await results).toEqual(users);
  const opened = requests.filter((each) => routeOf(each) === "sessions" && userOf(each) !== "troubled");
  expect(opened).toHaveLength(MAX_SESSIONS - 1);
});

it("sends nothing for calls whose client closes while their headers are read", async () => {
  const { client, requests } = scriptedClient(answer, { headers });
  const calls = Promise.all([client.commands.add().catch((error) => error), client.watch.one().next()]);
  client.close();
  await pass(10);
  expect([await calls, requests]).toEqual([[expect.any(StoppedError), { done: true }], []]);
});

it("keeps one stream in a page, although a header differs each time", async () => {
  const { process } = globalThis;
  vi.stubGlobal("document", {});
  onTestFinished(() => void vi.unstubAllGlobals());
  let count = 0;
  vi.stubGlobal("process", { ...process, versions: {} });
  const { client, requests } = scriptedClient(answer, { headers: () => ({ "request-id": `${count++}` }) });
  vi.stubGlobal("process", process);
  await Promise.all([client.watch.one().next(), client.watch.two().next(), pass(10)]);
  expect(requests).toHaveLength(1);
});
