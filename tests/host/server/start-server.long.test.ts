/** `startServer`. */

import { expect, it, onTestFinished } from "vitest";
import { pino } from "#included/pino";
import type { MembersBody } from "../../../host/client/admin-body.js";
import { type ServerMember, type ServerOptions, startServer } from "../../../host/server/index.js";
import { SYSTEM_ENVIRONMENT } from "../../../host/server/lifecycle/system-environment.js";
import { Server } from "../../../host/server/server.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";

const QUICK = { electionTimeout: 300, electionJitter: 300, heartbeat: 50 };

async function start(options: ServerOptions) {
  const server = await startServer(options);
  onTestFinished(() => server.stop());
  return server;
}

async function freeMember(): Promise<ServerMember> {
  return { raft: `127.0.0.1:${await freePort()}`, http: `127.0.0.1:${await freePort()}` };
}

/** Retries, because a loaded machine can cause an election. */
function put({ url }: { url: string }, value: string) {
  return eventually(
    "a write",
    async () => (await fetch(`${url}/v1/kv/k`, { method: "PUT", body: value })).ok || undefined,
  );
}

function get({ url }: { url: string }) {
  return eventually("a read", async () => {
    const response = await fetch(`${url}/v1/kv/k`);
    return response.ok ? await response.text() : undefined;
  });
}

it("a change of the members undoes no other, whichever node gets it", async () => {
  const members = { 1: await freeMember(), 2: await freeMember() };
  const steady = { members, electionTimeout: 2500, electionJitter: 1000 };
  const servers = await Promise.all([1, 2].map((id) => start({ ...steady, id, data: temporaryDirectory() })));
  await Promise.all(servers.map((server) => server.ready()));
  const url = `${servers.find(({ isLeader }) => !isLeader)?.url}/v1/members`;
  const list = async () => (await (await fetch(url)).json()) as MembersBody;
  const change = (method: string, body: object, headers = {}) =>
    fetch(url, { method, headers, body: JSON.stringify(body) });
  const { index } = await eventually("the cluster's version", async () => {
    const found = await list();
    return found.identity === undefined ? undefined : found;
  });

  const add = (id: number) =>
    eventually(`node ${id}`, async () => {
      const response = await change("POST", { id, ...(await freeMember()), role: "learner" });
      return response.ok || undefined;
    });
  await Promise.all([7, 8, 9].map(add));
  expect((await list()).members.map(({ id }) => id).sort()).toEqual([1, 2, 7, 8, 9]);

  const stale = await change("PUT", { members: [{ id: 1 }, { id: 2 }] }, { "metalraft-base": `${index}` });
  expect(await stale.json()).toMatchObject({ error: "change pending", definite: true });
  expect((await change("PUT", { members: [{ id: 1 }] }, { "metalraft-base": "x" })).status).toBe(400);
});

it("a server with a data directory keeps its keys, and advertises its new port", async () => {
  const data = temporaryDirectory();
  const first = await start({ data });
  await put(first, "kept");
  await first.stop();
  const second = await start({ data });
  expect(await get(second)).toBe("kept");
  expect(await (await fetch(`${second.url}/v1/members`)).json()).toMatchObject({
    members: [{ http: second.endpoint }],
  });
  await second.stop();
  await expect(startServer({ data, id: 2 })).rejects.toThrow("holds the data of node 1");
});

it("three servers form a cluster that outlives its leader", async () => {
  const directory = temporaryDirectory();
  const members = { 1: await freeMember(), 2: await freeMember(), 3: await freeMember() };
  const servers = [];
  for (const id of [1, 2, 3])
    servers.push(await start({ ...QUICK, cluster: "demo", id, data: `${directory}/${id}`, members }));
  await Promise.all(servers.map((server) => server.ready()));
  const all = servers;
  const leader = await eventually("a leader", () => all.find(({ isLeader }) => isLeader));
  const [one = leader, other = leader] = all.filter((server) => server !== leader);
  await put(one, "replicated");
  await leader.stop();
  expect(await get(other)).toBe("replicated");
  await one.stop();
  const id = all.indexOf(one) + 1;
  await expect(startServer({ cluster: "demo", id, data: `${directory}/${id}` })).rejects.toThrow("give members");
});

it("a server joins a running cluster", async () => {
  const directory = temporaryDirectory();
  const [initialMember, joiner] = [await freeMember(), await freeMember()];
  const first = await start({ ...QUICK, data: `${directory}/1`, members: { 1: initialMember } });
  await put(first, "before");
  const second = await start({
    ...QUICK,
    id: 2,
    data: `${directory}/2`,
    members: { 2: joiner },
    join: [first.endpoint],
  });
  const added = await fetch(`${first.url}/v1/members`, {
    method: "POST",
    body: JSON.stringify({ id: 2, ...joiner, role: "learner" }),
  });
  expect(added.status).toBeLessThan(300);
  await second.ready();
  expect(await get(second)).toBe("before");
});

it("waiting for a cluster without a majority ends when the server stops", async () => {
  const members = { 1: await freeMember(), 2: await freeMember() };
  const server = await start({ data: temporaryDirectory(), members });
  const ready = expect(server.ready()).rejects.toThrow("the server was stopped");
  await server.stop();
  await ready;
});

const A = { raft: "127.0.0.1:1", http: "127.0.0.1:2" };
it.each<[ServerOptions, string]>([
  [{ members: { 1: A } }, "members needs data"],
  [{ data: "unused", members: { 2: A } }, "no entry for this node, 1"],
  [{ data: "unused", members: { 1: A, 2: A } }, "Node 2 has the same address as node 1"],
  [{ data: "unused", members: { 1: { ...A, witness: true } } }, "all members are witnesses"],
  [{ join: ["127.0.0.1:2"] }, "give them in members"],
  [{ heartbeat: -1 }, "heartbeat is -1"],
])("options that do not fit are refused: %j", async (options, message) => {
  await expect(startServer(options)).rejects.toThrow(message);
});

it("a server that stops finishes the requests that came without a socket, and accepts no others", async () => {
  const own = { id: 1, raft: "node:1", http: "node:2", witness: false, priority: 0 };
  const http = { host: "node", port: 2 };
  const log = pino({ level: "silent" });
  const server = new Server(
    {
      ...QUICK,
      id: 1,
      cluster: 1n,
      data: temporaryDirectory(),
      origin: "first",
      members: [own],
      listen: undefined,
      http,
      log,
    },
    { ...SYSTEM_ENVIRONMENT, hasSockets: false },
  );
  await server.start();
  // It waits for the first election.
  const write = server.handle({ method: "PUT", url: "/v1/kv/k", body: "v" });
  const stopped = server.stop({ handOver: false });
  await expect(server.handle({ method: "GET", url: "/v1/status" })).rejects.toThrow("the server is stopping");
  expect((await write).status).toBe(200);
  await stopped;
});
