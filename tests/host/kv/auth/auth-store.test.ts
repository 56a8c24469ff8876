/** The auth store: its changes, its permissions, and that it is equal on every member. */

import { randomBytes } from "node:crypto";
import { describe, expect, test } from "vitest";
import { encodeConfiguration } from "../../../../host/core/configuration.js";
import {
  type AuthChange,
  type AuthStore,
  changedAuthStore,
  EMPTY_AUTH_STORE,
} from "../../../../host/kv/auth/auth-store.js";
import { authorize, type Identity, type RequiredPermission } from "../../../../host/kv/auth/authorize.js";
import { encodeCommand } from "../../../../host/kv/command.js";
import { StoreError } from "../../../../host/kv/errors.js";
import { guarded } from "../../../../host/kv/guard.js";
import { NO_END, prefixEnd } from "../../../../host/kv/key-range.js";
import { KvMachine } from "../../../../host/kv/machine.js";
import { encodeRequest, type StoreRequest } from "../../../../host/kv/request.js";
import { restoredImage } from "../../../../host/kv/restored-image.js";
import { encodeEnvelope } from "../../../../host/session/envelope.js";
import { bytes } from "../../server/auth/served-users.js";
import { snapshotOf } from "../../session/session-tape.js";

const SECRET = bytes("secret");
const prefix = (text: string) => ({ key: bytes(text), end: prefixEnd(bytes(text)) });

const storeAfter = (...changes: AuthChange[]): AuthStore => changes.reduce(changedAuthStore, EMPTY_AUTH_STORE);

const ROOT: AuthChange[] = [
  { kind: "addUser", user: "root", password: "hash" },
  { kind: "grantRole", user: "root", role: "root" },
];
const ENABLE: AuthChange = { kind: "enable", secret: SECRET };
const ANN: AuthChange[] = [
  { kind: "addUser", user: "ann", password: "hash" },
  { kind: "addRole", role: "app" },
  { kind: "grantRole", user: "ann", role: "app" },
];

function errorOf(authStore: AuthStore, change: AuthChange): string {
  try {
    changedAuthStore(authStore, change);
    return "none";
  } catch (error) {
    if (error instanceof StoreError) return error.code;
    throw error;
  }
}

describe("a change", () => {
  const authStore = storeAfter(...ROOT, ...ANN, ENABLE);

  test.each([
    ["ErrUserAlreadyExist", { kind: "addUser", user: "ann", password: "" }],
    ["ErrUserEmpty", { kind: "addUser", user: "", password: "" }],
    ["ErrUserNotFound", { kind: "deleteUser", user: "bob" }],
    ["ErrUserNotFound", { kind: "changePassword", user: "bob", password: "" }],
    ["ErrRoleNotFound", { kind: "grantRole", user: "ann", role: "none" }],
    ["ErrRoleNotGranted", { kind: "revokeRole", user: "root", role: "app" }],
    ["ErrRoleAlreadyExist", { kind: "addRole", role: "app" }],
    ["ErrRoleEmpty", { kind: "addRole", role: "" }],
    ["ErrPermissionNotGranted", { kind: "revokePermission", role: "app", range: { key: bytes("a") } }],
    ["ErrInvalidAuthMgmt", { kind: "deleteUser", user: "root" }],
    ["ErrInvalidAuthMgmt", { kind: "revokeRole", user: "root", role: "root" }],
    [
      "ErrInvalidAuthMgmt",
      { kind: "grantPermission", role: "app", permission: { kind: "read", key: bytes("b"), end: bytes("a") } },
    ],
  ] as const)("is refused with %s when it is %o", (code, change) => {
    expect(errorOf(authStore, change)).toBe(code);
  });

  test("users cannot be made to log in while nobody could let them out again", () => {
    expect(errorOf(EMPTY_AUTH_STORE, ENABLE)).toBe("ErrRootUserNotExist");
    expect(errorOf(storeAfter(...ROOT.slice(0, 1)), ENABLE)).toBe("ErrRootRoleNotExist");
  });

  test("a role that is deleted is taken from its users", () => {
    expect(changedAuthStore(authStore, { kind: "deleteRole", role: "app" }).users.get("ann")?.roles).toEqual([]);
  });

  test("what is so already makes no new revision", () => {
    expect(changedAuthStore(authStore, { kind: "grantRole", user: "ann", role: "app" })).toBe(authStore);
  });
});

