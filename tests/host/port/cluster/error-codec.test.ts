/** A leader's errors on their way to a follower's client, between nodes of this release and of the last one. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { type BufferedResponse, errorResponse } from "../../../../host/http/response.js";
import { CLUSTER_ERROR_CODES, ClusterError } from "../../../../host/port/cluster/cluster-error.js";
import { CLUSTER_ERROR_TYPE, decodeError, encodeError } from "../../../../host/port/cluster/error-codec.js";
import { fromCluster } from "../../../../host/port/cluster/http-errors.js";
import { toRpcError } from "../../../../host/server/api/etcd/errors.js";
import { HOST, startService } from "../../server/api/v1/http-fixture.js";

function received({ body, headers, status }: BufferedResponse) {
  const { code, definite, limit, message } = decodeError({ status, headers, body: Buffer.from(body) });
  return { code, definite, limit, message };
}

/** Node 2, which follows a node 1 at this port. */
async function followerOf(port: number): Promise<string> {
  const members = [1, 2].map((id) => ({ id, raft: `${HOST}:${id}`, http: `${HOST}:${id === 1 ? port : 2}` }));
  const { node, url } = await startService({ id: 2, members });
  node.leader = 1;
  return url;
}

describe("the codec", () => {
  it.each(CLUSTER_ERROR_CODES)("keeps %s, in the typed form and in that of the last release", (code) => {
    for (const [definite, limit] of [
      [true, undefined],
      [false, 4096],
    ] as const) {
      const fields = { code, message: 'a "reason"\n, ü', definite, limit };
      const error = new ClusterError(code, fields.message, definite, limit);
      expect(received(encodeError(error, 500))).toEqual(fields);
      expect(received(errorResponse(fromCluster(error)))).toEqual(fields);
    }
  });

  it("keeps the message and the promise of a later release's code", () => {
    const body = JSON.stringify({ code: "novel", message: "why", definite: true, more: 1 });
    const error = received({ status: 409, headers: { "content-type": CLUSTER_ERROR_TYPE }, body });
    expect(error).toEqual({ code: "internal error", message: "why", definite: true });
  });

  it.each(["", "<html>", "null", '{"code":"busy","error":"busy","message":"why"}'])(
    "promises nothing for %j",
    (body) => {
      for (const type of [CLUSTER_ERROR_TYPE, "application/json"]) {
        expect(received({ status: 502, headers: { "content-type": type }, body })).toMatchObject({
          code: "internal error",
          definite: false,
          message: expect.stringContaining("(502) cannot be read"),
        });
      }
    },
  );
});

describe("the removal of an unknown member", () => {
  const message = "node 9 is not a member";
  const V1_BODY = { error: "unknown node", message, definite: true };
  const remove = (url: string, headers = {}) => fetch(`${url}/v1/members/9`, { method: "DELETE", headers });

  it("gets the same response from a follower as from the leader", async () => {
    const leader = await startService();
    for (const url of [leader.url, await followerOf(leader.port)]) {
      const response = await remove(url);
      expect([response.status, await response.json()]).toEqual([404, V1_BODY]);
    }
  });

  it("is typed for a node that asks for that, and as before for a follower of the last release", async () => {
    const { url } = await startService();
    const typed = await remove(url, { "metalraft-forwarded": "2", accept: CLUSTER_ERROR_TYPE });
    expect(typed.headers.get("content-type")).toBe(CLUSTER_ERROR_TYPE);
    expect(await typed.json()).toEqual({ code: "unknown node", message, definite: true });
    expect(await (await remove(url, { "metalraft-forwarded": "2" })).json()).toEqual(V1_BODY);
  });

  it("keeps its error if the leader runs the last release, which ignores the request for a typed one", async () => {
    const accepted: unknown[] = [];
    const leader = createServer((request, response) => {
      accepted.push(request.headers.accept);
      response.writeHead(404, { "content-type": "application/json", connection: "close" }).end(JSON.stringify(V1_BODY));
    });
    await new Promise<void>((resolve) => leader.listen(0, HOST, resolve));
    onTestFinished(() => void leader.close());
    const url = await followerOf((leader.address() as AddressInfo).port);
    const response = await remove(url);
    expect([response.status, await response.json()]).toEqual([404, V1_BODY]);
    // The response to a client's write is only relayed.
    await (await fetch(`${url}/v1/kv/a`, { method: "PUT", body: "1" })).text();
    expect(accepted).toEqual([CLUSTER_ERROR_TYPE, undefined]);
  });

  it("has etcd's text in etcd's API", () => {
    const error = toRpcError(new ClusterError("unknown node", message), () => expect.unreachable());
    expect(error.message).toBe("etcdserver: member not found");
  });
});
