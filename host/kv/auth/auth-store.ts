/**
 * The auth store: a cluster's users, roles and permissions. It is part of the replicated state. An `AuthStore`
 * object is immutable, so a reader may keep it.
 */

import { StoreError } from "../errors.js";
import { endOf, type KeyRange } from "../key-range.js";
import { compareBytes } from "../mvcc/key-order.js";

/** The user and the role that may do everything. */
export const ROOT = "root";

export type Allowed = "read" | "write" | "readwrite";

export interface Permission extends KeyRange {
  readonly kind: Allowed;
}

export interface User {
  readonly name: string;
  /** The password's hash (passwords.ts); "" for a user who is known by a certificate alone. */
  readonly password: string;
  /** The auth store revision that added the user or changed the password. Earlier tokens are invalid. */
  readonly since: number;
  /** The user's roles, sorted by name. */
  readonly roles: readonly string[];
}

export interface AuthStore {
  /** Whether authentication is turned on. */
  readonly isEnabled: boolean;
  /** The auth store's revision, which starts at 1 and rises with every change. */
  readonly revision: number;
  /** The key that signs tokens; empty before authentication was enabled for the first time. */
  readonly secret: Uint8Array;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
}

export const EMPTY_AUTH_STORE: AuthStore = {
  isEnabled: false,
  revision: 1,
  secret: new Uint8Array(0),
  users: new Map(),
  roles: new Map(),
};

/** A change of users or roles that needs no password hash or secret, and so goes into the log as requested. */
export type PasswordlessChange =
  | { readonly kind: "disable" }
  | { readonly kind: "deleteUser"; readonly user: string }
  | { readonly kind: "grantRole" | "revokeRole"; readonly user: string; readonly role: string }
  | { readonly kind: "addRole" | "deleteRole"; readonly role: string }
  | { readonly kind: "grantPermission"; readonly role: string; readonly permission: Permission }
  | { readonly kind: "revokePermission"; readonly role: string; readonly range: KeyRange };

/** A change of users or roles as the log has it, with password hashes and secrets already made. */
export type AuthChange =
  | PasswordlessChange
  | { readonly kind: "enable"; readonly secret: Uint8Array }
  | { readonly kind: "addUser" | "changePassword"; readonly user: string; readonly password: string };

/**
 * The auth store after a change.
 * @throws {StoreError} when it cannot be made
 */
export function changedAuthStore(authStore: AuthStore, change: AuthChange): AuthStore {
  const parts = partsAfter(authStore, change);
  return parts === undefined ? authStore : { ...authStore, ...parts, revision: authStore.revision + 1 };
}

/** The parts that a change replaces; undefined if it changes nothing. */
function partsAfter(authStore: AuthStore, change: AuthChange): Partial<AuthStore> | undefined {
  const { isEnabled, revision, roles, users } = authStore;
  switch (change.kind) {
    case "enable":
      expectRoot(authStore);
      return isEnabled ? undefined : { isEnabled: true, secret: new Uint8Array(change.secret) };
    case "disable":
      return isEnabled ? { isEnabled: false } : undefined;
    case "addUser": {
      const { password, user: name } = change;
      if (name === "") throw new StoreError("ErrUserEmpty", "the user has no name");
      if (users.has(name)) throw new StoreError("ErrUserAlreadyExist", `there is a user ${quoted(name)} already`);
      return { users: withEntry(users, name, { name, password, since: revision + 1, roles: [] }) };
    }
    case "deleteUser":
      userOf(authStore, change.user);
      if (change.user === ROOT) expectDisabled(authStore, "the user root");
      return { users: without(users, change.user) };
    case "changePassword": {
      const user = { ...userOf(authStore, change.user), password: change.password, since: revision + 1 };
      return { users: withEntry(users, user.name, user) };
    }
    case "grantRole": {
      const user = userOf(authStore, change.user);
      if (change.role !== ROOT) roleOf(authStore, change.role);
      if (user.roles.includes(change.role)) return undefined;
      return { users: withEntry(users, user.name, { ...user, roles: [...user.roles, change.role].sort() }) };
    }
    case "revokeRole": {
      const user = userOf(authStore, change.user);
      if (!user.roles.includes(change.role)) {
        throw new StoreError("ErrRoleNotGranted", `${quoted(user.name)} does not have the role ${quoted(change.role)}`);
      }
      if (user.name === ROOT && change.role === ROOT) expectDisabled(authStore, "the role root of the user root");
      return { users: withEntry(users, user.name, withoutRole(user, change.role)) };
    }
    case "addRole":
      if (change.role === "") throw new StoreError("ErrRoleEmpty", "the role has no name");
      if (roles.has(change.role)) {
        throw new StoreError("ErrRoleAlreadyExist", `there is a role ${quoted(change.role)} already`);
      }
      return { roles: withEntry(roles, change.role, []) };
    case "deleteRole":
      roleOf(authStore, change.role);
      if (change.role === ROOT) expectDisabled(authStore, "the role root");
      return {
        roles: without(roles, change.role),
        users: new Map([...users].map(([name, user]) => [name, withoutRole(user, change.role)])),
      };
    case "grantPermission":
      return {
        roles: withEntry(roles, change.role, withPermission(roleOf(authStore, change.role), change.permission)),
      };
    case "revokePermission": {
      const permissions = roleOf(authStore, change.role);
      const left = permissions.filter((one) => orderOf(one, change.range) !== 0);
      if (left.length < permissions.length) return { roles: withEntry(roles, change.role, left) };
      throw new StoreError(
        "ErrPermissionNotGranted",
        `the role ${quoted(change.role)} has no permission for this range`,
      );
    }
  }
}

