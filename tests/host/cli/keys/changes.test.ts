/** The end of a stream of key changes. */

import { expect, onTestFinished, test, vi } from "vitest";
import { httpAddress } from "../../../../host/cli/flags/flags.js";
import { changesOf } from "../../../../host/cli/keys/changes.js";
import { ClusterClient } from "../../../../host/client/cluster-client.js";
import { loginHeaders, socketTransport } from "../../../../host/client/node-transport.js";
import { AuthService } from "../../../../host/server/api/etcd/messages.js";
import { AS_ROOT, ServedUsers } from "../../server/auth/served-users.js";

test("a client that may no longer read the keys is told so", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READ", "a"]);
  await served.ask("PUT", "/v1/kv/a", AS_ROOT, "1");
  const told = vi.spyOn(process.stderr, "write");
  onTestFinished(() => {
    told.mockRestore();
  });
  const transport = socketTransport({ headers: loginHeaders({ name: "ann", password: "ann" }) });
  const changes = changesOf(new ClusterClient([httpAddress(served.url)], transport), { key: "a" }, 1);
  expect(await changes.next()).toMatchObject({ value: [{ event: "put", key: "a" }] });
  await served.client(AS_ROOT).call(AuthService, "UserRevokeRole", { name: "ann", role: "ann" });
  await expect(changes.next()).rejects.toThrow('"ann" may not read the key "a"');
  // No connection was lost.
  expect(told).not.toHaveBeenCalled();
});
