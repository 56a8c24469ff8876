/** Users in a cluster: every node knows them, whichever is asked, and also after a restart. */

import { expect, test } from "vitest";
import { StoreError } from "../../../../host/kv/errors.js";
import { eventually } from "../../../support/processes/harness.js";
import { freeNodePorts, Nodes } from "../service/nodes.js";
import { AS_ROOT, basic, ROOT_PASSWORD } from "./served-users.js";

async function ask(port: number, method: string, path: string, headers: object, body?: string): Promise<string> {
  const url = `http://127.0.0.1:${port}${path}`;
  const response = await fetch(url, { method, headers: { ...headers }, ...(body === undefined ? {} : { body }) });
  return `${response.status} ${await response.text()}`;
}

test("what one node is told holds on all, and is still there when all have started again", async () => {
  const members = await freeNodePorts(3);
  const nodes = new Nodes(members);
  const [first, second, third] = [await nodes.start(1), await nodes.start(2), await nodes.start(3)];
  const ports = members.map(({ http }) => http);
  await eventually("the members to agree", async () => {
    try {
      await second.store.users.change({ kind: "addUser", user: "root", password: ROOT_PASSWORD });
      return true;
    } catch (error) {
      if (error instanceof StoreError && ["ErrNotCapable", "ErrNoLeader"].includes(error.code)) return undefined;
      throw error;
    }
  });
  await third.store.users.change({ kind: "grantRole", user: "root", role: "root" });
  await first.store.users.change({ kind: "enable" });
  // Each of them may be behind the one that was told.
  for (const port of ports) {
    expect(await ask(port, "PUT", "/v1/kv/a", {}, "1")).toMatch(/^401/);
    expect(await ask(port, "PUT", "/v1/kv/a", AS_ROOT, `${port}`)).toMatch(/^200/);
    expect(await ask(port, "POST", "/v1/txn", AS_ROOT, '{"then":[{"put":{"key":"b","value":"1"}}],"else":[]}')).toMatch(
      /^200/,
    );
    expect(await ask(port, "POST", "/v1/snapshot", AS_ROOT, "{}")).toMatch(/^200/);
  }
  const as = { caller: AS_ROOT };
  await second.store.users.change({ kind: "addUser", user: "ann", password: "ann" }, as);
  for (const port of ports) expect(await ask(port, "GET", "/v1/kv/a", basic("ann"))).toMatch(/^403 .*may not read/);
  const { token } = await third.store.users.logIn("ann", "ann");
  await first.store.users.change({ kind: "addRole", role: "reader" }, as);
  const permission = { kind: "read", key: Buffer.from("a") } as const;
  await first.store.users.change({ kind: "grantPermission", role: "reader", permission }, as);
  await first.store.users.change({ kind: "grantRole", user: "ann", role: "reader" }, as);
  for (const { id } of members) await nodes.stop(id);
  for (const { id } of members) await nodes.start(id);
  for (const port of ports) {
    await eventually("a leader", async () =>
      (await ask(port, "GET", "/readyz", {})).startsWith("200") ? true : undefined,
    );
    expect(await ask(port, "GET", "/v1/kv/a", { authorization: `Bearer ${token}` })).toMatch(/^200/);
    expect(await ask(port, "PUT", "/v1/kv/a", { authorization: `Bearer ${token}` }, "2")).toMatch(/^403/);
    expect(await ask(port, "GET", "/v1/kv/a", {})).toMatch(/^401/);
  }
});
