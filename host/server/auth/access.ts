/**
 * Access control on one node: authentication, then authorization (kv/auth/authorize.ts) by the node's own auth store.
 * Before it refuses a caller, the node catches up with the leader, so a permission that was just granted always works.
 */

import { isInstance } from "../../base/realms.js";
import type { AuthStore } from "../../kv/auth/auth-store.js";
import { authorize, type RequiredPermission } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { AccessControl, CallOptions, Permit } from "./access-control.js";
import type { Authenticator } from "./authenticator.js";
import type { RemoteAuthorizer } from "./remote-authorizer.js";

export interface AccessOptions {
  /** This node's auth store. */
  readonly authStore: () => AuthStore;
  /** Resolves when this node's auth store has every change that was acknowledged before the call. */
  readonly refresh: (options: CallOptions) => Promise<unknown>;
  readonly authenticator: Authenticator;
  /** Asks other members to authorize while this node's auth store may be out of date. */
  readonly remoteAuthorizer?: Pick<RemoteAuthorizer, "allow" | "isDoubtful"> | undefined;
}

/** The error that ends open streams when authentication is turned on. Clients then log in. */
const LOG_IN = new StoreError("ErrInvalidAuthToken", "this cluster has users by now: log in");
const OPEN: Permit = { revision: 0, identity: { kind: "stranger", problem: LOG_IN } };

export class Access implements AccessControl {
  constructor(private readonly options: AccessOptions) {}

  allow(permissions: () => readonly RequiredPermission[], options: CallOptions): Permit | Promise<Permit> {
    const { remoteAuthorizer } = this.options;
    if (remoteAuthorizer?.isDoubtful === true && options.caller?.certified?.kind !== "node") {
      return this.#allowRemotely(remoteAuthorizer, permissions, options);
    }
    const authStore = this.options.authStore();
    if (!authStore.isEnabled) return openTo(options);
    const identity = this.options.authenticator.identify(options.caller ?? {}, authStore);
    const isKnown = !isInstance(identity, Promise);
    if (isKnown && authorize(authStore, identity, permissions()) === undefined)
      return { revision: authStore.revision, identity };
    return this.#allowLater(permissions, options);
  }

  async #allowRemotely(
    remote: NonNullable<AccessOptions["remoteAuthorizer"]>,
    permissions: () => readonly RequiredPermission[],
    options: CallOptions,
  ): Promise<Permit> {
    await remote.allow(permissions(), options);
    // A permit of other members has no revision: a write with it is decided anew if there are users.
    return remote.isDoubtful ? openTo(options) : await this.allow(permissions, options);
  }

  /** Checks an earlier permit against the current auth store. Returns the error, or undefined if it still holds. */
  checkPermit({ identity }: Permit, required: RequiredPermission): StoreError | undefined {
    return authorize(this.options.authStore(), identity, [required]);
  }

  async #allowLater(permissions: () => readonly RequiredPermission[], options: CallOptions): Promise<Permit> {
    const { authenticator, refresh, authStore } = this.options;
    for (let isFresh = false; ; isFresh = true) {
      const before = authStore();
      const identity = await authenticator.identify(options.caller ?? {}, before);
      const present = authStore();
      const problem = authorize(present, identity, permissions());
      if (problem === undefined) return present.isEnabled ? { revision: present.revision, identity } : openTo(options);
      if (isFresh) throw problem;
      await refresh(options);
      if (authStore() === before) throw problem;
    }
  }
}

/** The permit in a cluster without users. It keeps a certificate's identity, which stays valid once there are users. */
function openTo({ caller }: CallOptions): Permit {
  const certified = caller?.certified;
  return certified === undefined ? OPEN : { revision: 0, identity: certified };
}
