/** The reconciliation loop of the commands: the choice of the node, retries, and the handling of responses. */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { ClusterClient } from "../../../../host/client/cluster-client.js";
import { socketTransport } from "../../../../host/client/node-transport.js";
import { BusyError, ChangePendingError, NotCaughtUpError, NoVoterError } from "../../../../host/node/errors.js";
import { absent, present } from "../../../../host/server/desired-state/members.js";
import { type DesiredState, Retrier, readMembers, reconcile } from "../../../../host/server/desired-state/reconcile.js";
import type { SocketAddress } from "../../../../host/transport/address.js";
import { HOST, startService } from "../api/v1/http-fixture.js";

const THREE = [1, 2, 3].map((id) => ({ id, raft: `h${id}:1`, http: `h${id}:2` }));
const FOURTH = { id: 4, raft: "h4:1", http: "h4:2", role: "learner", witness: false, priority: 0 } as const;
const SECONDS = 20;

/** An HTTP server that does as a test says, in place of a node. */
async function startPeer(handle: (request: IncomingMessage, response: ServerResponse) => void) {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    handle(request, response);
  });
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { requests, address: { host: HOST, port: (server.address() as AddressInfo).port } };
}

function refuse(response: ServerResponse, status: number, error: string, definite: boolean) {
  response.writeHead(status).end(JSON.stringify({ error, message: `because: ${error}`, definite }));
}

async function deadNode(): Promise<SocketAddress> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return { host: HOST, port };
}

test("one of the nodes that are named is enough, and is asked first from then on", async () => {
  const { node, port } = await startService({ members: THREE });
  const removed = await startPeer((_, response) => refuse(response, 503, "no leader", true));
  const client = new ClusterClient([await deadNode(), removed.address, { host: HOST, port }], socketTransport());
  const { changes } = await reconcile(client, present([FOURTH]), new Retrier(SECONDS));
  expect(changes).toBe(1);
  expect(node.changes).toHaveLength(1);
  expect(removed.requests).toEqual(["GET /v1/members"]);
});

test("a late copy of a request does not add a member again that has been removed since", async () => {
  const { node, port } = await startService({ members: THREE });
  const client = new ClusterClient([{ host: HOST, port }], socketTransport());
  const send = vi.spyOn(client, "send");
  await reconcile(client, present([FOURTH]), new Retrier(SECONDS));
  await reconcile(client, absent([FOURTH.id]), new Retrier(SECONDS));
  const additions = send.mock.calls.filter(([{ method }]) => method === "POST");
  const replies = await Promise.all(additions.map(([request]) => client.send(request)));
  expect(replies).toMatchObject([{ kind: "refused", body: { error: "change pending" } }]);
  expect(node.changes).toHaveLength(2);
});

test("a new voter that lags is waited for, and nobody is told to do what the command does", async () => {
  const { node, port } = await startService({ members: THREE });
  node.troubles.push(new NotCaughtUpError());
  const told: string[] = [];
  const client = new ClusterClient([{ host: HOST, port }], socketTransport());
  await reconcile(client, present([FOURTH]), new Retrier(SECONDS, { report: (what) => told.push(what) }));
  expect(told[1]).toBe(`the new voter has not caught up yet. Trying again for up to ${SECONDS} s`);
});

test("a node that was removed still knows the others", async () => {
  const { port } = await startService({ members: THREE });
  const others = [{ id: 1, role: "voter", witness: false, promote: false, priority: 0, raft: "h1:1", match: null }];
  const body = { index: 1, committed: true, joint: false, leader: 0, term: 1 };
  const removed = await startPeer((request, response) => {
    if (request.url !== "/v1/members?consistency=local") refuse(response, 503, "no leader", true);
    else response.end(JSON.stringify({ ...body, members: others.map((one) => ({ ...one, http: `${HOST}:${port}` })) }));
  });
  expect(
    (await readMembers(new ClusterClient([removed.address], socketTransport()), new Retrier(SECONDS))).leader,
  ).toBe(1);
});

test("a member's address that leads to another cluster by now gets no change", async () => {
  const other = await startService({ members: THREE, identity: () => 8n });
  const members = [{ id: 1, raft: "h1:1", http: `${HOST}:${other.port}` }, ...THREE.slice(1)];
  const own = await startService({ id: 2, members, identity: () => 7n, requestTimeout: 100 });
  own.node.leader = 0;
  const pursued = reconcile(
    new ClusterClient([{ host: HOST, port: own.port }], socketTransport()),
    absent([3]),
    new Retrier(1),
  );
  await expect(pursued).rejects.toThrow("not done after 1 s");
  expect(other.node.changes).toEqual([]);
});

