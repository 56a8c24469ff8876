/** The errors of the user commands, for refused requests and unknown outcomes. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import * as v from "#included/valibot";
import { askAuth, changeAuth } from "../../../../host/cli/users/auth-client.js";
import { ServedUsers } from "../../server/auth/served-users.js";
import { complaintOf } from "../complaint.js";

test("a change that was sent and not answered may have been made", async () => {
  const server = createServer((request) => request.socket.destroy());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const flags = { node: [{ host: "127.0.0.1", port }], timeout: 5 };
  await expect(changeAuth(flags, "user/add", { name: "ann" })).rejects.toThrow("The change may have been made");
  await expect(askAuth(flags, "user/list", {}, v.looseObject({}))).rejects.toThrow("name one that runs with --node");
  server.close();
  await expect(changeAuth(flags, "user/add", { name: "ann" })).rejects.toThrow("name one that runs with --node");
});

test("an error names what is missing", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READ", "app/", "app0"], ["READ", "b"], ["READ", "c", "\0"]);
  const as = (user: string, ...args: string[]) => complaintOf([...args, "--user", user, "--node", served.url]);
  for (const args of [
    ["user", "list"],
    ["role", "add", "x"],
    ["auth", "disable"],
  ]) {
    expect(await as("ann:ann", ...args)).toBe("metalraft: permission denied: this takes the role root\n");
  }
  expect(await as("ann:bob", "user", "list")).toContain("the name or the password is wrong");
  const revoke = (...range: string[]) => as("root:toor", "role", "revoke-permission", "ann", ...range);
  expect(await revoke("app/")).toContain("no permission for app/, but one for app/*: give --prefix");
  expect(await revoke("b", "--prefix")).toContain("no permission for b*, but one for b: give the key alone");
  expect(await revoke("c")).toContain("no permission for c, but one for c and after: give --from-key");
  expect(await revoke("d")).toContain("no permission for d: metalraft role get ann lists what it allows");
});