/** @throws {StoreError} when there is no such user */
export function userOf({ users }: AuthStore, name: string): User {
  const user = users.get(name);
  if (user !== undefined) return user;
  throw new StoreError("ErrUserNotFound", `there is no user ${quoted(name)}`);
}

/**
 * The permissions of a role.
 * @throws {StoreError} when there is no such role
 */
export function roleOf({ roles }: AuthStore, name: string): readonly Permission[] {
  const role = roles.get(name);
  if (role !== undefined) return role;
  throw new StoreError("ErrRoleNotFound", `there is no role ${quoted(name)}`);
}

/** Throws unless the user root exists and has the role root, so that the auth store can still be changed. */
function expectRoot({ users }: AuthStore): void {
  const root = users.get(ROOT);
  if (root === undefined) throw new StoreError("ErrRootUserNotExist", "there is no user root: add it first");
  if (!root.roles.includes(ROOT)) {
    throw new StoreError("ErrRootRoleNotExist", "the user root does not have the role root: grant it first");
  }
}

function expectDisabled({ isEnabled }: AuthStore, what: string): void {
  if (!isEnabled) return;
  throw new StoreError(
    "ErrInvalidAuthMgmt",
    `${what} stays as long as users have to log in: nobody could change users`,
  );
}

/** Adds a permission to a role's list, replacing any for the same range. */
function withPermission(permissions: readonly Permission[], given: Permission): readonly Permission[] {
  const { end, key, kind } = given;
  const last = endOf(given);
  if (key.length === 0 || (last !== undefined && compareBytes(key, last) >= 0)) {
    throw new StoreError("ErrInvalidAuthMgmt", "the permission is for no range of keys: it ends before it begins");
  }
  // The bytes of a change are gone when it has been carried out.
  const own = { kind, key: new Uint8Array(key), end: end === undefined ? undefined : new Uint8Array(end) };
  return [...permissions.filter((one) => orderOf(one, given) !== 0), own].sort(orderOf);
}

function orderOf(one: KeyRange, other: KeyRange): number {
  const none = new Uint8Array(0);
  return compareBytes(one.key, other.key) || compareBytes(one.end ?? none, other.end ?? none);
}

function withoutRole(user: User, role: string): User {
  return user.roles.includes(role) ? { ...user, roles: user.roles.filter((one) => one !== role) } : user;
}

function withEntry<Value>(map: ReadonlyMap<string, Value>, name: string, value: Value): ReadonlyMap<string, Value> {
  return new Map([...map, [name, value]]);
}

function without<Value>(map: ReadonlyMap<string, Value>, name: string): ReadonlyMap<string, Value> {
  return new Map([...map].filter(([other]) => other !== name));
}

function quoted(name: string): string {
  return JSON.stringify(name);
}