test("a node that waits to be added is no one to ask", async () => {
  const waiting = await startPeer((request, response) => {
    if (request.url !== "/v1/members?consistency=local") refuse(response, 503, "no leader", true);
    else response.end('{"index":0,"committed":true,"joint":false,"leader":0,"term":0,"members":[]}');
  });
  await expect(readMembers(new ClusterClient([waiting.address], socketTransport()), new Retrier(1))).rejects.toThrow(
    "not been added to a cluster yet: name a member",
  );
});

test("what passes is waited for", async () => {
  const { node, port } = await startService({ members: THREE });
  node.troubles.push(new ChangePendingError(), new BusyError(), new ChangePendingError());
  const client = new ClusterClient([{ host: HOST, port }], socketTransport());
  const { members } = await reconcile(client, absent([2]), new Retrier(SECONDS));
  expect(members.members.map(({ id }) => id)).toEqual([1, 3]);
});

test("a change that is not committed yet is not done yet", async () => {
  const { node, port } = await startService({ members: THREE });
  node.pending = true;
  const pursued = reconcile(new ClusterClient([{ host: HOST, port }], socketTransport()), absent([9]), new Retrier(1));
  await expect(pursued).rejects.toThrow(/^not done after 1 s: waiting for a majority to accept the change$/);
});

test("what does not pass ends it, with the reason", async () => {
  const { node, port } = await startService({ members: THREE });
  node.troubles.push(new NoVoterError());
  const pursued = reconcile(
    new ClusterClient([{ host: HOST, port }], socketTransport()),
    absent([2]),
    new Retrier(SECONDS),
  );
  await expect(pursued).rejects.toThrow(new NoVoterError().message);
});

test("what may have been done is not asked of another node before it has been looked at", async () => {
  const { node, port } = await startService({ members: THREE });
  const losing = await startPeer((request, response) => {
    if (request.method === "GET") refuse(response, 503, "no leader", true);
    else request.socket.destroy();
  });
  const client = new ClusterClient([losing.address, { host: HOST, port }], socketTransport());
  const reply = await client.send({ method: "POST", path: "/v1/transfer", json: {} });
  expect(reply).toMatchObject({ kind: "silent" });
  expect(node.leader).toBe(1);
});

test("what is waited for is said once, whatever else happens and however its numbers change", async () => {
  const told: string[] = [];
  const attempts = new Retrier(SECONDS, { report: (what) => told.push(what) });
  for (const ms of [1500, 958, 412]) {
    await attempts.failed(`no answer within ${ms} ms`);
    await attempts.wait("node 4 is catching up");
  }
  expect(told).toEqual(["no answer within 1500 ms. Trying again for up to 20 s", "node 4 is catching up"]);
});

test("no response at all is told with a hint, and so is a response that is none", async () => {
  const dead = await deadNode();
  await expect(readMembers(new ClusterClient([dead], socketTransport()), new Retrier(1))).rejects.toThrow(
    /no node answers.*name one that runs with --node/,
  );
  const other = await startPeer((_, response) => response.end('{"hello": "world"}'));
  await expect(readMembers(new ClusterClient([other.address], socketTransport()), new Retrier(1))).rejects.toThrow(
    "is it another program?",
  );
});

test("a new node's silence is reported only when it lasts", async () => {
  const { port } = await startService({ members: THREE });
  let now = 0;
  const after = (ms: number, run: () => void) => {
    now += ms;
    const immediate = setImmediate(run);
    return () => clearImmediate(immediate);
  };
  const toldAt = new Map<string, number>();
  const attempts = new Retrier(SECONDS, {
    report: (what) => toldAt.set(what, now),
    runtime: { now: () => now, after },
  });
  attempts.begins("adding");
  const silent: DesiredState = () =>
    now < 4000 ? { kind: "wait", why: "silent", isUsualAtFirst: true } : { kind: "done" };
  await reconcile(new ClusterClient([{ host: HOST, port }], socketTransport()), silent, attempts);
  expect(toldAt.get("silent")).toBeGreaterThanOrEqual(2000);
});
