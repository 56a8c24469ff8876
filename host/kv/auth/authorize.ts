/**
 * Authorization: the one decision whether an identity has the permissions that a request requires. Every protocol reaches it through the
 * service.
 */

import { StoreError } from "../errors.js";
import { endOf, type KeyRange } from "../key-range.js";
import { compareBytes } from "../mvcc/key-order.js";
import { type AuthStore, ROOT } from "./auth-store.js";

/** The authenticated identity of a caller. */
export type Identity =
  /** A node of the cluster, or this program itself. */
  | { readonly kind: "node" }
  | {
      readonly kind: "user";
      readonly name: string;
      /** The auth store revision that set the password which the caller presented; undefined for a certificate. */
      readonly since: number | undefined;
    }
  /** An unauthenticated caller, with the error that says why. */
  | { readonly kind: "stranger"; readonly problem: StoreError };

/** A permission that a request requires. */
export type RequiredPermission =
  /** Permission to read or write all keys of a range. */
  | (KeyRange & { readonly kind: "read" | "write" })
  /** The keys of a lease, which may be many: `from` finds the first of them that is not below a key. */
  | {
      readonly kind: "each";
      readonly access: "read" | "write";
      readonly from: (key: Uint8Array) => Uint8Array | undefined;
    }
  /** Requires only that the caller is logged in as some user. */
  | { readonly kind: "login" }
  /** Requires the role root, for administration. */
  | { readonly kind: "root" }
  /** Permission to see a user or a role, which that user, or a holder of that role, has. */
  | { readonly kind: "user" | "role"; readonly name: string };

/** The keys from `from` up to `to`, exclusive; without an upper limit if `to` is undefined. */
interface Span {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

/** The union of the permissions of a user's roles: sorted spans that do not touch. */
interface Grants {
  readonly read: readonly Span[];
  readonly write: readonly Span[];
}

const NO_KEY = new Uint8Array(0);

/** A cache of each user's merged permissions, by auth store. An auth store never changes. */
const grantsOfStore = new WeakMap<AuthStore, Map<string, Grants>>();

/** Checks an identity against the required permissions. Returns the error, or undefined if it has them all. */
export function authorize(
  authStore: AuthStore,
  identity: Identity,
  required: readonly RequiredPermission[],
): StoreError | undefined {
  if (!authStore.isEnabled || identity.kind === "node") return undefined;
  if (identity.kind === "stranger") return identity.problem;
  const { name, since } = identity;
  const user = authStore.users.get(name);
  if (since !== undefined && user?.since !== since) {
    return new StoreError("ErrInvalidAuthToken", "the user or the password has changed since: log in again");
  }
  if (user === undefined) {
    const certified = `there is no user ${JSON.stringify(name)}, whom the certificate names`;
    return denied(`${certified}: log in with a password (--user NAME), or have root add this user`);
  }
  if (user.roles.includes(ROOT)) return undefined;
  for (const permission of required) {
    const missing = missingOf(permission);
    if (missing !== undefined) return denied(`${JSON.stringify(name)} may not ${describe(missing)}`);
  }
  return undefined;

  /** The part of a required permission that the user lacks. */
  function missingOf(permission: RequiredPermission): RequiredPermission | undefined {
    switch (permission.kind) {
      case "login":
        return undefined;
      case "root":
        return permission;
      case "user":
        return permission.name === name ? undefined : permission;
      case "role":
        return user?.roles.includes(permission.name) === true ? undefined : permission;
      case "each":
        return firstOutside(grantsOf(authStore, name)[permission.access], permission.from) === undefined
          ? undefined
          : permission;
      default:
        return covers(grantsOf(authStore, name)[permission.kind], permission) ? undefined : permission;
    }
  }
}

function denied(message: string): StoreError {
  return new StoreError("ErrPermissionDenied", message);
}

function describe(permission: RequiredPermission): string {
  switch (permission.kind) {
    case "read":
    case "write": {
      if (permission.key.length === 1 && permission.key[0] === 0 && endOf(permission) === undefined)
        return `${permission.kind} all keys`;
      const key = JSON.stringify(Buffer.from(permission.key).toString());
      return permission.end === undefined
        ? `${permission.kind} the key ${key}`
        : `${permission.kind} all keys of the range from ${key}`;
    }
    // The caller did not name these keys, and must not learn them.
    case "each":
      return `${permission.access} all keys of the lease`;
    case "user":
    case "role":
      return `see the ${permission.kind} ${JSON.stringify(permission.name)}`;
    default:
      return "administer the cluster: that takes the role root";
  }
}

function covers(spans: readonly Span[], range: KeyRange): boolean {
  const to = endOf(range);
  return spans.some(
    (span) =>
      compareBytes(span.from, range.key) <= 0 &&
      (span.to === undefined || (to !== undefined && compareBytes(to, span.to) <= 0)),
  );
}

/** The first key of a sorted set that lies in none of the spans. It looks up one key per span, not every key. */
function firstOutside(
  spans: readonly Span[],
  from: (key: Uint8Array) => Uint8Array | undefined,
): Uint8Array | undefined {
  let key = from(NO_KEY);
  for (const span of spans) {
    if (key === undefined || compareBytes(key, span.from) < 0) return key;
    if (span.to === undefined) return undefined;
    if (compareBytes(key, span.to) < 0) key = from(span.to);
  }
  return key;
}

function grantsOf(authStore: AuthStore, name: string): Grants {
  let known = grantsOfStore.get(authStore);
  if (known === undefined) {
    known = new Map();
    grantsOfStore.set(authStore, known);
  }
  let grants = known.get(name);
  if (grants === undefined) {
    const permissions = (authStore.users.get(name)?.roles ?? []).flatMap((role) => authStore.roles.get(role) ?? []);
    grants = {
      read: joined(permissions.filter(({ kind }) => kind !== "write")),
      write: joined(permissions.filter(({ kind }) => kind !== "read")),
    };
    known.set(name, grants);
  }
  return grants;
}

/** Merges ranges that overlap or touch, because a request may span several permissions. */
function joined(ranges: readonly KeyRange[]): readonly Span[] {
  const spans: Span[] = [];
  for (const range of [...ranges].sort((one, other) => compareBytes(one.key, other.key))) {
    const last = spans.at(-1);
    const to = endOf(range);
    if (last === undefined || (last.to !== undefined && compareBytes(last.to, range.key) < 0)) {
      spans.push({ from: range.key, to });
    } else if (last.to !== undefined && (to === undefined || compareBytes(last.to, to) < 0)) {
      spans[spans.length - 1] = { from: last.from, to };
    }
  }
  return spans;
}