describe("a user", () => {
  const permissions = [
    { kind: "read", ...prefix("r/") },
    { kind: "write", ...prefix("w/") },
    { kind: "readwrite", key: bytes("k") },
    { kind: "readwrite", key: bytes("m"), end: bytes("n") },
    { kind: "readwrite", key: bytes("n"), end: bytes("o") },
  ] as const;
  const grants = permissions.map((permission): AuthChange => ({ kind: "grantPermission", role: "app", permission }));
  const authStore = storeAfter(...ROOT, ...ANN, ...grants, ENABLE);
  const ann: Identity = { kind: "user", name: "ann", since: authStore.users.get("ann")?.since };
  const may = (required: RequiredPermission, identity: Identity = ann) =>
    authorize(authStore, identity, [required])?.code ?? "yes";

  test.each([
    ["yes", { kind: "read", key: bytes("r/1") }],
    ["yes", { kind: "read", ...prefix("r/") }],
    ["yes", { kind: "read", ...prefix("r/1") }],
    ["ErrPermissionDenied", { kind: "write", key: bytes("r/1") }],
    ["ErrPermissionDenied", { kind: "read", ...prefix("r") }],
    ["ErrPermissionDenied", { kind: "read", key: bytes("r/"), end: NO_END }],
    ["ErrPermissionDenied", { kind: "read", key: bytes("r") }],
    ["yes", { kind: "write", key: bytes("w/1") }],
    ["ErrPermissionDenied", { kind: "read", key: bytes("w/1") }],
    ["yes", { kind: "write", key: bytes("k") }],
    ["ErrPermissionDenied", { kind: "write", key: bytes("k\0") }],
    // Two permissions that touch are as good as one.
    ["yes", { kind: "read", key: bytes("m"), end: bytes("o") }],
    ["ErrPermissionDenied", { kind: "read", key: bytes("m"), end: bytes("o\0") }],
    ["yes", { kind: "login" }],
    ["ErrPermissionDenied", { kind: "root" }],
    ["yes", { kind: "user", name: "ann" }],
    ["ErrPermissionDenied", { kind: "user", name: "root" }],
    ["yes", { kind: "role", name: "app" }],
    ["ErrPermissionDenied", { kind: "role", name: "root" }],
  ] as const)("%s: %o", (response, required) => {
    expect(may(required)).toBe(response);
  });

  test("may write many keys if each of them is allowed, which takes a look at few", () => {
    const some = Array.from({ length: 1000 }, (_, i) => `w/${String(i).padStart(4, "0")}`);
    const writing = (...keys: string[]) => {
      let looks = 0;
      const sorted = keys.sort();
      const from = (key: Uint8Array) => {
        looks++;
        const found = sorted.find((one) => one >= Buffer.from(key).toString());
        return found === undefined ? undefined : bytes(found);
      };
      const problem = authorize(authStore, ann, [{ kind: "each", access: "write", from }])?.message ?? "yes";
      expect(looks).toBeLessThan(6);
      return problem;
    };
    expect(writing()).toBe("yes");
    expect(writing("k", "m", "n1", ...some)).toBe("yes");
    // The error names no key: the caller may not know of it.
    const denied = '"ann" may not write all keys of the lease';
    expect(writing("a", ...some)).toBe(denied);
    expect(writing("k", "l", ...some)).toBe(denied);
    expect(writing("r/1", ...some)).toBe(denied);
    expect(writing(...some, "x")).toBe(denied);
  });

  test("with the role root may do everything, and so may a node", () => {
    const root = { kind: "user", name: "root", since: authStore.users.get("root")?.since } as const;
    for (const identity of [root, { kind: "node" } as const]) {
      expect(may({ kind: "root" }, identity)).toBe("yes");
      expect(may({ kind: "write", key: NO_END, end: NO_END }, identity)).toBe("yes");
    }
  });

  test("is nobody any more after a new password, except by certificate", () => {
    const changed = changedAuthStore(authStore, { kind: "changePassword", user: "ann", password: "new" });
    const read: RequiredPermission[] = [{ kind: "read", key: bytes("k") }];
    expect(authorize(changed, ann, read)?.code).toBe("ErrInvalidAuthToken");
    expect(authorize(changed, { kind: "user", name: "ann", since: undefined }, read)).toBeUndefined();
    expect(authorize(changed, { kind: "user", name: "bob", since: undefined }, read)).toMatchObject({
      code: "ErrPermissionDenied",
      message: expect.stringContaining("log in with a password (--user NAME), or have root add this user"),
    });
  });
});

test("tokens end when users are turned off and on again", () => {
  const authStore = storeAfter(...ROOT, ENABLE);
  const again = changedAuthStore(changedAuthStore(authStore, { kind: "disable" }), {
    kind: "enable",
    secret: bytes("other"),
  });
  expect(again.secret).toEqual(new Uint8Array(bytes("other")));
});

