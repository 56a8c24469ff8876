/**
 * The token cache. Clients send the same token with every request, so its signature is checked once a second.
 *
 * A stream keeps the token with which it was opened, and its client cannot renew that. So a token does not expire during a call. A new
 * password or a deleted user still ends it, because `authorize` compares the identity with the present auth store.
 */

import type { AuthStore } from "../../kv/auth/auth-store.js";
import type { Identity } from "../../kv/auth/authorize.js";
import type { Caller } from "../../port/net/caller.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import { verifyToken } from "./tokens.js";

/** How long a verified token is cached, in ms. A token may outlive its expiry by this much. */
const REMEMBER_MS = 1000;
const MAX_TOKENS = 10_000;

export class TokenCache {
  readonly #recent = new Map<string, Identity>();
  /** The identity of each open call. Each request or stream has a caller object of its own. */
  #ofCalls = new WeakMap<Caller, Identity>();
  #secret: Uint8Array = new Uint8Array(0);
  #until = 0;

  constructor(private readonly runtime: Pick<ServerRuntime, "now" | "timeOfDay"> = SYSTEM_RUNTIME) {}

  of(authStore: AuthStore, token: string, caller: Caller): Identity {
    if (authStore.secret !== this.#secret) this.#changeSecret(authStore.secret);
    const identity = this.#ofCalls.get(caller) ?? this.#verify(authStore, token);
    if (identity.kind !== "stranger") this.#ofCalls.set(caller, identity);
    return identity;
  }

  #changeSecret(secret: Uint8Array): void {
    // A snapshot brings the same secret in another array.
    const isSame = Buffer.compare(secret, this.#secret) === 0;
    this.#secret = secret;
    if (isSame) return;
    this.#recent.clear();
    this.#ofCalls = new WeakMap();
  }

  #verify(authStore: AuthStore, token: string): Identity {
    const now = this.runtime.now();
    if (now >= this.#until || this.#recent.size >= MAX_TOKENS) {
      this.#recent.clear();
      this.#until = now + REMEMBER_MS;
    }
    const identity =
      this.#recent.get(token) ?? verifyToken(authStore, token, Math.floor(this.runtime.timeOfDay() / 1000));
    if (identity.kind !== "stranger") this.#recent.set(token, identity);
    return identity;
  }
}
