/** etcd's service "Auth": users, their roles, and what the roles allow. */

import { type Permission, ROOT, roleOf, userOf } from "../../../../kv/auth/auth-store.js";
import { StoreError } from "../../../../kv/errors.js";
import { THIS_NODE } from "../../../../port/net/caller.js";
import type { UserOrder } from "../../../auth/access-control.js";
import { LOGIN, ROOT_ROLE } from "../../../auth/required-permissions.js";
import type { Call } from "../../../grpc/call.js";
import { implement, type Method } from "../../../grpc/method.js";
import { Code } from "../../../grpc/status.js";
import { etcdError } from "../errors.js";
import { AuthService, type Permission as EtcdPermission, PermissionType } from "../messages.js";
import type { Context } from "./context.js";
import { keyRange } from "./requests.js";

const KINDS = { [PermissionType.READ]: "read", [PermissionType.WRITE]: "write" } as const;
/** The error text if enabling authentication would lock everybody out. etcd has no such error. */
const SHUT_OUT =
  "the user root has no password, and without TLS nobody can show a certificate: nobody could log in as root. " +
  "Set a password first (metalraft user passwd root)";
const ALL: Permission = { kind: "readwrite", key: new Uint8Array(0), end: Uint8Array.of(0) };

export function authMethods(context: Context): Method[] {
  const { users } = context.store;
  const change = async (order: UserOrder, call: Call) => {
    const { header } = await users.change(order, context.limits(call));
    return { header: context.header(header) };
  };
  return implement(AuthService, {
    AuthEnable: async (_, call) => {
      const { authStore } = await users.authStore(LOGIN, context.limits(call));
      if (!context.isSecure && authStore.users.get(ROOT)?.password === "")
        throw etcdError(Code.FAILED_PRECONDITION, SHUT_OUT);
      return change({ kind: "enable" }, call);
    },
    AuthDisable: (_, call) => change({ kind: "disable" }, call),
    AuthStatus: async (_, call) => {
      // A client may ask this before it logs in.
      const { header, authStore } = await users.authStore(LOGIN, { ...context.limits(call), caller: THIS_NODE });
      return { header: context.header(header), enabled: authStore.isEnabled, authRevision: authStore.revision };
    },
    Authenticate: async ({ name, password }, call) => {
      const { header, token } = await users.logIn(name, password, context.limits(call));
      return { header: context.header(header), token };
    },
    UserAdd: ({ name: user, options, password }, call) =>
      change({ kind: "addUser", user, password: options?.noPassword === true ? undefined : password }, call),
    UserGet: async ({ name }, call) => {
      const { header, authStore } = await users.authStore({ kind: "user", name }, context.limits(call));
      return { header: context.header(header), roles: userOf(authStore, name).roles };
    },
    UserList: async (_, call) => {
      const { header, authStore } = await users.authStore(ROOT_ROLE, context.limits(call));
      return { header: context.header(header), users: [...authStore.users.keys()].sort() };
    },
    UserDelete: ({ name: user }, call) => change({ kind: "deleteUser", user }, call),
    UserChangePassword: ({ name: user, password }, call) => change({ kind: "changePassword", user, password }, call),
    UserGrantRole: ({ role, user }, call) => change({ kind: "grantRole", user, role }, call),
    UserRevokeRole: ({ name: user, role }, call) => change({ kind: "revokeRole", user, role }, call),
    RoleAdd: ({ name: role }, call) => change({ kind: "addRole", role }, call),
    RoleGet: async ({ role: name }, call) => {
      const { header, authStore } = await users.authStore({ kind: "role", name }, context.limits(call));
      const permissions = name === ROOT ? [ALL] : roleOf(authStore, name);
      return { header: context.header(header), perm: permissions.map(permissionMessage) };
    },
    RoleList: async (_, call) => {
      const { header, authStore } = await users.authStore(ROOT_ROLE, context.limits(call));
      return { header: context.header(header), roles: [...authStore.roles.keys()].sort() };
    },
    RoleDelete: ({ role }, call) => change({ kind: "deleteRole", role }, call),
    RoleGrantPermission: async ({ name: role, perm }, call) => {
      if (perm === undefined) throw new StoreError("ErrPermissionNotGiven", "the request names no permission");
      return change({ kind: "grantPermission", role, permission: permissionOf(perm) }, call);
    },
    RoleRevokePermission: ({ key, rangeEnd, role }, call) =>
      change({ kind: "revokePermission", role, range: keyRange(key, rangeEnd) }, call),
  });
}

function permissionOf({ key, permType, rangeEnd }: EtcdPermission): Permission {
  const kind = permType === PermissionType.READ || permType === PermissionType.WRITE ? KINDS[permType] : "readwrite";
  return { kind, ...keyRange(key, rangeEnd) };
}

function permissionMessage({ end, key, kind }: Permission) {
  const permType = { read: PermissionType.READ, write: PermissionType.WRITE, readwrite: PermissionType.READWRITE }[
    kind
  ];
  return { permType, key, rangeEnd: end };
}
