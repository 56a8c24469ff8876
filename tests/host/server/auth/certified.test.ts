/** Certificates as logins: a client's common name is the user, whichever node is asked, and a node's may do everything. */

import { readFileSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:tls";
import { expect, test } from "vitest";
import { makeCertificates } from "../../../../host/cli/certs/certs-directory.js";
import { StoreError } from "../../../../host/kv/errors.js";
import { GrpcClient } from "../../../../host/server/api/etcd/grpc-client.js";
import { KVService } from "../../../../host/server/api/etcd/messages.js";
import { checkNodeIdentity } from "../../../../host/transport/tls/node-name.js";
import { eventually } from "../../../support/processes/harness.js";
import { TestAuthority } from "../../transport/certificates.js";
import { freeNodePorts, Nodes } from "../service/nodes.js";
import { bytes } from "./served-users.js";

const HOST = "127.0.0.1";

test("a client that shows a certificate is the user that it names, on every node", async () => {
  const authority = new TestAuthority();
  makeCertificates(authority.directory, { nodes: [], clients: ["root", "ann", "nobody"], days: 1 });
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members, { certs: authority.directory });
  const [first] = [await nodes.start(1), await nodes.start(2), await nodes.start(3)];
  const { users } = first.store;
  await eventually("the members to agree", async () => {
    try {
      await users.change({ kind: "addUser", user: "root", password: undefined });
      return true;
    } catch (error) {
      if (error instanceof StoreError && ["ErrNotCapable", "ErrNoLeader"].includes(error.code)) return undefined;
      throw error;
    }
  });
  const permission = { kind: "readwrite", key: bytes("a") } as const;
  await users.change({ kind: "grantRole", user: "root", role: "root" });
  await users.change({ kind: "addUser", user: "ann", password: undefined });
  await users.change({ kind: "addRole", role: "app" });
  await users.change({ kind: "grantPermission", role: "app", permission });
  await users.change({ kind: "grantRole", user: "ann", role: "app" });
  await users.change({ kind: "enable" });

  const filesOf = (holder: string | number) => {
    const { ca, cert, key } = authority.files(holder);
    return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  };
  const ask = (port: number, holder: string | number, method: string, path: string, headers = {}) =>
    new Promise<number | undefined>((resolve, reject) => {
      const createConnection = () =>
        connect({ host: HOST, port, ...filesOf(holder), checkServerIdentity: checkNodeIdentity });
      const asked = request({ host: HOST, port, path, method, headers, createConnection }, (response) => {
        response.resume().on("end", () => resolve(response.statusCode));
      });
      asked.on("error", reject).end(method === "PUT" ? "1" : "");
    });

  const forgeries: (number | undefined)[] = [];
  // One of the three leads; the others pass on who asks.
  const identity = await eventually("an identity", () => {
    const all = [...nodes.running.values()].map((node) => node.identity);
    return all.includes(0n) ? undefined : all[0];
  });
  const own = { "metalraft-identity": `0x${identity.toString(16)}` };
  for (const { http } of members) {
    expect(await ask(http, "ann", "PUT", "/v1/kv/a")).toBe(200);
    expect(await ask(http, "ann", "PUT", "/v1/kv/b")).toBe(403);
    expect(await ask(http, "nobody", "PUT", "/v1/kv/a")).toBe(403);
    expect(await ask(http, "ann", "POST", "/v1/transfer")).toBe(403);
    expect(await ask(http, "root", "GET", "/v1/members")).toBe(200);
    expect(await ask(http, 1, "GET", "/v1/status")).toBe(200);
    // Only a node may speak for others.
    const forged = { ...own, "metalraft-forwarded": "1", "metalraft-caller": "user:root" };
    for (const headers of [forged, { ...forged, "metalraft-caller": "node" }]) {
      forgeries.push(await ask(http, "ann", "PUT", "/v1/kv/b", headers));
    }
    // And a node that passes on a request without a caller does not lend its own rights.
    expect(await ask(http, 1, "GET", "/v1/kv/a", { ...own, "metalraft-forwarded": "1" })).toBe(401);
  }
  // What was passed on once is not passed on again: followers say that they do not lead.
  expect(forgeries.sort()).toEqual([403, 403, 503, 503, 503, 503]);
  for (const { http } of members) {
    const tls = { ...filesOf("ann"), checkServerIdentity: checkNodeIdentity };
    const client = new GrpcClient(`https://${HOST}:${http}`, tls);
    await client.call(KVService, "Put", { key: bytes("a"), value: bytes("2") });
    await expect(client.call(KVService, "Put", { key: bytes("b") })).rejects.toThrow("permission denied");
    client.close();
  }
});
