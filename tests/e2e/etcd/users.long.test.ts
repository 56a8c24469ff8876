/** `etcdctl user`, `role` and `auth` against a server of this project. */

import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../../../host/server/index.js";
import { runProgram } from "./programs.js";

/** A bound on hanging, in ms: each command logs in, which is meant to take time. */
const TIMEOUT_MS = 120_000;

test("etcdctl makes users and roles, and is refused what they may not do", { timeout: TIMEOUT_MS }, async () => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const env = { ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: server.endpoint };
  const etcdctl = (...args: string[]) => runProgram("etcdctl", args, { env });
  const asRoot = (...args: string[]) => etcdctl("--user", "root:toor", ...args);

  expect(await etcdctl("user", "add", "root:toor")).toBe("User root created\n");
  // It adds the role root, and grants it.
  expect(await etcdctl("auth", "enable")).toBe("Authentication Enabled\n");
  await expect(etcdctl("put", "a", "1")).rejects.toThrow("etcdserver: user name is empty");
  await expect(etcdctl("--user", "root:wrong", "put", "a", "1")).rejects.toThrow("invalid user ID or password");

  expect(await asRoot("user", "add", "ann:ann")).toBe("User ann created\n");
  expect(await asRoot("role", "add", "app")).toBe("Role app created\n");
  expect(await asRoot("role", "grant-permission", "app", "readwrite", "a/", "--prefix")).toBe("Role app updated\n");
  expect(await asRoot("user", "grant-role", "ann", "app")).toBe("Role app is granted to user ann\n");
  expect(await asRoot("user", "list")).toBe("ann\nroot\n");
  expect(await asRoot("role", "get", "app")).toContain("[a/, a0) (prefix a/)");
  expect(await asRoot("user", "get", "ann")).toBe("User: ann\nRoles: app\n");
  expect(await etcdctl("--user", "ann:ann", "put", "a/1", "1")).toBe("OK\n");
  await expect(etcdctl("--user", "ann:ann", "put", "b", "1")).rejects.toThrow("etcdserver: permission denied");
  await expect(etcdctl("--user", "ann:ann", "user", "list")).rejects.toThrow("etcdserver: permission denied");
  expect(await etcdctl("--user", "ann:ann", "endpoint", "health", "-w", "json")).not.toContain('"health":false');

  expect(await asRoot("role", "revoke-permission", "app", "a/", "--prefix")).toContain("is revoked from role app");
  await expect(etcdctl("--user", "ann:ann", "get", "a/1")).rejects.toThrow("etcdserver: permission denied");
  expect(await asRoot("auth", "disable")).toBe("Authentication Disabled\n");
  expect(await etcdctl("get", "a/1", "--print-value-only")).toBe("1\n");
});
