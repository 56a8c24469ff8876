/** The interfaces by which protocols and the store's service reach permissions and users. */

import type { AuthStore, PasswordlessChange } from "../../kv/auth/auth-store.js";
import type { Identity, RequiredPermission } from "../../kv/auth/authorize.js";
import type { Header } from "../../kv/types.js";
import type { Caller } from "../../port/net/caller.js";

export interface CallOptions {
  /** The caller. Where the cluster has users, nobody is served without it. */
  readonly caller?: Caller | undefined;
  /** The deadline for the response, by the runtime's `now()`. By default, the service's own limit. */
  readonly deadline?: number | undefined;
  /** Aborted when the response is no longer needed. A proposed write may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** Asked between two attempts to reach a leader: whether to refuse the call now, before its deadline. */
  readonly givesUp?: (() => boolean) | undefined;
}

/** The result of a successful authorization. */
export interface Permit {
  /** The auth store's revision, 0 where there are no users. Log entries carry it: see kv/guard.ts. */
  readonly revision: number;
  readonly identity: Identity;
}

/** Access control: the only decision on permissions, for requests of the store and for all others. */
export interface AccessControl {
  /**
   * Authorizes the caller for all these permissions, or rejects with a {@link StoreError}. Returns synchronously if the
   * cluster has no users, and usually otherwise too.
   */
  allow(permissions: () => readonly RequiredPermission[], options: CallOptions): Permit | Promise<Permit>;
}

/** A requested change of users and roles. Its password is still plain text, and is hashed before it is proposed. */
export type UserOrder =
  | PasswordlessChange
  | { readonly kind: "enable" }
  /** Without a password the user is known by a certificate alone. */
  | { readonly kind: "addUser" | "changePassword"; readonly user: string; readonly password: string | undefined };

/** Users, their roles, and what the roles allow. */
export interface UserService {
  change(order: UserOrder, options?: CallOptions): Promise<{ readonly header: Header }>;
  /** The present auth store, for a caller with the required permission. */
  authStore(
    required: RequiredPermission,
    options?: CallOptions,
  ): Promise<{ readonly header: Header; readonly authStore: AuthStore }>;
  /** Checks a password, and returns a token that every node accepts for a while. */
  logIn(
    name: string,
    password: string,
    options?: CallOptions,
  ): Promise<{ readonly header: Header; readonly token: string }>;
}