describe("members", () => {
  const requestId = { node: 1, number: 1 };

  function machineWith(...requests: StoreRequest[]) {
    const machine = new KvMachine();
    let index = 0;
    const apply = (entry: Uint8Array) => machine.apply(entry, { index: ++index, term: 1 });
    apply(encodeRequest({ kind: "clusterVersion", version: 2 }, requestId));
    for (const request of requests) {
      const { isEnabled, revision } = machine.space.authStore;
      apply(guarded(encodeRequest(request, requestId), isEnabled ? revision : 0));
    }
    return { machine, apply };
  }

  const all = [...ROOT, ...ANN, ENABLE].map((change): StoreRequest => ({ kind: "rules", change }));

  test("have the same rules from a snapshot as from the log", () => {
    const { machine } = machineWith(...all);
    const restored = KvMachine.restore(snapshotOf(machine));
    expect(restored.space.authStore).toEqual(machine.space.authStore);
    expect(restored.space.clusterVersion).toBe(2);
    expect(restored.digest()).toBe(machine.digest());
  });

  test("take no token of the cluster whose backup they began with, wherever the pieces of it end", () => {
    const { apply, machine } = machineWith(...all);
    const put = encodeCommand({ kind: "put", key: "a", value: bytes("1") });
    apply(
      guarded(encodeEnvelope({ kind: "keyed", time: 1, key: "once", command: put }), machine.space.authStore.revision),
    );
    const { secret, ...others } = machine.space.authStore;
    const configuration = encodeConfiguration([{ id: 1 }]);
    const image = Buffer.concat([configuration, snapshotOf(machine)]);
    for (const size of [1, 100, image.length]) {
      const parts = Array.from({ length: Math.ceil(image.length / size) }, (_, i) => {
        return Uint8Array.from(image.subarray(i * size, (i + 1) * size));
      });
      const { hasUsers, pieces } = restoredImage(parts, { timeOfDay: 0, randomBytes, keepsRevisions: true });
      expect(hasUsers).toBe(true);
      const renewed = Buffer.concat([...pieces]);
      expect(renewed).toHaveLength(image.length);
      const restored = KvMachine.restore(renewed.subarray(configuration.length));
      expect(restored.space.authStore).toMatchObject(others);
      expect(restored.space.authStore.secret).toHaveLength(secret.length);
      expect(restored.space.authStore.secret).not.toEqual(secret);
      expect(restored.get("a")).toEqual(machine.get("a"));
    }
  });

  test("keep a backup without users as it is", () => {
    for (const machine of [new KvMachine(), machineWith().machine, machineWith(...all.slice(0, 1)).machine]) {
      const image = Buffer.concat([encodeConfiguration([{ id: 1 }]), snapshotOf(machine)]);
      const { hasUsers, pieces } = restoredImage([image], { timeOfDay: 0, randomBytes, keepsRevisions: true });
      expect(hasUsers).toBe(false);
      expect(Buffer.concat([...pieces])).toEqual(image);
    }
  });

  test("pass over what was allowed by other rules than those that apply, and take it when it is allowed anew", () => {
    const { apply, machine } = machineWith(...all);
    const put = encodeCommand({ kind: "put", key: "a", value: bytes("1") });
    const keyed = encodeEnvelope({ kind: "keyed", time: 1, key: "once", command: put });
    const { revision } = machine.space.authStore;
    for (const entry of [put, keyed]) {
      expect(apply(entry)).toMatchObject({ kind: "outdated" });
      expect(apply(guarded(entry, revision - 1))).toMatchObject({ kind: "outdated" });
    }
    expect(machine.get("a")).toBeUndefined();
    expect(apply(guarded(keyed, revision))).toMatchObject({ kind: "session", response: { replayed: false } });
    expect(machine.get("a")?.value).toEqual(new Uint8Array(bytes("1")));
  });

  test("that do not know users yet are not asked to keep any", () => {
    const machine = new KvMachine();
    machine.apply(encodeRequest({ kind: "clusterVersion", version: 1 }, requestId), { index: 1, term: 1 });
    const [first] = all;
    if (first !== undefined) machine.apply(encodeRequest(first, requestId), { index: 2, term: 1 });
    expect(machine.space.authStore).toBe(EMPTY_AUTH_STORE);
    // The format that they read.
    expect(Buffer.from(snapshotOf(machine)).includes(Buffer.of(3, 1, 0, 0, 0, 0, 0, 0, 0))).toBe(true);
  });
});
